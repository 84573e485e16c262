/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a directory tree on the local disk the same as the files in a view. It looks only at the names that have
 * changed, or at all names.
 *
 * 1. The result for a name that is admitted depends only on the view and the selection. So an update can be repeated
 *    after a crash.
 * 2. A file is never changed in place. A changed one is written under a temporary name, with its attributes, and then
 *    moved to its place. So nobody can read it with other permissions, and a program that reads it has a whole file.
 * 3. While the permissions of a directory change, only root can enter it, until everything in it has changed.
 * 4. A file that the disk refuses is left out: any user can make one. A directory whose owner it refuses stays closed.
 */
#pragma once

#include <stdbool.h>

#include "mountd/copy/attributes.h"
#include "mountd/copy/keys.h"
#include "mountd/copy/selection.h"
#include "mountd/copy/trouble.h"
#include "store/object/object.h"

#define UPDATE_TEMPORARY "new"

struct update_options {
	struct kv_view *view;
	struct bytes root;                 /* the key of the directory that is the root of the tree */
	const struct keys *keys;           /* the changed keys; NULL: compare all files */
	const struct selection *selection; /* Other keys of etcd's clients are treated as absent. */
	int target;                        /* an open directory on the same disk, for UPDATE_TEMPORARY */
	int tree;                          /* the root of the tree */
	bool syncs_each;                   /* make each file and directory durable; otherwise the caller does it */
	/* Called for each name. True ends the update with ERR_STOPPED. */
	bool (*gives_up)(void *argument);
	/* Called for each name that the tree lacks. False leaves it out, with everything below it. */
	bool (*admits)(void *argument, const struct object *object);
	void *argument;
};

/* ERR_STOPPED, ERR_NO_SPACE, ERR_IO and others, with the trouble. */
enum err update_run(const struct update_options *options, struct left_out *left_out, struct trouble *trouble);
/* Whether options->tree has anything under the name of this key. No symbolic link is followed. */
bool update_tree_has(const struct update_options *options, struct bytes key);
