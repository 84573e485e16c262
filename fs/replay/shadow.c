/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/replay/shadow.h"

#include <stdlib.h>

/* ---- one segment at one revision ---- */

struct shadow_state {
	uint64_t value_id; /* 0: there is no value */
	enum { SHADOW_NONE, SHADOW_HIDDEN, SHADOW_SHOWN } directory;
};

static struct bytes shadow_value_key(struct bytes prefix)
{
	return bytes_of(prefix.data, prefix.size - 1);
}

/* The first record of the range, without its value. Its id is 0 if there is none. False: the history cannot be read. */
static bool shadow_first(struct kv_view *view, struct kv_range range, int64_t revision, struct arena *arena,
                         struct kv_record *ret_record)
{
	struct kv_range_request request = {
	    .range = range, .limit = 1, .revision = revision, .keys_only = true, .known_count = 1};
	struct kv_response response;
	if (kv_range(view, &request, arena, &response) != ERR_OK)
		return false;
	*ret_record = response.record_count != 0 ? response.records[0] : (struct kv_record){0};
	return true;
}

static bool shadow_read(struct kv_view *view, struct bytes prefix, int64_t revision, struct arena *arena,
                        struct shadow_state *ret_state)
{
	struct kv_record value, first, child = {0};
	struct kv_range below = kv_prefix(prefix, arena);
	if (!shadow_first(view, (struct kv_range){.start = shadow_value_key(prefix)}, revision, arena, &value) ||
	    !shadow_first(view, below, revision, arena, &first))
		return false;
	bool keeps_name = bytes_equal(first.key, prefix) && object_marker_keeps_name(&first, &value);
	below.start = object_key_after(prefix, arena);
	if (keeps_name && !shadow_first(view, below, revision, arena, &child))
		return false;
	ret_state->value_id = value.id;
	ret_state->directory = first.id == 0 ? SHADOW_NONE : keeps_name && child.id == 0 ? SHADOW_HIDDEN : SHADOW_SHOWN;
	return true;
}

bool shadow_has_directory(struct kv_view *view, struct bytes prefix, int64_t revision, struct arena *arena)
{
	struct kv_record first;
	struct kv_directory directory;
	if (revision < kv_view_revision(view) && shadow_first(view, kv_prefix(prefix, arena), revision, arena, &first))
		return first.id != 0;
	return kv_directory(view, prefix, &directory) == ERR_OK;
}

bool shadow_covers(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena)
{
	return shadow_has_directory(view, object_key_in(key, BYTES_NONE, true, arena), revision, arena);
}

/* ---- the segments that a change may concern ---- */

struct suspect {
	struct bytes prefix;
	bool lost_value;  /* the change deletes the value */
	bool changes_key; /* it adds or deletes a key at or below the prefix, or changes the marker */
};

struct suspects {
	const struct shadow_change *of;
	struct arena *arena;
	struct suspect *list;
	size_t count;
	struct bytes climbed; /* this prefix, and all above it, are in the list */
};

static void suspects_add(struct suspects *suspects, struct suspect suspect)
{
	struct bytes root = suspects->of->root;
	if (!node_key_is_shown(root, suspect.prefix) || node_key_is_top(root, suspect.prefix))
		return;
	/* A directory with an empty name cannot shadow a value, because that key is the marker of its parent. */
	if (object_key_is_directory(shadow_value_key(suspect.prefix)))
		return;
	struct node *parent = node_find_key(suspects->of->nodes, node_parent_key(suspect.prefix));
	node_unpin(suspects->of->nodes, parent);
	if (parent == NULL)
		return;
	suspects->list = arena_more(suspects->arena, suspects->list, suspects->count, sizeof *suspects->list);
	suspects->list[suspects->count++] = suspect;
}

