/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/etcd/gather.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/problem.h"
#include "base/proto.h"
#include "store/backup/etcd/attributes.h"
#include "store/dump/dump.h"
#include "store/object/attr.h"
#include "store/object/lock_record.h"

enum {
	GATHER_STEP_BYTES = 256 << 10,
	GATHER_STEP_ITEMS = 256,
	GATHER_ENTRY_BYTES_MAX = LIMIT_ATTR_BYTES + LIMIT_KEY_BYTES + 256,
	GATHER_PACKED_BYTES_MAX = LIMIT_ENTRY_BYTES + LIMIT_KEY_BYTES,
};
/* etcd 3.6 and 3.7 read it, and 3.7 raises it. */
#define GATHER_STORAGE_VERSION "3.6.0"

enum { BUCKET_AUTH, BUCKET_ROLES, BUCKET_USERS, BUCKET_KEY, BUCKET_LEASE, BUCKET_META, BUCKETS };
static const char *const gather_buckets[BUCKETS] = {"auth", "authRoles", "authUsers", "key", "lease", "meta"};

struct gather {
	struct kv_view *view;
	const struct backup_wish *wish;
	struct heap *heap;
	struct layout *layout;
	size_t part;        /* of gather_parts */
	struct arena arena; /* of one step */
	struct buffer packed;

	struct kv_reading *reading;
	uint32_t order;      /* of the last record */
	size_t record_count; /* that were live at the compacted revision: not in the order of revisions yet */

	struct kv_changes *changes;
	int64_t revision; /* of the present change; 0: none */
	int64_t time_ns;

	struct map lock_leases;
	struct map directories; /* by id: those that the attributes have */
	struct arena names_arena;
	struct kv_name_list names;
	size_t next_name;
	int64_t last_lease;

	struct buffer attributes; /* for the next key of them */
	unsigned attributes_count;
	struct layout_bucket own; /* the keys of etcfs itself, which come last */
};

static struct layout_bucket *gather_bucket(struct gather *gather, size_t bucket)
{
	return &gather->layout->buckets[bucket];
}

/* ---- items ---- */

static void gather_pack(struct gather *gather, const ProtobufCMessage *message)
{
	uint8_t *room;
	buffer_clear(&gather->packed);
	enum err err = buffer_extend(&gather->packed, protobuf_c_message_get_packed_size(message), &room);
	check(err == ERR_OK); /* the store has limits for keys and values */
	protobuf_c_message_pack(message, room);
}

static enum err gather_item(struct gather *gather, size_t bucket, struct bytes key, struct bytes value)
{
	const struct layout_item item = {
	    .offset = gather->heap->bytes, .key_bytes = (uint16_t)key.size, .value_bytes = (uint32_t)value.size};
	layout_put(gather_bucket(gather, bucket), &item);
	enum err err = heap_append(gather->heap, key);
	return err == ERR_OK ? heap_append(gather->heap, value) : err;
}

static enum err gather_message(struct gather *gather, size_t bucket, struct bytes key, const ProtobufCMessage *message)
{
	gather_pack(gather, message);
	return gather_item(gather, bucket, key, buffer_bytes(&gather->packed));
}

static bool gather_leaves_out(struct bytes key, struct arena *arena)
{
	return bytes_have_prefix(key, lock_keys(0, arena).start) || bytes_have_prefix(key, ATTRIBUTES_PREFIX);
}

/* A record without a version is a deletion. */
static enum err gather_record(struct gather *gather, struct layout_bucket *bucket, const struct kv_record *record)
{
	const Snapshot__KeyValue message = {.base = PROTO_BASE(snapshot__key_value),
	                                    .key = proto_data(record->key),
	                                    .create_revision = record->create_revision,
	                                    .mod_revision = record->version != 0 ? record->mod_revision : 0,
	                                    .version = record->version,
	                                    .value = proto_data(record->value),
	                                    .lease = record->lease};
	gather_pack(gather, &message.base);
	const struct layout_item item = {.offset = gather->heap->bytes,
	                                 .revision = record->mod_revision,
	                                 .order = gather->order++,
	                                 .value_bytes = (uint32_t)gather->packed.size,
	                                 .key_bytes = LAYOUT_REVISION_BYTES + (record->version == 0),
	                                 .is_deletion = record->version == 0};
	layout_put(bucket, &item);
	return heap_append(gather->heap, buffer_bytes(&gather->packed));
}

