/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers the files that root saved while other users could rewrite them. Once a user has replaced such a file, the
 * store no longer shows that root relies on it, and that is when the warning matters most.
 */
#pragma once

#include "base/bytes.h"

enum { SAVES_MAX = 256 }; /* a further file replaces the oldest */

struct saves {
	char *path;
	struct bytes keys[SAVES_MAX]; /* owned; oldest first */
	size_t count;
	bool has_finding; /* the next daemon reports keys_exposed until its first scan has ended */
	bool is_dirty;
	uint64_t retry_ms; /* after a failed write */
};

/* Loads the list from the data directory. */
void saves_init(struct saves *saves, const char *data_directory);
void saves_fini(struct saves *saves);
bool saves_has(const struct saves *saves, struct bytes key);
void saves_add(struct saves *saves, struct bytes key);
void saves_remove(struct saves *saves, struct bytes key);
/* Writes the list if it has changed. A failure is logged, and a later call tries again. */
void saves_flush(struct saves *saves);
