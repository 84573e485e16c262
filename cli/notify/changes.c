/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/changes.h"

#include <inttypes.h>

#include "base/proto.h"
#include "cli/keys/show_changes.h"
#include "cli/notify/diff.h"
#include "cli/notify/survey.h"
#include "client/node/client.h"

enum { CHANGES_MAX = 20 /* of each path */, CHANGES_FILES_MAX = 10 };

/* The plans of rollouts change with each stage, and have notices of their own. */
bool changes_is_news(const Etcfs__Control__Event *event)
{
	return !scope_holds(BYTES_LITERAL(CONTROL_PLANS), proto_bytes(event->record->key));
}

Etcfs__Control__LogRequest changes_request(const char *path, struct changes_span span, uint32_t limit)
{
	return (Etcfs__Control__LogRequest){.base = PROTO_BASE(etcfs__control__log_request),
	                                    .path = proto_data(bytes_of_string(path)),
	                                    .before = span.until + 1,
	                                    .limit = limit,
	                                    .seeks = true};
}

/* Takes the newest change off the span. ERR_NOT_FOUND: it has none. */
static enum err changes_next(const struct invocation *invocation, const char *path, struct changes_span *span,
                             struct arena *arena, const Etcfs__Control__Change **ret_change)
{
	while (span->until > span->after) {
		const Etcfs__Control__LogRequest request = changes_request(path, *span, 1);
		const Etcfs__Control__LogResponse *page;
		TRY(client_try(invocation, "log", &request.base, arena, &page));
		const Etcfs__Control__Change *change = *ret_change = page->n_changes != 0 ? page->changes[0] : NULL;
		span->until = page->next - 1;
		for (size_t at = 0; change != NULL && change->revision > span->after && at < change->n_events; at++)
			if (changes_is_news(change->events[at]))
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

Notify__Change *changes_heading(const Etcfs__Control__Change *change, struct arena *arena)
{
	const Etcfs__Control__Author *user = change->login ?: change->author;
	Notify__Change *told = arena_take(arena, sizeof *told);
	notify__change__init(told);
	changes_name_users(change, arena);
	told->revision = change->revision;
	told->time = change->time;
	told->node = survey_text(bytes_of_string(change->node), arena);
	if (user != NULL)
		told->author = user->name[0] != '\0' ? survey_text(bytes_of_string(user->name), arena)
		                                     : arena_format(arena, "%" PRIu32, user->uid);
	told->message = diff_escape(proto_bytes(change->message), arena);
	return told;
}

static enum err change_describe(const struct invocation *invocation, const Etcfs__Control__Change *change,
                                size_t *diffs_left, Notify__Message *message, struct arena *arena)
{
	Notify__Change *told = message->changes[message->n_changes++] = changes_heading(change, arena);
	told->files = arena_zero(arena, CHANGES_FILES_MAX, sizeof(void *));
	for (size_t at = 0; at < change->n_events && !told->omits_files; at++) {
		const Etcfs__Control__Event *event = change->events[at];
		ProtobufCBinaryData key = event->record->key;
		told->omits_files = told->n_files == CHANGES_FILES_MAX;
		if (told->omits_files || !changes_is_news(event))
			continue;
		Notify__File *file = told->files[told->n_files++] = arena_take(arena, sizeof *file);
		notify__file__init(file);
		file->key = survey_text(proto_bytes(key), arena);
		file->action = (char *)(event->type == ETCFS__CONTROL__EVENT_TYPE__delete ? "deleted"
		                        : event->created                                  ? "created"
		                                                                          : "changed");
		TRY(diff_add(invocation, (struct key_history){&(struct key_edit){change, event}, 1}, diffs_left, file,
		             arena));
	}
	return ERR_OK;
}

enum err changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                          struct arena *arena)
{
	size_t diffs_left = DIFFS_MAX;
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