/* ---- attributes ---- */

static enum err gather_finish_attributes(struct gather *gather)
{
	if (gather->attributes.size == 0)
		return ERR_OK;
	int64_t revision = kv_view_revision(gather->view);
	const struct kv_record record = {.key = attributes_key(gather->attributes_count++, &gather->arena),
	                                 .value = buffer_bytes(&gather->attributes),
	                                 .create_revision = revision,
	                                 .mod_revision = revision,
	                                 .version = 1};
	enum err err = gather_record(gather, &gather->own, &record);
	buffer_clear(&gather->attributes);
	return err;
}

/* Messages of protobuf can be joined: their lists continue. */
static enum err gather_join(struct gather *gather, const Snapshot__Attributes *message)
{
	gather_pack(gather, &message->base);
	buffer_put(&gather->attributes, buffer_bytes(&gather->packed));
	return gather->attributes.size >= ATTRIBUTES_VALUE_BYTES ? gather_finish_attributes(gather) : ERR_OK;
}

/* Those above the key, as far as they still exist. Each of them once. */
static enum err gather_directories(struct gather *gather, struct bytes key)
{
	enum err err = ERR_OK;
	for (; err == ERR_OK && key.size > 1; key.size--) {
		struct kv_directory found;
		err = key.data[key.size - 1] == '/' ? kv_directory(gather->view, key, &found) : ERR_NOT_FOUND;
		if (err != ERR_OK) {
			err = err == ERR_NOT_FOUND ? ERR_OK : err;
			continue;
		}
		if (map_find(&gather->directories, found.id) != NULL)
			break;
		map_set(&gather->directories, found.id, gather);
		Snapshot__Directory directory = {.base = PROTO_BASE(snapshot__directory),
		                                 .prefix = proto_data(key),
		                                 .is_open = found.is_open,
		                                 .has_author = found.author.is_known,
		                                 .uid = found.author.uid,
		                                 .gid = found.author.gid};
		Snapshot__Directory *list = &directory;
		err = gather_join(gather, &(Snapshot__Attributes){.base = PROTO_BASE(snapshot__attributes),
		                                                  .n_directories = 1,
		                                                  .directories = &list});
	}
	return err;
}

static enum err gather_attributes(struct gather *gather, const struct kv_record *record)
{
	Snapshot__Entry entry, *list = &entry;
	if (gather->wish->bare || !attributes_matter(record))
		return ERR_OK;
	attributes_of(record, &entry);
	const Snapshot__Attributes message = {
	    .base = PROTO_BASE(snapshot__attributes), .n_entries = 1, .entries = &list};
	enum err err = gather_join(gather, &message);
	return err == ERR_OK ? gather_directories(gather, record->key) : err;
}

static enum err gather_certificates(struct gather *gather, const struct kv_member_list *members)
{
	for (size_t at = 0; at < members->count; at++) {
		const struct kv_member *member = &members->members[at];
		Snapshot__Certified certified = {.base = PROTO_BASE(snapshot__certified),
		                                 .id = member->id,
		                                 .name = (char *)member->name,
		                                 .certificates = (char *)member->certificates};
		Snapshot__Certified *list = &certified;
		const Snapshot__Attributes message = {
		    .base = PROTO_BASE(snapshot__attributes), .n_members = 1, .members = &list};
		if (member->certificates != NULL)
			TRY(gather_join(gather, &message));
	}
	return ERR_OK;
}

/* After all attributes. A snapshot that needs no key of ours gets none. */
static enum err gather_members(struct gather *gather, bool *ret_done)
{
	struct kv_member_list members, removed;
	*ret_done = true;
	if (gather->wish->bare)
		return ERR_OK;
	TRY(kv_members(gather->view, &gather->arena, &members));
	TRY(kv_members_removed(gather->view, &gather->arena, &removed));
	TRY(gather_certificates(gather, &members));
	enum err err = gather_certificates(gather, &removed);
	for (size_t at = 0; err == ERR_OK && at < members.count; at++) {
		const struct kv_member *member = &members.members[at];
		Snapshot__Reader reader = {.base = PROTO_BASE(snapshot__reader),
		                           .name = (char *)member->name,
		                           .peer_urls = (char *)member->peer_urls};
		Snapshot__Reader *list = &reader;
		const Snapshot__Attributes message = {
		    .base = PROTO_BASE(snapshot__attributes), .n_readers = 1, .readers = &list};
		if (member->reads_only)
			err = gather_join(gather, &message);
	}
	if (err != ERR_OK || gather->attributes.size + gather->attributes_count == 0)
		return err;
	return gather_join(gather,
	                   &(Snapshot__Attributes){.base = PROTO_BASE(snapshot__attributes), .names_readers = true});
}

