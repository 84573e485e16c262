/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs diff, for any two trees. */
#pragma once

#include "cli/common/tree_client.h"

struct difference_side {
	struct tree_listing listing;
	const void *source; /* for content() */
	enum cli_exit (*content)(const struct difference_side *side, const Etcfs__Control__TreeEntry *entry,
	                         struct arena *arena, struct bytes *ret_content);
};

/* `when` as people write it; "now" is the present state. Borrows the invocation. */
[[nodiscard]] enum cli_exit difference_of_cluster(const struct invocation *invocation, const char *path,
                                                  const char *when, struct arena *arena,
                                                  struct difference_side *ret_side);

/* Prints the differences, and returns the exit status of the command, which is that of diff(1). */
[[nodiscard]] enum cli_exit difference_show(const struct invocation *invocation, const struct difference_side sides[2],
                                            const char *path);
/* Prints the change of one file in this revision of the cluster, also the text of a file that is added or removed.
 * NULL: there was no file before or after it. EXIT_OK, whether they differ or not. The output may wait until the
 * caller calls batch_finish() (cli/diff/batch.h). */
[[nodiscard]] enum cli_exit difference_show_file(const struct invocation *invocation, int64_t revision,
                                                 const Etcfs__Control__TreeEntry *before,
                                                 const Etcfs__Control__TreeEntry *after, struct arena *arena);
/* The same for any two versions. The sides only provide their contents. */
[[nodiscard]] enum cli_exit difference_show_pair(const struct invocation *invocation,
                                                 const struct difference_side sides[2],
                                                 const Etcfs__Control__TreeEntry *before,
                                                 const Etcfs__Control__TreeEntry *after, struct arena *arena);
/* The exit status after an error, which was printed. */
enum cli_exit difference_trouble(void);
