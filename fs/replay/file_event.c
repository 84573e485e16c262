/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/replay/file_event.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "fs/node/node.h"
#include "store/object/attr.h"

struct bytes file_event_moved_key(struct bytes there, struct bytes of, struct arena *arena)
{
	if (object_key_is_directory(there) == object_key_is_directory(of))
		return there;
	if (!object_key_is_directory(of))
		return bytes_of(there.data, there.size - 1);
	return object_key_in(there, BYTES_NONE, true, arena);
}

static void file_events_add(struct file_events *file_events, struct file_event file_event)
{
	file_events->list =
	    arena_more(file_events->arena, file_events->list, file_events->count, sizeof *file_events->list);
	file_events->list[file_events->count++] = file_event;
}

/* ---- from the note ---- */

static const struct kv_event *event_of(const struct kv_change *change, enum kv_event_type type, struct bytes key)
{
	for (size_t at = 0; at < change->event_count; at++)
		if (change->events[at].type == type && bytes_equal(change->events[at].record.key, key))
			return &change->events[at];
	return NULL;
}

static uint64_t record_id_of(const struct kv_event *event)
{
	return event != NULL && !object_key_is_directory(event->record.key) ? event->record.id : 0;
}

/* Not if a client has put the key of a folder that was there. */
static bool key_is_new(const struct kv_change *change, const struct kv_event *event)
{
	return event->record.create_revision == change->revision && !(event->has_prev && event->prev.is_hidden);
}

static bool event_replaces(const struct kv_event *event)
{
	return event->has_prev && event->prev.id != event->record.id;
}

static bool event_is_new(const struct kv_change *change, const struct kv_event *event)
{
	return key_is_new(change, event) || event_replaces(event);
}

/* Another object has taken the key. Returns the event that can follow to report its content. */
static struct file_event file_events_add_replacement(const struct kv_event *event, struct file_events *file_events)
{
	struct file_event file = {.kind = HELPER_MAKE, .key = event->record.key, .record_id = event->record.id};
	struct file_event replacement = file;
	replacement.replaced_id = event->prev.id;
	file_events_add(file_events, replacement);
	file.kind = HELPER_CONTENT;
	file.follows_replacement = true;
	return file;
}

/* A file that was created, or whose content was replaced. `replaced` is the kind to report if the file existed
 * before. */
static void file_events_add_file(const struct kv_change *change, const struct kv_event *event,
                                 enum helper_kind replaced, struct file_events *file_events)
{
	const struct kv_record *record = &event->record;
	bool is_new = event_is_new(change, event);
	enum helper_kind made = record->value.size != 0 ? HELPER_CREATE_WRITTEN : HELPER_CREATE;
	file_events_add(file_events, (struct file_event){
	                                 .kind = is_new ? made : replaced,
	                                 .key = record->key,
	                                 .record_id = record->id,
	                             });
}

/* The same for a file that its writer still has open. */
static void file_events_add_open_file(const struct kv_change *change, const struct kv_event *event,
                                      struct file_events *file_events)
{
	struct file_event file = {.key = event->record.key, .record_id = event->record.id};
	bool is_new = event_is_new(change, event);
	file.kind = HELPER_MAKE;
	if (is_new)
		file_events_add(file_events, file);
	file.kind = HELPER_MODIFY;
	if (!is_new || event->record.value.size != 0)
		file_events_add(file_events, file);
}

/* The id of the object that a rename replaced, or 0. A directory that is replaced is empty, so it had a marker. */
static uint64_t replaced_id(const struct kv_change *change, const struct note *note)
{
	const struct kv_event *event = event_of(change, KV_EVENT_PUT, note->to);
	if (event == NULL && object_key_is_directory(note->to))
		event = event_of(change, KV_EVENT_DELETE, note->to);
	if (event == NULL)
		return 0;
	if (event->type == KV_EVENT_DELETE)
		return event->record.id;
	return event->has_prev && event->prev.id != event->record.id ? event->prev.id : 0;
}

static uint64_t arrived_id(const struct kv_change *change, struct bytes there, struct bytes of,
                           struct file_events *file_events)
{
	return record_id_of(event_of(change, KV_EVENT_PUT, file_event_moved_key(there, of, file_events->arena)));
}

