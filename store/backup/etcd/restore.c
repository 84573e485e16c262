/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a store of a snapshot: the records before the compacted revision, then each change from it on. In etcd, a watch
 * may begin at the compacted revision, so its events count.
 *
 * After a loss, the new cluster has no history. Then the newest records are those at the compacted revision.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/visible.h"
#include "store/backup/etcd/private.h"
#include "store/dump/fill.h"

enum {
	RESTORE_CHANGE_BYTES_MAX = 1 << 30, /* of one revision: etcd's transactions have 128 puts of 1.5 MiB */
	RESTORE_SHOWN_BYTES = 100,          /* of a key or a name */
	RESTORE_TELL_BYTES = 1 << 20,       /* between two calls of the listener */
};

struct restore {
	struct etcd *etcd;
	struct fill *fill;
	const struct load_options *options;
	int64_t compacted;   /* in the snapshot; after a loss, its last revision */
	int64_t base;        /* up to here, there are only records */
	int64_t last;        /* the revision of the whole state */
	bool is_compacted;   /* the new store has this compacted revision */
	uint64_t generation; /* of the last user */
	const struct backup_listener *listener;
	struct problem *problem;
	bool is_explained;  /* the problem is set */
	size_t long_count;  /* events that were left out for the size of their keys */
	struct arena arena; /* of the present change, or of one record */
	/* The present change. */
	int64_t revision;
	struct kv_event *events;
	size_t count, capacity;
	uint64_t bytes;
	/* Directories that are no keys, by mod_revision. Etcd has no record of them. */
	const Snapshot__Entry **folders;
	size_t folder_count, next_folder;
	uint64_t done; /* bytes of records */
};

static enum err restore_fail(const struct restore *restore, enum err err)
{
	if (err == ERR_NO_SPACE || err == ERR_IO || err == ERR_PERMISSION || err == ERR_EXISTS)
		return problem_of(err, restore->problem, "%s: %s", restore->options->directory, err_text(err));
	if (err == ERR_LIMIT)
		return problem_of(
		    err, restore->problem,
		    "the snapshot has more than %d users and roles, or a revision of more than %d MiB; delete some "
		    "of the users, or compact etcd, and make another snapshot",
		    KV_ACCOUNTS_MAX, RESTORE_CHANGE_BYTES_MAX >> 20);
	if (err == ERR_NO_ROOT_USER)
		return problem_of(err, restore->problem,
		                  "authentication is enabled in the snapshot, but there is no root user with the root "
		                  "role; add one (etcdctl user grant-role root root), and make another snapshot");
	return etcd_problem(err, restore->problem);
}

/* ---- leases, roles and users ---- */

typedef enum err restore_item(struct restore *restore, struct bytes value);

static enum err restore_lease(struct restore *restore, struct bytes value)
{
	const Snapshot__Lease *read = etcd_unpack(&snapshot__lease__descriptor, value, &restore->arena);
	if (read == NULL || read->id == 0 || read->ttl_s <= 0 || read->ttl_s > KV_LEASE_TTL_S_MAX)
		return ERR_CORRUPT;
	bool has_left = read->left_s > 0 && read->left_s < read->ttl_s;
	const struct kv_lease lease = {.id = read->id,
	                               .ttl_s = read->ttl_s,
	                               .left_ms = (has_left ? read->left_s : read->ttl_s) * 1000,
	                               .granted_ns = restore->options->now_ns};
	return fill_lease(restore->fill, &lease);
}

static int restore_grant_order(const void *left, const void *right)
{
	return bytes_compare(((const struct kv_grant *)left)->start, ((const struct kv_grant *)right)->start);
}

static enum err restore_account(struct restore *restore, enum err err, const char *kind, struct bytes name)
{
	char shown[RESTORE_SHOWN_BYTES];
	if (err != ERR_TOO_LARGE)
		return err;
	visible_write(name, shown, sizeof shown);
	restore->is_explained = true;
	return problem_of(err, restore->problem,
	                  "the %s %s has a name of more than %d bytes, or is larger than %d KiB; delete it in etcd, or "
	                  "split its permissions across several, and make another snapshot",
	                  kind, shown, KV_USERS_NAME_BYTES_MAX, KV_ACCOUNT_BYTES_MAX >> 10);
}

