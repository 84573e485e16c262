/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads all of a snapshot once, for the index of its keys and for what it says of itself.
 *
 * Sources: etcd 3.4 to 3.7, server/storage/mvcc/kvstore.go (restore), server/storage/schema.
 */
#include <stdio.h>

#include "base/cursor.h"
#include "base/limits.h"
#include "base/proto.h"
#include "store/backup/etcd/private.h"
#include "store/object/attr.h"

/* In a copy of a database in use, pages may be newer than those that lead to them. */
static bool record_is_sound(const struct kv_record *record, int64_t revision)
{
	return record->mod_revision == revision && record->create_revision > 0 && record->create_revision <= revision &&
	       record->version > 0;
}

static void etcd_add(struct etcd *etcd, const struct bolt_item *item, const struct etcd_revision *at,
                     const struct kv_record *record)
{
	struct index_entry *entry = index_add(&etcd->index, record->key);
	entry->newest = (struct index_version){item->place, !at->is_deletion};
	entry->value_bytes = (uint32_t)(record->key.size + record->value.size);
	if (at->revision <= etcd->about.compacted)
		entry->compacted = entry->newest;
}

static enum err etcd_scan_one(struct etcd *etcd, struct bucket *records, const struct bolt_item *item,
                              struct arena *arena)
{
	struct etcd_revision at;
	struct kv_record record;
	struct bytes value;
	if (!etcd_read_revision(item->key, &at))
		return ERR_CORRUPT;
	if (at.revision > etcd->about.revision)
		etcd->about.revision = at.revision;
	if (item->value_bytes == 0) /* `etcdutl snapshot restore --bump-revision` has left only the revision */
		return ERR_OK;
	enum err err = bucket_value(records, arena, &value);
	if (err == ERR_OK)
		err = etcd_read_record(value, arena, &record);
	if (err != ERR_OK)
		return err;
	if (!at.is_deletion && !record_is_sound(&record, at.revision))
		return ERR_CORRUPT;
	etcd_add(etcd, item, &at, &record);
	return ERR_OK;
}

