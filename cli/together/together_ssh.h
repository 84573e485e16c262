/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets ssh run under a user's etcfs together. It refuses included files of its configuration unless they are root's or
 * the user's, and in a user namespace root's files belong to nobody. So copies that are the user's cover them there.
 */
#pragma once

#include "base/arena.h"

struct ssh_file {
	const char *path;
	struct bytes content;
};
struct ssh_files {
	struct ssh_file *files;
	size_t count;
};

/* Reads root's files that ssh would read and accept. Call it before the process enters the user namespace. */
struct ssh_files ssh_files_read(struct arena *arena);
/* Call it in the namespace. `scratch` is a directory that is covered for a moment. A file that cannot be covered is
 * left to ssh, which names it. */
void ssh_files_cover(const struct ssh_files *files, const char *scratch, struct arena *arena);
