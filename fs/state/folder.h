/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Folders exist only in the mount. Each one represents the beginning of segments that are too long for a file name
 * (base/filename.h). A request for a name in a folder becomes a request for a name in the real directory, with the
 * names of the folders before it. So only the listing of directories and the requests for a folder itself know of
 * folders.
 *
 * A folder exists while something is in it, or while the kernel holds it: so a new folder stays until something is put
 * into it. It has the attributes of the directory. In the node table, it is a directory inside the real one. Its
 * segment is the beginning with a '/', which no other segment has.
 */
#pragma once

#include "fs/helper/helper.h"
#include "fs/node/node.h"
#include "store/object/object.h"

struct fs;

uint64_t folder_id(uint64_t directory, struct bytes beginning);

/* Turns a name in a folder into a name in the directory; leaves any other name as it is. Memory: the arena. */
void folder_resolve(struct fs *fs, fuse_ino_t *parent, const char **name, struct arena *arena);
/* The directory (pinned) and the beginning of a node that is a folder. NULL: the directory is gone. */
struct node *folder_directory(struct fs *fs, struct node *folder, struct arena *arena, struct bytes *ret_beginning);

struct folder_place {
	struct node *directory;
	struct bytes beginning;
};
/* GO: its node is pinned. ABSENT. */
[[nodiscard]] enum verdict folder_find(struct fs *fs, struct kv_view *view, const struct folder_place *place,
                                       struct arena *arena, struct node **ret_node);
struct node *folder_make(struct fs *fs, const struct folder_place *place);
/* DONE, ABSENT, NOT_EMPTY. */
[[nodiscard]] enum verdict folder_remove(struct fs *fs, struct kv_view *view, const struct folder_place *place,
                                         struct arena *arena);

/* True if the folder shows a child of the directory. Children after `until` do not count; empty: all count. */
bool folder_holds(struct kv_view *view, struct bytes directory_key, struct bytes beginning, struct bytes until);