/* The object is the one that is at `to` now. */
static void file_events_add_move(const struct kv_change *change, const struct note *note,
                                 struct file_events *file_events)
{
	bool exchanges = note->kind == NOTE_EXCHANGE;
	file_events_add(file_events, (struct file_event){
	                                 .kind = exchanges ? HELPER_EXCHANGE : HELPER_RENAME,
	                                 .key = note->path,
	                                 .to = note->to,
	                                 .record_id = arrived_id(change, note->to, note->path, file_events),
	                                 .other_id = exchanges ? arrived_id(change, note->path, note->to, file_events)
	                                                       : replaced_id(change, note),
	                             });
}

/* A new name is not a new file: it is reported as a link, if the change has the name that the note says. */
static void file_events_add_link(const struct kv_change *change, const struct note *note,
                                 struct file_events *file_events)
{
	const struct kv_event *event = event_of(change, KV_EVENT_PUT, note->to);
	if (event != NULL)
		file_events_add(file_events, (struct file_event){
		                                 .kind = HELPER_LINK,
		                                 .key = note->to,
		                                 .to = note->path,
		                                 .record_id = event->record.id,
		                             });
}

static void file_events_add_simple(const struct kv_change *change, const struct note *note, enum helper_kind kind,
                                   struct file_events *file_events)
{
	enum kv_event_type type = kind == HELPER_REMOVE ? KV_EVENT_DELETE : KV_EVENT_PUT;
	file_events_add(file_events, (struct file_event){
	                                 .kind = kind,
	                                 .key = note->path,
	                                 .record_id = record_id_of(event_of(change, type, note->path)),
	                             });
}

static void file_events_add_noted(const struct kv_change *change, const struct note *note,
                                  struct file_events *file_events)
{
	const struct kv_event *put = event_of(change, KV_EVENT_PUT, note->path);
	bool creates = note->kind == NOTE_CREATE || note->kind == NOTE_CREATE_WRITING;
	if (creates && put != NULL && event_replaces(put)) { /* See fs/op/stand_in.h. */
		struct file_event content = file_events_add_replacement(put, file_events);
		content.kind = note->kind == NOTE_CREATE ? HELPER_CONTENT : HELPER_MODIFY;
		file_events_add(file_events, content);
		return;
	}
	switch (note->kind) {
	case NOTE_CREATE:
	case NOTE_WRITE:
	case NOTE_APPEND:
		if (put != NULL)
			file_events_add_file(change, put, HELPER_CONTENT, file_events);
		break;
	case NOTE_WRITING:
	case NOTE_CREATE_WRITING:
		if (put != NULL)
			file_events_add_open_file(change, put, file_events);
		break;
	case NOTE_TRUNCATE:
	case NOTE_TRUNCATE_WRITING:
		if (put != NULL)
			file_events_add_file(change, put, HELPER_TRUNCATE, file_events);
		break;
	case NOTE_UNLINK:
	case NOTE_RMDIR:
		file_events_add_simple(change, note, HELPER_REMOVE, file_events);
		break;
	case NOTE_MKDIR:
	case NOTE_SYMLINK:
	case NOTE_MKNOD:
	case NOTE_CREATE_OPEN:
		file_events_add_simple(change, note, HELPER_MAKE, file_events);
		break;
	case NOTE_ATTR:
	case NOTE_ATTR_WRITING:
		file_events_add_simple(change, note, HELPER_ATTR, file_events);
		break;
	case NOTE_RENAME:
	case NOTE_EXCHANGE:
		file_events_add_move(change, note, file_events);
		break;
	case NOTE_LINK:
		file_events_add_link(change, note, file_events);
		break;
	}
}

/* ---- from the events ---- */

/* Remembers the last directory that was looked up, because the keys of a change mostly share theirs. */
struct directory_cache {
	const struct file_event_state *state;
	struct bytes vanished; /* this directory, and all above it that ended, are found already */
	struct bytes arrived;  /* The result of arrived_directory(). */
	struct bytes prefix;
	bool there;
	struct kv_directory directory;
};

static bool has_arrived(const struct directory_cache *cache, struct bytes key)
{
	return cache->arrived.size != 0 && bytes_have_prefix(key, cache->arrived);
}

