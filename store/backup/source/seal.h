/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encrypts a file with a passphrase while it is written. source_open() reads such a file. For one thread at a time.
 *
 *     struct seal *seal = seal_new(passphrase);
 *     while (...)
 *             seal_add(seal, content, &sealed);    write what is in `sealed`, and clear it
 *     seal_finish(seal, &sealed);                  write the rest
 *     seal_free(seal);
 *
 * A file without its end is refused later.
 */
#pragma once

#include "base/buffer.h"
#include "base/bytes.h"

struct seal;
/* Makes the key, which takes a few tenths of a second and 32 MiB. The passphrase is not empty, and
 * source_check_passphrase() has accepted it. */
struct seal *seal_new(struct bytes passphrase);
void seal_free(struct seal *seal); /* may be NULL */

/* The buffer has room for this, besides 1/4096 more than the content. */
enum { SEAL_MORE_BYTES = 68 << 10 };
/* Appends what is ready of the sealed file. Keeps up to 64 KiB of the content until the next call. */
void seal_add(struct seal *seal, struct bytes content, struct buffer *sealed);
/* Appends the end of the file. */
void seal_finish(struct seal *seal, struct buffer *sealed);

enum { SEAL_HEAD_BYTES = 64 };
/* Do the first SEAL_HEAD_BYTES of a file say that it is sealed? Only source_open() can tell whether that is true. */
bool seal_begins(struct bytes head);
