/* SPDX-License-Identifier: Apache-2.0 */
#include "client/node/ids.h"

#include <string.h>

#include "api/control/control.h"
#include "base/proto.h"

struct translation {
	idmap_translate *translate;
	void *map;
	struct arena *arena;
};

static void ids_of_message(const struct translation *translation, ProtobufCMessage *message);

static void ids_of_field(const struct translation *translation, ProtobufCMessage *message,
                         const ProtobufCFieldDescriptor *field)
{
	void *value = (char *)message + field->offset, *quantifier = (char *)message + field->quantifier_offset;
	bool is_user = strcmp(field->name, "uid") == 0;
	if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && *(uint32_t *)quantifier != field->id)
		return;
	if (field->type == PROTOBUF_C_TYPE_UINT32 && (is_user || strcmp(field->name, "gid") == 0)) {
		uint32_t *id = value,
		         translated = translation->translate(translation->map, is_user ? IDMAP_USER : IDMAP_GROUP, *id);
		if (translated != *id)
			*id = translated;
	} else if (field->type == PROTOBUF_C_TYPE_MESSAGE && field->label == PROTOBUF_C_LABEL_REPEATED) {
		for (size_t at = 0; at < *(size_t *)quantifier; at++)
			ids_of_message(translation, (*(ProtobufCMessage ***)value)[at]);
	} else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
		ids_of_message(translation, *(ProtobufCMessage **)value);
	}
}

static void ids_of_message(const struct translation *translation, ProtobufCMessage *message)
{
	/* As in idmap_author(), a plain number stays. That includes login users, who are recorded with their names. */
	if (message == NULL || (message->descriptor == &etcfs__control__author__descriptor &&
	                        !idmap_is_hash(((Etcfs__Control__Author *)message)->uid)))
		return;
	if (message->descriptor == &etcfs__control__xattr__descriptor) {
		Etcfs__Control__Xattr *xattr = (Etcfs__Control__Xattr *)message;
		struct bytes value = idmap_xattr(translation->translate, translation->map, proto_bytes(xattr->name),
		                                 proto_bytes(xattr->value), translation->arena);
		if (value.data != xattr->value.data)
			xattr->value = proto_data(value);
	}
	for (unsigned at = 0; at < message->descriptor->n_fields; at++)
		ids_of_field(translation, message, &message->descriptor->fields[at]);
}

void ids_translate(ProtobufCMessage *message, idmap_translate *translate, void *map, struct arena *arena)
{
	ids_of_message(&(struct translation){translate, map, arena}, message);
}

static uint32_t ids_notice(void *are_present, enum idmap_kind kind, uint32_t id)
{
	*(bool *)are_present |= id != 0;
	return id;
}

bool ids_are_present(const ProtobufCMessage *message)
{
	AUTO_ARENA struct arena arena = {0};
	bool are_present = false;
	ids_translate((ProtobufCMessage *)message, ids_notice, &are_present, &arena);
	return are_present;
}
