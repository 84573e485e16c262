/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole states for members that are too far behind, or whose log is damaged. The leader makes a checkpoint, and keeps
 * it while it is needed. The follower fetches its files in bounded chunks, checks them, installs them on the apply
 * role, and resets its log. After a broken connection or a missing answer, it continues where it stopped.
 *
 * A thread of its own does all work on files, so that this does not delay consensus.
 *
 *     none --snapshots_fetch--> asking --offer--> pulling --all there, checked--> installing --done--> none
 *                                  ^  a newer one is offered: from the start  |
 */
#pragma once

#include "base/arena.h"
#include "replica/peer/peer.h"

enum {
	SNAPSHOT_CHUNK_BYTES = 1 << 20,
	SNAPSHOT_CHUNKS_MAX = 4, /* requested and not yet here */
	SNAPSHOT_FILES_MAX = 16384,
	SNAPSHOT_PATIENCE_MS = 1000, /* before a chunk is requested again */
	SNAPSHOT_SILENCE_MS = 10000, /* of the sender, before the fetch is given up */
	SNAPSHOT_KEEP_MS = 60000,    /* a snapshot that nobody has requested for this long is removed */
	SNAPSHOT_INBOX_MAX = 256,
};

/* A file of a snapshot, as it was at its creation. */
struct snapshot_file {
	char *name;
	uint64_t size;
	uint32_t checksum;
};

struct store;
struct store_snapshot;
struct transport;

struct snapshots_state {
	char *directory; /* taken; for store_snapshot_install() */
	uint64_t index, term;
	bool mends; /* snapshots_mend() requested it */
};

/* Everything is lent. The snapshot thread calls the functions. */
struct snapshots_options {
	const char *data_directory;
	uint64_t cluster, member;
	struct store *store;
	struct transport *transport;
	void *argument;
	/* The snapshot for that peer is ready. */
	void (*made)(void *argument, uint64_t peer, const struct store_snapshot *snapshot);
	/* As loop_snapshot_failed(). */
	void (*failed)(void *argument, uint64_t peer, uint64_t index, uint64_t term);
	/* Another member's state is here, and was checked. */
	void (*fetched)(void *argument, const struct snapshots_state *state);
	/* This node's state cannot be read, so another member must make the snapshots. */
	void (*damaged)(void *argument);
	/* Another member's state has a version of the cluster that this program does not know. */
	void (*too_new)(void *argument);
};

struct snapshots;
struct snapshots *snapshots_new(const struct snapshots_options *options);
void snapshots_start(struct snapshots *snapshots);
void snapshots_stop(struct snapshots *snapshots);
void snapshots_free(struct snapshots *snapshots); /* NULL is allowed */

/* By the raft role. The result comes later, as a letter to it. */
void snapshots_make(struct snapshots *snapshots, uint64_t peer);
void snapshots_fetch(struct snapshots *snapshots, uint64_t from, uint64_t index, uint64_t term);

/* By the keeper: fetches the present state of that member. The apply role gets it as a job without a letter. */
void snapshots_mend(struct snapshots *snapshots, uint64_t from);

/* As transport_options.arriving. ON_ANY_THREAD */
void snapshots_arriving(struct snapshots *snapshots, uint64_t from);
/* One of the four bodies that concern snapshots. As transport_options.received. ON_ANY_THREAD */
bool snapshots_received(struct snapshots *snapshots, struct arena *arena, Peer__Envelope *envelope);

struct snapshots_progress {
	bool busy;
	bool lacks_room; /* a moment ago, a snapshot did not fit on the disk */
	uint64_t done_bytes, total_bytes;
};
struct snapshots_progress snapshots_progress(struct snapshots *snapshots); /* ON_ANY_THREAD */
