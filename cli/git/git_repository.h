/* SPDX-License-Identifier: Apache-2.0 */
/* The bare repository of etcfs log --git, and the git processes that work in it. All errors are printed. */
#pragma once

#include <sys/types.h>

#include "cli/common/command.h"

#define GIT_BRANCH "etcfs"
#define GIT_REF "refs/heads/" GIT_BRANCH
#define GIT_PROGRESS "etcfs-progress"

struct git_repository {
	const char *path;
	int directory;  /* locked, also by a git process that outlives this one */
	FILE *stream;   /* the input of git fast-import */
	pid_t importer; /* its process */
	bool is_new;    /* it had no such branch */
};

/* Creates the repository if the directory is missing or empty. Waits for another export to it, and recovers from one
 * that was interrupted. */
[[nodiscard]] enum cli_exit git_repository_open(const char *path, struct git_repository *ret_repository);
void git_repository_close(struct git_repository *repository);
/* The committer's name, a newline, and the message of the branch's last commit. If there is no such branch yet, the
 * text is empty, and the directory is made private. */
[[nodiscard]] enum cli_exit git_repository_tip(struct git_repository *repository, struct arena *arena,
                                               const char **ret_text);

/* The branch moves only at a checkpoint and at the end, so it never has half a commit. */
[[nodiscard]] enum cli_exit git_import_begin(struct git_repository *repository);
[[nodiscard]] enum cli_exit git_import_end(struct git_repository *repository);
