/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/change.h"

#include "cli/change/checks.h"
#include "cli/change/plan.h"
#include "cli/change/templates.h"
#include "cli/change/warnings.h"
#include "client/terminal/terminal.h"

enum cli_exit change_make(struct change *change)
{
	const struct invocation *invocation = change->invocation;
	struct change_question question = {0};
	struct plan plan;

	TRY_EXIT(change->kind->send(change, CHANGE_PLAN));
	TRY_EXIT(plan_read(change, &plan));

	TRY_EXIT(change_protect_templates(&plan));
	TRY_EXIT(change_run_checks(&plan));

	if (change->show != NULL)
		TRY_EXIT(change->show(change, &question));
	change_warn(&plan);
	if (invocation->dry_run || change->result.count == 0)
		return EXIT_OK;
	TRY_EXIT(change_ask(invocation, &question));

	if (change->kind->guard != NULL && change_is_guarded(invocation))
		change->kind->guard(change);
	return change->kind->send(change, CHANGE_COMMIT);
}

bool change_is_guarded(const struct invocation *invocation)
{
	return change_asks_first(invocation) || invocation->checks[0] != NULL;
}

bool change_asks_first(const struct invocation *invocation)
{
	return terminal_has_person() && !invocation->yes && !invocation->dry_run && !invocation->json;
}

enum cli_exit change_ask(const struct invocation *invocation, const struct change_question *question)
{
	if (question->text == NULL || invocation->yes || invocation->dry_run)
		return EXIT_OK;
	if (!change_asks_first(invocation))
		return question->refusal != NULL
		           ? command_fail(EXIT_FAILED, "%s", question->refusal)
		           : command_fail(EXIT_FAILED, "nothing was changed; pass --yes to answer this question: %s",
		                          question->text);
	if (terminal_confirm(question->text))
		return EXIT_OK;
	return question->advice != NULL ? command_fail(EXIT_FAILED, "nothing was changed; %s", question->advice)
	                                : change_declined();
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
