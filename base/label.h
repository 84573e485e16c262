/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SELinux labels for files that are written under a temporary name. The kernel labels a file when it is created, and a
 * rename keeps that label. So a draft gets the label of its final path before it is renamed:
 *
 * 1. If it replaces a file of the same type, it gets that file's label, which an administrator may have chosen.
 * 2. Otherwise it gets the label that the policy specifies for the path, as from restorecon(8). This needs libselinux,
 *    which is loaded only on machines that use SELinux. Files of users other than root keep the kernel's choice.
 *
 * A failure is an error only while SELinux is enforcing. Functions that return bool set errno then.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/err.h"

/* The policy's rules for paths. It starts zeroed, and is loaded on first use. Keep it only for one batch of files,
 * because the policy can change. */
struct labeler {
	bool is_loaded;
	void *library, *rules;
	int error; /* why the rules are missing; 0: they are not needed */
};

void labeler_load(struct labeler *labeler);
void labeler_fini(struct labeler *labeler);

bool label_is_enabled(void);

/* Labels the draft for `path`. */
[[nodiscard]] bool label_draft(struct labeler *labeler, const char *draft, const char *path);
/* The same if a mount hides the file that is replaced, which `old` still leads to. */
[[nodiscard]] bool label_draft_over(struct labeler *labeler, const char *draft, const char *path, const char *old);
/* As mkdirat(2), but the directory has its label when it appears. */
[[nodiscard]] bool label_make_directory(struct labeler *labeler, int above, const char *name, mode_t mode);
/* As rename(2), with rule 1 only. It is for etcfs's own files, which no policy mentions. */
[[nodiscard]] bool label_rename(const char *draft, const char *path);
/* The same for two names in an open directory. */
[[nodiscard]] bool label_rename_at(int directory, const char *draft, const char *name);

/* Gives this label to a tree, and to all files that this thread creates from now on. */
[[nodiscard]] bool label_tree(const char *path, const char *label);
