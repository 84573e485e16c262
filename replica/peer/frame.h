/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frames: the form of a peer__Envelope in a stream. [u32 size of the body][u32 crc32c of the body][body],
 * little-endian; the body is the packed envelope. Pure: no I/O. docs/internals/wire-format.md has the details.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"
#include "replica/peer/peer.pb-c.h"

enum {
	FRAME_HEADER_BYTES = 8,
	/* One entry of the maximum size, or many entries that fill an append, with the fields around them. */
	FRAME_BODY_BYTES_MAX = LIMIT_ENTRY_BYTES + (1 << 20),
	/* Entries in one append. Without a limit, a frame of empty entries could take a thousand times its size in
	 * memory. */
	FRAME_ENTRIES_MAX = 16384,
};

/* Appends one frame. ERR_TOO_LARGE: it exceeds the limit of a frame or of the buffer; the buffer is unchanged. */
enum err frame_pack(const Peer__Envelope *envelope, struct buffer *buffer);

/* The body of the first frame in `input`, borrowed. *ret_size: size of the whole frame. ERR_NOT_FOUND: more bytes are
 * needed, *ret_size in all as far as that is known. ERR_PROTOCOL: too long, or a wrong checksum. */
enum err frame_split(struct bytes input, struct bytes *ret_body, size_t *ret_size);

/* Everything in *ret_envelope is allocated in the arena. ERR_PROTOCOL: not an envelope, or one without a body. */
enum err frame_unpack(struct bytes body, struct arena *arena, Peer__Envelope **ret_envelope);