static bool directory_look(struct directory_cache *cache, struct bytes prefix, struct kv_directory *ret_directory)
{
	if (has_arrived(cache, prefix)) /* The directory that had this key before is gone. */
		return false;
	if (!bytes_equal(cache->prefix, prefix)) {
		cache->prefix = prefix;
		cache->there = cache->state->directory(cache->state->argument, prefix, &cache->directory);
	}
	if (cache->there)
		*ret_directory = cache->directory;
	return cache->there;
}

static bool is_root(const struct file_event_state *state, struct bytes prefix)
{
	return node_key_is_top(state->root, prefix);
}

/* The topmost directory at or above the key that this change made. BYTES_NONE: none. */
static struct bytes new_directory(struct directory_cache *cache, const struct kv_change *change, struct bytes key)
{
	struct bytes found = BYTES_NONE;
	struct bytes prefix = object_key_is_directory(key) ? key : node_parent_key(key);
	struct kv_directory directory;
	while (!is_root(cache->state, prefix) && directory_look(cache, prefix, &directory) &&
	       directory.create_revision == change->revision) {
		found = prefix;
		prefix = node_parent_key(prefix);
	}
	return found;
}

static bool file_events_have(const struct file_events *file_events, struct bytes key)
{
	if (file_events->count == 0)
		return false; /* the keys of one new directory are adjacent: comparing with the last one is enough */
	const struct file_event *last = &file_events->list[file_events->count - 1];
	return last->kind == HELPER_MAKE && bytes_equal(last->key, key);
}

/* A file, link or pipe that a client put without a note. */
static void file_events_add_put_file(const struct kv_change *change, const struct kv_event *event,
                                     struct file_events *file_events)
{
	const struct kv_record *record = &event->record;
	struct file_event file = {.kind = HELPER_MAKE, .key = record->key, .record_id = record->id};
	struct attr attr = {0}, before;
	bool is_new = event_is_new(change, event);
	bool is_file = attr_of_file(record, &attr) != ERR_OK || S_ISREG(attr.mode);
	if (event_replaces(event)) {
		file = file_events_add_replacement(event, file_events);
		if (is_file)
			file_events_add(file_events, file);
	} else if (is_new && !is_file) {
		file_events_add(file_events, file);
	} else if (!is_new && kv_same_value(&event->prev, record) && !bytes_equal(event->prev.attr, record->attr)) {
		file.kind = HELPER_ATTR;
		file_events_add(file_events, file);
		file.kind = HELPER_CLOSE;
		if (is_file && attr_of_file(&event->prev, &before) == ERR_OK && before.mtime_ns != attr.mtime_ns)
			file_events_add(file_events, file);
	} else {
		file_events_add_file(change, event, HELPER_CONTENT, file_events);
	}
}

/* If the directory exists anyway, its marker matters only when the attributes change. */
static void file_events_add_marker(const struct kv_event *event, struct file_events *file_events)
{
	struct bytes before = event->has_prev ? event->prev.attr : BYTES_NONE, now = event->record.attr;
	if (!bytes_equal(before, now))
		file_events_add(file_events, (struct file_event){.kind = HELPER_ATTR,
		                                                 .key = event->record.key,
		                                                 .is_swap = attr_shows_swap(before, now)});
}

static void file_events_add_put(struct directory_cache *cache, const struct kv_change *change,
                                const struct kv_event *event, struct file_events *file_events)
{
	const struct kv_record *record = &event->record;
	bool is_new = key_is_new(change, event);
	struct bytes made = is_new ? new_directory(cache, change, record->key) : BYTES_NONE;
	if (made.size != 0) {
		if (!file_events_have(file_events, made))
			file_events_add(file_events, (struct file_event){.kind = HELPER_MAKE, .key = made});
		return;
	}
	if (!object_key_is_directory(record->key)) {
		file_events_add_put_file(change, event, file_events);
		return;
	}
	file_events_add_marker(event, file_events);
}

static int deeper_first(const void *left, const void *right)
{
	const struct file_event *a = left, *b = right;
	if (a->key.size != b->key.size)
		return a->key.size > b->key.size ? -1 : 1;
	return bytes_compare(a->key, b->key);
}

