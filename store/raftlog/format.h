/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The format of the Raft log on disk. This code does not access files. docs/internals/disk-format.md has the tables.
 *
 * A segment file has a header block and then batches. A batch begins at a block and is padded with zeros to the next
 * one. It has a record of its own, and then one record per entry. Each entry record is followed by its payload and
 * padded to 8 bytes. Each record contains the checksum of the one before it, so all records of the log are one chain.
 * Checksums start from the segment's salt. So neither data from an earlier use of the file nor a payload that imitates
 * a record is accepted.
 *
 * The identity file has two slots of one block each, which are written in turns. The valid slot with the higher
 * sequence counts. The commit file is the same with three slots.
 */
#pragma once

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

enum {
	RAFTLOG_FORMAT_VERSION = 1,
	RAFTLOG_BLOCK_BYTES = 4096,
	RAFTLOG_SLOTS = 2,
	RAFTLOG_IDENTITY_BYTES = RAFTLOG_SLOTS * RAFTLOG_BLOCK_BYTES,
	RAFTLOG_COMMIT_SLOTS = 3,
	RAFTLOG_COMMIT_BYTES = RAFTLOG_COMMIT_SLOTS * RAFTLOG_BLOCK_BYTES,
	RAFTLOG_BATCH_BYTES = 72,
	RAFTLOG_ENTRY_BYTES = 48,
};

/* The beginning or the end of a batch. */
struct raftlog_position {
	uint64_t segment, offset;
	uint32_t chain; /* the checksum of the last record before it */
};

/* Identifies an entry. */
struct raftlog_mark {
	uint64_t index, term;
};

struct raftlog_identity {
	uint64_t sequence, cluster_id, member_id;
	uint64_t term, vote;
	struct raftlog_mark start;            /* the log begins after this entry */
	uint64_t segment_first, segment_last; /* there is no segment if first > last */
	struct raftlog_position known;        /* everything before this position is durable */
	struct raftlog_mark known_entry;      /* the last entry before that position */
	bool damaged;
};

void raftlog_identity_encode(const struct raftlog_identity *identity, uint8_t *ret_block);
/* ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err raftlog_identity_decode(const uint8_t *block, struct raftlog_identity *ret_identity);

/* A slot of the commit file. */
struct raftlog_commit_slot {
	uint64_t sequence, cluster_id, member_id;
	struct raftlog_mark commit; /* the newest entry that is known to be committed */
};

void raftlog_commit_encode(const struct raftlog_commit_slot *slot, uint8_t *ret_block);
/* ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err raftlog_commit_decode(const uint8_t *block, struct raftlog_commit_slot *ret_slot);

struct raftlog_header {
	uint64_t cluster_id, member_id, sequence, size_bytes;
	uint32_t salt;
	struct raftlog_position
	    /* the end of the segment before; its `segment` is 0 for the first one and after a reset */
	    before;
	struct raftlog_mark base; /* the last entry when this segment was begun */
};

void raftlog_header_encode(const struct raftlog_header *header, uint8_t *ret_block);
/* ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err raftlog_header_decode(const uint8_t *block, struct raftlog_header *ret_header);

struct raftlog_batch_record {
	uint64_t segment, offset; /* its own position */
	uint32_t before;          /* the checksum of the record before it */
	uint32_t size_bytes;      /* of the batch, without the padding at its end */
	uint32_t count;
	struct raftlog_mark after; /* entries above this one are dropped; the entries of the batch follow it */
	uint64_t term, vote;
	uint32_t checksum;
};

struct raftlog_entry_record {
	uint32_t before;
	uint64_t index, term;
	int64_t time_ns;
	uint32_t kind;
	struct bytes payload;
	uint32_t checksum;
};

/* Sets ->checksum, which the next record contains. */
void raftlog_batch_encode(struct raftlog_batch_record *record, uint32_t salt, uint8_t *ret_data);
void raftlog_entry_encode(struct raftlog_entry_record *record, uint32_t salt, uint8_t *ret_data);

/* Checks the first four bytes of a record. Also false for the padding at the end of a batch. */
bool raftlog_batch_is_at(const uint8_t *data);
bool raftlog_entry_is_at(const uint8_t *data);
/* data: RAFTLOG_BATCH_BYTES. ERR_CORRUPT. */
enum err raftlog_batch_decode(const uint8_t *data, uint32_t salt, struct raftlog_batch_record *ret_record);
/* `data` has RAFTLOG_ENTRY_BYTES. Returns the size of the whole record, as the unverified data says. Compare it with
 * the available size. */
uint64_t raftlog_entry_peek(const uint8_t *data);
/* `data` has raftlog_entry_peek() bytes. The payload is borrowed from it. ERR_CORRUPT. */
enum err raftlog_entry_decode(const uint8_t *data, uint32_t salt, struct raftlog_entry_record *ret_record);
/* The size of a whole record with a payload of this size. */
uint64_t raftlog_entry_bytes(uint64_t payload_bytes);
