/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frames of WebSocket (RFC 6455 §5), read and written by a server, without extensions. Data frames are passed on in
 * the pieces that arrive, however long they are. Control frames have at most 125 bytes, and are passed on whole.
 *
 *     message = data frame, continuation* , the last of them final; control frames may come in between
 */
#pragma once

#include "base/buffer.h"

enum {
	WEBSOCKET_CONTROL_BYTES_MAX = 125,
	WEBSOCKET_FRAME_HEAD_BYTES_MAX = 14,
};

/* RFC 6455 §11.8. */
enum websocket_opcode {
	WEBSOCKET_CONTINUATION = 0,
	WEBSOCKET_TEXT = 1,
	WEBSOCKET_BINARY = 2,
	WEBSOCKET_CLOSE = 8,
	WEBSOCKET_PING = 9,
	WEBSOCKET_PONG = 10,
};

/* RFC 6455 §7.4.1. */
enum websocket_status {
	WEBSOCKET_NORMAL = 1000,
	WEBSOCKET_PROTOCOL_ERROR = 1002,
	WEBSOCKET_TOO_LARGE = 1009,
	WEBSOCKET_TRY_AGAIN_LATER = 1013,
};

/* The position in the client's frames. Begins as zeros. */
struct websocket_reader {
	uint64_t left; /* of the payload of this data frame; 0: a frame begins */
	uint8_t mask[4];
	unsigned masked; /* index of the next byte of the mask */
	bool final;      /* the frame is the last of its message */
	bool continues;  /* a message has begun; its next frame is a continuation */
};

struct websocket_piece {
	enum websocket_opcode opcode; /* for data always TEXT */
	struct bytes payload;         /* unmasked, in the input buffer */
	bool ends;                    /* data: it is the last piece of the message */
};

/*
 * Takes one piece from the front of the bytes, and unmasks it in place. *ret_used is 0 if more bytes are needed.
 * ERR_PROTOCOL: *ret_why says why, and nothing more can be read.
 */
enum err websocket_read(struct websocket_reader *reader, uint8_t *data, size_t size, struct websocket_piece *ret_piece,
                        size_t *ret_used, const char **ret_why);

/* Writes a whole message, the end of one (CONTINUATION), or a control frame. ERR_TOO_LARGE: the buffer is unchanged. */
enum err websocket_write(struct buffer *buffer, enum websocket_opcode opcode, struct bytes payload);
/* Writes a part of a message that continues. */
enum err websocket_write_part(struct buffer *buffer, enum websocket_opcode opcode, struct bytes payload);
