/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates attributes between the cluster and the copy of etcfs together.
 *
 * The copy cannot show everything: a user namespace has one user and one group, and a tmpfs has no user.* attributes
 * before Linux 6.6. So the attributes of the copy count only where the command has changed them.
 */
#pragma once

#include <sys/types.h>

#include "api/control/control.h"

struct owner {
	bool is_alone;          /* the copy has no other users and groups */
	bool lacks_user_xattrs; /* the copy cannot have them */
	uint32_t uid, gid;
	gid_t *groups;
	size_t group_count;
};
/* Before the process enters a user namespace, which hides its groups. */
struct owner owner_of_process(struct arena *arena);

/* A file of the cluster, and its attributes in the copy before the command. */
struct owner_file {
	const Etcfs__Control__ApplyFile *real, *shown;
};

/* Whether the copy has only an empty file or directory without permissions in its place. */
bool owner_conceals(const struct owner *owner, const Etcfs__Control__ApplyFile *real);
/* The file for the copy. Borrows. */
Etcfs__Control__ApplyFile owner_show(const struct owner *owner, const Etcfs__Control__ApplyFile *real,
                                     struct arena *arena);
/* Turns the attributes that a file of the cluster now has in the copy into those for the cluster. */
void owner_restore(const struct owner *owner, const struct owner_file *origin, struct arena *arena,
                   Etcfs__Control__ApplyFile *file);
/* The same for a file that the command has made. `parent` has attributes for the cluster. `replaced` may be NULL. */
void owner_inherit(const struct owner *owner, const Etcfs__Control__ApplyFile *parent,
                   const struct owner_file *replaced, struct arena *arena, Etcfs__Control__ApplyFile *file);
/* If the copy cannot have user.* attributes, gives the file those of another one. */
void owner_pass_user_xattrs(const struct owner *owner, const Etcfs__Control__ApplyFile *from, struct arena *arena,
                            Etcfs__Control__ApplyFile *file);
/* Compares type, mode, owner, device and extended attributes. */
bool owner_same_attributes(const Etcfs__Control__ApplyFile *left, const Etcfs__Control__ApplyFile *right);
