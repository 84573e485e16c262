/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/net_changes.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "base/proto.h"
#include "cli/notify/diff.h"
#include "cli/notify/survey.h"
#include "client/node/client.h"

enum {
	NET_EDITS_MAX = 2000, /* read for each path; checking them must not delay an alert for long */
	NET_PAGE_CHANGES = 20,
	NET_FILES_MAX = 200,
	NET_LIST_BYTES_MAX = 8000, /* for one file's authors, and for its messages */
};

struct net {
	const struct invocation *invocation;
	Notify__Message *message;
	struct arena *arena;
	struct key_edit *edits;
	size_t edit_count, file_count, diffs_left;
};

static void net_add_edits(struct net *net, const Etcfs__Control__Change *change)
{
	net->message->omits_changes |= change->n_events == CONTROL_LOG_EVENTS_MAX;
	for (size_t at = 0; at < change->n_events; at++) {
		if (!changes_is_news(change->events[at]))
			continue;
		net->edits = arena_more(net->arena, net->edits, net->edit_count, sizeof *net->edits);
		net->edits[net->edit_count++] = (struct key_edit){change, change->events[at]};
	}
}

static enum err net_read_path(struct net *net, const char *path, struct changes_span span)
{
	for (size_t max = net->edit_count + NET_EDITS_MAX; span.until > span.after && net->edit_count < max;) {
		const Etcfs__Control__LogRequest request = changes_request(path, span, NET_PAGE_CHANGES);
		const Etcfs__Control__LogResponse *page;
		TRY(client_try(net->invocation, "log", &request.base, net->arena, &page));
		for (size_t at = 0; at < page->n_changes && page->changes[at]->revision > span.after; at++)
			net_add_edits(net, page->changes[at]);
		span.until = page->next - 1;
	}
	net->message->omits_changes |= span.until > span.after;
	return ERR_OK;
}

static struct bytes edit_key(const struct key_edit *edit)
{
	return proto_bytes(edit->event->record->key);
}

static const char *edit_name(const struct key_edit *edit, struct arena *arena)
{
	return basename(arena_dup_string(arena, edit_key(edit)));
}

static bool edit_deletes(const struct key_edit *edit)
{
	return edit->event->type == ETCFS__CONTROL__EVENT_TYPE__delete;
}

static int edit_compare_age(const struct key_edit *one, const struct key_edit *other)
{
	return (one->change->revision > other->change->revision) - (one->change->revision < other->change->revision);
}

static int edit_compare(const void *one, const void *other)
{
	int order = bytes_compare(edit_key(one), edit_key(other)) ?: edit_compare_age(one, other);
	return order ?: edit_deletes(other) - edit_deletes(one);
}

static const struct key_edit *history_last(const struct key_history *history)
{
	return &history->edits[history->count - 1];
}

/* The newest first. */
static int history_compare(const void *one, const void *other)
{
	return edit_compare_age(history_last(other), history_last(one))
	           ?: edit_compare(history_last(one), history_last(other));
}

/* A file that came and went may have been in effect meanwhile, such as a rule in sudoers.d. So it is left out only if
 * it was an editor's, or if it is reported under its new name. */
static bool edit_ends_temporary_file(const struct key_edit *edit, struct arena *arena)
{
	static const char *const patterns[] = {CONTROL_EDITOR_FILES};
	const char *name = edit_name(edit, arena);
	for (size_t at = 0; at < sizeof patterns / sizeof *patterns; at++)
		if (fnmatch(patterns[at], name, 0) == 0)
			return true;
	for (size_t at = 0; at < edit->change->n_events; at++) {
		const Etcfs__Control__Event *other = edit->change->events[at];
		if (other->type != edit->event->type && strcmp(other->record->id, edit->event->record->id) == 0)
			return true;
	}
	return false;
}

