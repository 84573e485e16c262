/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two ends of the feed. A transfer reads the part of a store that an observer may have (replica/mirror/filter.h),
 * and a mirror writes it into the observer's store. A relay has both.
 *
 * A transfer has the changes after the observer's revision. It is a snapshot instead if they are compacted, if the
 * profile has changed since, or if the observer's files are of another profile or cluster. So an observer that lies
 * about its position gets no history from before its present profile.
 *
 * A snapshot leaves out the records that the observer must have already. It names them in *runs*, and the mirror copies
 * them from its own store. If the checksum of a run is wrong, the next snapshot has all records.
 */
#pragma once

#include "replica/feed/feed.h"
#include "replica/mirror/timeline.h"
#include "store/store.h"

/* ---- as in struct feed_source ---- */

struct transfer_request {
	struct kv *kv;
	uint64_t cluster;
	struct feed_subject subject;
	struct feed_position from;
	int64_t to_revision;
	int64_t expired;           /* see store_marks() */
	struct feed_moment origin; /* a relay stores it: see below */
	struct timeline_moments timeline;
	bool is_from_mirror; /* `kv` is a relay's store */
};
enum err transfer_open(const struct transfer_request *request, void **ret_transfer);
enum err transfer_read(void *transfer, struct buffer *buffer, struct feed_piece *ret_piece);
void transfer_close(void *transfer);

/* ---- as in struct feed_sink; on the apply role ---- */

struct mirror;
/* The store is lent until mirror_close(). */
struct mirror *mirror_open(struct store *store);
void mirror_close(struct mirror *mirror); /* may be NULL */
struct feed_position mirror_position(const struct mirror *mirror);
/* The cluster that the state in the view came from. 0: unknown. ON_ANY_THREAD */
uint64_t mirror_cluster_of(struct kv_view *view);
/* ERR_PROTOCOL, or an error of the disk. The transfer is forgotten then, and after damage the next one is a
 * snapshot. */
enum err mirror_take(struct mirror *mirror, struct bytes piece);
void mirror_forget_transfer(struct mirror *mirror);
/* Call it after a piece, with the free space of the disk. True: the history is about to fill the disk, so the position
 * now asks for a snapshot, which has no history. The caller must reconnect. */
bool mirror_plan_trim(struct mirror *mirror, uint64_t room_bytes);
/* That snapshot is still to come. If it does not fit, the position asks for changes again. */
bool mirror_is_trimming(const struct mirror *mirror);
/* After ERR_NO_SPACE: the free space that the piece needed. 0: it was part of a snapshot, whose size is unknown. */
uint64_t mirror_needed_bytes(const struct mirror *mirror);

/* ---- origins; ON_ANY_THREAD ---- */

/*
 * A cluster that has lost all its data directories starts again with the same id, and reuses the revision numbers. So
 * a position does not show whether an observer's files come from the present history. Commit times do, because within
 * one history a later revision never has an earlier time. The observer names a change that it has seen, and the
 * upstream compares it with the *origin*: the earliest revision whose time the cluster still knows.
 *
 * A cluster whose disks were rolled back keeps its origin, but also reuses revision numbers. So the observer names its
 * latest revision if it knows that revision's time, and the upstream looks the revision up in its own history. If
 * the history no longer has the revision, or has only a lower bound of its time, the timeline decides.
 */
enum { ORIGIN_FIRST_CHANGE = 2 }; /* a store begins at revision 1 */
struct feed_moment origin_of_member(struct kv_view *view);
/* The origin that a relay last received from its own upstream. */
struct feed_moment origin_of_mirror(struct kv_view *view);
/* The timeline that a mirror last received. */
void timeline_of_mirror(struct kv_view *view, struct timeline_moments *ret_moments);
/* The revision that a mirror's last complete transfer reached, and an upper bound of its time. Time 0: unknown. */
struct feed_moment origin_reached_by_mirror(struct kv_view *view);
/* A change for feed_position.seen. */
struct feed_moment origin_seen_by_mirror(struct kv_view *view);
/* The revision, with a lower bound of its time. All zero: it is not in the history. */
struct feed_moment origin_at(struct kv_view *view, int64_t revision);
/* True if the two cannot be part of one history. */
bool origin_contradicts(struct feed_moment origin, struct feed_moment seen);
