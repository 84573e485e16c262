/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one way in which a command asks for confirmation. Nobody there means no: whatever a person would be asked, a
 * script must answer with --yes. So a command decides whether it has a question without looking at the terminal.
 */
#pragma once

#include "client/terminal/invocation.h"

struct question {
	const char *text;    /* If it is NULL, there is nothing to ask. */
	const char *refusal; /* The error for a script without --yes. If it is NULL, the error quotes the question. */
	const char *advice;  /* It follows a "no", and may be NULL. */
};

/* Whether a change still needs an answer: there is no --yes, and this is no dry run. */
bool question_is_open(const struct invocation *invocation);
/* Whether it does, and a person can give one. With --json, nobody can, because no preview is shown. */
bool question_has_person(const struct invocation *invocation);
/* Whether it does, and nobody can give one, so that question_ask() would refuse. */
bool question_has_nobody(const struct invocation *invocation);
/* Returns EXIT_OK if the command may continue. Otherwise it prints why not, and returns EXIT_FAILED. */
[[nodiscard]] enum cli_exit question_ask(const struct invocation *invocation, const struct question *question);
