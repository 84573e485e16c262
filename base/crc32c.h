/* SPDX-License-Identifier: Apache-2.0 */
/* CRC-32C (Castagnoli, RFC 3720 appendix B.4): the checksum of all stored and sent data. */
#pragma once

#include <stdint.h>

#include "base/bytes.h"

/* `crc` is the checksum of the bytes before these, or 0 at the start. */
uint32_t crc32c(uint32_t crc, struct bytes bytes);
/* The checksum of two pieces in a row, from the checksum of each. */
uint32_t crc32c_join(uint32_t first, uint32_t second, uint64_t second_size);
/* What crc32c() calls on processors without the instruction. It is public so that every machine can test it. */
uint32_t crc32c_by_table(uint32_t crc, struct bytes bytes);
