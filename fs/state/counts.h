/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of the mount: requests of the kernel, errors in the answers, and how long reads and saves took. {0} has
 * counted nothing. Nothing here takes a lock. ON_ANY_THREAD */
#pragma once

#include <sys/uio.h>

#include "base/histogram.h"

enum {
	COUNTS_OPCODES = 64, /* linux/fuse.h; a higher one counts as "other" */
	COUNTS_ERRNOS = 134, /* EHWPOISON is the highest */
};

struct counts {
	atomic_uint_fast64_t requests[COUNTS_OPCODES], errors[COUNTS_ERRNOS], failed_saves, waits;
	struct histogram reads, saves;
};

/* A message from the kernel, and one to it, as they pass the connection. */
void counts_request(struct counts *counts, struct bytes request);
void counts_answer(struct counts *counts, const struct iovec *parts);

/* For replica_add_metrics(). */
enum err counts_metrics(void *counts, struct buffer *buffer);
