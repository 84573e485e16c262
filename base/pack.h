/* SPDX-License-Identifier: Apache-2.0 */
/* Packs protobuf messages that can carry the content of a file. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/check.h"

constexpr size_t PACK_MOVED_BYTES_MAX = 4 << 10;

/* `size` is the packed size of the message. protobuf-c's usual function learns the size of a nested message by packing
 * it, and then moves it to make room for that size. So it copies a content once more for each level. Its other function
 * computes the sizes first, which pays for all but small messages. */
static inline void pack_message(const ProtobufCMessage *message, size_t size, uint8_t *room)
{
	ProtobufCBufferSimple buffer = {.base.append = protobuf_c_buffer_simple_append, .alloced = size, .data = room};
	size_t packed = size <= PACK_MOVED_BYTES_MAX ? protobuf_c_message_pack(message, room)
	                                             : protobuf_c_message_pack_to_buffer(message, &buffer.base);
	check(packed == size);
}