/* ---- records ---- */

static enum err gather_read(struct gather *gather, const struct kv_range_request *request,
                            struct kv_response *ret_response, bool *ret_done)
{
	if (gather->reading == NULL) {
		struct kv_view *view = kv_view_ref(gather->view);
		enum err err = kv_reading_new(view, request, &gather->reading);
		if (err != ERR_OK) {
			kv_view_close(view);
			return err;
		}
	}
	enum err err = kv_reading_step(gather->reading, GATHER_STEP_BYTES, &gather->arena, ret_response, ret_done);
	if (err == ERR_OK && *ret_done) {
		kv_reading_free(gather->reading);
		gather->reading = NULL;
	}
	return err;
}

#define GATHER_ALL                                                                                                     \
	{                                                                                                              \
		BYTES_LITERAL("\0"), BYTES_LITERAL("\0")                                                               \
	}

static enum err gather_records(struct gather *gather, bool *ret_done)
{
	const struct kv_range_request request = {
	    .range = GATHER_ALL, .revision = kv_view_etcd_compacted(gather->view), .as_etcd = true};
	struct kv_response response = {0};
	*ret_done = request.revision <= 0;
	enum err err = *ret_done ? ERR_OK : gather_read(gather, &request, &response, ret_done);
	for (size_t at = 0; err == ERR_OK && at < response.record_count; at++) {
		const struct kv_record *record = &response.records[at];
		if (gather_leaves_out(record->key, &gather->arena))
			continue;
		err = gather_record(gather, gather_bucket(gather, BUCKET_KEY), record);
		if (err == ERR_OK)
			err = gather_attributes(gather, record);
	}
	gather->record_count = gather_bucket(gather, BUCKET_KEY)->count;
	return err;
}

static enum err gather_event(struct gather *gather, struct kv_event *event)
{
	struct layout_bucket *bucket = gather_bucket(gather, BUCKET_KEY);
	if (event->told == KV_TOLD_NOTHING || gather_leaves_out(event->record.key, &gather->arena))
		return ERR_OK;
	if (event->type == KV_EVENT_DELETE || event->told == KV_TOLD_DELETE) {
		const struct kv_record deletion = {.key = event->record.key, .mod_revision = gather->revision};
		return gather_record(gather, bucket, &deletion);
	}
	enum err err = kv_changes_record(gather->changes, &gather->arena, event);
	if (err == ERR_OK)
		err = gather_record(gather, bucket, &event->record);
	return err == ERR_OK && !event->is_brief ? gather_attributes(gather, &event->record) : err;
}

/* The records of the compacted revision are there already, but not its deletions. */
static bool gather_has(const struct gather *gather, const struct kv_event *event)
{
	return gather->revision == kv_view_etcd_compacted(gather->view) && event->type == KV_EVENT_PUT &&
	       !event->is_brief;
}

/* Goes to the next change, or event. ERR_NOT_FOUND: there are no more. */
static enum err gather_change(struct gather *gather)
{
	struct kv_change change;
	struct kv_event event;
	enum err err = gather->revision != 0 ? kv_changes_event(gather->changes, &event) : ERR_NOT_FOUND;
	if (err == ERR_OK)
		return gather_has(gather, &event) ? ERR_OK : gather_event(gather, &event);
	if (err != ERR_NOT_FOUND)
		return err;
	int64_t compacted = kv_view_etcd_compacted(gather->view), next = gather->revision + 1;
	err = kv_changes_from(gather->changes, next > compacted ? next : compacted, &change);
	if (err == ERR_OK)
		gather->revision = change.revision;
	return err;
}

