/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the key of a local path by asking the mount, or from this machine's list of synced paths. */
#pragma once

#include "cli/common/command.h"

/* Returns NULL if this machine does not sync the path. */
const char *path_key_synced(const char *word, struct arena *arena);
/* Replaces a path with its key. The file need not exist. Prints an error if it is neither on a mount nor synced. */
[[nodiscard]] enum cli_exit path_key_ask_mount(struct arena *arena, const char **word);
/* Refuses a path below .etcfs/at. It has the key of today's file, so a command must not change anything through it. */
[[nodiscard]] enum cli_exit path_key_check_past(const char *word, struct arena *arena);
/* Shortens the word to the first link on the mount that it passes through, and returns the part that was cut off. */
const char *path_key_cut_at_link(struct arena *arena, const char **word);
/* Copies the word's trailing slash to the key, because it denotes a directory even if none exists. */
const char *path_key_keep_slash(const char *word, const char *key, struct arena *arena);
