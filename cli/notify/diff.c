/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/diff.h"

#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/file.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/common/account_keys.h"
#include "cli/diff/lines.h"
#include "client/node/client.h"

enum { DIFF_BYTES_MAX = 4000 };

char *diff_escape(struct bytes text, struct arena *arena)
{
	size_t room = text.size * VISIBLE_ESCAPE_BYTES_MAX + 1;
	char *lines = arena_zero(arena, room, 1);
	FILE *file = fmemopen(lines, room, "w");
	check(file != NULL);
	visible_print_lines(text, file);
	fclose(file);
	return lines;
}

bool diff_may_retry(enum err err)
{
	return err == ERR_UNREACHABLE || err == ERR_TIMEOUT || err == ERR_NO_LEADER;
}

/* Finds the mode of the file at a revision (0: now), or 0 if there is none. ERR_PERMISSION: on the mount, the file or a
 * directory above it is closed to other users, or the file has accounts. An access control list cannot take away what
 * the mode gives to other users. */
static enum err key_find_public(const struct invocation *invocation, ProtobufCBinaryData key, int64_t revision,
                                struct arena *arena, uint32_t *ret_mode)
{
	const Etcfs__Control__SyncListRequest request = {
	    .base = PROTO_BASE(etcfs__control__sync_list_request), .path = key, .revision = revision};
	const Etcfs__Control__SyncListResponse *page;
	size_t unchecked = 0;
	if (key.data[0] != '/' || account_keys_hold_accounts(proto_bytes(key), arena))
		return ERR_PERMISSION;
	TRY(client_try(invocation, "sync_list", &request.base, arena, &page));
	for (size_t at = 1; at < key.len; at++)
		unchecked += key.data[at] == '/';
	*ret_mode = 0;
	for (size_t at = 0; at < page->n_entries; at++) {
		const Etcfs__Control__SyncEntry *entry = page->entries[at];
		bool is_file = bytes_equal(proto_bytes(entry->key), proto_bytes(key));
		bool is_above = S_ISDIR(entry->mode) && bytes_have_prefix(proto_bytes(key), proto_bytes(entry->key));
		if ((is_file && (entry->mode & S_IROTH) == 0) || (is_above && (entry->mode & S_IXOTH) == 0))
			return ERR_PERMISSION;
		unchecked -= is_above && entry->key.len > 1;
		*ret_mode = is_file ? entry->mode : *ret_mode;
	}
	return *ret_mode == 0 || unchecked == 0 ? ERR_OK : ERR_PERMISSION;
}

/* A secret is often saved first, and protected, moved or deleted a moment later. So the file must also be public now.
 * ERR_NOT_FOUND: it is gone, even if another file has its name. */
static enum err key_read_public(const struct invocation *invocation, struct key_history history, struct arena *arena,
                                struct lines ret_sides[2])
{
	const struct key_edit *last = &history.edits[history.count - 1];
	const Etcfs__Control__Record *record = last->event->record;
	ProtobufCBinaryData key = record->key;
	Etcfs__Control__GetRequest request = {.base = PROTO_BASE(etcfs__control__get_request), .key = key};
	const Etcfs__Control__GetResponse *response;
	uint32_t mode;
	TRY(key_find_public(invocation, key, 0, arena, &mode));
	TRY(client_try(invocation, "get", &request.base, arena, &response));
	if (response->record->create_revision != record->create_revision)
		return ERR_NOT_FOUND;
	for (int64_t side = 0; side < 2; side++) {
		int64_t then = side == 0 ? history.edits[0].change->revision - 1 : last->change->revision;
		ret_sides[side] = (struct lines){.label = arena_format(arena, "revision %" PRId64, then)};
		TRY(key_find_public(invocation, key, then, arena, &mode));
		if (mode == 0)
			continue;
		request.revision = then;
		TRY(client_try(invocation, "get", &request.base, arena, &response));
		ret_sides[side].content = proto_bytes(response->record->value);
	}
	return ERR_OK;
}

/* A rename is a delete and a put of the same file, which may be private under its other name. That name can be outside
 * the path, so this reads the whole change. In a very large one, it may still be missing.
 * *ret_is_backup: the other name is NAME~, to which editors move a file while they save it. */