static enum err gather_changes(struct gather *gather, bool *ret_done)
{
	enum err err = ERR_OK;
	uint64_t begun = gather->heap->bytes;
	if (gather->changes == NULL)
		gather->changes = kv_changes_open(gather->view);
	for (size_t at = 0; err == ERR_OK && at < GATHER_STEP_ITEMS; at++) {
		err = gather_change(gather);
		if (gather->heap->bytes - begun > GATHER_STEP_BYTES)
			break;
	}
	*ret_done = err == ERR_NOT_FOUND;
	return *ret_done ? ERR_OK : err;
}

/* A restore changes every directory, because it adds what is in it. So the attributes of a folder get the times that it
 * has now, and keep them until there is a change after the snapshot. */
static enum err gather_keep_times(struct gather *gather, struct kv_record *folder)
{
	struct kv_directory directory;
	struct attr attr;
	if (folder->attr.size == 0)
		return ERR_OK;
	enum err err = kv_directory(gather->view, folder->key, &directory);
	if (err == ERR_OK)
		err = attr_of_directory(folder->key, &directory, folder, &attr);
	if (err != ERR_OK)
		return err;
	attr.tree_revision = kv_view_revision(gather->view);
	folder->attr = attr_encode(&attr, &gather->arena);
	return ERR_OK;
}

/* Directories that are no keys. */
static enum err gather_folders(struct gather *gather, bool *ret_done)
{
	const struct kv_range_request request = {.range = GATHER_ALL, .keys_only = true};
	struct kv_response response = {0};
	*ret_done = gather->wish->bare;
	enum err err = *ret_done ? ERR_OK : gather_read(gather, &request, &response, ret_done);
	for (size_t at = 0; err == ERR_OK && at < response.record_count; at++) {
		struct kv_record *record = &response.records[at];
		if (!record->is_hidden)
			continue;
		err = gather_keep_times(gather, record);
		if (err == ERR_OK)
			err = gather_attributes(gather, record);
	}
	return err;
}

/* ---- leases ---- */

static enum err gather_locks(struct gather *gather, bool *ret_done)
{
	const struct kv_range_request request = {.range = lock_keys(0, &gather->arena), .keys_only = true};
	struct kv_response response = {0};
	enum err err = gather_read(gather, &request, &response, ret_done);
	for (size_t at = 0; err == ERR_OK && at < response.record_count; at++) {
		uint64_t object;
		int64_t lease;
		if (lock_key_parse(response.records[at].key, &object, &lease) && lease != 0)
			map_set(&gather->lock_leases, (uint64_t)lease, gather);
	}
	return err;
}

static enum err gather_lease(struct gather *gather, const struct kv_lease *lease)
{
	int64_t left_s = (lease->left_ms + 999) / 1000;
	const Snapshot__Lease message = {.base = PROTO_BASE(snapshot__lease),
	                                 .id = lease->id,
	                                 .ttl_s = lease->ttl_s > 0 ? lease->ttl_s : 1,
	                                 .left_s = left_s < lease->ttl_s ? (left_s > 0 ? left_s : 1) : 0};
	AUTO_BUFFER struct buffer key;
	buffer_init(&key, sizeof lease->id);
	buffer_put_u64_be(&key, (uint64_t)lease->id);
	return gather_message(gather, BUCKET_LEASE, buffer_bytes(&key), &message.base);
}

static enum err gather_leases(struct gather *gather, bool *ret_done)
{
	struct kv_lease_list list = {0};
	enum err err = kv_leases(gather->view, gather->last_lease, GATHER_STEP_ITEMS, &gather->arena, &list);
	for (size_t at = 0; err == ERR_OK && at < list.count; at++) {
		gather->last_lease = list.leases[at].id;
		if (map_find(&gather->lock_leases, (uint64_t)list.leases[at].id) == NULL)
			err = gather_lease(gather, &list.leases[at]);
	}
	*ret_done = list.count < GATHER_STEP_ITEMS;
	return err;
}

/* ---- users and roles ---- */

