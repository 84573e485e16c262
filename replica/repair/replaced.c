/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/repair/replaced.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/visible.h"

enum {
	REPLACED_MODE = 0600,
	REPLACED_DIRECTORY_MODE = 0700,
	REPLACED_LINE_BYTES = 32 + 4 * LIMIT_KEY_BYTES,
	REPLACED_TOLD_MAX = 100,        /* log lines about records that were left out; `keys` lists more */
	REPLACED_TOLD_KEY_BYTES = 1000, /* of the key in such a line */
	REPLACED_NAME_BYTES = 48,
};

/* ---- the records of a state ---- */

struct replaced {
	const char *directory;
	struct buffer keys;
	size_t count, left_out;
	uint64_t room;
	bool failed; /* a value could not be written, so no other is tried */
};

static void replaced_print(struct buffer *to, const char *text)
{
	buffer_put(to, bytes_of_string(text));
}

/* A key may have any bytes; prints the unreadable ones as escapes. */
static void replaced_print_key(struct buffer *to, struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	replaced_print(to, visible_ascii(key, " ", &arena));
}

static bool replaced_write_value(struct replaced *replaced, struct bytes value)
{
	if (replaced->failed || replaced->count == REPLACED_RECORDS_MAX || value.size > replaced->room)
		return false;
	AUTO_FREE char *path = memory_format("%s/%zu", replaced->directory, replaced->count + 1);
	replaced->failed = file_replace(path, value, REPLACED_MODE) != ERR_OK;
	if (replaced->failed)
		return false;
	replaced->room -= value.size;
	replaced->count++;
	return true;
}

static void replaced_tell_left_out(const struct replaced *replaced, const struct kv_record *record, struct bytes key)
{
	if (replaced->left_out > REPLACED_TOLD_MAX)
		return;
	size_t size = key.size < REPLACED_TOLD_KEY_BYTES ? key.size : REPLACED_TOLD_KEY_BYTES;
	log_warn("record_not_kept", "path=%s size_bytes=%zu key=%.*s", replaced->directory, record->value.size,
	         (int)size, (const char *)key.data);
}

/* Continues after a record that is too large: smaller ones may follow. */
static enum err replaced_add(void *argument, const struct kv_record *record)
{
	struct replaced *replaced = argument;
	char number[24] = "-";
	bool kept = replaced_write_value(replaced, record->value);
	if (kept)
		snprintf(number, sizeof number, "%zu", replaced->count);
	else if (replaced->left_out++ >= REPLACED_RECORDS_MAX)
		return ERR_OK; /* only counted */
	replaced_print(&replaced->keys, number);
	replaced_print(&replaced->keys, " ");
	size_t at = replaced->keys.size;
	replaced_print_key(&replaced->keys, record->key);
	if (!kept)
		replaced_tell_left_out(replaced, record, bytes_of(replaced->keys.data + at, replaced->keys.size - at));
	replaced_print(&replaced->keys, "\n");
	return ERR_OK;
}

static void replaced_write(struct store *store, const char *directory, const char *snapshot)
{
	uint64_t room = file_room(directory) / REPLACED_ROOM_PARTS;
	struct replaced replaced = {.directory = directory,
	                            .room = room < REPLACED_BYTES_MAX ? room : REPLACED_BYTES_MAX};
	AUTO_FREE char *keys = memory_format("%s/keys", directory);
	buffer_init(&replaced.keys, (size_t)2 * REPLACED_RECORDS_MAX * REPLACED_LINE_BYTES);
	enum err err = store_snapshot_lacks(store, snapshot, replaced_add, &replaced);
	bool found = replaced.keys.size != 0;
	enum err written = found ? file_replace(keys, buffer_bytes(&replaced.keys), REPLACED_MODE) : ERR_OK;
	buffer_fini(&replaced.keys);
	if (!found && err != ERR_OK)
		log_warn("replaced_unknown", "path=%s reason=\"the old state of this member cannot be read\"",
		         directory);
	if (!found) {
		written = file_remove_tree(directory);
		(void)written; /* logged; an empty directory does no harm */
		return;
	}
	log_warn("records_replaced",
	         "path=%s count=%zu left_out=%zu complete=%d reason=\"the new state of this member lacks these "
	         "records, or has other values\" "
	         "remedy=\"if something is missing now, restore it from there\"",
	         directory, replaced.count, replaced.left_out,
	         err == ERR_OK && written == ERR_OK && replaced.left_out == 0);
}

