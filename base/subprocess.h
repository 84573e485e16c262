/* SPDX-License-Identifier: Apache-2.0 */
/* Runs another program, which is looked up in PATH. The functions return 0 or an errno value. ON_ANY_THREAD */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

/* The program gets our descriptor `from` under the number `to`. */
struct subprocess_descriptor {
	int from, to;
};

struct subprocess {
	const char *const *words;  /* The command line, which ends with NULL. */
	const int *input, *output; /* Descriptors for its standard input and output; NULL: it inherits ours. */
	const int *directory;      /* A descriptor for its working directory; NULL: it inherits ours. */
	char *const *environment;  /* It ends with NULL. If it is NULL itself, the program inherits ours. */
	bool is_quiet;             /* Its standard error is discarded. */
	const struct subprocess_descriptor *descriptors;
	size_t descriptor_count;
};

int subprocess_start(const struct subprocess *child, pid_t *ret_pid);
/* The status is that of waitpid(2). */
int subprocess_wait(pid_t pid, int *ret_status);
/* Starts the program, and waits for it. */
int subprocess_run(const struct subprocess *child, int *ret_status);
