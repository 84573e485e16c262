/* SPDX-License-Identifier: Apache-2.0 */
/* Walks through the files of this machine in the order of the keys that they get in the cluster. Only the names of one
 * directory at a time, and of those above it, are in memory. */
#pragma once

#include <sys/stat.h>

#include "client/terminal/invocation.h"

struct walk_file {
	const char *path; /* on this machine, for messages */
	/* For system calls: its name in an open directory. Another user may have redirected the path since. */
	int directory;
	const char *leaf;
	/* The end of its key: "" or "/" for the file or directory with which the walk begins; the name of any other
	 * directory ends in '/'. A copy of a mount can have escaped names (base/filename.h): this is the original. */
	struct bytes name;
	struct stat stat;
	bool has_twin; /* a file and a directory have this name */
};

/* Everything is lent for the call. After EXIT_NOT_FOUND, the walk goes on without this file, or without everything in
 * this directory. Other errors end it. */
typedef enum cli_exit walk_visit(void *argument, const struct walk_file *file);

/* A directory comes before its files. Follows symbolic links only in the path itself (base/path.h). Files that
 * disappear during the walk are left out. Prints errors. */
[[nodiscard]] enum cli_exit walk_files(const char *path, walk_visit *visit, void *argument);

/* The same, but if a name cannot be listed or looked up, the walk notifies `skip`, and goes on. */
typedef void walk_skip(void *argument, const char *path, const char *reason);
[[nodiscard]] enum cli_exit walk_readable_files(const char *path, walk_visit *visit, walk_skip *skip, void *argument);

/* Whether a walk from the path would reach a file with this name: it is neither too deep nor too long. */
bool walk_reaches(const char *path, struct bytes name);
