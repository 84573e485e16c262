/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from the history the changes that a crashed daemon had stored, but not yet followed. */
#include "fs/follow/follow.h"

enum { MISSED_CHANGES_MAX = 50000 }; /* Only a snapshot brings so many. */

/* The history does not say where else a hard-linked file was, so this takes a name that it has now, if any. */
static enum err missed_find_other_name(struct kv_view *view, struct arena *arena, struct kv_event *event)
{
	struct kv_names names = {0};
	if (!event->has_prev || !event->prev.is_linked)
		return ERR_OK;
	enum err err = kv_names(view, event->prev.id, arena, &names);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	for (size_t i = 0; i < names.count; i++)
		if (!bytes_equal(names.keys[i], event->record.key))
			event->elsewhere = names.keys[i];
	return ERR_OK;
}

static enum err missed_follow_one(struct fs *fs, struct kv_view *view, struct kv_changes *history,
                                  struct kv_change change)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_event *events = arena_zero(&arena, change.event_count + 1, sizeof *events);
	for (size_t i = 0; i < change.event_count; i++) {
		TRY(kv_changes_event(history, &events[i]));
		TRY(kv_changes_record(history, &arena, &events[i]));
		TRY(kv_changes_prev(history, &arena, &events[i]));
		TRY(missed_find_other_name(view, &arena, &events[i]));
	}
	change.events = events;
	follow_change(fs, &change);
	return ERR_OK;
}

static enum err missed_follow_all(struct fs *fs, struct kv_view *view, struct kv_changes *history)
{
	for (size_t count = 0; count < MISSED_CHANGES_MAX; count++) {
		struct kv_change change;
		enum err err = kv_changes_from(history, node_table_revision(fs->nodes) + 1, &change);
		if (err != ERR_OK)
			return err == ERR_NOT_FOUND ? ERR_OK : err;
		TRY(missed_follow_one(fs, view, history, change));
	}
	return ERR_TOO_LARGE;
}

enum err follow_missed(struct fs *fs, struct kv_view *view)
{
	if (node_table_revision(fs->nodes) < kv_view_complete_from(view))
		return ERR_COMPACTED;
	struct kv_changes *history = kv_changes_open(view);
	enum err err = missed_follow_all(fs, view, history);
	kv_changes_close(history);
	return err;
}
