/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a check or a reload in a shell. */
#pragma once

#include "cli/local/preview.h"

enum { SHELL_SECONDS_MAX = 60 };

struct shell_job {
	const char *command;
	const struct preview *previews; /* the command sees these changes */
	size_t preview_count;
	/* Somebody waits for it: it prints on standard error, and has no time limit. Otherwise its output is kept. */
	bool is_attended;
};

/* NULL: it has ended with status 0. Otherwise how it has ended, and the end of its output on further lines. */
const char *shell_run(const struct shell_job *job, struct arena *arena);
