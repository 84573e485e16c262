/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the copy for etcfs together, and finds out what the command has changed in it. Prints errors. */
#pragma once

#include "base/map.h"
#include "cli/together/together_owner.h"
#include "client/local/walk.h"

/* A name that the copy had before the command. */
struct work_original {
	struct owner_file file;
	const char *path; /* in the copy, from its top */
	uint64_t inode;
	bool has_name;    /* after the command, a file or directory as before has this name */
	bool is_replaced; /* the request writes a new file at this name */
	bool is_touched;  /* it was changed, moved or replaced */
	bool is_in_place; /* after the command, it has the same name */
	bool lacks_names; /* a directory with names that are too deep or too long for the copy */
};

/* A name that the copy has after the command. */
struct work_name {
	struct walk_file walked;
	const char *path;                 /* from the top of the copy */
	Etcfs__Control__ApplyFile shown;  /* its attributes in the copy */
	Etcfs__Control__ApplyFile wanted; /* and for the cluster; without the content */
	struct work_original *before;     /* with this name; NULL: none */
	struct work_original *origin;     /* with this inode; NULL: the command has made it */
	bool is_changed;
};

struct work {
	struct arena *arena;
	struct owner owner;
	const char *directory; /* for messages */
	const char *copy;
	struct work_original *originals; /* the top first, then in the order of their names */
	size_t original_count;
	struct work_name **names; /* the same */
	size_t name_count;
	bool is_whole;    /* all names could be read; else none is known to be removed */
	int64_t begun_ns; /* before the command */
};

/* Adds a file of the cluster, in the order of ExportResponse. It is lent as long as the work is used. */
void work_add(struct work *work, const Etcfs__Control__ApplyFile *real);
/* Writes these files into work->copy. Warns if some names do not fit there. */
[[nodiscard]] enum cli_exit work_write(struct work *work);
/* After the command: sets work->names. */
[[nodiscard]] enum cli_exit work_compare(struct work *work);
/* Whether the original's name is gone, and its directory is not. */
bool work_is_removed(const struct work *work, const struct work_original *original);
/* A concealed file that the command has changed, moved or removed, or a directory that lacks names and was moved or
 * removed; NULL: none. */
const struct work_original *work_find_lost(const struct work *work);
/* A file that the command has copied with its time, and so perhaps with attributes that the copy cannot have; NULL:
 * none. */
const struct work_name *work_find_stripped(const struct work *work);
/* The content of a file, or the target of a link. */
[[nodiscard]] enum cli_exit work_read(const struct work_name *name, struct arena *arena,
                                      ProtobufCBinaryData *ret_value);
/* Adds the changes to the request. Fails if one of them is not possible, or if they are too large. */
[[nodiscard]] enum cli_exit work_request(const struct work *work, Etcfs__Control__AmendRequest *request);
