/* SPDX-License-Identifier: Apache-2.0 */
#include "client/terminal/question.h"

#include "client/terminal/terminal.h"

bool question_is_open(const struct invocation *invocation)
{
	return !invocation->yes && !invocation->dry_run;
}

bool question_has_person(const struct invocation *invocation)
{
	return question_is_open(invocation) && !invocation->json && terminal_has_person();
}

bool question_has_nobody(const struct invocation *invocation)
{
	return question_is_open(invocation) && !question_has_person(invocation);
}

enum cli_exit question_ask(const struct invocation *invocation, const struct question *question)
{
	if (question->text == NULL || !question_is_open(invocation))
		return EXIT_OK;
	fflush(stdout);
	if (question_has_nobody(invocation) && question->refusal != NULL)
		return command_fail(EXIT_FAILED, "%s", question->refusal);
	if (question_has_nobody(invocation))
		return command_fail(
		    EXIT_FAILED,
		    "nothing was changed, because nobody is there to answer \"%s\"; to confirm, pass --yes",
		    question->text);
	if (terminal_confirm(question->text))
		return EXIT_OK;
	return command_fail(EXIT_FAILED, "nothing was changed%s%s", question->advice != NULL ? "; " : "",
	                    question->advice ?: "");
}
