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
/* True: the process of this thread has a descriptor of the file. False: it has none, or this is unknown. */
bool process_has_file(int32_t thread, const struct process_file *file);