/* Appends the item, unless the list has it already. */
static void net_list(struct net *net, char **list, const char *separator, const char *item)
{
	AUTO_ARENA struct arena scratch = {0};
	if (item[0] == '\0' || strstr(arena_format(&scratch, "%s%s%s", separator, *list, separator),
	                              arena_format(&scratch, "%s%s%s", separator, item, separator)) != NULL)
		return;
	if (strlen(*list) < NET_LIST_BYTES_MAX)
		*list = arena_format(net->arena, "%s%s%s", *list, **list != '\0' ? separator : "", item);
	else
		net->message->omits_changes = true;
}

/* Files share a heading if it would be the same. */
static Notify__Change *net_heading(struct net *net, struct key_history history)
{
	Notify__Message *message = net->message;
	Notify__Change *heading = changes_heading(history_last(&history)->change, net->arena);
	heading->author = heading->node = heading->message = (char *)"";
	for (size_t at = 0; at < history.count; at++) {
		const Notify__Change *one = changes_heading(history.edits[at].change, net->arena);
		net_list(net, &heading->author, ", ",
		         arena_format(net->arena, "%s%s%s", one->author[0] != '\0' ? one->author : "an unknown user",
		                      one->node[0] != '\0' ? " on " : "", one->node));
		net_list(net, &heading->message, "\n", one->message);
	}
	Notify__Change *last = message->n_changes != 0 ? message->changes[message->n_changes - 1] : NULL;
	if (last != NULL && last->revision == heading->revision && strcmp(last->author, heading->author) == 0 &&
	    strcmp(last->message, heading->message) == 0)
		return last;
	return message->changes[message->n_changes++] = heading;
}

static enum err net_add_file(struct net *net, struct key_history history)
{
	const struct key_edit *first = history.edits, *last = history_last(&history);
	bool is_new = first->event->created, is_gone = edit_deletes(last);
	/* Vim's swap file exists while somebody has the file open, even if they only read it. */
	bool is_swap = fnmatch(".*.sw[a-p]?(x)", edit_name(last, net->arena), FNM_EXTMATCH) == 0;
	if (is_swap || (is_new && is_gone && edit_ends_temporary_file(last, net->arena)))
		return ERR_OK;
	if (++net->file_count > NET_FILES_MAX) {
		net->message->omits_changes = true;
		return ERR_OK;
	}
	Notify__Change *heading = net_heading(net, history);
	heading->files = arena_more(net->arena, heading->files, heading->n_files, sizeof(void *));
	Notify__File *file = heading->files[heading->n_files++] = arena_take(net->arena, sizeof *file);
	notify__file__init(file);
	file->key = survey_text(edit_key(last), net->arena);
	file->action = (char *)(is_new && is_gone ? "created and deleted"
	                        : is_new          ? "created"
	                        : is_gone         ? "deleted"
	                                          : "changed");
	return diff_add(net->invocation, history, &net->diffs_left, file, net->arena);
}

enum err net_changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                              struct arena *arena)
{
	struct net net = {.invocation = invocation, .message = message, .arena = arena, .diffs_left = DIFFS_MAX};
	for (size_t at = 0; at < invocation->argument_count; at++)
		TRY(net_read_path(&net, invocation->arguments[at], span));
	if (net.edit_count == 0)
		return ERR_OK;
	qsort(net.edits, net.edit_count, sizeof *net.edits, edit_compare);
	struct key_history *histories = arena_zero(arena, net.edit_count, sizeof *histories);
	size_t count = 0;
	for (const struct key_edit *edit = net.edits; edit < net.edits + net.edit_count; edit++) {
		if (count == 0 || !bytes_equal(edit_key(edit), edit_key(edit - 1)))
			histories[count++].edits = edit;
		histories[count - 1].count++;
	}
	qsort(histories, count, sizeof *histories, history_compare);
	message->changes = arena_zero(arena, NET_FILES_MAX, sizeof(void *));
	for (size_t at = 0; at < count; at++)
		TRY(net_add_file(&net, histories[at]));
	return ERR_OK;
}