static void suspects_add_above(struct suspects *suspects, struct bytes key)
{
	struct bytes first = object_key_is_directory(key) ? key : node_parent_key(key);
	for (struct bytes prefix = first;
	     !node_key_is_top(suspects->of->root, prefix) && !bytes_have_prefix(suspects->climbed, prefix);
	     prefix = node_parent_key(prefix))
		suspects_add(suspects, (struct suspect){.prefix = prefix, .changes_key = true});
	suspects->climbed = first;
}

static void suspects_add_event(struct suspects *suspects, const struct kv_event *event)
{
	struct bytes key = event->record.key;
	bool is_marker = object_key_is_directory(key), deletes = event->type == KV_EVENT_DELETE;
	if (is_marker || deletes || event->record.create_revision == suspects->of->change->revision)
		suspects_add_above(suspects, key);
	if (deletes && !is_marker)
		suspects_add(suspects, (struct suspect){.prefix = object_key_in(key, BYTES_NONE, true, suspects->arena),
		                                        .lost_value = true});
}

/* Nothing inside a directory changes its name when the directory is moved. */
static void suspects_find(struct suspects *suspects)
{
	const struct note *note = suspects->of->note;
	const struct kv_change *change = suspects->of->change;
	bool moves = note != NULL && (note->kind == NOTE_RENAME || note->kind == NOTE_EXCHANGE);
	if (moves && (object_key_is_directory(note->path) || object_key_is_directory(note->to))) {
		suspects_add_above(suspects, note->path);
		suspects_add_above(suspects, note->to);
		return;
	}
	for (size_t at = 0; at < change->event_count; at++)
		suspects_add_event(suspects, &change->events[at]);
}

static int suspect_compare(const void *left, const void *right)
{
	return bytes_compare(((const struct suspect *)left)->prefix, ((const struct suspect *)right)->prefix);
}

/* Nearly always the newest state shows that value and directory have not met, and the history is not read. */
static bool suspect_is_cleared(const struct shadow_change *of, const struct suspect *suspect, struct arena *arena)
{
	struct kv_record record;
	struct kv_directory directory;
	if (!suspect->changes_key)
		return kv_directory(of->view, suspect->prefix, &directory) != ERR_OK;
	if (suspect->lost_value || kv_look(of->view, shadow_value_key(suspect->prefix), arena, &record) == ERR_OK)
		return false;
	if (kv_view_revision(of->view) == of->change->revision)
		return true;
	/* A later change may have deleted the value. That does not matter if the directory was shown all the time. */
	if (kv_directory(of->view, suspect->prefix, &directory) != ERR_OK ||
	    directory.create_revision >= of->change->revision)
		return false;
	return !directory.marker ||
	       (kv_look(of->view, suspect->prefix, arena, &record) == ERR_OK && record.attr.size != 0);
}

/* ---- the events ---- */

static void events_insert(struct file_events *events, size_t at, struct file_event event)
{
	events->list = arena_more(events->arena, events->list, events->count, sizeof *events->list);
	memmove(&events->list[at + 1], &events->list[at], (events->count++ - at) * sizeof *events->list);
	events->list[at] = event;
}

/* Drops the events that would make or remove the directory's name wrongly. True: an event that changes the name is
 * left. */
static bool events_filter(struct file_events *events, struct bytes prefix, bool was_shown, bool is_shown)
{
	size_t kept = 0;
	bool is_told = false;
	for (size_t at = 0; at < events->count; at++) {
		const struct file_event *event = &events->list[at];
		bool names =
		    event->kind != HELPER_ATTR && (bytes_equal(event->key, prefix) || bytes_equal(event->to, prefix));
		if (names && ((event->kind == HELPER_MAKE && !is_shown) ||
		              (event->kind == HELPER_REMOVE && (is_shown || !was_shown))))
			continue;
		is_told = is_told || names;
		events->list[kept++] = *event;
	}
	events->count = kept;
	return is_told;
}

