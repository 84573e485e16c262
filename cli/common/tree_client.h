/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a subtree of the cluster at a point of the history. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

struct tree_listing {
	int64_t revision;                    /* the revision that was read */
	Etcfs__Control__TreeEntry **entries; /* ordered by key */
	size_t count;
	bool has_sizes; /* it is of a backup */
};
/* Reads all pages at one revision into the arena. when: NULL means now. */
[[nodiscard]] enum cli_exit tree_list(const struct invocation *invocation, const char *path, const char *when,
                                      struct arena *arena, struct tree_listing *ret_listing);
struct tree_keys {
	const char *path;
	struct bytes *all; /* They are sorted, and at or below the path. */
	size_t count;
};
/* Lists these keys, and perhaps others, but skips the parts of a large tree between them. Without `when`, the pages can
 * be of different revisions. */
[[nodiscard]] enum cli_exit tree_list_some(const struct invocation *invocation, const struct tree_keys *keys,
                                           const char *when, struct arena *arena, struct tree_listing *ret_listing);
/* NULL: the listing has no such key. */
const Etcfs__Control__TreeEntry *tree_find(const struct tree_listing *listing, struct bytes key);
/* Reads the content of a file into the arena. The revision is 0, or one that the node has named in an earlier answer.
 * It already has that one, so it does not ask the leader again. */
[[nodiscard]] enum cli_exit tree_content(const struct invocation *invocation, ProtobufCBinaryData key, int64_t revision,
                                         struct arena *arena, struct bytes *ret_content);
/* Says on standard error that a client's compaction has removed the old content of this file. */
void tree_say_too_old(struct bytes key, struct arena *arena);