static enum err restore_role(struct restore *restore, struct bytes value)
{
	const Snapshot__Role *read = etcd_unpack(&snapshot__role__descriptor, value, &restore->arena);
	if (read == NULL || read->name.len == 0)
		return ERR_CORRUPT;
	struct kv_role role = {.name = proto_bytes(read->name)};
	struct kv_grant *grants = arena_zero(&restore->arena, read->n_grants, sizeof *grants);
	/* The role root may do everything without grants. */
	role.grant_count = bytes_equal(role.name, BYTES_LITERAL(KV_ROOT)) ? 0 : read->n_grants;
	for (size_t at = 0; at < role.grant_count; at++) {
		const Snapshot__Grant *grant = read->grants[at];
		if (grant->right < 0 || grant->right > 2)
			return ERR_CORRUPT;
		grants[at] = (struct kv_grant){(enum kv_right)(grant->right + 1), proto_bytes(grant->start),
		                               proto_bytes(grant->end)};
	}
	if (role.grant_count > 1)
		qsort(grants, role.grant_count, sizeof *grants, restore_grant_order);
	role.grants = grants;
	return restore_account(restore, fill_role(restore->fill, &role), "role", role.name);
}

static int restore_name_order(const void *left, const void *right)
{
	return bytes_compare(*(const struct bytes *)left, *(const struct bytes *)right);
}

static enum err restore_user(struct restore *restore, struct bytes value)
{
	const Snapshot__User *read = etcd_unpack(&snapshot__user__descriptor, value, &restore->arena);
	if (read == NULL || read->name.len == 0)
		return ERR_CORRUPT;
	struct bytes *roles = arena_zero(&restore->arena, read->n_roles, sizeof *roles);
	for (size_t at = 0; at < read->n_roles; at++)
		roles[at] = proto_bytes(read->roles[at]);
	if (read->n_roles > 1)
		qsort(roles, read->n_roles, sizeof *roles, restore_name_order);
	const struct kv_user user = {.name = proto_bytes(read->name),
	                             .password = proto_bytes(read->password),
	                             .has_no_password = read->options != NULL && read->options->no_password,
	                             .generation = ++restore->generation,
	                             .roles = roles,
	                             .role_count = read->n_roles};
	return restore_account(restore, fill_user(restore->fill, &user), "user", user.name);
}