/* Adds the directories that ended with a deleted key to `vanished`. A directory may be added more than once. */
static void find_vanished(struct directory_cache *cache, struct bytes key, struct file_events *vanished)
{
	struct bytes prefix = object_key_is_directory(key) ? key : node_parent_key(key);
	if (bytes_equal(prefix, cache->vanished))
		return;
	struct kv_directory directory;
	if (!is_root(cache->state, prefix) && !directory_look(cache, prefix, &directory))
		cache->vanished = prefix;
	while (!is_root(cache->state, prefix) && !directory_look(cache, prefix, &directory)) {
		file_events_add(vanished, (struct file_event){.kind = HELPER_REMOVE, .key = prefix});
		prefix = node_parent_key(prefix);
	}
}

static void file_events_add_vanished(struct file_events *vanished, struct file_events *file_events)
{
	if (vanished->count == 0)
		return;
	qsort(vanished->list, vanished->count, sizeof *vanished->list, deeper_first);
	for (size_t at = 0; at < vanished->count; at++)
		if (at == 0 || !bytes_equal(vanished->list[at - 1].key, vanished->list[at].key))
			file_events_add(file_events, vanished->list[at]);
}

static bool is_below_root(const struct file_event_state *state, struct bytes key)
{
	return node_key_is_shown(state->root, key) && !is_root(state, key);
}

/* The key of a directory that a mount with another root has moved into this root, or BYTES_NONE. It keeps its old
 * create_revision, so only the note shows that it is new here. */
static struct bytes arrived_directory(const struct file_event_state *state, const struct note *note,
                                      struct arena *arena)
{
	if (note == NULL || (note->kind != NOTE_RENAME && note->kind != NOTE_EXCHANGE))
		return BYTES_NONE;
	struct bytes key = BYTES_NONE;
	if (is_below_root(state, note->to))
		key = file_event_moved_key(note->to, note->path, arena);
	else if (note->kind == NOTE_EXCHANGE && is_below_root(state, note->path))
		key = file_event_moved_key(note->path, note->to, arena);
	return object_key_is_directory(key) ? key : BYTES_NONE;
}

/* Removals come first, because a new object may take the name of a removed one. */
static void file_events_add_unnoted(const struct file_event_state *state, const struct kv_change *change,
                                    struct bytes arrived, struct file_events *file_events)
{
	struct directory_cache cache = {.state = state, .arrived = arrived};
	struct file_events vanished = {.arena = file_events->arena};
	for (size_t at = 0; at < change->event_count; at++) {
		const struct kv_event *event = &change->events[at];
		struct bytes key = event->record.key;
		if (bytes_equal(key, state->root))
			file_events_add_marker(event, file_events);
		bool is_displaced = event->has_prev && has_arrived(&cache, key);
		if ((event->type == KV_EVENT_PUT && !is_displaced) || !is_below_root(state, key))
			continue;
		uint64_t id = is_displaced ? event->prev.id : event->record.id;
		if (!object_key_is_directory(key))
			file_events_add(file_events,
			                (struct file_event){.kind = HELPER_REMOVE, .key = key, .record_id = id});
		find_vanished(&cache, key, &vanished);
	}
	file_events_add_vanished(&vanished, file_events);
	if (arrived.size != 0)
		file_events_add(file_events, (struct file_event){.kind = HELPER_MAKE, .key = arrived});
	/* A file with several hard links is reported under each name. A command such as `etcfs together` cannot tell
	 * which name the program wrote to, and saves the file under any one of them. */
	for (size_t at = 0; at < change->event_count; at++) {
		const struct kv_event *event = &change->events[at];
		if (event->type == KV_EVENT_PUT && is_below_root(state, event->record.key) &&
		    !has_arrived(&cache, event->record.key))
			file_events_add_put(&cache, change, event, file_events);
	}
}

/* Nodes can mount different subtrees. A note describes what happened on this mount only if all of its paths are inside
 * our subtree. For example, a rename that leaves the subtree is a deletion here. */
static bool note_applies(const struct file_event_state *state, const struct note *note)
{
	if (note->kind == NOTE_ATTR)
		return node_key_is_shown(state->root, note->path);
	return is_below_root(state, note->path) && (note->to.size == 0 || is_below_root(state, note->to));
}

void file_events_of_change(const struct file_event_state *state, const struct kv_change *change,
                           const struct note *note, struct file_events *file_events)
{
	check(object_key_is_directory(state->root));
	if (note != NULL && note_applies(state, note))
		file_events_add_noted(change, note, file_events);
	else
		file_events_add_unnoted(state, change, arrived_directory(state, note, file_events->arena), file_events);
}
