/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Looks after the files of the export's repository that git cannot be left to handle: who may change them, and what a
 * power cut or a full disk leaves behind. See gitrepository-layout(5). The directory is locked. All errors are printed.
 */
#pragma once

#include "cli/git/git_repository.h"

/* Creates a private, bare repository if the directory is empty, or completes one whose creation was interrupted.
 * Refuses one in which another user could have put a hook or a setting, because git would run these. */
[[nodiscard]] enum cli_exit git_directory_prepare(const struct git_repository *repository);
/* Says that the directory contains something else. */
[[nodiscard]] enum cli_exit git_directory_refuse(const struct git_repository *repository);
/* Removes the locks of an export that did not finish. */
void git_directory_unlock(const struct git_repository *repository);
/* The path of a file in the repository, even if another user renames its directory. */
const char *git_directory_path(const struct git_repository *repository, const char *name, struct arena *arena);