static enum err event_check_other_names(const struct invocation *invocation, const Etcfs__Control__Event *event,
                                        int64_t revision, struct arena *arena, bool *ret_is_backup)
{
	const char *backup = arena_format(arena, "%s~", arena_dup_string(arena, proto_bytes(event->record->key)));
	const Etcfs__Control__LogRequest request = {
	    .base = PROTO_BASE(etcfs__control__log_request), .before = revision + 1, .limit = 1};
	const Etcfs__Control__LogResponse *page;
	uint32_t mode;
	TRY(client_try(invocation, "log", &request.base, arena, &page));
	if (page->n_changes == 0 || page->changes[0]->n_events == CONTROL_LOG_EVENTS_MAX)
		return ERR_LIMIT;
	*ret_is_backup = false;
	for (size_t at = 0; at < page->changes[0]->n_events; at++) {
		const Etcfs__Control__Event *other = page->changes[0]->events[at];
		if (other->type == event->type || strcmp(other->record->id, event->record->id) != 0)
			continue;
		*ret_is_backup |= bytes_equal(proto_bytes(other->record->key), bytes_of_string(backup));
		bool is_old_name = other->type == ETCFS__CONTROL__EVENT_TYPE__delete;
		TRY(key_find_public(invocation, other->record->key, revision - is_old_name, arena, &mode));
		if (!is_old_name)
			TRY(key_find_public(invocation, other->record->key, 0, arena, &mode));
	}
	return ERR_OK;
}

/* The diff shows the old content too. If somebody has protected it in between, it was not meant to be public. The
 * same may be true if they deleted it or moved it away, so *ret_shown has only the edits after that. */
static enum err history_check_public(const struct invocation *invocation, struct key_history history,
                                     struct key_history *ret_shown)
{
	const struct key_edit *last = &history.edits[history.count - 1];
	*ret_shown = history;
	for (const struct key_edit *edit = history.edits; edit <= last; edit++) {
		AUTO_ARENA struct arena arena = {0};
		uint32_t mode;
		bool is_backup;
		TRY(event_check_other_names(invocation, edit->event, edit->change->revision, &arena, &is_backup));
		bool is_replaced = edit != last && edit[1].change->revision == edit->change->revision;
		if (edit != last && edit->event->type == ETCFS__CONTROL__EVENT_TYPE__delete && !is_backup &&
		    !is_replaced)
			*ret_shown = (struct key_history){edit + 1, (size_t)(last - edit)};
		if (edit != history.edits)
			TRY(key_find_public(invocation, edit->event->record->key, edit->change->revision - 1, &arena,
			                    &mode));
	}
	return ERR_OK;
}

enum err diff_add(const struct invocation *invocation, struct key_history history, size_t *diffs_left,
                  Notify__File *file, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	AUTO_FD int output = memfd_create("etcfs-diff", MFD_CLOEXEC);
	struct lines sides[2];
	char text[DIFF_BYTES_MAX];
	ProtobufCBinaryData key = history.edits[0].event->record->key;
	if (*diffs_left == 0)
		file->note = (char *)"no further diffs are shown";
	if (*diffs_left == 0 || key.data[key.len - 1] == '/')
		return ERR_OK;
	--*diffs_left;
	enum err err = history_check_public(invocation, history, &history);
	if (err == ERR_OK)
		err = key_read_public(invocation, history, &scratch, sides);
	if (err == ERR_OK && !(lines_are_text(sides[0].content) && lines_are_text(sides[1].content))) {
		file->note = (char *)"binary";
	} else if (err != ERR_OK || lines_write_difference(output, &sides[0], &sides[1], &scratch) != EXIT_OK) {
		file->note = (char *)(err == ERR_PERMISSION  ? "private, so no diff is shown"
		                      : err == ERR_NOT_FOUND ? "it no longer exists, so no diff is shown"
		                                             : "no diff is available");
	} else {
		ssize_t size = pread(output, text, sizeof text, 0);
		file->diff = diff_escape(bytes_of(text, size > 0 ? (size_t)size : 0), arena);
		file->note = (char *)(size == sizeof text ? "the diff is truncated" : size == 0 ? "same content" : "");
	}
	return diff_may_retry(err) ? err : ERR_OK;
}
