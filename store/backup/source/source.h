/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file that is read at any place: plain, or sealed with a passphrase (store/backup/source/seal.h). Readers do not see
 * the difference.
 */
#pragma once

#include "store/backup/types.h"

struct source;
/* Checks the first bytes of a plain file, so that a wrong stream, which may never end, is not copied. */
typedef enum err source_check(struct bytes head, struct problem *ret_problem);
/* "-" is standard input, which is first copied to a temporary file without a name. passphrase: empty if none was given.
 * Each error comes with the problem. ERR_NOT_FOUND, ERR_PERMISSION, ERR_IO; ERR_INVALID: the passphrase is missing or
 * wrong, or there is one for a plain file; ERR_FORMAT_NEWER; ERR_CORRUPT: the file is sealed, and cut.
 * check_plain may be NULL. */
enum err source_open(const char *path, struct bytes passphrase, source_check *check_plain, struct source **ret_source,
                     struct problem *ret_problem);
void source_close(struct source *source); /* may be NULL */

uint64_t source_size(const struct source *source); /* of the content */
bool source_is_sealed(const struct source *source);
/* Reads exactly `size` bytes. ERR_CORRUPT: the file ends before, or its seal is broken. ERR_IO. */
enum err source_read(struct source *source, uint64_t offset, void *to, size_t size);

/* Whether OpenSSL can encrypt a new file with this passphrase. ERR_INVALID with the problem. */
enum err source_check_passphrase(struct bytes passphrase, struct problem *ret_problem);
