/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Facts from /proc about the process that sends a request.
 *
 * Does a FLUSH close the file for the last time? For `echo x > f`, a shell closes one descriptor of f before it writes
 * to another one. A commit at the first close would show the empty file to every node.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct process_file {
	dev_t device;
	uint64_t id;           /* in the store */
	uint64_t position_min; /* of the descriptor */
};

/* True: the process that opened the file closes it (from any of its threads), or this is unknown. False: most likely
 * a child that inherited the file closes it, as in `{ a; b; } > f`, and the opener still has it open. */
bool process_is_opener(int32_t thread, int32_t opener);

enum process_answer {
	PROCESS_LACKS_FILE,
	PROCESS_HAS_FILE,
	PROCESS_MAY_HAVE_FILE, /* it has a file of this mount, and the kernel does not say which (before Linux 5.14) */
	PROCESS_IS_HIDDEN,     /* it is in another PID namespace, or this daemon lacks CAP_SYS_PTRACE */
};
/* Whether the process of this thread has a descriptor of the file. */
enum process_answer process_has_file(int32_t thread, const struct process_file *file);
/* Returns a process that may have a descriptor of the file, or 0 if none has. Unless the likely one has it, this
 * searches all processes, which is slow. */
int32_t process_find_file(int32_t likely, const struct process_file *file);
