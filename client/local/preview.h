/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shows changes of files to one process, under their usual names, before they are made. So `nginx -t` checks the new
 * files while every other program still has the old ones, and a crash leaves nothing to undo.
 *
 * The changes are a layer in memory above the real directory, in a mount namespace of the process (Linux:
 * Documentation/filesystems/overlayfs.rst). What the process writes there goes into that layer, and ends with it.
 */
#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/bytes.h"

struct preview_file {
	const char *path;     /* absolute, without symbolic links or a '/' at its end */
	mode_t mode;          /* of a file, a directory or a symbolic link; 0: it is removed */
	struct bytes content; /* or the target of the link */
	const char *source;   /* a file that has the content instead; may be NULL */
	bool has_owner;       /* false: that of the file which it replaces, or this user */
	uid_t uid;
	gid_t gid;
	struct bytes acl; /* The access ACL, as its extended attribute has it. It may be empty. */
};

/* Changes in one filesystem. A directory comes before its files. */
struct preview {
	struct preview_file *files;
	size_t count;
	const char *tree; /* The layer covers this whole directory, even if the changes are deeper. May be NULL. */
};

void preview_add(struct preview *preview, const struct preview_file *file, struct arena *arena);
/* Returns the previews, followed by one for each other mount that shows some of their files. Updates *count. */
const struct preview *preview_extend_to_mounts(const struct preview *previews, size_t *count, struct arena *arena);
/* For a child process, which cannot go back. False: see errno. */
bool preview_enter(const struct preview *previews, size_t count);
