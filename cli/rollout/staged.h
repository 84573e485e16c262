/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the staged rollouts of a path for etcfs rollout, and explains their state. */
#pragma once

#include "client/node/client.h"

/* Begins as {0}, and is freed with staged_fini(). */
struct staged {
	struct arena arena;                   /* of the plans */
	Etcfs__Control__PlansResponse *plans; /* NULL: none concerns the path */
	struct arena kept;                    /* of the rest */
	Etcfs__Control__PlanStatus *failed;   /* a stopped rollout, or one that has reverted the awaited change */
	const char *output;                   /* of the machine that has failed; NULL: unknown */
	const char *reason;                   /* as that machine reports it, with its command; NULL: unknown */
	const char *progress;                 /* for the spinner; NULL: no rollout is in progress */
	uint64_t limit_ms;                    /* for the rollouts that were seen in progress */
};

/* Reads the plans again. */
[[nodiscard]] enum cli_exit staged_read(struct staged *staged, const struct invocation *invocation, struct bytes path);
/* Looks for the reason and the output of the failure in a report. A later report replaces them, because an observer's
 * report may be older than the failure. */
void staged_find_output(struct staged *staged, const char *machine, const Etcfs__Control__MachineReport *report);
/* Prints the state of each rollout that is not simply over, with what to do, on standard error. */
void staged_explain(const struct staged *staged);
void staged_fini(struct staged *staged);

/* Prints a line for each edit on standard error. The list may be NULL. */
void staged_print_edits(const char *label, const Etcfs__Control__FileEdits *edits, struct arena *arena);
/* Prints a command's output on standard error, so that no line of it can pass for one of etcfs. */
void staged_print_output(const char *output, struct arena *arena);
