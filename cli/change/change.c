/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/change.h"

#include "base/proto.h"
#include "cli/change/checks.h"
#include "cli/change/plan.h"
#include "cli/change/templates.h"
#include "cli/change/warnings.h"

enum { CHANGE_STRICT_ATTEMPTS = 8, CHANGE_ATTEMPTS_MAX = 16 };

/* A file that a program saves all the time would block a change for ever, or stop one of several revisions halfway. The
 * result does not depend on the content that is replaced, so the guard can allow that, unless a person or a check has
 * seen it. The result and the warnings do depend on the attributes, which therefore stay guarded. */
static bool change_may_override_saves(const struct plan *plan, int attempt)
{
	const struct change *change = plan->change;
	bool could_remove_unasked = change->invocation->remove && !change->invocation->yes;
	return change->may_repeat && plan->checked_count == 0 && !could_remove_unasked &&
	       (change->is_stepwise || attempt >= CHANGE_STRICT_ATTEMPTS);
}

/* Makes the request fail if its files, or those that a check may have read, have changed since the plan. */
static void change_guard(const struct plan *plan, int attempt)
{
	const struct change *change = plan->change;
	if (*change->shown == NULL)
		*change->shown = change_unless_changed_since(change->planned_at, change->arena);
	Etcfs__Control__Shown *guard = *change->shown;
	ProtobufCBinaryData *directories =
	    arena_zero(change->arena, guard->n_directories + plan->checked_count + 1, sizeof *directories);
	size_t count = 0;
	for (; count < guard->n_directories; count++)
		directories[count] = guard->directories[count];
	for (size_t at = 0; at < plan->checked_count; at++) {
		const char *directory = arena_format(change->arena, "%s/", plan->checked[at]);
		directories[count++] = proto_data(bytes_of_string(directory));
	}
	guard->directories = directories;
	guard->n_directories = count;
	guard->overrides_saves = change_may_override_saves(plan, attempt);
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

	change->may_repeat = is_independent && !plan.is_approved;
	if (change->shown != NULL)
		change_guard(&plan, attempt);
	return change->send(change, CHANGE_COMMIT);
}

enum cli_exit change_make(struct change *change)
{
	for (int attempt = 0; attempt < CHANGE_ATTEMPTS_MAX; attempt++) {
		enum cli_exit status = change_attempt(change, attempt);
		if (!change->has_conflict)
			return status;
		change->has_conflict = change->may_repeat = false;
		*change->shown = NULL;
	}
	return command_fail(
	    EXIT_FAILED, "nothing was changed, because someone else keeps changing these files; find the writer with "
	                 "'etcfs log', and stop it first");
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
