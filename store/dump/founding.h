/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory of a store that is being made. Until it is complete, it has another name, so that a crash leaves
 * nothing that could be taken for a store. The next founding removes what such a crash has left.
 *
 * Its database differs from that of a store in use: an error does not end the process.
 */
#pragma once

#include "store/dump/load.h"
#include "store/mvcc/batch.h"

/* The numbers of contents have the revision, and some of their bits are taken: store/mvcc/content.c. */
#define FOUNDING_REVISION_MAX (INT64_C(1) << 41)

struct founding {
	char *directory, *unfinished; /* the names of the directory, at the end and until then */
	struct database_memory memory;
	struct database *database;
	struct batch batch;      /* whole rows (founding_put), or changes of the state (founding_settle) */
	struct kv_member member; /* borrows from `arena` */
	struct bytes config;
	struct arena arena;
	uint64_t session; /* the highest number that the old cluster's members may have used in ids; 0: none */
	int64_t *locks;   /* leases with which the old cluster's nodes hold locks */
	size_t lock_count;
};

/* ERR_EXISTS, ERR_PERMISSION, ERR_NO_SPACE, ERR_IO: logged. */
enum err founding_open(struct founding *founding, const struct load_options *options);
/* Frees the memory. If the founding did not finish, nothing is left of it. */
void founding_close(struct founding *founding);

/* Writes a row with the rows before it, now or later. ERR_NO_SPACE, ERR_IO: logged. */
enum err founding_put(struct founding *founding, enum family family, struct bytes row, struct bytes content);
/* Writes everything, with the state of the batch. Then the batch can read it. ERR_NO_SPACE, ERR_IO: logged. */
enum err founding_settle(struct founding *founding);
/* Adds the change of a revision that changes nothing, and gives it the time of the state. */
void founding_put_change(struct founding *founding, int64_t revision);
/* The same two for any batch. */
enum err founding_write_batch(struct batch *batch);
void founding_put_nothing(struct batch *batch, struct kv_change change);
/* Raises the state's revision. Everything up to there counts as compacted, or, if the history stays, as forgotten. */
void founding_raise(struct founding *founding, int64_t revision, bool keeps_history);
/* Is this record a lock of one of the old cluster's nodes? Then its lease ends with founding_finish(). */
void founding_note_lock(struct founding *founding, const struct kv_record *record);
/* Releases the locks, adds the member and its configuration, makes everything durable, and gives the directory its
 * name. Closes the founding, whatever the result is. */
enum err founding_finish(struct founding *founding, struct load_place *ret_place);
