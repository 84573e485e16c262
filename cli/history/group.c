/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/group.h"

#include <search.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/proto.h"
#include "cli/common/authors.h"
#include "cli/history/file_role.h"
#include "cli/history/net.h"

enum {
	/* Somebody who commits files with a command has normally finished their previous edit. But a service can run
	 * as the same user, so a program that is still busy on the mount continues its burst. */
	PAUSE_AROUND_COMMIT_MS = 200,
	/* `slow-command >file` empties the file long before it writes the new content. */
	PAUSE_WHILE_EMPTY_MS = 60 * 1000,
};

#define KIND(name) ETCFS__CONTROL__OPERATION_KIND__##name##_operation

/* What the current edit has done to a key. A position is an index in the burst. */
struct touched {
	struct bytes key;
	const Etcfs__Control__Event *last_event;
	size_t first_at, last_at;
	const Etcfs__Control__Event *save; /* the last one that gave the file its content, or NULL */
	size_t saved_at;
};

struct burst {
	Etcfs__Control__Change **changes;
	size_t count;
	bool may_be_longer;
	void *touched; /* a tree of tsearch(3) */
	struct arena scratch;
};

static bool is_within(int64_t earlier_ns, int64_t later_ns, int64_t pause_ms)
{
	return (later_ns - earlier_ns) / 1000000 < pause_ms;
}

int64_t change_time_ns(const Etcfs__Control__Change *change)
{
	return change->events[0]->operation->time_ns;
}

bool event_renames_temporary_file(const Etcfs__Control__Event *event)
{
	const Etcfs__Control__Operation *operation = event->operation;
	return operation->source_revision != 0 &&
	       is_within(operation->source_time_ns, operation->time_ns, EDIT_PAUSE_MS);
}

/* If no file is replaced, only the old name can tell: it is next to the new one, and hidden or has a suffix. */
bool event_completes_save(const Etcfs__Control__Event *event)
{
	struct bytes key = proto_bytes(event->record->key), source = proto_bytes(event->operation->other_key);
	struct bytes directory = key_parent(key);
	if (event->before == NULL || !event_renames_temporary_file(event))
		return false;
	if (event->before->mode != 0)
		return true;
	return bytes_equal(key_parent(source), directory) &&
	       (bytes_have_prefix(source, key) ||
	        bytes_have_prefix(bytes_from(source, directory.size), BYTES_LITERAL(".")));
}

bool events_are_interrupted(const Etcfs__Control__Event *earlier, const Etcfs__Control__Event *later)
{
	return earlier->after != NULL && later->before != NULL && earlier->after->revision != later->before->revision;
}

static bool entry_is_empty_file(const Etcfs__Control__TreeEntry *entry)
{
	return entry != NULL && S_ISREG(entry->mode) && entry->details->digest.len == 0;
}

static bool event_saves(const Etcfs__Control__Event *event)
{
	return !event_deletes(event) && event->operation->kind != KIND(other);
}

/* ---- splitting a burst into edits ---- */

static struct touched *burst_find(const struct burst *burst, ProtobufCBinaryData key)
{
	const struct bytes wanted = proto_bytes(key);
	struct touched *const *found = tfind(&wanted, &burst->touched, key_order);
	return found != NULL ? *found : NULL;
}

static void burst_record(struct burst *burst, size_t at, const Etcfs__Control__Event *event)
{
	struct bytes key = proto_bytes(event->record->key), other = proto_bytes(event->operation->other_key);
	struct touched *file = burst_find(burst, event->record->key);
	if (file == NULL) {
		file = arena_take(&burst->scratch, sizeof *file);
		*file = (struct touched){.key = key, .first_at = at};
		check(tsearch(file, &burst->touched, key_order) != NULL);
	}
	file->last_event = event;
	file->last_at = at;
	/* Moving NAME to NAME.bak only prepares a save of NAME. After any other move, it is the new name that has been
	 * saved, and the old one is free to serve as a temporary file again. */
	if (event_deletes(event) && other.size != 0 && !bytes_have_prefix(other, key)) {
		check(tdelete(file, &burst->touched, key_order) != NULL);
	} else if (event_saves(event) && !(other.size != 0 && bytes_have_prefix(key, other))) {
		file->save = entry_is_empty_file(event->after) ? NULL : event;
		file->saved_at = at;
	}
}

