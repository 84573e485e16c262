/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Raft log, term and vote on disk. They have segment files of their own, because no recovery mode of RocksDB
 * notices a lost log.
 *
 * Segments are filled with zeros ahead of time and reused. Each batch is one aligned write and one fdatasync. Records
 * are chained by their checksums. Term and vote are stored twice in a file of their own, with the identity (index,
 * term, checksum) of the newest entry that is known to be durable. So the loss of the log's end is noticed.
 *
 * Invariants:
 *  1. After any crash, the log has everything that raftlog_write() reported as durable.
 *  2. A torn end, which was never reported as durable, is cut off. Damage before it is ERR_DAMAGED, and is never
 *     silently dropped.
 *  3. Any failed write or sync ends the process (log_fatal), because the content of the disk is unknown after it.
 *
 * There is one writer (the log role). raftlog_read() may run on any thread.
 */
#pragma once

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

struct raftlog;
struct raftlog_io; /* the table of system calls, for fault injection: see store/raftlog/io.h */

struct raftlog_options {
	const char *directory; /* created if it does not exist */
	uint64_t cluster_id, member_id;
	size_t segment_bytes;        /* 0: the default, 16 MiB; a larger entry gets a segment of its own */
	const struct raftlog_io *io; /* NULL: the system's calls */
	/* A write needs a segment, and the disk is full. Returns true when it is worth another try. If it returns
	 * false, raftlog_write() gives up, and any other function ends the process. So do all if this is NULL. */
	bool (*wait_for_room)(void *argument, uint64_t bytes);
	void *argument;
};

struct raftlog_entry {
	uint64_t index, term;
	uint8_t kind; /* enum raft_entry_kind, which the log does not interpret */
	int64_t time_ns;
	struct bytes payload;
};

struct raftlog_state {
	uint64_t term, vote;
	uint64_t first_index; /* of the log; last_index + 1 if it is empty */
	uint64_t last_index;
	uint64_t start_term; /* the term of the entry first_index - 1 */
	bool damaged;        /* the log is open, but damaged: see raftlog_damage() */
	/* The newest entry that is recorded as durable, in another file than the entries. A damaged log had at least
	 * this one. */
	uint64_t known_index, known_term;
	/* The newest entry that is recorded as committed: see raftlog_commit(); 0: none. If an undamaged log does
	 * not have it, the log has lost entries. */
	uint64_t commit_index, commit_term;
};

/* Also ERR_OK for a damaged log (ret_state->damaged). ERR_WRONG_CLUSTER, ERR_WRONG_MEMBER, ERR_FORMAT_NEWER,
 * ERR_PERMISSION, ERR_NO_SPACE and ERR_IO are logged with the remedy. */
enum err raftlog_open(const struct raftlog_options *options, struct raftlog **ret_log, struct raftlog_state *ret_state);
void raftlog_close(struct raftlog *log);
const char *raftlog_damage(const struct raftlog *log); /* one sentence, or "" */

struct raftlog_batch {
	uint64_t term, vote;                 /* written if they differ from the stored values */
	uint64_t truncate_from;              /* 0: nothing; otherwise entries >= this index are dropped first */
	const struct raftlog_entry *entries; /* contiguous, after the last remaining entry */
	size_t count;
};
/* Returns when everything is durable. The term never decreases, and each term has one vote. A damaged log accepts
 * only term and vote (no entries, no truncation) until raftlog_reset(). Only one thread at a time may write, trim or
 * reset. Returns false only if wait_for_room has given up. Then the log may have a part of the batch, as after a crash,
 * and must not be changed again. ON_LOG_THREAD */
bool raftlog_write(struct raftlog *log, const struct raftlog_batch *batch);

/* Records that entries <= index are committed; they must be durable on this node. The next start knows this if only
 * the process has ended. After a power cut it may know an older index, from a few tenths of a second before. Takes
 * microseconds. Call it before anybody can see the effects of the entries. ON_ANY_THREAD */
void raftlog_commit(struct raftlog *log, uint64_t index, uint64_t term);

/* Reads entries from `index` on, at most count_max, and size_bytes_max of payload, but at least one entry. The
 * payloads are in the arena. Only durable entries are found. The result may have fewer entries than there are;
 * continue after its last one. ERR_COMPACTED: `index` is below the first entry. ERR_NOT_FOUND: it is above the last
 * one. ERR_CORRUPT, ERR_IO: logged. ON_ANY_THREAD */
enum err raftlog_read(struct raftlog *log, uint64_t index, size_t count_max, size_t size_bytes_max, struct arena *arena,
                      struct raftlog_entry **ret_entries, size_t *ret_count);
/* Calls fn for each entry in order. The payload is lent for the call. Only at the start, before the first write. */
enum err raftlog_scan(struct raftlog *log, void (*fn)(void *argument, const struct raftlog_entry *entry),
                      void *argument);

/* Entries <= index (<= last) are not needed any more. The first index is index + 1 at once, and whole segments below
 * it are reused or removed. After a crash, the log may begin earlier again. Entries that are needed after a crash are
 * never removed early. A damaged log is left unchanged. ON_LOG_THREAD */
void raftlog_trim(struct raftlog *log, uint64_t index);
/* Trimmed entries stay on disk until their segment is reused and overwritten, which can take months. This begins to
 * erase the entries <= index: it deletes the spare segments, and starts a new segment. The older segments are deleted,
 * not reused, once the caller has trimmed the log as far as raftlog_erasure() says. Until that names an index, repeat
 * the call: nothing begins while the log is damaged, or the disk has no room for a segment. ON_LOG_THREAD */
void raftlog_erase(struct raftlog *log, uint64_t index);
struct raftlog_erasure {
	uint64_t erased;  /* no file has an entry up to this index */
	uint64_t begun;   /* the index of the last raftlog_erase() that has started a segment */
	uint64_t trim_to; /* that erasure ends when the log is trimmed up to here */
};
struct raftlog_erasure raftlog_erasure(struct raftlog *log); /* ON_ANY_THREAD */
/* Empties the log, which then begins after (index, term): for an installed snapshot. No old segment is reused, because
 * the snapshot may include an erasure. The log is not damaged any more. ON_LOG_THREAD */
void raftlog_reset(struct raftlog *log, uint64_t index, uint64_t term);
uint64_t raftlog_disk_bytes(struct raftlog *log);
/* Could it take an entry of this size, and then some small ones? ON_ANY_THREAD */
bool raftlog_has_room(struct raftlog *log, uint64_t bytes);