static enum err restore_all(struct restore *restore, const char *name, restore_item *each)
{
	struct bucket *bucket = NULL;
	struct bolt_item item;
	struct bytes value;
	enum err err = bucket_open(&restore->etcd->bolt, name, &bucket);
	while (err == ERR_OK) {
		arena_reset(&restore->arena);
		err = bucket_next(bucket, &item);
		if (err == ERR_OK)
			err = bucket_value(bucket, &restore->arena, &value);
		if (err == ERR_OK)
			err = each(restore, value);
	}
	bucket_close(bucket);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err restore_users(struct restore *restore)
{
	struct kv_users users = {.are_enabled = restore->etcd->about.users_are_enabled,
	                         .revision = restore->etcd->users_revision};
	enum err err = restore_all(restore, "lease", restore_lease);
	if (err == ERR_OK)
		err = restore_all(restore, "authRoles", restore_role);
	if (err == ERR_OK)
		err = restore_all(restore, "authUsers", restore_user);
	return err == ERR_OK ? fill_users(restore->fill, &users) : err;
}

/* ---- changes ---- */

static struct kv_event *restore_event(struct restore *restore)
{
	if (restore->count == restore->capacity) {
		restore->capacity = restore->capacity != 0 ? 2 * restore->capacity : 64;
		restore->events = memory_resize(restore->events, restore->capacity, sizeof *restore->events);
	}
	return &restore->events[restore->count++];
}

/* Directories that are no keys have no record in the file. Those of earlier revisions are changes of their own. */
static enum err restore_folders(struct restore *restore, int64_t revision)
{
	enum err err = ERR_OK;
	while (err == ERR_OK && restore->next_folder < restore->folder_count) {
		const Snapshot__Entry *folder = restore->folders[restore->next_folder];
		const struct kv_event event = {.type = KV_EVENT_PUT, .record = attributes_folder(folder)};
		if (folder->mod_revision > revision)
			break;
		restore->next_folder++;
		if (folder->mod_revision <= restore->base)
			err = fill_record(restore->fill, &event.record);
		else if (folder->mod_revision == restore->revision)
			*restore_event(restore) = event;
		else
			err = fill_change(restore->fill, folder->mod_revision, &event, 1);
	}
	return err;
}

/* Makes the change that was collected. */
static enum err restore_change(struct restore *restore)
{
	enum err err = restore_folders(restore, restore->revision);
	if (err == ERR_OK && restore->count > 0)
		err = fill_change(restore->fill, restore->revision, restore->events, restore->count);
	restore->count = 0;
	restore->bytes = 0;
	arena_reset(&restore->arena);
	return err;
}

/* ---- records ---- */

static void restore_attributes(struct index_entry *entry, struct kv_record *record)
{
	while (entry->attributes != NULL && entry->attributes->next != NULL &&
	       entry->attributes->next->entry->mod_revision <= record->mod_revision)
		entry->attributes = entry->attributes->next;
	if (entry->attributes != NULL)
		attributes_give(entry->attributes->entry, record);
}

static bool restore_is_at(const struct index_version *version, struct bolt_place place)
{
	return version->exists && version->place.page == place.page && version->place.index == place.index;
}

/* Was it the record of its key at the compacted revision? */
static bool restore_is_live(const struct restore *restore, const struct index_entry *entry, struct bolt_place place)
{
	bool has_history = restore->options->revisions == LOAD_REVISIONS_KEPT;
	return restore_is_at(has_history ? &entry->compacted : &entry->newest, place);
}

/* The compacted revision deletes a key whose record is gone. Another record takes its place, so that there is something
 * to delete. Nobody can read it. */
static enum err restore_stand_in(struct restore *restore, const struct index_entry *entry)
{
	struct kv_record record = {
	    .key = entry->key, .create_revision = 1, .mod_revision = 1, .version = 1, .is_open = true};
	return entry->is_made ? ERR_OK : fill_record(restore->fill, &record);
}

static enum err restore_refuse(struct restore *restore, const struct kv_record *record, int64_t revision)
{
	char key[RESTORE_SHOWN_BYTES];
	visible_write(record->key, key, sizeof key);
	restore->is_explained = true;
	if (record->key.size > LIMIT_KEY_BYTES)
		return problem_of(ERR_TOO_LARGE, restore->problem,
		                  "the key in revision %" PRId64
		                  " that begins with %s is %zu bytes long, but the limit is %d bytes; delete it in "
		                  "etcd, and make another snapshot",
		                  revision, key, record->key.size, LIMIT_KEY_BYTES);
	return problem_of(
	    ERR_TOO_LARGE, restore->problem,
	    "the value of %s exceeds %d MiB in revision %" PRId64
	    "; delete or change it in etcd, run `etcdctl compact` with the newest revision, and make another snapshot",
	    key, LIMIT_VALUE_BYTES >> 20, revision);
}

/* A key that is too long does not count once it is deleted, although etcd has it in its history. */
static enum err restore_long_key(struct restore *restore, const struct index_entry *entry, struct bolt_place place,
                                 const struct kv_record *record, int64_t revision)
{
	if (restore_is_at(&entry->newest, place))
		return restore_refuse(restore, record, revision);
	restore->long_count += revision > restore->base;
	return ERR_OK;
}

static enum err restore_record(struct restore *restore, struct bolt_place place, const struct etcd_revision *at,
                               struct bytes value)
{
	struct kv_record record;
	enum err err = etcd_read_record(value, &restore->arena, &record);
	struct index_entry *entry = err == ERR_OK ? index_find(&restore->etcd->index, record.key) : NULL;
	if (entry == NULL)
		return ERR_CORRUPT; /* the file has changed since it was opened */
	if (!etcd_is_shown(entry))
		return ERR_OK;
	if (record.key.size > LIMIT_KEY_BYTES)
		return restore_long_key(restore, entry, place, &record, at->revision);
	if (at->revision <= restore->base && !restore_is_live(restore, entry, place))
		return ERR_OK;
	if (record.value.size > LIMIT_VALUE_BYTES)
		return restore_refuse(restore, &record, at->revision);
	record.time_ns = restore->options->now_ns;
	restore_attributes(entry, &record);
	if (at->revision <= restore->base)
		return fill_record(restore->fill, &record);
	if (at->revision == restore->compacted) {
		err = at->is_deletion ? restore_stand_in(restore, entry) : ERR_OK;
		entry->is_made = true;
	}
	struct kv_event *event = restore_event(restore);
	*event = (struct kv_event){.type = at->is_deletion ? KV_EVENT_DELETE : KV_EVENT_PUT, .record = record};
	if (at->is_deletion)
		event->record = (struct kv_record){.key = record.key, .mod_revision = at->revision};
	return err;
}

/* The changes after the compacted revision begin. */
static enum err restore_compact(struct restore *restore)
{
	enum err err = restore_folders(restore, restore->compacted);
	restore->is_compacted = true;
	return err == ERR_OK ? fill_compact(restore->fill, restore->compacted) : err;
}

static enum err restore_item_of(struct restore *restore, struct bucket *records, const struct bolt_item *item)
{
	struct etcd_revision at;
	struct bytes value;
	if (!etcd_read_revision(item->key, &at))
		return ERR_CORRUPT;
	if (item->value_bytes == 0)
		return ERR_OK;
	enum err err = ERR_OK;
	if (at.revision != restore->revision || restore->revision <= restore->base)
		err = restore_change(restore);
	if (err == ERR_OK && at.revision > restore->compacted && !restore->is_compacted)
		err = restore_compact(restore);
	restore->revision = at.revision;
	restore->bytes += item->value_bytes;
	restore->done += item->value_bytes;
	if (restore->bytes > RESTORE_CHANGE_BYTES_MAX)
		return ERR_LIMIT;
	if (err == ERR_OK)
		err = bucket_value(records, &restore->arena, &value);
	return err == ERR_OK ? restore_record(restore, item->place, &at, value) : err;
}

static enum err restore_records(struct restore *restore)
{
	struct bucket *records = NULL;
	struct bolt_item item;
	struct backup_progress progress = {.total = restore->etcd->about.file_bytes};
	enum err err = bucket_open(&restore->etcd->bolt, "key", &records);
	while (err == ERR_OK) {
		err = bucket_next(records, &item);
		if (err == ERR_OK)
			err = restore_item_of(restore, records, &item);
		if (err == ERR_OK && restore->done - progress.done > RESTORE_TELL_BYTES) {
			progress.done = restore->done;
			err = etcd_tell(restore->listener, progress, restore->problem);
		}
	}
	bucket_close(records);
	if (err == ERR_NOT_FOUND)
		err = restore_change(restore);
	if (err == ERR_OK && !restore->is_compacted)
		err = restore_compact(restore);
	return err == ERR_OK ? restore_folders(restore, INT64_MAX) : err;
}

/* ---- all ---- */

static int restore_folder_order(const void *left, const void *right)
{
	int64_t one = (*(const Snapshot__Entry *const *)left)->mod_revision;
	int64_t other = (*(const Snapshot__Entry *const *)right)->mod_revision;
	return (one > other) - (one < other);
}

static bool restore_has_folder(const struct index_entry *entry)
{
	return entry->folder != NULL && !entry->newest.exists;
}

static void restore_find_folders(struct restore *restore)
{
	const struct index *index = &restore->etcd->index;
	for (size_t at = 0; at < index->count; at++)
		restore->folder_count += restore_has_folder(index->entries[at]);
	restore->folders = memory_new_array(restore->folder_count + 1, sizeof *restore->folders);
	size_t count = 0;
	for (size_t at = 0; at < index->count; at++)
		if (restore_has_folder(index->entries[at]))
			restore->folders[count++] = index->entries[at]->folder;
	if (count > 1)
		qsort(restore->folders, count, sizeof *restore->folders, restore_folder_order);
}

static enum err restore_directories(struct restore *restore)
{
	enum err err = ERR_OK;
	for (size_t at = 0; err == ERR_OK && at < restore->etcd->directory_count; at++) {
		const Snapshot__Directory *given = restore->etcd->directories[at];
		const struct kv_directory directory = {
		    .is_open = given->is_open,
		    .author = {.is_known = given->has_author, .uid = given->uid, .gid = given->gid}};
		err = fill_directory(restore->fill, proto_bytes(given->prefix), &directory);
	}
	return err;
}

static enum err restore_run(struct restore *restore, struct load_place *ret_place)
{
	enum err err = fill_open(restore->options, restore->base, &restore->fill);
	if (err != ERR_OK)
		return err;
	err = restore_users(restore);
	restore->last = restore->etcd->about.revision;
	restore_find_folders(restore);
	if (err == ERR_OK)
		err = restore_records(restore);
	if (err == ERR_OK)
		err = restore_directories(restore);
	if (err == ERR_OK)
		return fill_finish(restore->fill, restore->last, ret_place);
	fill_cancel(restore->fill);
	return err;
}

enum err etcd_restore(struct etcd *etcd, const struct load_options *options, const struct backup_listener *listener,
                      struct load_place *ret_place, struct problem *ret_problem)
{
	bool has_history = options->revisions == LOAD_REVISIONS_KEPT;
	struct load_options with_former = *options;
	with_former.former = etcd->former;
	struct restore restore = {.etcd = etcd,
	                          .options = &with_former,
	                          .compacted = has_history ? etcd->about.compacted : etcd->about.revision,
	                          .listener = listener,
	                          .problem = ret_problem};
	restore.is_compacted = !has_history || restore.compacted <= 1;
	restore.base = restore.compacted - !restore.is_compacted;
	if (etcd->about.is_plain_copy)
		log_warn(
		    "snapshot_without_digest",
		    "consequence=\"this is a copy of member/snap/db: if etcd was running when it was copied, changes "
		    "can be missing\" remedy=\"prefer etcdctl snapshot save\"");
	enum err err = restore_run(&restore, ret_place);
	free(restore.folders);
	free(restore.events);
	arena_fini(&restore.arena);
	if (err == ERR_OK && restore.long_count != 0)
		log_warn("history_left_out",
		         "events=%zu reason=\"their keys, which are deleted, have more than %d bytes\"",
		         restore.long_count, LIMIT_KEY_BYTES);
	return err == ERR_OK || err == ERR_CANCELED || restore.is_explained ? err : restore_fail(&restore, err);
}

enum err etcd_readers(struct etcd *etcd, struct arena *arena, struct kv_member_list *ret_readers,
                      struct problem *ret_problem)
{
	struct kv_member_list readers = {.count = etcd->readers.count};
	if (etcd->about.has_attributes && !etcd->names_readers)
		return ERR_NOT_FOUND;
	readers.members = arena_zero(arena, readers.count, sizeof *readers.members);
	for (size_t at = 0; at < readers.count; at++) {
		const struct kv_member *reader = &etcd->readers.members[at];
		readers.members[at].name = arena_dup_string(arena, bytes_of_string(reader->name));
		readers.members[at].peer_urls = arena_dup_string(arena, bytes_of_string(reader->peer_urls));
	}
	*ret_readers = readers;
	return ERR_OK;
}
