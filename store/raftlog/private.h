/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the Raft log, shared by its files. recover.c builds it, write.c changes it, read.c reads it. identity.c
 * stores the facts that must not be forgotten, and keeper.c works ahead.
 *
 * How a batch is made safe. A batch is padded to whole blocks, and the next one begins in a new block. So no write
 * touches a block with durable records, and a torn write can only damage data that was never reported as durable. (To
 * fill up the last block instead would save disk space, 4 KiB for a single small entry, but no time: one block takes as
 * long as two. And a torn rewrite would destroy durable records.) Batches are written one at a time, and each is synced
 * before the next. So if there is any trace of a later batch, a bad one before it was durable once. The log is a
 * journal: to drop entries, it writes a batch that says after which entry its own entries follow. So dropped entries
 * cannot come back.
 *
 * At the start, a bad batch means one of two things:
 *
 * - Damage, if it is below the known position in the identity file, or if there is a later segment or a later batch in
 *   its segment.
 * - Otherwise it was torn and never reported, and it is dropped. An empty batch is then written in its place and
 *   synced. So a later write cannot complete the remains to a whole batch. And all entries that were found, perhaps
 *   only in the page cache, are durable before they are reported.
 *
 * The commit file (commit.c) says how far the log may be applied at a start.
 *
 * The known position is updated at each new term, vote and segment, and by the keeper a tenth of a second after the
 * last write. Within that time, a damaged last batch looks like a torn one. Every format with one sync per batch has
 * this gap.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/mailbox.h"
#include "store/raftlog/raftlog.h"
#include "store/raftlog/cache.h"
#include "store/raftlog/disk.h"
#include "store/raftlog/format.h"
#include "store/raftlog/index.h"
#include "store/raftlog/segment.h"

enum {
	RAFTLOG_SEGMENT_BYTES_DEFAULT = 16 << 20,
	RAFTLOG_SEGMENT_BYTES_MIN = 64 << 10,
	/* if there is no spare segment, a new one has this size: creating it takes a few milliseconds */
	RAFTLOG_SEGMENT_BYTES_FIRST = 1 << 20,
	RAFTLOG_SEGMENT_GROWTH = 8, /* the next one is this many times larger, up to the full size */
	RAFTLOG_SPARES_MAX = 2,
	RAFTLOG_BATCH_BYTES_MAX = 4 << 20, /* the maximum for one write, except for a larger entry */
};

enum raftlog_keeper_wish { RAFTLOG_KEEPER_REST, RAFTLOG_KEEPER_SOON, RAFTLOG_KEEPER_NOW, RAFTLOG_KEEPER_NEVER };

struct raftlog {
	struct raftlog_disk disk;
	uint64_t cluster_id, member_id, segment_bytes;
	bool (*wait_for_room)(void *argument, uint64_t bytes);
	void *argument;

	/* Guards everything down to the next mutex. A leaf, never held during a call of the disk. */
	pthread_mutex_t mutex;
	struct raftlog_deque segments; /* of struct raftlog_segment *, consecutive; the last one is being written */
	struct raftlog_index index;
	struct raftlog_cache cache;
	struct raftlog_mark start; /* the log begins after this entry */
	struct raftlog_mark last;
	uint64_t term, vote;
	uint64_t segment_first, segment_last, segment_highest;
	/* the end of the last batch; the end of the part that the identity file records as durable */
	struct raftlog_position end, known;
	struct raftlog_mark known_entry;
	char *damage;                /* a sentence, or NULL */
	struct raftlog_deque spares; /* of struct raftlog_segment *, ready for use */
	uint64_t spare_next;         /* the number in the name of the next spare segment */
	bool reserve;                /* the reserve exists */
	struct raftlog_erasure erasure;
	uint64_t reuse_from; /* segments with a lower sequence number have entries that must be erased */
	enum raftlog_keeper_wish keeper_wish;
	bool keeper_posted; /* keeper_letter is in the mailbox */

	/* guards the members below; taken before `mutex`, held while the file is synced */
	pthread_mutex_t identity_mutex;
	struct raftlog_file identity_file;
	uint64_t identity_sequence;
	uint8_t *identity_block;

