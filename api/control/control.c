/* SPDX-License-Identifier: Apache-2.0 */
#include "api/control/control.h"

#include <jansson.h>
#include <string.h>

#include "api/json/json.h"
#include "base/check.h"
#include "base/cursor.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/visible.h"

enum err control_put_frame(struct buffer *buffer, const ProtobufCMessage *message)
{
	size_t size = protobuf_c_message_get_packed_size(message);
	if (size > CONTROL_FRAME_BYTES_MAX)
		return ERR_TOO_LARGE;
	uint8_t *room;
	enum err err = buffer_extend(buffer, CONTROL_FRAME_HEAD_BYTES + size, &room);
	if (err != ERR_OK)
		return err;
	for (int at = 0; at < CONTROL_FRAME_HEAD_BYTES; at++)
		room[at] = (uint8_t)(size >> (8 * at));
	size_t packed = protobuf_c_message_pack(message, room + CONTROL_FRAME_HEAD_BYTES);
	check(packed == size);
	return ERR_OK;
}

size_t control_frame_bytes(struct bytes input)
{
	struct cursor cursor = cursor_over(input);
	size_t size = cursor_u32(&cursor);
	return cursor.bad ? 0 : size;
}

enum err control_find_frame(struct bytes input, struct bytes *ret_body, size_t *ret_used)
{
	struct cursor cursor = cursor_over(input);
	size_t size = cursor_u32(&cursor);
	if (!cursor.bad && size > CONTROL_FRAME_BYTES_MAX)
		return ERR_TOO_LARGE;
	struct bytes body = cursor_bytes(&cursor, size);
	*ret_used = cursor.bad ? 0 : CONTROL_FRAME_HEAD_BYTES + size;
	if (!cursor.bad)
		*ret_body = body;
	return ERR_OK;
}

enum err control_unpack(const ProtobufCMessageDescriptor *type, struct bytes body, struct arena *arena,
                        ProtobufCMessage **ret_message)
{
	ProtobufCAllocator allocator = proto_allocator(arena);
	ProtobufCMessage *message = protobuf_c_message_unpack(type, &allocator, body.size, body.data);
	if (message == NULL)
		return ERR_PROTOCOL;
	*ret_message = message;
	return ERR_OK;
}

struct bytes control_pack(const ProtobufCMessage *message, struct arena *arena)
{
	size_t size = protobuf_c_message_get_packed_size(message);
	uint8_t *data = arena_take(arena, size);
	return bytes_of(data, protobuf_c_message_pack(message, data));
}

enum err control_err_of_name(const char *name)
{
	if (name[0] == '\0')
		return ERR_OK;
#define ERR_MATCH(word, text)                                                                                          \
	if (strcmp(name, #word) == 0)                                                                                  \
		return ERR_##word;
	ERR_LIST(ERR_MATCH)
#undef ERR_MATCH
	return ERR_PROTOCOL;
}

size_t control_count_paths(const Etcfs__Control__Followed *followed)
{
	return followed->n_parts != 0 ? followed->n_parts : 1;
}

Etcfs__Control__Followed control_followed_path(const Etcfs__Control__Followed *followed, size_t at)
{
	Etcfs__Control__Followed path = *followed;
	if (followed->n_parts == 0)
		return path;
	path.path = followed->parts[at]->path;
	path.key = followed->parts[at]->key;
	path.except = followed->parts[at]->except;
	path.n_except = followed->parts[at]->n_except;
	path.n_parts = 0;
	return path;
}

bool control_follows(const Etcfs__Control__Followed *followed, struct bytes path, struct bytes *ret_scope)
{
	bool has_part = followed->n_parts == 0;
	for (size_t at = 0; at < followed->n_parts; at++)
		has_part |= scope_overlaps(proto_bytes(followed->parts[at]->key), path);
	for (size_t at = 0; has_part && at <= followed->n_linked; at++) {
		struct bytes key = proto_bytes(at == 0 ? followed->key : followed->linked[at - 1]);
		if (scope_overlaps(key, path)) {
			*ret_scope = scope_trim(scope_holds(path, key) ? key : path);
			return true;
		}
	}
	return false;
}

void control_print_json(FILE *file, const ProtobufCMessage *message, enum control_layout layout)
{
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, SIZE_MAX);
	enum err err = proto_json_write_plain(&text, message);
	check(err == ERR_OK); /* the buffer has no maximum */
	if (layout == CONTROL_INDENTED) {
		json_t *json = json_loadb((const char *)text.data, text.size, JSON_ALLOW_NUL, NULL);
		AUTO_FREE char *indented = json_dumps(json, JSON_INDENT(2));
		check(indented != NULL);
		visible_print_json(bytes_of_string(indented), file);
		json_decref(json);
	} else {
		visible_print_json(buffer_bytes(&text), file);
	}
	fputc('\n', file);
}

enum err control_read_json(const ProtobufCMessageDescriptor *type, struct bytes text, struct arena *arena,
                           ProtobufCMessage **ret_message)
{
	const char *why;
	return proto_json_read(type, text, arena, ret_message, &why) == ERR_OK ? ERR_OK : ERR_PROTOCOL;
}

Etcfs__Control__Shown *control_shown_path(struct bytes path, int64_t revision, struct arena *arena)
{
	path = scope_trim(path);
	uint8_t *name = arena_take(arena, path.size + 1);
	if (path.size != 0)
		memcpy(name, path.data, path.size);
	name[path.size] = '/';
	ProtobufCBinaryData key = proto_data(path), directory = proto_data(bytes_of(name, path.size + 1));
	const Etcfs__Control__Shown shown = {.base = PROTO_BASE(etcfs__control__shown),
	                                     .revision = revision,
	                                     .keys = &key,
	                                     .n_keys = path.size != 0,
	                                     .directories = &directory,
	                                     .n_directories = path.size < LIMIT_KEY_BYTES};
	return control_copy(&shown.base, arena);
}

void *control_copy(const ProtobufCMessage *message, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	ProtobufCMessage *copy;
	enum err err = control_unpack(message->descriptor, control_pack(message, &scratch), arena, &copy);
	check(err == ERR_OK);
	return copy;
}
