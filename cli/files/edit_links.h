/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves the symbolic links that etcfs edit meets within the cluster's version of the files. A link's target is a
 * local path, so an editor that followed it would change the live file, without a check.
 */
#pragma once

#include "cli/common/tree_client.h"
#include "client/local/synced.h"

/* Begins with its first two fields. */
struct edit_links {
	const struct invocation *invocation;
	struct arena *arena;
	struct synced_list places; /* this machine's synced paths, those of the members, and the mount */
	bool has_places;           /* They are read when the first link is met. */
};

/* Replaces a key that is a link, or leads through one, by the key behind it. */
[[nodiscard]] enum cli_exit edit_links_follow(struct edit_links *links, const char **key);
/* The directory to copy so that the links in the listed directory find their targets: `top`, or one above it. */
[[nodiscard]] enum cli_exit edit_links_find_top(struct edit_links *links, const struct tree_listing *listing,
                                                const char **top);

struct edit_copy {
	const char *key;    /* of the copied directory, without a '/' at its end */
	const char *path;   /* of the copy */
	const char *folder; /* contains the copy */
};

/* The target that a link gets in the copy. It leads into the copy, or nowhere, wherever it would lead to a file of the
 * cluster. */
const char *edit_links_divert(struct edit_links *links, const struct edit_copy *copy, const char *key,
                              const char *target);
/* Gives the diverted links of the edited copy their original targets again. */
void edit_links_restore(const char *folder, Etcfs__Control__ApplyRequest *request, struct arena *arena);
/* The same on disk, for a copy that is kept. */
void edit_links_restore_files(const struct edit_copy *copy, struct arena *arena);