/* etcd searches the grants of a role by their start, and the roles of a user by name: ours have that order. */
static enum err gather_role(struct gather *gather, struct bytes name)
{
	struct kv_role role;
	enum err err = kv_role(gather->view, name, &gather->arena, &role);
	if (err != ERR_OK)
		return err;
	/* In etcd the role root has no grants, and may do everything. */
	size_t count = bytes_equal(name, BYTES_LITERAL(KV_ROOT)) ? 0 : role.grant_count;
	Snapshot__Grant *grants = arena_zero(&gather->arena, count, sizeof *grants);
	Snapshot__Grant **list = arena_zero(&gather->arena, count, sizeof *list);
	for (size_t at = 0; at < count; at++) {
		const struct kv_grant *grant = &role.grants[at];
		list[at] = &grants[at];
		grants[at] = (Snapshot__Grant){.base = PROTO_BASE(snapshot__grant),
		                               .right = (int32_t)grant->right - 1,
		                               .start = proto_data(grant->start),
		                               .end = proto_data(grant->end)};
	}
	const Snapshot__Role message = {
	    .base = PROTO_BASE(snapshot__role), .name = proto_data(name), .n_grants = count, .grants = list};
	return gather_message(gather, BUCKET_ROLES, name, &message.base);
}

static enum err gather_user(struct gather *gather, struct bytes name)
{
	struct kv_user user;
	Snapshot__UserOptions options = {.base = PROTO_BASE(snapshot__user_options)};
	enum err err = kv_user(gather->view, name, &gather->arena, &user);
	if (err != ERR_OK)
		return err;
	options.no_password = user.has_no_password;
	ProtobufCBinaryData *roles = arena_zero(&gather->arena, user.role_count, sizeof *roles);
	for (size_t at = 0; at < user.role_count; at++)
		roles[at] = proto_data(user.roles[at]);
	const Snapshot__User message = {.base = PROTO_BASE(snapshot__user),
	                                .name = proto_data(name),
	                                .password = proto_data(user.password),
	                                .n_roles = user.role_count,
	                                .roles = roles,
	                                .options = &options};
	return gather_message(gather, BUCKET_USERS, name, &message.base);
}

/* The next ones of these names. */
static enum err gather_names(struct gather *gather, enum err (*each)(struct gather *gather, struct bytes name),
                             bool *ret_done)
{
	enum err err = ERR_OK;
	for (size_t at = 0; err == ERR_OK && at < GATHER_STEP_ITEMS && gather->next_name < gather->names.count; at++)
		err = each(gather, gather->names.names[gather->next_name++]);
	*ret_done = gather->next_name == gather->names.count;
	return err;
}

static enum err gather_role_names(struct gather *gather, bool *ret_done)
{
	gather->next_name = 0;
	*ret_done = true;
	return kv_role_names(gather->view, &gather->names_arena, &gather->names);
}

static enum err gather_roles(struct gather *gather, bool *ret_done)
{
	return gather_names(gather, gather_role, ret_done);
}

static enum err gather_user_names(struct gather *gather, bool *ret_done)
{
	gather->next_name = 0;
	*ret_done = true;
	return kv_user_names(gather->view, &gather->names_arena, &gather->names);
}

static enum err gather_users(struct gather *gather, bool *ret_done)
{
	return gather_names(gather, gather_user, ret_done);
}

/* ---- settings ---- */

static enum err gather_settings(struct gather *gather, bool *ret_done)
{
	struct kv_users users;
	uint8_t compaction[LAYOUT_REVISION_BYTES];
	AUTO_BUFFER struct buffer revision;
	buffer_init(&revision, sizeof users.revision);
	*ret_done = true;
	enum err err = kv_users(gather->view, NULL, &users);
	const uint8_t are_enabled = users.are_enabled;
	buffer_put_u64_be(&revision, (uint64_t)users.revision);
	if (err == ERR_OK)
		err = gather_item(gather, BUCKET_AUTH, BYTES_LITERAL("authEnabled"), bytes_of(&are_enabled, 1));
	if (err == ERR_OK)
		err = gather_item(gather, BUCKET_AUTH, BYTES_LITERAL("authRevision"), buffer_bytes(&revision));
	int64_t compacted = kv_view_etcd_compacted(gather->view);
	if (err == ERR_OK && compacted > 0) {
		struct bytes mark = layout_revision(compacted, 0, compaction);
		err = gather_item(gather, BUCKET_META, BYTES_LITERAL("finishedCompactRev"), mark);
		if (err == ERR_OK)
			err = gather_item(gather, BUCKET_META, BYTES_LITERAL("scheduledCompactRev"), mark);
	}
	if (err != ERR_OK)
		return err;
	return gather_item(gather, BUCKET_META, BYTES_LITERAL("storageVersion"), BYTES_LITERAL(GATHER_STORAGE_VERSION));
}

