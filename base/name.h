/* SPDX-License-Identifier: Apache-2.0 */
/* Names of members. They appear in lists with ',' and '=', in log lines, on terminals, and in names of files. */
#pragma once

#include <stdbool.h>

enum {
	NAME_BYTES_MAX = 255,      /* a host name has at most 253; a backup has room for 255 */
	NAME_PLAIN_BYTES_MAX = 64, /* RFC 5280 A.1: the common name of a certificate */
};

/* The rules of name_is_valid() and name_is_plain(), for messages. */
#define NAME_RULE "use 1 to 255 bytes of UTF-8, without ',', '=', control characters, or leading or trailing spaces"
#define NAME_PLAIN_RULE "use 1 to 64 ASCII letters, digits, dots, underscores or hyphens"

bool name_is_valid(const char *name);
/* Also fit for a file or a certificate. The first character is neither a dot nor a dash. */
bool name_is_plain(const char *name);
/* A plain name stays as it is. Any other becomes a plain one: its beginning, and a checksum. Returns `plain`. */
const char *name_plain(const char *name, char plain[NAME_PLAIN_BYTES_MAX + 1]);
