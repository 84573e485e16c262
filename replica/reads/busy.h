/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader's record of which files in one directory are overwritten so often that leases should exclude them. The
 * caller passes the time. {0} is an empty record.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum {
	BUSY_FILES_MAX = 8,
	/* This many changes in quick succession make a file or a directory busy. After fewer, there are leases again
	 * immediately, because that is when programs read. A lock file that comes and goes is two changes. */
	BUSY_CHANGES = 3,
};

/* Changes in quick succession. */
struct streak {
	uint64_t count;
	uint64_t until_ms; /* a change before this time continues it */
};
/* Counts a change. True: the streak is long enough to count as busy. */
bool streak_add(struct streak *streak, uint64_t now_ms, uint64_t window_ms);

struct busy_files {
	struct busy_file {
		struct bytes key; /* owned; empty: the slot is free */
		struct streak streak;
		bool is_excluded;
	} files[BUSY_FILES_MAX];
};

struct busy_times {
	uint64_t now_ms;
	uint64_t window_ms; /* the longest pause within a streak */
	uint64_t stay_ms;   /* the same for a file that is already excluded, if this is longer */
};
/* Counts a put. True: the file was not excluded before, and is from now on. */
bool busy_files_put(struct busy_files *busy, struct bytes key, const struct busy_times *times);
/* Forgets the files whose streak has ended. True: one of them was excluded. */
bool busy_files_review(struct busy_files *busy, uint64_t now_ms);
bool busy_files_exclude(const struct busy_files *busy, struct bytes key);
bool busy_files_exclude_any(const struct busy_files *busy);
