/* SPDX-License-Identifier: Apache-2.0 */
/* One file of the copy that is no directory: compare it with the store, write it, link it, remove it. */
#pragma once

#include "mountd/copy/attributes.h"
#include "store/object/object.h"

struct inode_writer {
	struct kv_view *view;
	int target;       /* for the temporary name */
	const char *name; /* the temporary name */
	bool syncs_each;
	struct left_out *left_out;
	struct trouble *trouble;
};

/* Is the file at the spot the same as that of the store, with its content? */
bool inode_is(const struct inode_writer *writer, const struct spot *spot, const struct stat *status,
              const struct object *file);
/* Puts a new file to the spot. It replaces another file, but no directory. If this process may not make a device,
 * the spot stays empty. */
enum err inode_write(const struct inode_writer *writer, const struct spot *spot, const struct object *file);
/* Puts another name of an existing file to the spot. ERR_LIMIT: it has too many names. */
enum err inode_link(const struct inode_writer *writer, const struct spot *from, const struct spot *spot);
/* Removes what is at the spot: a file, or a directory with everything in it. */
enum err inode_remove(const struct spot *spot, struct trouble *trouble);
