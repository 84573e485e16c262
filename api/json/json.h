/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts messages from and to JSON in protobuf's format: one reader and one writer for all messages, driven by
 * protobuf-c's descriptors.
 *
 * Written: names as in the .proto file, 64-bit integers as strings, bytes in base64, enumerations by name. Fields that
 * are unset or have their default value are left out, except members of a oneof. Read: the same names, and
 * lowerCamelCase; integers of any size as numbers or strings; bytes in both alphabets of base64, with or without
 * padding; enumerations by name or number; null like a missing field. Unknown fields and unknown enumeration names are
 * ignored.
 *
 * Sources: the ProtoJSON format of protobuf's documentation; its Go implementation for the open questions and the error
 * messages.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "base/buffer.h"

enum {
	PROTO_JSON_DEPTH_MAX = 300,      /* nested messages; a transaction of etcd has at most 256 levels */
	PROTO_JSON_VALUES_MAX = 1 << 16, /* in one text; each takes about a hundred bytes while it is read */
};

/* Reads one message from one JSON value; text after it is ignored, and an empty text gives an empty message. All in the
 * arena. ERR_INVALID: *ret_why says why. */
enum err proto_json_read(const ProtobufCMessageDescriptor *type, struct bytes text, struct arena *arena,
                         ProtobufCMessage **ret_message, const char **ret_why);

/* ERR_TOO_LARGE: the buffer is full, and unchanged. */
enum err proto_json_write(struct buffer *buffer, const ProtobufCMessage *message);
/* The format that the command line prints. All scalars and lists are written, also zeros. 64-bit integers are numbers,
 * except those above INT64_MAX. Bytes that are valid UTF-8 are a string. Other bytes are in base64, with "_base64"
 * appended to the field's name, or in a list as {"base64": …}. */
enum err proto_json_write_plain(struct buffer *buffer, const ProtobufCMessage *message);
/* The state of a message that is written in parts: each part may add to the repeated fields, and one part has each
 * other field. Begins as {0}. If a part fails, buffer and joint are unchanged. */
struct proto_json_joint {
	const ProtobufCFieldDescriptor *list; /* the last field, if it is a list that may continue */
	bool begun;
};
enum err proto_json_write_part(struct buffer *buffer, struct proto_json_joint *joint, const ProtobufCMessage *part);
enum err proto_json_write_end(struct buffer *buffer, struct proto_json_joint *joint);
/* Writes a quoted JSON string. Invalid UTF-8 is replaced. */
enum err proto_json_write_string(struct buffer *buffer, const char *text);

/*
 * Finds the end of each value in a text that arrives in pieces: a request that is a stream of messages. Values are
 * objects.
 */
struct proto_json_cutter {
	size_t seen; /* bytes of the text that were scanned */
	unsigned depth;
	bool in_string, escaped;
};

/* Scans the new part of the text. True: an object ends at *ret_size, and the cutter is ready for the next one. A text
 * that does not begin with an object ends at its first byte, so reading it gives the error. */
bool proto_json_cut(struct proto_json_cutter *cutter, struct bytes text, size_t *ret_size);
