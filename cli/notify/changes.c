/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/changes.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/file.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/files/account_keys.h"
#include "cli/files/lines.h"
#include "cli/keys/show_changes.h"
#include "cli/notify/survey.h"
#include "client/node/client.h"

enum {
	CHANGES_MAX = 20 /* of each path */,
	CHANGES_FILES_MAX = 10,
	CHANGES_DIFFS_MAX = 30,
	CHANGES_DIFF_BYTES_MAX = 4000
};

/* The plans of rollouts change with each stage, and have notices of their own. */
static bool event_is_news(const Etcfs__Control__Event *event)
{
	return !scope_holds(BYTES_LITERAL(CONTROL_PLANS), proto_bytes(event->record->key));
}

/* Takes the newest change off the span. ERR_NOT_FOUND: it has none. */
static enum err changes_next(const struct invocation *invocation, const char *path, struct changes_span *span,
                             struct arena *arena, const Etcfs__Control__Change **ret_change)
{
	while (span->until > span->after) {
		const Etcfs__Control__LogRequest request = {.base = PROTO_BASE(etcfs__control__log_request),
		                                            .path = proto_data(bytes_of_string(path)),
		                                            .before = span->until + 1,
		                                            .limit = 1,
		                                            .seeks = true};
		const Etcfs__Control__LogResponse *page;
		TRY(client_try(invocation, "log", &request.base, arena, &page));
		const Etcfs__Control__Change *change = *ret_change = page->n_changes != 0 ? page->changes[0] : NULL;
		span->until = page->next - 1;
		for (size_t at = 0; change != NULL && change->revision > span->after && at < change->n_events; at++)
			if (event_is_news(change->events[at]))
				return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

enum err changes_find(const struct invocation *invocation, struct changes_span span, int64_t *ret_revision)
{
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < invocation->argument_count; at++) {
		struct changes_span rest = span;
		const Etcfs__Control__Change *change;
		enum err err = changes_next(invocation, invocation->arguments[at], &rest, &arena, &change);
		if (err == ERR_OK)
			span.after = change->revision;
		else if (err != ERR_NOT_FOUND)
			return err;
	}
	*ret_revision = span.after;
	return ERR_OK;
}

/* Escapes the control characters, except for tabs and line ends. */
static char *changes_lines(struct bytes text, struct arena *arena)
{
	size_t room = text.size * VISIBLE_ESCAPE_BYTES_MAX + 1;
	char *lines = arena_zero(arena, room, 1);
	FILE *file = fmemopen(lines, room, "w");
	check(file != NULL);
	visible_print_lines(text, file);
	fclose(file);
	return lines;
}

/* ---- diffs ---- */

static bool key_has_accounts(ProtobufCBinaryData key, struct arena *arena)
{
	return scope_holds(BYTES_LITERAL(CONTROL_USERS_KEY), proto_bytes(key)) ||
	       scope_holds(bytes_of_string(account_keys_top(arena)), proto_bytes(key)) ||
	       fnmatch("*/?(n)@(passwd|shadow|group|gshadow)?([-+~])", arena_dup_string(arena, proto_bytes(key)),
	               FNM_EXTMATCH) == 0;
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
	if (key.data[0] != '/' || key_has_accounts(key, arena))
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
static enum err key_read_public(const struct invocation *invocation, const Etcfs__Control__Record *record,
                                int64_t revision, struct arena *arena, struct lines ret_sides[2])
{
	ProtobufCBinaryData key = record->key;
	Etcfs__Control__GetRequest request = {.base = PROTO_BASE(etcfs__control__get_request), .key = key};
	const Etcfs__Control__GetResponse *response;
	uint32_t mode;
	TRY(key_find_public(invocation, key, 0, arena, &mode));
	TRY(client_try(invocation, "get", &request.base, arena, &response));
	if (response->record->create_revision != record->create_revision)
		return ERR_NOT_FOUND;
	for (int64_t side = 0; side < 2; side++) {
		int64_t then = revision - 1 + side;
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
 * the path, so this reads the whole change. In a very large one, it may still be missing. */
static enum err event_check_other_names(const struct invocation *invocation, const Etcfs__Control__Event *event,
                                        int64_t revision, struct arena *arena)
{
	const Etcfs__Control__LogRequest request = {
	    .base = PROTO_BASE(etcfs__control__log_request), .before = revision + 1, .limit = 1};
	const Etcfs__Control__LogResponse *page;
	uint32_t mode;
	TRY(client_try(invocation, "log", &request.base, arena, &page));
	if (page->n_changes == 0 || page->changes[0]->n_events == CONTROL_LOG_EVENTS_MAX)
		return ERR_LIMIT;
	for (size_t at = 0; at < page->changes[0]->n_events; at++) {
		const Etcfs__Control__Event *other = page->changes[0]->events[at];
		if (other->type != event->type && strcmp(other->record->id, event->record->id) == 0)
			TRY(key_find_public(invocation, other->record->key,
			                    revision - (other->type == ETCFS__CONTROL__EVENT_TYPE__delete), arena,
			                    &mode));
	}
	return ERR_OK;
}

/* Fails only if a later attempt may succeed. */
static enum err file_add_diff(const struct invocation *invocation, const Etcfs__Control__Event *event, int64_t revision,
                              Notify__File *file, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	AUTO_FD int output = memfd_create("etcfs-diff", MFD_CLOEXEC);
	struct lines sides[2];
	char text[CHANGES_DIFF_BYTES_MAX];
	enum err err = event_check_other_names(invocation, event, revision, &scratch);
	if (err == ERR_OK)
		err = key_read_public(invocation, event->record, revision, &scratch, sides);
	if (err == ERR_OK && !(lines_are_text(sides[0].content) && lines_are_text(sides[1].content))) {
		file->note = (char *)"binary";
	} else if (err != ERR_OK || lines_write_difference(output, &sides[0], &sides[1], &scratch) != EXIT_OK) {
		file->note = (char *)(err == ERR_PERMISSION  ? "private, so no diff is shown"
		                      : err == ERR_NOT_FOUND ? "it no longer exists, so no diff is shown"
		                                             : "no diff is available");
	} else {
		ssize_t size = pread(output, text, sizeof text, 0);
		file->diff = changes_lines(bytes_of(text, size > 0 ? (size_t)size : 0), arena);
		file->note = (char *)(size == sizeof text ? "the diff is truncated" : size == 0 ? "same content" : "");
	}
	return err == ERR_UNREACHABLE || err == ERR_TIMEOUT || err == ERR_NO_LEADER ? err : ERR_OK;
}

static enum err change_describe(const struct invocation *invocation, const Etcfs__Control__Change *change,
                                size_t *diffs_left, Notify__Message *message, struct arena *arena)
{
	const Etcfs__Control__Author *user = change->login ?: change->author;
	Notify__Change *told = message->changes[message->n_changes++] = arena_take(arena, sizeof *told);
	notify__change__init(told);
	changes_name_users(change, arena);
	told->revision = change->revision;
	told->time = change->time;
	told->node = survey_text(bytes_of_string(change->node), arena);
	if (user != NULL)
		told->author = user->name[0] != '\0' ? survey_text(bytes_of_string(user->name), arena)
		                                     : arena_format(arena, "%" PRIu32, user->uid);
	told->message = changes_lines(proto_bytes(change->message), arena);
	told->files = arena_zero(arena, CHANGES_FILES_MAX, sizeof(void *));
	for (size_t at = 0; at < change->n_events && !told->omits_files; at++) {
		const Etcfs__Control__Event *event = change->events[at];
		ProtobufCBinaryData key = event->record->key;
		told->omits_files = told->n_files == CHANGES_FILES_MAX;
		if (told->omits_files || !event_is_news(event))
			continue;
		Notify__File *file = told->files[told->n_files++] = arena_take(arena, sizeof *file);
		notify__file__init(file);
		file->key = survey_text(proto_bytes(key), arena);
		file->action = (char *)(event->type == ETCFS__CONTROL__EVENT_TYPE__delete ? "deleted"
		                        : event->created                                  ? "created"
		                                                                          : "changed");
		if (*diffs_left == 0) {
			file->note = (char *)"no further diffs are shown";
		} else if (key.data[key.len - 1] != '/') {
			--*diffs_left;
			TRY(file_add_diff(invocation, event, change->revision, file, arena));
		}
	}
	return ERR_OK;
}

enum err changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                          struct arena *arena)
{
	size_t diffs_left = CHANGES_DIFFS_MAX;
	message->changes = arena_zero(arena, invocation->argument_count * CHANGES_MAX + 1, sizeof(void *));
	for (size_t at = 0; at < invocation->argument_count; at++) {
		struct changes_span rest = span;
		const Etcfs__Control__Change *change;
		enum err err;
		for (size_t count = 0;
		     (err = changes_next(invocation, invocation->arguments[at], &rest, arena, &change)) == ERR_OK &&
		     count < CHANGES_MAX;
		     count++)
			TRY(change_describe(invocation, change, &diffs_left, message, arena));
		message->omits_changes |= err == ERR_OK;
		if (err != ERR_OK && err != ERR_NOT_FOUND)
			return err;
	}
	return ERR_OK;
}
