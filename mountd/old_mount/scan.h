/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Searches /proc for programs that have an old mount: a dead mount of this node, or a writable mount of its local copy.
 *
 * 1. A mount that another one covers does not count.
 * 2. A mount that was set up for a service or container counts for all of its processes.
 * 3. A mount that only came along with the host's root directory, or that the host has itself, counts for the processes
 *    that have an open file or their working directory there.
 * 4. A mount that was detached is in no mount table, so the programs that still use it are not found.
 */
#pragma once

#include <stdatomic.h>

#include "base/arena.h"
#include "mountd/old_mount/own_mounts.h"

enum { SCAN_PROGRAMS_MAX = 256, SCAN_MOUNTS_MAX = 64 /* old mounts in one namespace */ };

struct scan_options {
	const char *mount_point;    /* absolute */
	const char *copy_directory; /* absolute, without symbolic links; may be NULL */
	const struct own_mounts *dead;
	const atomic_bool *is_stopping;
};

/* Stands for all processes of one cgroup that have the same old mount. */
struct old_program {
	uint32_t pid; /* 0 stands for the host itself. */
	int mount_id;
	const char *name, *cgroup;
	const char *path; /* where the program sees the mount */
	bool has_copy;
};

struct old_programs {
	struct old_program *all;
	size_t count;
};

struct old_programs scan_find_programs(const struct scan_options *options, struct arena *arena);
