/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plans the undo of an edit. It reads the cluster at one revision, and changes nothing.
 *
 * The plan is a table of keys, each with its current version and the one that it should get. Invariants:
 *
 *  1. Only keys that the edit has changed get another version.
 *  2. A later change is either part of the wanted version, or marked as a conflict.
 */
#pragma once

#include "cli/common/command.h"
#include "cli/history/group.h"
#include "cli/history/net.h"
#include "cli/undo/caller.h"

struct revert_file {
	struct bytes key;
	/* The entries have details only after revert_load(). */
	struct file_version now, wanted;
	/* The versions before and after the edit. The entries are NULL at first if the edit has not changed it. */
	struct file_version then, edited;
	struct revert_file *parent;     /* NULL for the root */
	struct revert_file *moved_from; /* the name that the wanted version has now, or NULL if that is the same */
	bool is_moved_away;
	bool is_renamed;      /* It is either end of a rename in the edit. */
	bool would_expose;    /* Its conflict is that content would gain a reader. */
	bool is_required;     /* The plan holds only as long as this key does not change. */
	const char *conflict; /* completes a sentence that begins with the key; NULL if there is none */
};

struct revert {
	const struct invocation *invocation;
	struct arena *arena;
	struct bytes path;     /* the user's PATH, without a '/' at its end */
	struct bytes accounts; /* the path of the synced accounts */
	int64_t revision;      /* the current one */
	struct undo_caller caller;
	struct edit edit;
	bool is_partial; /* The files with conflicts stay as they are, and the others are undone. */

	/* Set by revert_plan(): */
	struct bytes top;          /* the longest path that covers the edit's files */
	int64_t others_until;      /* All later revisions belong to the edit. */
	struct revert_file *files; /* sorted by key: the edit's files, all in its directories, and those above them */
	size_t count;
};

/* Whether a person reads the plan before anything is changed. */
bool revert_is_attended(const struct revert *revert);
/* Like restore, an undo leaves leased keys and etcfs's own records alone. */
bool revert_may_change(const struct revert *revert, const struct net_file *file);
/* Whether this is an undo of the whole tree, and the file is a Kubernetes object that it must leave alone. */
bool revert_leaves_to_kubernetes(const struct revert *revert, const struct net_file *file);
/* Conflicts are not errors here: they are marked in the files. */
[[nodiscard]] enum cli_exit revert_plan(struct revert *revert);

static inline bool revert_changes(const struct revert_file *file)
{
	return !file_is_same(&file->now, &file->wanted);
}

/* Returns NULL if the table does not have the key. */
struct revert_file *revert_find(const struct revert *revert, struct bytes key);
/* Reads a version with its details. A directory that exists only through its files counts as absent. */
[[nodiscard]] enum cli_exit revert_read_version(const struct revert *revert, struct bytes key, int64_t revision,
                                                struct file_version *ret_version);
[[nodiscard]] enum cli_exit revert_load(const struct revert *revert, struct revert_file *file);
