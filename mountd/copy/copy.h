/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A plain copy of the files on the local disk, for programs that must find them when the daemon cannot run.
 *
 * 1. DIRECTORY/files always has the files of one whole revision, also after a crash at any moment. The exception
 *    is a disk that is nearly full: new names are then skipped (mountd/copy/reserve.h).
 * 2. It follows the changes, and its cost depends on them, not on the number of files. Only after a power cut, after a
 *    snapshot has replaced the state, or if history was compacted too early, all files are compared.
 * 3. Everything stays that cp -a preserves. Keys that cannot be file names, and files that the disk refuses, are
 *    left out. So are the keys of etcd's clients beyond a budget (mountd/copy/selection.h).
 * 4. It never shows a state that the node may not show, and does not go back to an older one.
 *
 * There are two trees (mountd/copy/target.h). A thread of its own updates the one that nobody uses, exchanges their
 * names, and then updates the other one (mountd/copy/follower.h). They share no files by links, because programs look
 * at the number of links: cron ignores a crontab that has two.
 */
#pragma once

#include "replica/replica.h"

enum {
	COPY_PAUSE_MS = 1000, /* at least, between two updates: changes within it are copied together */
	/* A pause is this many times as long as the update before it, which leaves the disk and the CPU to the store.
	 * The first limit applies if a file is waiting, and the second if only data of etcd's clients is. */
	COPY_PAUSE_FACTOR = 30,
	COPY_PAUSE_MAX_MS = 5000,
	COPY_CLIENT_PAUSE_MAX_MS = 5 * 60 * 1000,
	COPY_CHECK_MS = 10000,     /* how often the copy is looked for without changes */
	COPY_STOP_MS = 2000,       /* how long a stop waits for the last changes */
	COPY_CLIENT_STOP_MS = 300, /* The same if no file is among them. Clients wait for this during a reload. */
	COPY_SAY_S = 60,           /* between log lines while the copy cannot be made */
};

struct copy_options {
	const char *directory;
	const char *root_key; /* as the mount's: "" or "/a/b" */
	const char *label;    /* the mount's SELinux context; NULL: it has none */
	bool is_in_data;      /* The directory is in the data directory, so it must leave room for the store. */
};

struct copy;
/* Call it between replica_open() and replica_start(). The strings must outlive it. */
struct copy *copy_new(const struct copy_options *options, struct replica *replica);
void copy_start(struct copy *copy);
/* Makes the copy follow a change of idmap_of_cluster. */
void copy_review_owners(struct copy *copy);
/* First copies the last changes, unless that takes too long. Does nothing if it was not started. */
void copy_stop(struct copy *copy);
void copy_free(struct copy *copy); /* after replica_stop(); may be NULL */

/* ---- showing it instead of the mount ---- */

/* Was a whole revision ever copied to the directory? */
bool copy_exists(const char *directory);
/* DIRECTORY/files as a detached, read-only mount (open_tree(2)), which the caller closes. ERR_NOT_FOUND: there is no
 * copy yet; ERR_MOUNT; logged. */
enum err copy_open_tree(const char *directory, int *ret_tree);
/* Does DIRECTORY/files have this name? */
bool copy_has(const char *directory, const char *name);
/* Is a copy of this directory, or one from the default place (mount_shows_copy()), shown at the mount point? The
 * directory may be NULL. Do not ask while a mount there waits for its next daemon. */
bool copy_is_shown(const char *directory, const char *mount_point);
/* Removes it. Programs that use it can continue, but they may see parts of two revisions from then on. */
void copy_hide(const char *directory, const char *mount_point);
