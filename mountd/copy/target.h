/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory of --copy-to. Only root can enter it.
 *
 *   files           the copy
 *   files.other     the same files at the same or another revision. It is changed, and then takes the name `files`
 *   revision        which revision `files` has, and since when
 *   revision.next   the same for files.other, just before it takes the name
 *   new             a file that is being written
 *
 * `revision` names the inodes of the trees that it is about. So it is known after a crash whether the trees had been
 * exchanged. It also says which revision files.other has, apart from later changes. So a start need not compare all
 * files. That holds until the next boot: after a power cut, the node may not know these changes any more. After a clean
 * stop, it holds for longer.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "mountd/copy/trouble.h"

#define TARGET_FILES "files"
#define TARGET_OTHER "files.other"

enum { TARGET_UNKNOWN = -1 /* a revision: all files have to be compared */ };

struct target_mark {
	int64_t revision; /* 0: there is no copy yet */
	int64_t time_ns;  /* wall clock, since 1970 */
	uint64_t cluster;
	uint32_t root; /* a checksum of the key that is the root, and of the translation of owners */
	ino_t inode;
	int64_t other_revision; /* of files.other; negative: unknown */
	ino_t other_inode;
	bool is_stopped; /* the trees do not change until the next start */
};

struct target {
	const char *path;
	int directory; /* -1: not open */
	struct target_mark mark;
};

/* Opens the directory, or makes it, for this process alone. It must belong to root, and have a copy or no files.
 * ERR_NOT_FOUND, ERR_PERMISSION, ERR_EXISTS, ERR_LOCKED, ERR_UNSUPPORTED and others, with the trouble. */
enum err target_open(struct target *target, const char *path, struct trouble *trouble);
void target_close(struct target *target);
/* Is the open directory still the one at the path, with the trees that the mark is about? */
bool target_is_there(const struct target *target);

/* Was a whole revision ever copied to the directory at this path? It may be open in another process. */
bool target_has_copy(const char *path);

/* files.other, which is made if there is none. The caller closes it. */
enum err target_open_other(const struct target *target, int *ret_tree, struct trouble *trouble);
/* Exchanges the two trees, and makes this durable. Everything in files.other must be durable before. The mark is about
 * the trees after that; their inodes are filled in. */
enum err target_exchange(struct target *target, const struct target_mark *mark, struct trouble *trouble);
/* The mark changes, but not the trees. */
enum err target_pass(struct target *target, const struct target_mark *mark, struct trouble *trouble);
