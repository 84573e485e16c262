/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes one commit in the format of git-fast-import(1). The contents of its files are sent first, and the commit
 * itself only when all are there, so the caller can give up at any point.
 */
#pragma once

#include "api/control/control.h"

/* A revision of one cluster. The time tells it from the same revision of another cluster. */
struct git_position {
	int64_t revision; /* 0: none */
	char time[48];    /* as the node reports it; "-" for revision 1 */
};
struct git_position git_position_of(int64_t revision, const char *time);

struct git_commit {
	FILE *stream;       /* of git fast-import */
	struct arena arena; /* for the caller, too */
	const char **lines; /* that delete and add files */
	size_t line_count;
};

struct git_description {
	struct git_position position;
	struct bytes path; /* that is exported */
	struct bytes message;
	const Etcfs__Control__Change *change; /* NULL: the commit replaces the whole tree */
	bool continues_branch;                /* it is the first one of this stream, and the branch exists */
};

void git_commit_delete(struct git_commit *commit, const char *path);
/* Whether a file with this path would change what git shows of other files, or make git fail. */
bool git_path_is_harmful(const char *path);
/* False: git cannot store this type of file, or its path is harmful, or git fsck would reject it. */
bool git_commit_add(struct git_commit *commit, const char *path, uint32_t mode, struct bytes content);
void git_commit_write(struct git_commit *commit, const struct git_description *description);
void git_commit_fini(struct git_commit *commit);

/* Reads the result of git_repository_tip(). False: the export has not made this commit. *ret_path is escaped as by
 * git_path_text(). */
bool git_commit_parse(const char *tip, struct arena *arena, struct git_position *ret_position, const char **ret_path);
const char *git_path_text(struct bytes path, struct arena *arena);
