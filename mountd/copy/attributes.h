/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The attributes of a file or directory on the local disk: owner, mode, access control lists, extended attributes and
 * times. base/metadata.h has the order in which they are set.
 */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>

#include "mountd/copy/trouble.h"
#include "store/object/attr.h"

/* A name in an open directory; "." for the directory itself. No link is followed. */
struct spot {
	int directory;
	const char *name;
};

/* The parts of files that the local disk cannot store. The copy goes on without them. */
struct left_out {
	uint64_t count;
	char first[512];
	const struct spot *about; /* the place of the file while it has a temporary name; NULL: it is at its place */
};
/* Also for a whole file. `error` is an errno. */
void left_out_add(struct left_out *left_out, const struct spot *spot, const char *what, int error);

/* Does it have this owner, this mode, and these extended attributes, which include the access control lists? */
bool attributes_permit_same(const struct spot *spot, const struct stat *status, const struct attr *attr);
/* Was it modified at this time? */
bool attributes_are_as_old(const struct stat *status, const struct attr *attr);
/* Sets all attributes. Before the call, only root may use the file. */
enum err attributes_set(const struct spot *spot, const struct attr *attr, struct left_out *left_out,
                        struct trouble *trouble);
enum err attributes_set_times(const struct spot *spot, const struct attr *attr, struct trouble *trouble);
