/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/virtual/past.h"

#include "base/limits.h"
#include "fs/options.h"

uint64_t past_number(const struct past *past, struct bytes key)
{
	uint64_t number = hash_bytes(HASH_START, bytes_of(&past->revision, sizeof past->revision));
	number = hash_bytes(number, key);
	return number >> 3 | UINT64_C(1) << 61; /* in the range of HISTORY_ID, see history.h */
}

/* ---- objects ---- */

/* The first key of a range, without its value. Reads no further keys. */
static enum err past_first(const struct past *past, struct kv_range range, struct arena *arena,
                           struct kv_record *ret_record)
{
	struct kv_range_request request = {
	    .range = range, .limit = 1, .revision = past->revision, .keys_only = true, .known_count = 1};
	struct kv_response response;
	enum err err = kv_range(past->view, &request, arena, &response);
	if (err == ERR_OK && response.record_count == 0)
		return ERR_NOT_FOUND;
	if (err == ERR_OK)
		*ret_record = response.records[0];
	return err;
}

/* Takes the current data of a directory with a marker, if it is still the same directory and has not changed since. */
static void past_directory_of_today(const struct past *past, struct object *object)
{
	struct kv_directory today;
	bool same = kv_directory(past->view, object->key, &today) == ERR_OK && today.id == object->record.id &&
	            today.changed_revision <= past->revision;
	if (same)
		object->directory = today;
}

static enum err past_read_directory(const struct past *past, struct object *object, struct arena *arena)
{
	struct kv_record first = {0};
	object->is_root = bytes_equal(object->key, past->root_key);
	/* The root always exists, so only its marker matters. A search for its first key would pass over all keys that
	 * were added or deleted since, and every path begins here. */
	struct kv_range range =
	    object->is_root ? (struct kv_range){.start = object->key} : kv_prefix(object->key, arena);
	enum err err = past_first(past, range, arena, &first);
	object->directory = (struct kv_directory){.changed_time_ns = past->time_ns};
	if (err == ERR_NOT_FOUND && object->is_root)
		return ERR_OK;
	if (err != ERR_OK || !bytes_equal(first.key, object->key))
		return err;
	object->record = first;
	object->has_record = object->directory.marker = true;
	object->directory.id = first.id;
	past_directory_of_today(past, object);
	return ERR_OK;
}

enum err past_read(const struct past *past, struct bytes key, struct arena *arena, struct object *ret_object)
{
	struct object object = {.key = key, .is_directory = object_key_is_directory(key), .has_record = true};
	enum err err;
	if (object.is_directory) {
		object.has_record = false;
		err = past_read_directory(past, &object, arena);
	} else {
		err = kv_look_at(past->view, key, past->revision, arena, &object.record);
		if (err == ERR_OK && !object.record.is_gone)
			err = kv_content(past->view, arena, &object.record);
	}
	if (err == ERR_OK)
		*ret_object = object;
	return err;
}

enum err past_stat(const struct past *past, const struct object *object, struct stat *ret_stat)
{
	struct attr attr;
	enum err err = object_attr(object, &attr);
	if (err == ERR_OK)
		*ret_stat = attr_stat(&attr, past_number(past, object->key), object->record.value.size);
	return err;
}

/* ---- names ---- */

