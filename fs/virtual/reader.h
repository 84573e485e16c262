/* SPDX-License-Identifier: Apache-2.0 */
/* The program that reads a page of `.etcfs/`: which names it may see. */
#pragma once

#include "base/caller.h"
#include "store/kv.h"

struct virtual_reader {
	/* May the program know that the key was changed? `revision`: when there was an object with this key. */
	bool (*sees)(const struct virtual_reader *reader, struct kv_view *view, struct bytes key, int64_t revision);
	/* The name that a user had at that revision. NULL: unknown. */
	const char *(*user)(const struct virtual_reader *reader, struct kv_view *view, uint32_t uid, int64_t revision,
	                    struct arena *arena);
	struct caller caller;
	struct bytes root_key; /* of the mount; ends in '/' */
};

/* As the mount shows its history: see past_permits(). */
bool reader_sees(const struct virtual_reader *reader, struct kv_view *view, struct bytes key, int64_t revision);
/* From the file passwd at the top of the mount, which is /etc/passwd if all of /etc is mounted. Asking the C library
 * would read that file through this mount. */
const char *reader_user(const struct virtual_reader *reader, struct kv_view *view, uint32_t uid, int64_t revision,
                        struct arena *arena);
