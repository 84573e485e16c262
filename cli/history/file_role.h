/* SPDX-License-Identifier: Apache-2.0 */
/* Guesses from its name whether a file is somebody's work, or a by-product of their tools. */
#pragma once

#include "base/bytes.h"

enum file_role {
	FILE_ORDINARY,
	FILE_SWAP,   /* a swap, lock or auto-save file, which exists while an editor has the real file open */
	FILE_BACKUP, /* any other file that an editor creates when it saves */
	FILE_IN_GIT, /* inside a .git directory, where even `git status` writes */
};

enum file_role file_role_of(struct bytes key);