static enum err past_exists(const struct past *past, struct bytes directory, struct arena *arena, bool *ret_exists)
{
	struct kv_record first;
	enum err err = past_first(past, kv_prefix(directory, arena), arena, &first);
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		*ret_exists = err == ERR_OK;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err past_name(const struct past *past, struct past_child *child, const struct kv_record *record,
                          struct arena *arena)
{
	bool shadowed = false;
	enum err err = ERR_OK;
	struct attr attr = {.mode = child->is_directory ? ATTR_MODE_DIRECTORY : ATTR_MODE_FILE};
	if (!child->is_directory)
		err = past_exists(past, object_key_in(child->key, BYTES_NONE, true, arena), arena, &shadowed);
	if (err == ERR_OK && !child->is_directory)
		err = attr_of_file(record, &attr);
	enum filename_role role = child->is_directory ? FILENAME_OF_DIRECTORY
	                          : shadowed          ? FILENAME_OF_SHADOWED_FILE
	                                              : FILENAME_OF_FILE;
	child->name = filename_of_segment(child->segment, role, arena);
	child->mode = attr.mode;
	return err;
}

/* As object_is_hidden(). */
static bool past_is_hidden(const struct past *past, struct bytes directory, struct arena *arena)
{
	struct kv_record marker, value, below;
	struct kv_range rest = kv_prefix(directory, arena);
	if (kv_look_at(past->view, directory, past->revision, arena, &marker) != ERR_OK || marker.attr.size != 0 ||
	    (marker.mod_revision != marker.create_revision && !marker.is_folder))
		return false;
	rest.start = object_key_after(directory, arena);
	return past_first(past, rest, arena, &below) == ERR_NOT_FOUND &&
	       kv_look_at(past->view, bytes_of(directory.data, directory.size - 1), past->revision, arena, &value) ==
	           ERR_OK &&
	       value.create_revision == marker.create_revision;
}

/* Seeks the first key after a child. After a directory, that is the first key without its prefix. */
enum err past_next(const struct past *past, struct bytes directory, struct bytes segment, bool is_directory,
                   struct arena *arena, struct past_child *ret_child)
{
	struct kv_range range = kv_prefix(directory, arena);
	struct bytes last = object_key_in(directory, segment, is_directory, arena);
	range.start = is_directory ? kv_prefix(last, arena).end : object_key_after(last, arena);
	struct kv_record record;
	enum err err = past_first(past, range, arena, &record);
	if (err != ERR_OK)
		return err;
	struct bytes rest = bytes_from(record.key, directory.size);
	const uint8_t *slash = memchr(rest.data, '/', rest.size);
	struct past_child child = {.is_directory = slash != NULL, .segment = rest, .key = record.key};
	if (slash) {
		child.segment.size = (size_t)(slash - rest.data);
		child.key.size = directory.size + child.segment.size + 1;
	}
	if (child.is_directory && past_is_hidden(past, child.key, arena))
		return past_next(past, directory, child.segment, true, arena, ret_child);
	err = past_name(past, &child, &record, arena);
	if (err == ERR_OK)
		*ret_child = child;
	return err;
}

/* A directory has the plain name. A value next to it is shadowed, and has the other name. */
static enum err past_find_key(const struct past *past, struct bytes directory, const struct filename_meaning *meaning,
                              struct arena *arena, struct bytes *ret_key)
{
	struct bytes below = object_key_in(directory, meaning->segment, true, arena);
	bool exists = false;
	enum err err = past_exists(past, below, arena, &exists);
	if (err != ERR_OK)
		return err;
	bool is_directory = exists && meaning->kind == FILENAME_ORDINARY;
	if (is_directory && past_is_hidden(past, below, arena))
		return ERR_NOT_FOUND;
	if (meaning->segment.size == 0 && !is_directory)
		return ERR_NOT_FOUND; /* this is the key of the directory itself */
	*ret_key = is_directory ? below : object_key_in(directory, meaning->segment, false, arena);
	return ERR_OK;
}

enum err past_find(const struct past *past, struct bytes directory, const char *name, struct arena *arena,
                   struct object *ret_object)
{
	struct filename_meaning meaning = filename_parse(name, arena);
	struct bytes key = BYTES_NONE;
	if (meaning.kind == FILENAME_TOO_LONG || directory.size + meaning.segment.size + 1 > LIMIT_KEY_BYTES)
		return ERR_TOO_LARGE;
	if (meaning.kind == FILENAME_INVALID || meaning.kind == FILENAME_FOLDER)
		return ERR_NOT_FOUND;
	enum err err = past_find_key(past, directory, &meaning, arena, &key);
	return err == ERR_OK ? past_read(past, key, arena, ret_object) : err;
}

enum err past_enter(const struct past *past, const struct past_folder *in, struct arena *arena)
{
	const char *folder = filename_of_beginning(in->beginning, arena);
	struct past_child child = {.segment = in->beginning};
	enum err err;
	while ((err = past_next(past, in->directory, child.segment, child.is_directory, arena, &child)) == ERR_OK) {
		if (!bytes_have_prefix(child.segment, in->beginning) ||
		    (in->until.size != 0 && bytes_compare(child.key, in->until) > 0))
			return ERR_NOT_FOUND;
		if (strncmp(child.name, folder, strlen(folder)) == 0)
			return ERR_OK;
	}
	return err;
}

/* ---- permissions ---- */

static enum err past_object_permits(const struct past *past, struct bytes key, unsigned want,
                                    const struct caller *caller, struct arena *arena)
{
	struct object then = {.key = key, .has_record = true}, today = {0};
	struct attr attr_then, attr_today;
	enum err err = object_key_is_directory(key)
	                   ? past_read(past, key, arena, &then)
	                   : past_first(past, (struct kv_range){.start = key}, arena, &then.record);
	if (err == ERR_OK)
		err = object_attr(&then, &attr_then);
	if (err != ERR_OK)
		return err;
	err = object_read(past->view, key, arena, &today);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	uint64_t id = then.has_record ? then.record.id : 0; /* 0: unknown, so only the name counts */
	bool is_there = err == ERR_OK, is_same = then.is_root || (is_there && (id == 0 || id == object_id(&today)));
	bool allows = is_same ? acl_permits(&attr_then, want, caller) : access_may_recall(&attr_then, want, caller);
	if (allows && is_there) {
		err = object_attr(&today, &attr_today);
		allows = err == ERR_OK && acl_permits(&attr_today, want, caller);
	}
	return allows ? ERR_OK : err != ERR_OK && err != ERR_NOT_FOUND ? err : ERR_PERMISSION;
}

enum err past_permits(const struct past *past, struct bytes key, unsigned want, const struct caller *caller)
{
	AUTO_ARENA struct arena arena = {0};
	enum err err = ERR_OK;
	if (caller->uid == 0)
		return ERR_OK;
	for (size_t size = past->root_key.size; size < key.size && err == ERR_OK; size++) {
		struct bytes above = bytes_of(key.data, size);
		if (object_key_is_directory(above))
			err = past_object_permits(past, above, ACCESS_SEARCH, caller, &arena);
	}
	return err == ERR_OK ? past_object_permits(past, key, want, caller, &arena) : err;
}
