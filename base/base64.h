/* SPDX-License-Identifier: Apache-2.0 */
/* Bytes as text. Writes RFC 4648 §4, reads §4 and §5. */
#pragma once

#include "base/bytes.h"
#include "base/err.h"

/* The size of the text for `size` bytes, with padding, without a terminating zero. */
size_t base64_text_size(size_t size);
/* `text` has room for base64_text_size() and a terminating zero. */
void base64_write(struct bytes bytes, char *text);

/* `data` has room for text.size / 4 * 3 + 2 bytes. Accepts both alphabets, with and without padding, and skips line
 * breaks. ERR_INVALID: the text is not base64. */
enum err base64_read(struct bytes text, uint8_t *data, size_t *ret_size);
