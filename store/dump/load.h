/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the store of a new cluster from the rows of a backup (store/dump/dump.h). The cluster begins with one voter.
 *
 *     open --rows--> open --finish--> a store that store_open() reads
 *       '------------------cancel--> nothing is left
 *
 * Sessions, outcomes, alarms, members and the progress of this node's own work belong to the old cluster, and are left
 * out. So are the locks of its nodes: this can take a few revisions. Ids of objects and sessions continue, so none is
 * given out twice.
 *
 * Until the end, the directory has the name DIRECTORY.unfinished. If the process dies, the next load removes it.
 */
#pragma once

#include "store/dump/dump.h"

/* The distance that etcd's documentation recommends for the revisions that a backup lacks. */
#define LOAD_REVISION_GAP INT64_C(1000000000)
/* 2025-01-01T00:00Z */
#define LOAD_EPOCH_MS INT64_C(1735689600000)

/*
 * The first revision after a loss. It must exceed all revisions of the lost cluster, and of every cluster that was
 * restored since, from whichever backup. Only the clock orders those, so the revision is the number of milliseconds
 * since LOAD_EPOCH_MS. If the backup shows that its cluster was ahead of that clock, or if the clock is wrong, the
 * revision is at least LOAD_REVISION_GAP above the backup's. `changed_ns` is the backup's last commit time, or 0.
 */
int64_t load_first_revision(int64_t revision, int64_t changed_ns, int64_t now_ns);

enum load_revisions {
	/* After a loss. Watchers cannot begin before the new revision, so they list everything again. The history of
	 * files stays, if the backup has one. */
	LOAD_REVISIONS_ABOVE,
	/* A planned move: the old cluster has stopped, and the backup has its last state. Revisions and history
	 * stay, and watchers continue. */
	LOAD_REVISIONS_KEPT,
};

struct load_options {
	const char *directory; /* of the store; it must not exist yet */
	size_t memory_bytes;
	enum load_revisions revisions;
	bool drops_history;             /* only for LOAD_REVISIONS_ABOVE */
	const struct kv_member *member; /* the only voter of the new cluster */
	struct kv_member_list readers;  /* its other members, which only read */
	struct kv_member_list former;   /* members of the old cluster, for their names and certificates */
	struct bytes config_payload;    /* its configuration, for store_config() */
	int64_t now_ns;                 /* wall clock */
	unsigned version_min;           /* enum kv_cluster_version: an older backup is raised to it */
};

/* The place of the new store in the log, which begins after it, and its revision. */
struct load_place {
	uint64_t index, term;
	int64_t revision;
};

struct load;
/* ERR_EXISTS, ERR_PERMISSION, ERR_NO_SPACE, ERR_IO: logged. */
enum err load_open(const struct load_options *options, struct load **ret_load);
/* In the order of dump_next(). ERR_CORRUPT: the rows do not fit together, or one cannot be read. ERR_FORMAT_NEWER. */
enum err load_row(struct load *load, const struct dump_row *row);
/* Writes everything to the disk. The load is freed, whatever the result is; after an error, nothing is left of it. */
enum err load_finish(struct load *load, struct load_place *ret_place);
void load_cancel(struct load *load);
