/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps private keys out of git. etckeeper commits all of /etc, and its repository is often pushed to other machines.
 * So each directory of ours that contains a key also contains a .gitignore that matches everything.
 *
 * A directory is ours if it has one of the names that etcfs setup uses. So is one that contains nothing but the files
 * that etcfs cert writes, unless it is the working directory, or meant for all programs. Any other is left alone,
 * because the .gitignore would hide somebody else's files.
 *
 * A failure is ignored: a read-only directory must not keep a node from starting. ON_ANY_THREAD
 */
#pragma once

#define KEY_DIRECTORY_IGNORE_FILE ".gitignore"

/* Call it before writing a key there. An existing .gitignore stays as it is. */
void key_directory_hide(const char *directory);
/* For keys that an earlier release has written, or that were copied: hides the directory of this key file, and the CA
 * that etcfs setup keeps next to that directory. The path may be NULL. */
void key_directory_hide_existing(const char *key_file);