/* When a program deletes a file and creates it again, the mount first commits a copy of the old version, as if the new
 * file were still being written. The real save then replaces that object. See fs/op/stand_in.h. */
static bool event_replaces_stand_in(const Etcfs__Control__Event *creation, const Etcfs__Control__Event *event)
{
	return creation->created && creation->operation->kind == KIND(write) &&
	       event->operation->kind != KIND(rename) && creation->after != NULL && event->after != NULL &&
	       creation->after->details->id != event->after->details->id;
}

/* A program that writes slowly, or calls fsync(), needs several revisions for one save. */
static bool touched_is_saved_again(const struct touched *file, size_t at, const Etcfs__Control__Event *event)
{
	if (file->save == NULL || !event_saves(event) || event_replaces_stand_in(file->save, event))
		return false;
	return !(file->save->operation->kind == KIND(write) && file->saved_at + 1 == at && event->operation->appends &&
	         event->operation->kind != KIND(rename));
}

/* An editor creates its own files before a save, and deletes them afterwards. Returns the position from which those
 * before `at` belong to the save that begins there, and not to the previous one. */
static size_t burst_include_editor_files(const struct burst *burst, size_t floor, size_t at)
{
	size_t start = at;
	int64_t oldest_creation = INT64_MAX;
	while (at-- > floor) {
		const Etcfs__Control__Change *change = burst->changes[at];
		const Etcfs__Control__Event *event = change->events[0];
		if (change->n_events != 1 || file_role_of(proto_bytes(event->record->key)) == FILE_ORDINARY)
			break;
		if (event->before != NULL && event->before->mode != 0)
			oldest_creation = MIN(oldest_creation, event->before->details->create_revision);
		if (oldest_creation >= change->revision)
			start = at;
	}
	return start;
}

/* If the event belongs to a new edit, returns the position at which that begins, and otherwise 0. By then, the program
 * may already have written a temporary file, or moved the old file out of the way. */
static size_t burst_find_split(const struct burst *burst, size_t at, const Etcfs__Control__Event *event)
{
	const struct touched *file = burst_find(burst, event->record->key);
	if (file == NULL || file_role_of(file->key) != FILE_ORDINARY)
		return 0;
	bool is_interrupted = events_are_interrupted(file->last_event, event);
	if (!is_interrupted && !touched_is_saved_again(file, at, event))
		return 0;
	size_t floor = (is_interrupted ? file->last_at : file->saved_at) + 1;
	const struct touched *source = burst_find(burst, event->operation->other_key);
	if (event_deletes(file->last_event) && file->last_at >= floor)
		at = file->last_at;
	if (source != NULL && source->first_at >= floor)
		at = MIN(at, source->first_at);
	return burst_include_editor_files(burst, floor, at);
}

static void keep_in_arena(void *touched)
{
	(void)touched;
}

/* Returns the position after the edit that begins at `start`. */
static size_t burst_find_end(struct burst *burst, size_t start)
{
	size_t end = 0;
	for (size_t at = start; at < burst->count && end == 0; at++) {
		const Etcfs__Control__Change *change = burst->changes[at];
		for (size_t each = 0; each < change->n_events && end == 0; each++)
			end = burst_find_split(burst, at, change->events[each]);
		for (size_t each = 0; each < change->n_events; each++)
			burst_record(burst, at, change->events[each]);
	}
	tdestroy(burst->touched, keep_in_arena);
	burst->touched = NULL;
	arena_reset(&burst->scratch);
	return end ?: burst->count;
}

/* The log of a single file shows only the rename at the end of a save. The edit's range also covers the creation of the
 * temporary file, so that undoing that range in a whole directory does not bring the temporary file back. */
static int64_t burst_first_revision(const struct burst *burst, size_t start)
{
	const Etcfs__Control__Change *change = burst->changes[start];
	const Etcfs__Control__Event *event = change->events[0];
	if (change->n_events != 1 || !event_completes_save(event))
		return change->revision;
	int64_t previous = MAX(event->before->revision, start != 0 ? burst->changes[start - 1]->revision : 0);
	return event->operation->source_revision > previous ? event->operation->source_revision : change->revision;
}

