/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/change.h"

#include "base/proto.h"
#include "cli/change/checks.h"
#include "cli/change/plan.h"
#include "cli/change/templates.h"
#include "cli/change/warnings.h"

enum { CHANGE_ATTEMPTS_MAX = 16 };

/* A guard can stop a change of several revisions halfway, and a file that a program rewrites all the time would block a
 * change for ever. In these two cases the daemon's own plan is enough, unless a question or a check depends on ours. */
static bool change_needs_guard(const struct plan *plan, int attempt)
{
	const struct change *change = plan->change;
	if (plan->is_approved || plan->checked_count != 0)
		return true;
	bool could_remove_unasked = change->invocation->remove && !change->invocation->yes;
	return !change->is_stepwise && (attempt < CHANGE_ATTEMPTS_MAX || could_remove_unasked);
}

/* Makes the request fail if its files, or those that a check may have read, have changed since the plan. */
static void change_guard(const struct plan *plan)
{
	const struct change *change = plan->change;
	if (*change->shown == NULL)
		*change->shown = change_unless_changed_since(change->planned_at, change->arena);
	Etcfs__Control__Shown *guard = *change->shown;
	for (size_t at = 0; at < plan->checked_count; at++) {
		const char *directory = arena_format(change->arena, "%s/", plan->checked[at]);
		guard->directories =
		    arena_more(change->arena, guard->directories, guard->n_directories, sizeof *guard->directories);
		guard->directories[guard->n_directories++] = proto_data(bytes_of_string(directory));
	}
}

static enum cli_exit change_attempt(struct change *change, int attempt)
{
	bool is_independent = change->shown != NULL && *change->shown == NULL;
	const struct invocation *invocation = change->invocation;
	struct question question = {0};
	struct plan plan;

	TRY_EXIT(change->send(change, CHANGE_PLAN));
	TRY_EXIT(plan_read(change, &plan));

	TRY_EXIT(change_protect_templates(&plan));
	TRY_EXIT(change_run_checks(&plan));

	if (change->show != NULL)
		TRY_EXIT(change->show(change, &question));
	change_warn(&plan);
	if (invocation->dry_run || change->result.count == 0)
		return EXIT_OK;
	TRY_EXIT(question_ask(invocation, &question));
	plan.is_approved |= question.text != NULL && !invocation->yes;

	if (change->shown != NULL && change_needs_guard(&plan, attempt))
		change_guard(&plan);
	change->may_repeat =
	    is_independent && attempt < CHANGE_ATTEMPTS_MAX && !plan.is_approved && !change->is_stepwise;
	return change->send(change, CHANGE_COMMIT);
}

enum cli_exit change_make(struct change *change)
{
	for (int attempt = 1;; attempt++) {
		enum cli_exit status = change_attempt(change, attempt);
		if (!change->has_conflict)
			return status;
		change->has_conflict = change->may_repeat = false;
		*change->shown = NULL;
	}
}

enum cli_exit change_declined(void)
{
	return command_fail(EXIT_FAILED, "nothing was changed");
}

size_t change_count_removed(const struct change_result *result)
{
	size_t count = 0;
	for (size_t at = 0; at < result->count; at++)
		count += result->changes[at]->kind == ETCFS__CONTROL__PLANNED_KIND__removed;
	return count;
}
