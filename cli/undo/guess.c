/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/guess.h"

#include <sys/stat.h>

#include "base/proto.h"
#include "cli/history/show_edits.h"
#include "cli/restore/restore.h"
#include "cli/service/followed.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/terminal/question.h"

/* The page has the path's last change before that revision, if there is one. */
static enum cli_exit guess_read_change(const struct revert *revert, struct bytes path, int64_t before,
                                       const Etcfs__Control__LogResponse **ret_page)
{
	const Etcfs__Control__LogRequest request = {.base = PROTO_BASE(etcfs__control__log_request),
	                                            .path = proto_data(path),
	                                            .before = before,
	                                            .limit = 1,
	                                            .seeks = true};
	return client_ask(revert->invocation, "log", &request.base, revert->arena, ret_page);
}

/* The revision is 0 if the path has no change before that one. */
static enum cli_exit guess_find_change(const struct revert *revert, struct bytes path, int64_t before,
                                       int64_t *ret_revision)
{
	const Etcfs__Control__LogResponse *page;
	TRY_EXIT(guess_read_change(revert, path, before, &page));
	*ret_revision = page->n_changes != 0 ? page->changes[0]->revision : 0;
	return EXIT_OK;
}

/* An editor follows a link such as sites-enabled/default, so the user may expect us to follow it too. */
static enum cli_exit guess_doubt_link(const struct revert *revert, const char **ret_doubt)
{
	const struct revert_file *file = revert->count != 0 ? revert_find(revert, revert->path) : NULL;
	enum cli_exit status = EXIT_OK;
	struct followed followed;
	if (file == NULL || !S_ISLNK(file->now.entry->mode))
		return EXIT_OK;
	if (!followed_find(revert->invocation, file->key, &followed))
		return command_fail(EXIT_FAILED,
		                    "nothing was changed, because the link's target cannot be read; try again");
	for (size_t at = 0; at < followed.count && status == EXIT_OK; at++) {
		const struct followed_key *target = &followed.keys[at];
		int64_t revision = 0;
		if (target->has_below && !bytes_equal(target->key, file->key))
			status = guess_find_change(revert, target->key, revert->revision + 1, &revision);
		if (revision > revert->edit.last)
			*ret_doubt = arena_format(
			    revert->arena,
			    "this is an edit of the link itself, but its target has a newer one, which 'etcfs undo %s' "
			    "would take back",
			    synced_quote(arena_dup_string(revert->arena, target->key), revert->arena));
	}
	followed_fini(&followed);
	return status;
}

/* An `etcfs del` can also change plans, but only by deleting them. */
static enum cli_exit guess_writes_plan(const struct revert *revert, int64_t revision, bool *ret_writes)
{
	const Etcfs__Control__LogResponse *page;
	TRY_EXIT(guess_read_change(revert, BYTES_LITERAL(CONTROL_PLANS), revision + 1, &page));
	const Etcfs__Control__Change *change = page->n_changes != 0 ? page->changes[0] : NULL;
	*ret_writes = false;
	for (size_t at = 0; change != NULL && change->revision == revision && at < change->n_events; at++)
		*ret_writes |= change->events[at]->type == ETCFS__CONTROL__EVENT_TYPE__put;
	return EXIT_OK;
}

/* Two administrators who answer the same alarm, or a script that runs twice, would otherwise bring the mistake back. A
 * rollout reverts files in the same revision in which it records that in its plan. */
static enum cli_exit guess_doubt_revert(const struct revert *revert, const char **ret_doubt)
{
	const Etcfs__Control__Change *change = revert->edit.changes[0];
	bool writes_plan;
	if (change_find_undone(change, revert->arena).first != 0)
		*ret_doubt = caller_has_made(&revert->caller, change)
		                 ? "the newest edit is your own undo, so this would bring that change back"
		                 : "the newest edit is somebody else's undo, so this would bring a mistake back";
	if (scope_holds(BYTES_LITERAL(CONTROL_PLANS), revert->path))
		return EXIT_OK;
	TRY_EXIT(guess_writes_plan(revert, change->revision, &writes_plan));
	if (writes_plan)
		*ret_doubt = "the newest edit is the revert of a rollout, so this would bring the failed change back";
	return EXIT_OK;
}

enum cli_exit guess_check(const struct revert *revert)
{
	const struct invocation *invocation = revert->invocation;
	struct bytes path = invocation->argument_count != 0 ? revert->path : revert->top;
	/* The mistake may be a local edit that sync has held back, or has not published yet. */
	const char *doubt = restore_warn_unpublished(invocation, "undo", path, revert->arena)
	                        ? "the newest edit may be the local one"
	                        : NULL;
	if (invocation->edit != NULL)
		return EXIT_OK;
	TRY_EXIT(guess_doubt_link(revert, &doubt));
	TRY_EXIT(guess_doubt_revert(revert, &doubt));
	if (doubt != NULL && (invocation->yes || question_has_nobody(invocation)))
		return command_fail(EXIT_FAILED,
		                    "nothing was changed, because %s; to undo the edit shown, add %s--edit %s", doubt,
		                    invocation->yes ? "" : "--yes ", edit_name(&revert->edit, revert->arena));
	if (doubt != NULL)
		command_warn("%s", doubt);
	return EXIT_OK;
}
