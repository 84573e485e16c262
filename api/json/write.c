/* SPDX-License-Identifier: Apache-2.0 */
#include "api/json/json.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "api/json/field.h"
#include "base/base64.h"
#include "base/check.h"

/* After the first failure, nothing more is written. */
struct json_writer {
	struct buffer *buffer;
	size_t size_before; /* of the buffer */
	bool is_plain;
	enum err err;
};

static void writer_put(struct json_writer *writer, struct bytes bytes)
{
	if (writer->err == ERR_OK)
		writer->err = buffer_append(writer->buffer, bytes);
}

static void writer_put_literal(struct json_writer *writer, const char *text)
{
	writer_put(writer, bytes_of_string(text));
}

static void writer_put_signed(struct json_writer *writer, const char *quote, int64_t number)
{
	char text[32];
	int size = snprintf(text, sizeof text, "%s%" PRId64 "%s", quote, number, quote);
	writer_put(writer, bytes_of(text, (size_t)size));
}

static void writer_put_unsigned(struct json_writer *writer, const char *quote, uint64_t number)
{
	char text[32];
	int size = snprintf(text, sizeof text, "%s%" PRIu64 "%s", quote, number, quote);
	writer_put(writer, bytes_of(text, (size_t)size));
}

static int writer_take(const char *data, size_t size, void *argument)
{
	writer_put(argument, bytes_of(data, size));
	return 0;
}

static void writer_put_json(struct json_writer *writer, json_t *value)
{
	check(value != NULL);
	int failed = json_dump_callback(value, writer_take, writer, JSON_ENCODE_ANY | JSON_COMPACT);
	check(failed == 0);
	json_decref(value);
}

static void writer_put_base64(struct json_writer *writer, struct bytes bytes)
{
	uint8_t *room;
	size_t size = base64_text_size(bytes.size);
	if (writer->err == ERR_OK)
		writer->err = buffer_extend(writer->buffer, size + 2, &room);
	if (writer->err != ERR_OK)
		return;
	base64_write(bytes, (char *)room + 1);
	room[0] = room[size + 1] = '"'; /* The second quote replaces the terminating zero. */
}

/* json_string() checks the UTF-8. NULL is the empty string, as for protobuf-c's packer. */
static void writer_put_string(struct json_writer *writer, const char *text)
{
	json_t *string = json_string(text != NULL ? text : "");
	if (string == NULL && writer->is_plain)
		writer_put_base64(writer, bytes_of_string(text));
	else
		writer_put_json(writer, string != NULL ? string : json_string("\xef\xbf\xbd"));
}

/* NULL: write them in base64. */
static json_t *writer_text(const struct json_writer *writer, const ProtobufCBinaryData *data)
{
	return writer->is_plain ? json_stringn(data->len != 0 ? (const char *)data->data : "", data->len) : NULL;
}

static void writer_put_bytes(struct json_writer *writer, const ProtobufCBinaryData *data)
{
	json_t *text = writer_text(writer, data);
	if (text != NULL)
		writer_put_json(writer, text);
	else
		writer_put_base64(writer, bytes_of(data->data, data->len));
}

/* Plain JSON marks base64, because it could also be a text. */
static bool writer_marks_base64(const struct json_writer *writer, const ProtobufCFieldDescriptor *field, const void *at)
{
	if (!writer->is_plain || field->type != PROTOBUF_C_TYPE_BYTES)
		return false;
	json_t *text = writer_text(writer, at);
	json_decref(text);
	return text == NULL;
}

static void writer_put_enum(struct json_writer *writer, const ProtobufCFieldDescriptor *field, int number)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(field->descriptor, number);
	if (value != NULL)
		writer_put_string(writer, value->name);
	else
		writer_put_signed(writer, "", number);
}

static void writer_put_message(struct json_writer *writer, const ProtobufCMessage *message);