/* ---- the directories ---- */

/* A directory is called INDEX, or INDEX.2 if there is one for this index already, and so on. */
struct replaced_place {
	uint64_t index;
	unsigned number;
};

static void replaced_name(struct replaced_place place, char *ret_name)
{
	if (place.number == 1)
		snprintf(ret_name, REPLACED_NAME_BYTES, "%" PRIu64, place.index);
	else
		snprintf(ret_name, REPLACED_NAME_BYTES, "%" PRIu64 ".%u", place.index, place.number);
}

/* False: another name, which somebody has given to files that should stay. */
static bool replaced_parse(const char *name, struct replaced_place *ret_place)
{
	struct replaced_place place = {.number = 1};
	char again[REPLACED_NAME_BYTES];
	if (sscanf(name, "%" SCNu64 ".%u", &place.index, &place.number) < 1)
		return false;
	replaced_name(place, again);
	*ret_place = place;
	return strcmp(name, again) == 0;
}

static bool replaced_is_before(struct replaced_place one, struct replaced_place other)
{
	return one.index != other.index ? one.index < other.index : one.number < other.number;
}

/* Returns how many there are. */
static size_t replaced_find_oldest(const char *all, struct replaced_place *ret_oldest)
{
	AUTO_DIRECTORY DIR *directory = opendir(all);
	size_t count = 0;
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		struct replaced_place place;
		if (!replaced_parse(name, &place))
			continue;
		if (count++ == 0 || replaced_is_before(place, *ret_oldest))
			*ret_oldest = place;
	}
	return count;
}

static bool replaced_is_old(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 &&
	       clock_wall_ns() / (int64_t)CLOCK_NS_PER_S - status.st_mtime > REPLACED_KEEP_S;
}

static void replaced_sweep(const char *all)
{
	struct replaced_place oldest;
	for (size_t count; (count = replaced_find_oldest(all, &oldest)) != 0;) {
		char name[REPLACED_NAME_BYTES];
		replaced_name(oldest, name);
		AUTO_FREE char *path = memory_format("%s/%s", all, name);
		bool many = count > REPLACED_STATES_MAX;
		if (!many && !replaced_is_old(path))
			return;
		log_warn("replaced_removed", "path=%s reason=\"%s\"", path,
		         many ? "there are too many newer ones" : "it is older than a month");
		if (file_remove_tree(path) != ERR_OK)
			return; /* logged */
	}
}

/* The members may compare their states again before anything new is applied. */
static char *replaced_new_path(const char *all, uint64_t index)
{
	for (struct replaced_place place = {index, 1};; place.number++) {
		char name[REPLACED_NAME_BYTES];
		replaced_name(place, name);
		AUTO_FREE char *path = memory_format("%s/%s", all, name);
		if (access(path, F_OK) != 0)
			return memory_dup_string(path);
	}
}

void replaced_keep(struct store *store, const char *data_directory, const char *snapshot)
{
	AUTO_FREE char *all = memory_format("%s/replaced", data_directory);
	AUTO_FREE char *directory = replaced_new_path(all, store_applied(store));
	if (file_make_directory(all, REPLACED_DIRECTORY_MODE) == ERR_OK &&
	    file_make_directory(directory, REPLACED_DIRECTORY_MODE) == ERR_OK)
		replaced_write(store, directory, snapshot);
	replaced_sweep(all);
}
