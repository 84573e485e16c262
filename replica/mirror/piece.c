/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/mirror/piece.h"

#include <endian.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/proto.h"

/* The numbers that have the same name in a struct and in its message. */
#define RECORD_NUMBERS(from)                                                                                           \
	.create_revision = (from)->create_revision, .mod_revision = (from)->mod_revision, .version = (from)->version,  \
	.lease = (from)->lease, .time_ns = (from)->time_ns, .id = (from)->id, .attr_is_older = (from)->attr_is_older,  \
	.is_linked = (from)->is_linked, .put_revision = (from)->put_revision, .is_open = (from)->is_open,              \
	.is_folder = (from)->is_folder, .is_hidden = (from)->is_hidden
#define DIRECTORY_NUMBERS(from)                                                                                        \
	.create_revision = (from)->create_revision, .create_time_ns = (from)->create_time_ns,                          \
	.moved_time_ns = (from)->moved_time_ns, .changed_revision = (from)->changed_revision,                          \
	.changed_time_ns = (from)->changed_time_ns, .is_open = (from)->is_open
#define CHANGE_NUMBERS(from)                                                                                           \
	.revision = (from)->revision, .time_ns = (from)->time_ns, .index = (from)->index, .proposer = (from)->proposer

uint32_t piece_sum_record(uint32_t checksum, const struct kv_record *record)
{
	const uint64_t revision = htole64((uint64_t)record->mod_revision);
	checksum = crc32c(checksum, bytes_of(&revision, sizeof revision));
	return crc32c(crc32c(crc32c(checksum, record->key), record->attr), record->value);
}

/* ---- packing ---- */

void piece_put(struct buffer *buffer, const Mirror__Piece *piece)
{
	uint8_t *room;
	enum err err = buffer_extend(buffer, mirror__piece__get_packed_size(piece), &room);
	check(err == ERR_OK);
	mirror__piece__pack(piece, room);
}

static void piece_put_item(struct buffer *buffer, Mirror__Item item)
{
	Mirror__Item *items[] = {&item};
	item.base = (ProtobufCMessage)PROTO_BASE(mirror__item);
	piece_put(buffer, &(Mirror__Piece){.base = PROTO_BASE(mirror__piece), .n_items = 1, .items = items});
}

static Mirror__Author *author_pack(const struct kv_author *author, Mirror__Author *room)
{
	*room = (Mirror__Author){.base = PROTO_BASE(mirror__author), .uid = author->uid, .gid = author->gid};
	return author->is_known ? room : NULL;
}

static Mirror__Record record_pack(const struct kv_record *record, Mirror__Author *room)
{
	return (Mirror__Record){.base = PROTO_BASE(mirror__record),
	                        .key = proto_data(record->key),
	                        .value = proto_data(record->value),
	                        .attr = proto_data(record->attr),
	                        .author = author_pack(&record->author, room),
	                        RECORD_NUMBERS(record)};
}

void piece_put_record(struct buffer *buffer, const struct kv_record *record)
{
	Mirror__Author author;
	Mirror__Record message = record_pack(record, &author);
	piece_put_item(buffer, (Mirror__Item){.kind_case = MIRROR__ITEM__KIND_RECORD, .record = &message});
}

void piece_put_run(struct buffer *buffer, struct bytes first_key, uint32_t count, uint32_t checksum)
{
	Mirror__Run message = {
	    .base = PROTO_BASE(mirror__run), .first_key = proto_data(first_key), .count = count, .checksum = checksum};
	piece_put_item(buffer, (Mirror__Item){.kind_case = MIRROR__ITEM__KIND_RUN, .run = &message});
}

void piece_put_directory(struct buffer *buffer, struct bytes prefix, const struct kv_directory *directory)
{
	Mirror__Author author;
	Mirror__Directory message = {.base = PROTO_BASE(mirror__directory),
	                             .prefix = proto_data(prefix),
	                             .author = author_pack(&directory->author, &author),
	                             DIRECTORY_NUMBERS(directory)};
	piece_put_item(buffer, (Mirror__Item){.kind_case = MIRROR__ITEM__KIND_DIRECTORY, .directory = &message});
}

void piece_put_event(struct buffer *buffer, const struct kv_event *event)
{
	Mirror__Author author;
	Mirror__Record record = record_pack(&event->record, &author);
	Mirror__Event message = {.base = PROTO_BASE(mirror__event),
	                         .is_delete = event->type == KV_EVENT_DELETE,
	                         .told = event->told,
	                         .record = &record};
	piece_put_item(buffer, (Mirror__Item){.kind_case = MIRROR__ITEM__KIND_EVENT, .event = &message});
}

void piece_put_change(struct buffer *buffer, const struct kv_change *change)
{
	Mirror__Author author;
	Mirror__Change message = {.base = PROTO_BASE(mirror__change),
	                          .author = author_pack(&change->author, &author),
	                          .author_name = proto_data(change->author.name),
	                          .login_uid = change->login.uid,
	                          .login_name = proto_data(bytes_of_string(change->login.name)),
	                          .message = proto_data(change->message),
	                          .note = proto_data(change->note),
	                          CHANGE_NUMBERS(change)};
	piece_put_item(buffer, (Mirror__Item){.kind_case = MIRROR__ITEM__KIND_CHANGE, .change = &message});
}

/* ---- unpacking ---- */

static struct kv_author piece_author(const Mirror__Author *message)
{
	return message != NULL ? (struct kv_author){.is_known = true, .uid = message->uid, .gid = message->gid}
	                       : (struct kv_author){0};
}

struct kv_record piece_record(const Mirror__Record *message)
{
	return (struct kv_record){.key = proto_bytes(message->key),
	                          .value = proto_bytes(message->value),
	                          .attr = proto_bytes(message->attr),
	                          .author = piece_author(message->author),
	                          RECORD_NUMBERS(message)};
}

struct kv_directory piece_directory(const Mirror__Directory *message)
{
	return (struct kv_directory){.author = piece_author(message->author), DIRECTORY_NUMBERS(message)};
}

struct kv_change piece_change(const Mirror__Change *message)
{
	struct kv_change change = {.author = piece_author(message->author),
	                           .login = login_user_named(message->login_uid, proto_bytes(message->login_name)),
	                           .message = proto_bytes(message->message),
	                           .note = proto_bytes(message->note),
	                           CHANGE_NUMBERS(message)};
	change.author.name = proto_bytes(message->author_name);
	return change;
}
