/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/net_changes.h"

#include <stdlib.h>
#include <string.h>

#include "base/proto.h"
#include "base/temporary_name.h"
#include "cli/history/file_role.h"
#include "cli/notify/diff.h"
#include "cli/notify/survey.h"
#include "client/node/client.h"

enum {
	NET_EDITS_MAX = 2000, /* read for each path; checking them must not delay an alert for long */
	NET_PAGE_CHANGES = 20,
	NET_FILES_MAX = 200,
	NET_LIST_BYTES_MAX = 8000, /* for one file's authors, and for its messages */
};

struct report {
	const struct invocation *invocation;
	Notify__Message *message;
	struct arena *arena;
	Etcfs__Control__Change **changes;
	size_t change_count, edit_count, file_count, diffs_left;
};

static void report_add_change(struct report *report, Etcfs__Control__Change *change)
{
	size_t before = report->edit_count;
	report->message->omits_changes |= change->n_events == CONTROL_LOG_EVENTS_MAX;
	for (size_t at = 0; at < change->n_events; at++)
		report->edit_count += changes_is_news(change->events[at]);
	if (report->edit_count == before)
		return;
	report->changes = arena_more(report->arena, report->changes, report->change_count, sizeof(void *));
	report->changes[report->change_count++] = change;
}

static enum err report_read_path(struct report *report, const char *path, struct changes_span span)
{
	for (size_t max = report->edit_count + NET_EDITS_MAX; span.until > span.after && report->edit_count < max;) {
		const Etcfs__Control__LogRequest request = changes_request(path, span, NET_PAGE_CHANGES);
		const Etcfs__Control__LogResponse *page;
		TRY(client_try(report->invocation, "log", &request.base, report->arena, &page));
		for (size_t at = 0; at < page->n_changes && page->changes[at]->revision > span.after; at++)
			report_add_change(report, page->changes[at]);
		span.until = page->next - 1;
	}
	report->message->omits_changes |= span.until > span.after;
	return ERR_OK;
}

/* The newest first. */
static int file_order(const void *one, const void *other)
{
	int64_t left = net_last_edit(one)->change->revision, right = net_last_edit(other)->change->revision;
	return (left < right) - (left > right) ?: key_order(one, other);
}

/* A file that came and went may have been in effect meanwhile, such as a rule in sudoers.d. So it is left out only if
 * it was an editor's, or if it is reported under its new name. */
static bool edit_ends_temporary_file(const struct key_edit *edit)
{
	enum file_role role = file_role_of(proto_bytes(edit->event->record->key));
	if (role == FILE_SWAP || role == FILE_BACKUP)
		return true;
	for (size_t at = 0; at < edit->change->n_events; at++) {
		const Etcfs__Control__Event *other = edit->change->events[at];
		if (other->type != edit->event->type && strcmp(other->record->id, edit->event->record->id) == 0)
			return true;
	}
	return false;
}

/* Appends the item, unless the list has it already. */
static void report_list(struct report *report, char **list, const char *separator, const char *item)
{
	AUTO_ARENA struct arena scratch = {0};
	if (item[0] == '\0' || strstr(arena_format(&scratch, "%s%s%s", separator, *list, separator),
	                              arena_format(&scratch, "%s%s%s", separator, item, separator)) != NULL)
		return;
	if (strlen(*list) < NET_LIST_BYTES_MAX)
		*list = arena_format(report->arena, "%s%s%s", *list, **list != '\0' ? separator : "", item);
	else
		report->message->omits_changes = true;
}

/* Files share a heading if it would be the same. */
static Notify__Change *report_heading(struct report *report, struct key_history history)
{
	Notify__Message *message = report->message;
	Notify__Change *heading = changes_heading(history.edits[history.count - 1].change, report->arena);
	heading->author = heading->node = heading->message = (char *)"";
	for (size_t at = 0; at < history.count; at++) {
		const Notify__Change *one = changes_heading(history.edits[at].change, report->arena);
		report_list(report, &heading->author, ", ",
		            arena_format(report->arena, "%s%s%s",
		                         one->author[0] != '\0' ? one->author : "an unknown user",
		                         one->node[0] != '\0' ? " on " : "", one->node));
		report_list(report, &heading->message, "\n", one->message);
	}
	Notify__Change *last = message->n_changes != 0 ? message->changes[message->n_changes - 1] : NULL;
	if (last != NULL && last->revision == heading->revision && strcmp(last->author, heading->author) == 0 &&
	    strcmp(last->message, heading->message) == 0)
		return last;
	return message->changes[message->n_changes++] = heading;
}

static enum err report_add_file(struct report *report, const struct net_file *changed)
{
	const struct key_history history = changed->history;
	const struct key_edit *first = history.edits, *last = net_last_edit(changed);
	bool is_new = first->event->created, is_gone = event_deletes(last->event);
	/* An editor's swap, lock and auto-save files exist while somebody has the file open, and hold unsaved text. */
	bool is_swap = temporary_name_is(basename(arena_dup_string(report->arena, changed->key)), TEMPORARY_DRAFT);
	if (is_swap || !changes_is_news(last->event) || (is_new && is_gone && edit_ends_temporary_file(last)))
		return ERR_OK;
	if (++report->file_count > NET_FILES_MAX) {
		report->message->omits_changes = true;
		return ERR_OK;
	}
	Notify__Change *heading = report_heading(report, history);
	heading->files = arena_more(report->arena, heading->files, heading->n_files, sizeof(void *));
	Notify__File *file = heading->files[heading->n_files++] = arena_take(report->arena, sizeof *file);
	notify__file__init(file);
	file->key = survey_text(changed->key, report->arena);
	file->action = (char *)(is_new && is_gone ? "created and deleted"
	                        : is_new          ? "created"
	                        : is_gone         ? "deleted"
	                                          : "changed");
	return diff_add(report->invocation, history, &report->diffs_left, file, report->arena);
}

enum err net_changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                              struct arena *arena)
{
	struct report report = {.invocation = invocation, .message = message, .arena = arena, .diffs_left = DIFFS_MAX};
	for (size_t at = 0; at < invocation->argument_count; at++)
		TRY(report_read_path(&report, invocation->arguments[at], span));
	const struct net net = net_of(report.changes, report.change_count, arena);
	qsort(net.files, net.count, sizeof *net.files, file_order);
	message->changes = arena_zero(arena, NET_FILES_MAX, sizeof(void *));
	for (size_t at = 0; at < net.count; at++)
		TRY(report_add_file(&report, &net.files[at]));
	return ERR_OK;
}