static void edits_add_burst(struct edits *edits, struct burst burst)
{
	for (size_t start = 0, end; start < burst.count; start = end) {
		end = burst_find_end(&burst, start);
		edits->all[edits->count++] = (struct edit){.changes = burst.changes + start,
		                                           .count = end - start,
		                                           .first = burst_first_revision(&burst, start),
		                                           .last = burst.changes[end - 1]->revision,
		                                           .may_shift = burst.may_be_longer,
		                                           .lacks_start = burst.may_be_longer && start == 0};
	}
	arena_fini(&burst.scratch);
}

/* ---- finding the bursts ---- */

/* If the change writes to an empty file, returns the revision of that empty version, and otherwise INT64_MAX. */
static int64_t change_fills(const Etcfs__Control__Change *change)
{
	const Etcfs__Control__Event *event = change->events[0];
	return event_saves(event) && entry_is_empty_file(event->before) ? event->before->revision : INT64_MAX;
}

static bool burst_continues(const struct burst *burst, const Etcfs__Control__Change *change, int64_t pause_ms)
{
	const Etcfs__Control__Change *last = burst->changes[burst->count - 1];
	if (change_fills(change) == last->revision && last->events[0]->operation->kind == KIND(write))
		pause_ms = PAUSE_WHILE_EMPTY_MS;
	return is_within(change_time_ns(last), change_time_ns(change), pause_ms);
}

static bool horizon_may_hide_start(struct horizon horizon, const Etcfs__Control__Change *change, int64_t pause_ms)
{
	if (change_fills(change) < horizon.revision)
		pause_ms = PAUSE_WHILE_EMPTY_MS;
	return horizon.revision != 0 && is_within(horizon.time_ns, change_time_ns(change), pause_ms);
}

/* The changes are those of one person on one node, the oldest first. */
static void edits_add_author(struct edits *edits, Etcfs__Control__Change **changes, size_t count,
                             struct horizon horizon, struct arena *arena)
{
	struct burst burst = {.changes = arena_zero(arena, count, sizeof(void *))};
	int64_t pause_ms = EDIT_PAUSE_MS;
	for (size_t at = 0; at < count; at++) {
		const Etcfs__Control__Event *event = changes[at]->events[0];
		if (event->operation->kind == KIND(commit)) {
			edits_add_burst(edits, (struct burst){.changes = &changes[at], .count = 1});
			if (event->after != NULL && event->after->mode != 0 && !event->after->details->bare)
				pause_ms = PAUSE_AROUND_COMMIT_MS;
			continue;
		}
		if (burst.count == 0) {
			burst.may_be_longer = horizon_may_hide_start(horizon, changes[at], pause_ms);
		} else if (!burst_continues(&burst, changes[at], pause_ms)) {
			edits_add_burst(edits, burst);
			burst = (struct burst){.changes = burst.changes + burst.count};
		}
		burst.changes[burst.count++] = changes[at];
		pause_ms = EDIT_PAUSE_MS;
	}
	edits_add_burst(edits, burst);
}

static int change_order(const void *one, const void *other)
{
	const Etcfs__Control__Change *left = *(Etcfs__Control__Change *const *)one;
	const Etcfs__Control__Change *right = *(Etcfs__Control__Change *const *)other;
	return author_compare(left, right) ?: (left->revision > right->revision) - (left->revision < right->revision);
}

static int edit_order(const void *one, const void *other)
{
	const struct edit *left = one, *right = other;
	return (left->last < right->last) - (left->last > right->last);
}

struct edits edits_group(Etcfs__Control__Change *const *changes, size_t count, struct horizon horizon,
                         struct arena *arena)
{
	struct edits edits = {.all = arena_zero(arena, count + 1, sizeof *edits.all)};
	Etcfs__Control__Change **sorted = arena_zero(arena, count + 1, sizeof(void *));
	for (size_t at = 0; at < count; at++)
		sorted[at] = changes[at];
	qsort(sorted, count, sizeof(void *), change_order);
	for (size_t start = 0, end = 0; start < count; start = end) {
		while (end < count && author_compare(sorted[start], sorted[end]) == 0)
			end++;
		edits_add_author(&edits, sorted + start, end - start, horizon, arena);
	}
	qsort(edits.all, edits.count, sizeof *edits.all, edit_order);
	return edits;
}
