/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A snapshot that is being fetched: a state machine over offers, chunks and time. Its only I/O is on its files. By the
 * snapshot thread alone.
 *
 * Invariants:
 *  1. A file is complete only after it was synced and the disk returns content with the offered checksum.
 *  2. Files that an earlier fetch of the same snapshot left in the directory are checked in the same way, so a restart
 *     continues where the fetch stopped.
 */
#pragma once

#include "base/arena.h"
#include "replica/peer/peer.h"
#include "replica/snapshot/snapshot.h"

enum fetch_state {
	FETCH_NONE,
	FETCH_ASKING,  /* requests the list of files */
	FETCH_PULLING, /* requests chunks */
	FETCH_DONE,    /* complete and durable */
	FETCH_FAILED,
};

enum { FETCH_SPOILT_MAX = 3 /* wrong files, before another snapshot is requested */ };

struct fetch {
	enum fetch_state state;
	uint64_t from, index, term;
	char *directory;
	struct snapshot_file *files;
	size_t count;
	int fd; /* of files[file] */
	size_t file;
	uint64_t offset; /* bytes of that file that are here */
	size_t asked_file;
	uint64_t asked_offset; /* bytes of that file that were requested */
	unsigned asked;        /* chunks that were requested and have not come */
	uint64_t asked_ns, heard_ns;
	uint64_t done_bytes, total_bytes;
	unsigned spoilt;
	bool is_broken;  /* failed: the sender cannot provide the offered files */
	bool is_silent;  /* failed: a later fetch of the same snapshot can use the files */
	bool lacks_room; /* failed: the disk is too full */
	/* Called before each file of an earlier fetch that is checked; true ends that, and keeps the files. May be
	 * NULL. Set it after fetch_init(). */
	bool (*give_up)(void *argument);
	void *argument;
};

void fetch_init(struct fetch *fetch);
/* Begins. `directory` may have files of an earlier fetch of the same snapshot. */
void fetch_begin(struct fetch *fetch, uint64_t from, uint64_t index, uint64_t term, const char *directory,
                 uint64_t now_ns);
/* Ends the fetch. Removes its files, unless the caller took them or the sender fell silent. */
void fetch_end(struct fetch *fetch);
/* Ends the fetch, and keeps its files for a later one. */
void fetch_leave(struct fetch *fetch);
/* The caller found that the files are not a valid state. */
void fetch_refute(struct fetch *fetch);
/* Takes the directory of a complete fetch; free it with free(). */
char *fetch_take(struct fetch *fetch);

void fetch_offered(struct fetch *fetch, uint64_t from, const Peer__SnapshotOffer *offer, uint64_t now_ns);
void fetch_came(struct fetch *fetch, uint64_t from, const Peer__Chunk *chunk, uint64_t now_ns);
/* Bytes from that member are arriving slowly. They may be a chunk, so the fetch neither repeats a request nor gives
 * up. */
void fetch_arriving(struct fetch *fetch, uint64_t from, uint64_t now_ns);
/* The next request for fetch->from: the body of *ret_envelope, in the arena. False: there is none now. */
bool fetch_next(struct fetch *fetch, uint64_t now_ns, struct arena *arena, Peer__Envelope *ret_envelope);
/* The time at which fetch_next() must be called even if nothing has come. */
uint64_t fetch_wake_ns(const struct fetch *fetch);