static void writer_put_value(struct json_writer *writer, const ProtobufCFieldDescriptor *field, const void *at)
{
	switch (field->type) {
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_SFIXED32:
		writer_put_signed(writer, "", *(const int32_t *)at);
		break;
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_SFIXED64:
		writer_put_signed(writer, writer->is_plain ? "" : "\"", *(const int64_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_FIXED32:
		writer_put_unsigned(writer, "", *(const uint32_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64:
		writer_put_unsigned(writer, writer->is_plain && *(const uint64_t *)at <= INT64_MAX ? "" : "\"",
		                    *(const uint64_t *)at);
		break;
	case PROTOBUF_C_TYPE_FLOAT:
		writer_put_json(writer, json_real((double)*(const float *)at));
		break;
	case PROTOBUF_C_TYPE_DOUBLE:
		writer_put_json(writer, json_real(*(const double *)at));
		break;
	case PROTOBUF_C_TYPE_BOOL:
		writer_put_literal(writer, *(const protobuf_c_boolean *)at != 0 ? "true" : "false");
		break;
	case PROTOBUF_C_TYPE_ENUM:
		writer_put_enum(writer, field, *(const int *)at);
		break;
	case PROTOBUF_C_TYPE_STRING:
		writer_put_string(writer, *(char *const *)at);
		break;
	case PROTOBUF_C_TYPE_BYTES:
		writer_put_bytes(writer, at);
		break;
	case PROTOBUF_C_TYPE_MESSAGE:
		writer_put_message(writer, *(ProtobufCMessage *const *)at);
		break;
	}
}

/* Whether the field has to be written. */
static bool writer_has(const struct json_writer *writer, const ProtobufCMessage *message,
                       const ProtobufCFieldDescriptor *field)
{
	static const uint8_t zero[sizeof(ProtobufCBinaryData)];
	const void *at = field_at(message, field->offset);
	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return writer->is_plain || *field_count(message, field) != 0;
	if (field->type == PROTOBUF_C_TYPE_MESSAGE && *(ProtobufCMessage *const *)at == NULL)
		return false;
	if (writer->is_plain || field->label == PROTOBUF_C_LABEL_OPTIONAL ||
	    (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
		return field_is_set(message, field);
	if (field->type == PROTOBUF_C_TYPE_STRING)
		return *(char *const *)at != NULL && **(char *const *)at != '\0';
	if (field->type == PROTOBUF_C_TYPE_BYTES)
		return ((const ProtobufCBinaryData *)at)->len != 0;
	return memcmp(at, zero, field_value_bytes(field->type)) != 0;
}

static void writer_put_elements(struct json_writer *writer, const ProtobufCMessage *message,
                                const ProtobufCFieldDescriptor *field)
{
	const uint8_t *elements = *(uint8_t *const *)field_at(message, field->offset);
	for (size_t at = 0; at < *field_count(message, field); at++) {
		const void *element = elements + at * field_value_bytes(field->type);
		bool marks = writer_marks_base64(writer, field, element);
		writer_put_literal(writer, at != 0 ? "," : "");
		writer_put_literal(writer, marks ? "{\"base64\":" : "");
		writer_put_value(writer, field, element);
		writer_put_literal(writer, marks ? "}" : "");
	}
}

static void writer_end_list(struct json_writer *writer, struct proto_json_joint *joint)
{
	writer_put_literal(writer, joint->list != NULL ? "]" : "");
	joint->list = NULL;
}

static void writer_put_field(struct json_writer *writer, struct proto_json_joint *joint,
                             const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
	if (field == joint->list) {
		writer_put_literal(writer, ",");
		writer_put_elements(writer, message, field);
		return;
	}
	writer_end_list(writer, joint);
	writer_put_literal(writer, joint->begun ? ",\"" : "{\"");
	writer_put_literal(writer, field->name);
	joint->begun = true;
	if (field->label != PROTOBUF_C_LABEL_REPEATED) {
		const void *at = field_at(message, field->offset);
		writer_put_literal(writer, writer_marks_base64(writer, field, at) ? "_base64\":" : "\":");
		writer_put_value(writer, field, at);
		return;
	}
	writer_put_literal(writer, "\":[");
	writer_put_elements(writer, message, field);
	joint->list = field;
}

static void writer_put_part(struct json_writer *writer, struct proto_json_joint *joint, const ProtobufCMessage *message)
{
	for (unsigned at = 0; at < message->descriptor->n_fields; at++) {
		const ProtobufCFieldDescriptor *field = &message->descriptor->fields[at];
		if (writer_has(writer, message, field))
			writer_put_field(writer, joint, message, field);
	}
}

static void writer_put_end(struct json_writer *writer, struct proto_json_joint *joint)
{
	writer_end_list(writer, joint);
	writer_put_literal(writer, joint->begun ? "}" : "{}");
}

static void writer_put_message(struct json_writer *writer, const ProtobufCMessage *message)
{
	struct proto_json_joint joint = {0};
	writer_put_part(writer, &joint, message);
	writer_put_end(writer, &joint);
}

static enum err writer_end(struct json_writer *writer)
{
	if (writer->err != ERR_OK)
		writer->buffer->size = writer->size_before;
	return writer->err;
}

enum err proto_json_write(struct buffer *buffer, const ProtobufCMessage *message)
{
	struct json_writer writer = {.buffer = buffer, .size_before = buffer->size};
	writer_put_message(&writer, message);
	return writer_end(&writer);
}

enum err proto_json_write_plain(struct buffer *buffer, const ProtobufCMessage *message)
{
	struct json_writer writer = {.buffer = buffer, .size_before = buffer->size, .is_plain = true};
	writer_put_message(&writer, message);
	return writer_end(&writer);
}

enum err proto_json_write_part(struct buffer *buffer, struct proto_json_joint *joint, const ProtobufCMessage *part)
{
	struct json_writer writer = {.buffer = buffer, .size_before = buffer->size};
	struct proto_json_joint next = *joint;
	writer_put_part(&writer, &next, part);
	if (writer.err == ERR_OK)
		*joint = next;
	return writer_end(&writer);
}

enum err proto_json_write_end(struct buffer *buffer, struct proto_json_joint *joint)
{
	struct json_writer writer = {.buffer = buffer, .size_before = buffer->size};
	writer_put_end(&writer, joint);
	return writer_end(&writer);
}

enum err proto_json_write_string(struct buffer *buffer, const char *text)
{
	struct json_writer writer = {.buffer = buffer, .size_before = buffer->size};
	writer_put_string(&writer, text);
	return writer_end(&writer);
}