static enum err etcd_scan_records(struct etcd *etcd)
{
	AUTO_ARENA struct arena arena;
	struct bucket *records = NULL;
	struct bolt_item item;
	arena_init(&arena);
	enum err err = bucket_open(&etcd->bolt, "key", &records);
	while (err == ERR_OK) {
		err = bucket_next(records, &item);
		if (err == ERR_OK)
			err = etcd_scan_one(etcd, records, &item, &arena);
		arena_reset(&arena);
	}
	etcd->records = records;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* 17 bytes, as a key of a record. */
static int64_t etcd_compaction(struct bytes value)
{
	struct etcd_revision at;
	return etcd_read_revision(value, &at) ? at.revision : -1;
}

/* If a compaction was not finished, etcd finishes it at its start. */
static void etcd_learn(struct etcd *etcd, struct bytes key, struct bytes value)
{
	struct backup_about *about = &etcd->about;
	bool is_compaction = bytes_equal(key, BYTES_LITERAL("finishedCompactRev")) ||
	                     bytes_equal(key, BYTES_LITERAL("scheduledCompactRev"));
	if (is_compaction && etcd_compaction(value) > about->compacted)
		about->compacted = etcd_compaction(value);
	if (bytes_equal(key, BYTES_LITERAL("storageVersion")))
		snprintf(about->version, sizeof about->version, "%.*s", (int)(value.size < 31 ? value.size : 31),
		         (const char *)value.data);
	struct cursor number = cursor_over(value);
	if (bytes_equal(key, BYTES_LITERAL("authRevision")))
		etcd->users_revision = (int64_t)cursor_u64_be(&number);
	if (bytes_equal(key, BYTES_LITERAL("authEnabled")))
		about->users_are_enabled = value.size == 1 && value.data[0] == 1;
}

/* Reads the settings of a small bucket. */
static enum err etcd_learn_from(struct etcd *etcd, const char *name)
{
	AUTO_ARENA struct arena arena;
	struct bucket *bucket = NULL;
	struct bolt_item item;
	struct bytes value;
	arena_init(&arena);
	enum err err = bucket_open(&etcd->bolt, name, &bucket);
	while (err == ERR_OK) {
		err = bucket_next(bucket, &item);
		if (err == ERR_OK)
			err = bucket_value(bucket, &arena, &value);
		if (err == ERR_OK)
			etcd_learn(etcd, item.key, value);
	}
	bucket_close(bucket);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err etcd_count(struct etcd *etcd, const char *name, int64_t *ret_count)
{
	struct bucket *bucket = NULL;
	struct bolt_item item;
	int64_t count = 0;
	enum err err = bucket_open(&etcd->bolt, name, &bucket);
	while (err == ERR_OK && (err = bucket_next(bucket, &item)) == ERR_OK)
		count++;
	bucket_close(bucket);
	*ret_count = count;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- attributes ---- */

/* An entry with an attr that no file can have is damaged. */
static enum err etcd_attach(struct etcd *etcd, const Snapshot__Entry *entry)
{
	struct attr attr;
	struct bytes key = proto_bytes(entry->key), encoded = proto_bytes(entry->attr);
	if (key.size == 0 || key.size > LIMIT_KEY_BYTES || encoded.size > LIMIT_ATTR_BYTES)
		return ERR_CORRUPT;
	enum err err = encoded.size > 0 ? attr_decode(encoded, &attr) : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (entry->is_hidden) {
		index_add(&etcd->index, key)->folder = entry;
		return ERR_OK;
	}
	struct index_entry *found = index_find(&etcd->index, key);
	if (found != NULL)
		index_attach(&etcd->index, found, entry);
	return ERR_OK;
}

static enum err etcd_add_readers(struct etcd *etcd, const Snapshot__Attributes *attributes)
{
	struct kv_member_list *list = &etcd->readers;
	etcd->names_readers |= attributes->names_readers;
	if (list->count + attributes->n_readers >= LIMIT_MEMBERS)
		return ERR_CORRUPT;
	for (size_t at = 0; at < attributes->n_readers; at++) {
		const Snapshot__Reader *reader = attributes->readers[at];
		list->members = arena_more(&etcd->arena, list->members, list->count, sizeof *list->members);
		list->members[list->count++] = (struct kv_member){.name = reader->name, .peer_urls = reader->peer_urls};
	}
	return ERR_OK;
}

static enum err etcd_add_former(struct etcd *etcd, const Snapshot__Certified *member)
{
	struct kv_member_list *list = &etcd->former;
	if (member->id == 0 || strlen(member->name) > LIMIT_MEMBER_STRING_BYTES)
		return ERR_CORRUPT;
	list->members = arena_more(&etcd->arena, list->members, list->count, sizeof *list->members);
	list->members[list->count++] = (struct kv_member){
	    .id = member->id, .name = member->name, .peer_urls = "", .certificates = member->certificates};
	return ERR_OK;
}

static enum err etcd_read_attributes(struct etcd *etcd)
{
	struct bytes prefix = ATTRIBUTES_PREFIX;
	enum err err = ERR_OK;
	size_t at = index_seek(&etcd->index, prefix), end = at;
	while (end < etcd->index.count && bytes_have_prefix(etcd->index.entries[end]->key, prefix))
		end++;
	/* The new entries come after all others until the index is sorted again. */
	for (; err == ERR_OK && at < end; at++) {
		const struct index_entry *entry = etcd->index.entries[at];
		struct kv_record record;
		if (!entry->newest.exists)
			continue;
		etcd->about.has_attributes = true;
		err = etcd_record(etcd, entry, &etcd->arena, &record);
		const Snapshot__Attributes *attributes =
		    err == ERR_OK ? etcd_unpack(&snapshot__attributes__descriptor, record.value, &etcd->arena) : NULL;
		if (err == ERR_OK && attributes == NULL)
			err = ERR_CORRUPT;
		for (size_t i = 0; err == ERR_OK && i < attributes->n_entries; i++)
			err = etcd_attach(etcd, attributes->entries[i]);
		for (size_t i = 0; err == ERR_OK && i < attributes->n_directories; i++) {
			etcd->directories = arena_more(&etcd->arena, etcd->directories, etcd->directory_count,
			                               sizeof(Snapshot__Directory *));
			etcd->directories[etcd->directory_count++] = attributes->directories[i];
		}
		for (size_t i = 0; err == ERR_OK && i < attributes->n_members; i++)
			err = etcd_add_former(etcd, attributes->members[i]);
		if (err == ERR_OK)
			err = etcd_add_readers(etcd, attributes);
	}
	return err;
}

/* ---- all ---- */

static void etcd_sum_up(struct etcd *etcd)
{
	struct backup_about *about = &etcd->about;
	for (size_t at = 0; at < etcd->index.count; at++) {
		const struct index_entry *entry = etcd->index.entries[at];
		if (!entry->newest.exists || !etcd_is_shown(entry))
			continue;
		about->keys++;
		about->value_bytes += entry->value_bytes;
	}
	if (about->revision < about->compacted)
		about->revision = about->compacted;
	if (about->revision < 1)
		about->revision = 1;
	about->has_history = about->compacted < about->revision;
}

enum err etcd_scan(struct etcd *etcd)
{
	struct backup_about *about = &etcd->about;
	enum err err = etcd_learn_from(etcd, "meta");
	if (err == ERR_OK)
		err = etcd_learn_from(etcd, "auth");
	if (err == ERR_OK)
		err = etcd_count(etcd, "authUsers", &about->users);
	if (err == ERR_OK)
		err = etcd_count(etcd, "authRoles", &about->roles);
	if (err == ERR_OK)
		err = etcd_count(etcd, "lease", &about->leases);
	if (err == ERR_OK)
		err = etcd_scan_records(etcd);
	if (err == ERR_OK)
		err = etcd_read_attributes(etcd);
	if (err == ERR_OK)
		etcd_sum_up(etcd);
	return err;
}
