/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a check, a reload, a test or systemctl in a child process. */
#pragma once

#include "client/local/preview.h"

enum { SHELL_SECONDS_MAX = 60, SHELL_WAITING_MS = 5000 };

struct shell_job {
	const char *name;         /* begins the text of a failure, e.g. "the check 'nginx -t'"; may be NULL */
	const char *command;      /* for /bin/sh, with the sbin directories at the end of PATH */
	const char *const *words; /* Instead of a command: a program and its arguments, which end with NULL. */
	/* Called in the child instead of a command. It prints on standard error, and returns whether it passed. */
	bool (*function)(const void *argument);
	/* Called in the parent about every SHELL_WAITING_MS while a job that is not attended runs. May be NULL. */
	void (*waiting)(const void *argument);
	const void *argument;
	const struct preview *previews; /* the child sees these changes */
	size_t preview_count;
	unsigned seconds; /* its time limit; 0: SHELL_SECONDS_MAX */
	bool has_answer;  /* Its standard output is returned separately, even after a failure. */
	/* Somebody waits for it: it prints on standard error, and has no time limit. Otherwise its output is kept. */
	bool is_attended;
	/* Under systemd, the command gets the directory and the environment of a unit, not the caller's. */
	bool is_like_unit;
};

struct shell_result {
	const char *failure; /* NULL: it passed. Otherwise e.g. "the check 'nginx -t' exited with status 1" */
	/* Of a failure; may be NULL. The beginning of a long output is replaced by a checksum, so two outputs can be
	 * compared. */
	const char *output;
	const char *answer; /* NULL unless the job has one */
	bool timed_out;
};

/* A daemon that the command starts keeps running, and its further output is discarded. */
struct shell_result shell_run(const struct shell_job *job, struct arena *arena);
/* Appends the failure and the output of one of several jobs to those of the earlier ones. */
void shell_append(struct shell_result *all, const struct shell_result *next, struct arena *arena);
/* Runs one of several jobs, and appends its result. */
void shell_run_next(const struct shell_job *job, struct shell_result *all, struct arena *arena);
