/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the standard error of a child on, and keeps its end. So it does with the standard output, if that goes to the
 * same place. A terminal stays the child's own, and nothing is kept. */
#pragma once

#include <stddef.h>
#include <sys/types.h>

enum { TEE_BYTES_MAX = 2000 };

struct tee {
	int ends[2]; /* of the pipe; -1: there is none */
	char kept[TEE_BYTES_MAX + 1];
	size_t size;
};

/* Before the fork. */
void tee_open(struct tee *tee);
/* In the child. */
void tee_enter(const struct tee *tee);
/* In the parent: returns when the child has closed the pipe or has ended, and does not reap it. -1: there is no child.
 * Then `kept` is a string. */
void tee_follow(struct tee *tee, pid_t child);
