/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how the ids in a request are stored if owners go by name (base/idmap.h).
 *
 * A container's id says nothing about the host's account with the same number, so it is stored as a fixed id. Programs
 * on the host cannot see the difference, and editors copy a file's owner to its replacement. So an id also stays fixed
 * if it is the fixed owner or group of the file or of its directory. ON_ANY_THREAD, while the caller waits.
 */
#pragma once

#include "base/idmap.h"
#include "fs/state/state.h"

struct new_owner {
	struct fs *fs;
	fuse_req_t req;
	struct node *node; /* The file that gets the ids. It is NULL for one that is being created. */
};

/* Takes a struct new_owner as its map. */
idmap_translate new_owner_translate;