static void shadow_tell_directory(struct file_events *events, struct bytes prefix, const struct shadow_state *before,
                                  const struct shadow_state *after)
{
	bool was_shown = before->directory == SHADOW_SHOWN, is_shown = after->directory == SHADOW_SHOWN;
	bool stays = before->directory != SHADOW_NONE && after->directory != SHADOW_NONE;
	bool one_stays = stays || (before->value_id != 0 && after->value_id != 0);
	if (!one_stays && before->directory != SHADOW_HIDDEN && after->directory != SHADOW_HIDDEN)
		return;
	if (events_filter(events, prefix, was_shown, is_shown) || was_shown == is_shown || !one_stays)
		return;
	struct file_event event = {.kind = HELPER_MAKE, .key = prefix, .is_implied = true};
	if (is_shown) {
		events_insert(events, 0, event);
		return;
	}
	/* A hidden directory can be shown again, so the kernel must not take it for removed: it forgets the name, and
	 * then a phantom is removed. */
	event.kind = HELPER_REVALIDATE;
	if (stays)
		events_insert(events, events->count, event);
	event.kind = HELPER_REMOVE;
	event.is_hiding = stays;
	events_insert(events, events->count, event);
}

/* The value makes room before all other events, or takes the plain name after them. */
static void shadow_tell_value(const struct shadow_change *of, struct file_events *events, struct bytes key,
                              const struct shadow_state *before, const struct shadow_state *after)
{
	bool escapes = before->directory == SHADOW_NONE;
	if (before->value_id == 0 || after->value_id == 0 || escapes == (after->directory == SHADOW_NONE))
		return;
	for (size_t at = 0; at < events->count; at++) {
		struct file_event *event = &events->list[at];
		event->name = bytes_equal(event->key, key) ? FILE_EVENT_ESCAPED : event->name;
		event->to_name = bytes_equal(event->to, key) ? FILE_EVENT_ESCAPED : event->to_name;
	}
	/* `mv .etcfs:va a` is this very rename: see plan_make_plain(). */
	bool is_asked = of->note != NULL && of->note->kind == NOTE_ATTR && bytes_equal(of->note->path, key);
	events_insert(events, escapes ? 0 : events->count,
	              (struct file_event){.kind = HELPER_RENAME,
	                                  .key = key,
	                                  .to = key,
	                                  .record_id = escapes ? before->value_id : after->value_id,
	                                  .name = escapes ? FILE_EVENT_PLAIN : FILE_EVENT_ESCAPED,
	                                  .to_name = escapes ? FILE_EVENT_ESCAPED : FILE_EVENT_PLAIN,
	                                  .is_implied = !is_asked});
}

static void shadow_tell(const struct shadow_change *of, const struct suspect *suspect, struct file_events *events)
{
	AUTO_ARENA struct arena scratch = {0};
	struct shadow_state before, after;
	if (suspect_is_cleared(of, suspect, &scratch) ||
	    !shadow_read(of->view, suspect->prefix, of->change->revision - 1, &scratch, &before) ||
	    !shadow_read(of->view, suspect->prefix, of->change->revision, &scratch, &after) ||
	    (before.value_id == 0 && after.value_id == 0))
		return;
	shadow_tell_directory(events, suspect->prefix, &before, &after);
	shadow_tell_value(of, events, shadow_value_key(suspect->prefix), &before, &after);
}

void shadow_correct(const struct shadow_change *of, struct file_events *file_events)
{
	struct suspects suspects = {.of = of, .arena = file_events->arena};
	suspects_find(&suspects);
	if (suspects.count == 0)
		return;
	qsort(suspects.list, suspects.count, sizeof *suspects.list, suspect_compare);
	for (size_t at = 0; at < suspects.count; at++) {
		struct suspect *suspect = &suspects.list[at], *next = suspect + 1;
		if (at + 1 == suspects.count || !bytes_equal(suspect->prefix, next->prefix)) {
			shadow_tell(of, suspect, file_events);
			continue;
		}
		next->lost_value = next->lost_value || suspect->lost_value;
		next->changes_key = next->changes_key || suspect->changes_key;
	}
}
