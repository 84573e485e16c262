/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/access.h"

#include <string.h>
#include <sys/stat.h>

#include "base/proto.h"
#include "cli/common/authors.h"
#include "cli/history/content.h"
#include "cli/undo/merge.h"
#include "client/node/client.h"

enum { ACCESS_LATER_CHANGES_MAX = 1000 };

enum cli_exit access_is_held(const struct revert *revert, const struct revert_file *file, bool *ret_is_held)
{
	const struct file_version *const versions[] = {&file->wanted, &file->now, &file->edited, &file->then};
	bool is_held = false;
	for (size_t at = 0; at < sizeof versions / sizeof(void *) && !is_held; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct bytes text = BYTES_NONE;
		if (!file_exists(versions[at]) || S_ISDIR(versions[at]->entry->mode))
			continue;
		if (S_ISREG(versions[at]->entry->mode) && versions[at]->entry->details != NULL)
			TRY_EXIT(content_read(revert->invocation, versions[at], &arena, &text));
		is_held = merge_is_access_file(file->key, text);
	}
	*ret_is_held = is_held;
	return EXIT_OK;
}

/* Reads the history of one file backwards, so it meets each undo before the edit that it has taken back. */
struct search {
	const struct revert *revert;
	const struct revert_file *file;
	struct arena arena;
	struct undone *undone;
	size_t undone_count;
	bool has_other_content;
};

/* An undo that was itself undone cancels nothing. If the file is gone, anybody's undo explains that. */
static bool search_ignores(struct search *search, const Etcfs__Control__Change *change)
{
	const struct revert *revert = search->revert;
	if (change->revision <= revert->edit.last && author_compare(change, revert->edit.changes[0]) == 0)
		return true;
	for (const struct undone *undone = search->undone; undone < search->undone + search->undone_count; undone++)
		if (change->revision >= undone->first && change->revision <= undone->last &&
		    strcmp(change_name_author(change, &search->arena), undone->author) == 0)
			return true;
	const struct undone undone = change_find_undone(change, &search->arena);
	if (undone.first == 0 || (revert_changes(search->file) && !caller_has_made(&revert->caller, change)))
		return false;
	search->undone = arena_more(&search->arena, search->undone, search->undone_count, sizeof undone);
	search->undone[search->undone_count++] = undone;
	return true;
}

/* In the middle of a save, a file is missing or empty, which must not count. But if there is no file now, even an empty
 * one counts, because that is how a group membership is stored. */
static bool search_is_other(const struct search *search, const Etcfs__Control__TreeEntry *entry)
{
	const struct file_version version = {.entry = entry}, *now = &search->file->now;
	if (entry == NULL || entry->too_old)
		return true;
	return file_exists(&version) &&
	       (!file_exists(now) || (entry->details->digest.len != 0 && !file_has_same_content(&version, now)));
}

static void search_add(struct search *search, const Etcfs__Control__Change *change)
{
	const Etcfs__Control__Event *event = change->events[0];
	if (bytes_equal(proto_bytes(event->record->key), search->file->key) && !search_ignores(search, change))
		search->has_other_content =
		    search_is_other(search, event->before) || search_is_other(search, event->after);
}

/* *ret_conflict stays NULL if the file has had no other content. */
static enum cli_exit search_run(struct search *search, const char **ret_conflict)
{
	Etcfs__Control__LogRequest request = {.base = PROTO_BASE(etcfs__control__log_request),
	                                      .path = proto_data(search->file->key),
	                                      .before = search->revert->revision + 1,
	                                      .limit = 1,
	                                      .seeks = true,
	                                      .details = true};
	for (size_t count = 0; request.before > search->file->edited.revision + 1 && *ret_conflict == NULL; count++) {
		AUTO_ARENA struct arena arena = {0};
		const Etcfs__Control__LogResponse *page;
		TRY_EXIT(client_ask(search->revert->invocation, "log", &request.base, &arena, &page));
		if (page->n_changes != 0 && page->changes[0]->revision > search->file->edited.revision)
			search_add(search, page->changes[0]);
		if (search->has_other_content)
			*ret_conflict = "was changed or removed later, perhaps to revoke access";
		else if (count == ACCESS_LATER_CHANGES_MAX)
			*ret_conflict = "has too many later changes to check them for a revocation";
		request.before = page->next;
	}
	return EXIT_OK;
}

/* If the edit created a file that is gone now, there is nothing to remove. But its keys may live on under another name,
 * or may have come from a file that the undo brings back. */
static bool access_matters(const struct revert *revert, const struct revert_file *file)
{
	if (file->edited.entry == NULL || file->conflict != NULL || file->is_moved_away ||
	    scope_trim(file->key).size != file->key.size || file->edited.revision >= revert->others_until)
		return false;
	if (!file_exists(&file->now))
		return file_exists(&file->wanted) || (file_is_absent(&file->then) && file_exists(&file->edited));
	return file->now.entry->revision > file->edited.revision &&
	       !(file_exists(&file->wanted) && file_has_same_content(&file->now, &file->wanted));
}

enum cli_exit access_check(const struct revert *revert, struct revert_file *file)
{
	struct search search = {.revert = revert, .file = file};
	const char *conflict = NULL;
	bool is_held = false;
	enum cli_exit status = access_matters(revert, file) ? search_run(&search, &conflict) : EXIT_OK;
	arena_fini(&search.arena);
	if (status == EXIT_OK && conflict != NULL)
		status = access_is_held(revert, file, &is_held);
	if (is_held)
		file->conflict = conflict;
	return status;
}