	pthread_mutex_t commit_mutex;      /* guards the members below; a leaf, held during writes to the page cache */
	struct raftlog_file commit_file;   /* fd is -1 if there is no file yet */
	struct raftlog_commit_slot commit; /* the newest slot */
	unsigned commit_at;                /* the number of the slot that is being written */
	bool commit_is_new;                /* written since the last sync began */
	uint8_t *commit_block;

	pthread_t keeper;
	struct mailbox *keeper_mailbox;
	struct mailbox_letter keeper_letter; /* wakes the keeper */
	bool keeper_runs;
	atomic_bool writing; /* there is only one writer at a time */
	uint8_t *buffer;     /* belongs to the writer */
	size_t buffer_bytes;
};

/* recover.c: raftlog_open() without the keeper's thread, so that tests can do its work with raftlog_keep(). */
enum err raftlog_recover(const struct raftlog_options *options, struct raftlog **ret_log,
                         struct raftlog_state *ret_state);
/* Frees the memory and writes nothing, as after a crash. */
void raftlog_free(struct raftlog *log);

/* identity.c */
struct raftlog_slots {
	struct raftlog_identity newest;
	unsigned whole; /* slots with a correct checksum */
	bool exists;
};
/* If the file exists, leaves it open in log->identity_file. */
enum err raftlog_identity_load(struct raftlog *log, struct raftlog_slots *ret_slots);
/* Stores the current state in this many slots, one after the other, and syncs each. Creates the file if it is
 * missing. */
enum err raftlog_identity_store(struct raftlog *log, unsigned slots);

/* commit.c */
/* If the file exists, leaves it open in log->commit_file, and its content in log->commit. */
enum err raftlog_commit_load(struct raftlog *log);
enum err raftlog_commit_make(struct raftlog *log); /* called if there is no file */
enum err raftlog_commit_sync(struct raftlog *log);
/* Records that the log begins after a snapshot. Earlier commits do not count. */
enum err raftlog_commit_restart(struct raftlog *log, struct raftlog_mark start);

/* write.c */
/* Ends the process for any error. After the log has been opened, the functions below return only one: a full disk. */
void raftlog_must(const struct raftlog *log, enum err err);
/* Adds a batch, which is on disk at `offset` of the segment, to the log's state. `data` is the whole batch. Called
 * with the mutex held. */
void raftlog_take_batch(struct raftlog *log, struct raftlog_segment *segment, const struct raftlog_batch_record *batch,
                        const uint8_t *data);
/* Begins a new segment with room for this many bytes of batches, and makes it the current one. */
enum err raftlog_roll(struct raftlog *log, uint64_t bytes);
/* Writes an empty batch, for which there must be room. It is durable on return. */
enum err raftlog_write_mark(struct raftlog *log);
struct raftlog_segment *raftlog_active(struct raftlog *log);
/* Removes segment files that are not in log->segments. */
enum err raftlog_remove_strangers(struct raftlog *log);

/* keeper.c */
void raftlog_keeper_start(struct raftlog *log);
void raftlog_keeper_stop(struct raftlog *log);
/* One round of the keeper's work: reserve, next segment, known position. ERR_NO_SPACE. */
enum err raftlog_keep(struct raftlog *log);
/* Tells the keeper its tasks after a change. */
void raftlog_keeper_wish(struct raftlog *log);
/* A spare segment of at least this size, or NULL. */
struct raftlog_segment *raftlog_spare_take(struct raftlog *log, uint64_t size_bytes);
/* Deletes all spare segments, because those that were used before still have their entries. */
enum err raftlog_spares_remove(struct raftlog *log);
/* Adopts the spare segments of an earlier run, and removes its unfinished files. */
enum err raftlog_spares_find(struct raftlog *log);
/* Reuses or removes a segment that is no longer part of the log. Takes it. */
enum err raftlog_segment_retire(struct raftlog *log, struct raftlog_segment *segment);
#define RAFTLOG_RESERVE_NAME "reserve"