/* ---- the end ---- */

static int gather_order(const void *left, const void *right)
{
	const struct layout_item *one = left, *other = right;
	if (one->revision != other->revision)
		return one->revision < other->revision ? -1 : 1;
	return (one->order > other->order) - (one->order < other->order);
}

/* Sorts the records by revision, and numbers those of each revision. */
static void gather_sort(struct gather *gather)
{
	struct layout_bucket *bucket = gather_bucket(gather, BUCKET_KEY);
	for (size_t at = 0; at < gather->own.count; at++)
		layout_put(bucket, &gather->own.items[at]);
	if (gather->record_count > 1)
		qsort(bucket->items, gather->record_count, sizeof *bucket->items, gather_order);
	uint32_t order = 0;
	for (size_t at = 0; at < bucket->count; at++) {
		order = at > 0 && bucket->items[at - 1].revision == bucket->items[at].revision ? order + 1 : 0;
		bucket->items[at].order = order;
	}
}

/* etcd takes the revision of the last record for its own. If the last revisions have no record, a deletion of nothing
 * stands for them. */
static enum err gather_last_revision(struct gather *gather)
{
	const struct layout_bucket *bucket = gather_bucket(gather, BUCKET_KEY);
	const struct kv_record deletion = {.key = ATTRIBUTES_PREFIX, .mod_revision = kv_view_revision(gather->view)};
	int64_t last = bucket->count > 0 ? bucket->items[bucket->count - 1].revision : 1;
	if (gather->own.count > 0 || last >= deletion.mod_revision)
		return ERR_OK;
	return gather_record(gather, &gather->own, &deletion);
}

static enum err gather_finish(struct gather *gather, bool *ret_done)
{
	*ret_done = true;
	enum err err = gather_finish_attributes(gather);
	if (err == ERR_OK)
		err = gather_last_revision(gather);
	if (err != ERR_OK)
		return err;
	gather_sort(gather);
	layout_finish(gather->layout);
	return heap_flush(gather->heap);
}

/* ---- all parts ---- */

static enum err (*const gather_parts[])(struct gather *gather, bool *ret_done) = {
    gather_records,    gather_changes, gather_folders,    gather_members, gather_locks,    gather_leases,
    gather_role_names, gather_roles,   gather_user_names, gather_users,   gather_settings, gather_finish,
};

struct gather *gather_new(struct kv_view *view, const struct backup_wish *wish, struct heap *heap,
                          struct layout *layout)
{
	struct gather *gather = memory_new(sizeof *gather);
	*gather = (struct gather){.view = kv_view_ref(view), .wish = wish, .heap = heap, .layout = layout};
	buffer_init(&gather->packed, GATHER_PACKED_BYTES_MAX);
	buffer_init(&gather->attributes, ATTRIBUTES_VALUE_BYTES + GATHER_ENTRY_BYTES_MAX);
	for (size_t at = 0; at < BUCKETS; at++)
		layout_add(layout, gather_buckets[at]);
	return gather;
}

void gather_free(struct gather *gather)
{
	if (gather == NULL)
		return;
	if (gather->reading != NULL)
		kv_reading_free(gather->reading);
	if (gather->changes != NULL)
		kv_changes_close(gather->changes);
	kv_view_close(gather->view);
	map_fini(&gather->lock_leases);
	map_fini(&gather->directories);
	arena_fini(&gather->names_arena);
	arena_fini(&gather->arena);
	buffer_fini(&gather->packed);
	buffer_fini(&gather->attributes);
	free(gather->own.items);
	free(gather);
}

enum err gather_step(struct gather *gather, bool *ret_done)
{
	bool is_done = false;
	enum err err = gather_parts[gather->part](gather, &is_done);
	arena_reset(&gather->arena);
	gather->part += is_done;
	*ret_done = gather->part == sizeof gather_parts / sizeof *gather_parts;
	return err;
}
