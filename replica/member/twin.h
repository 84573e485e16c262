/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A twin: another process that has run with a copy of this node's data directory, under the same member id. A member
 * that refuses this node because it has heard from a later start reports the twin. This node does not know the twin's
 * promises (votes, and entries that count as stored here). So
 *  1. from that moment on it makes no promises, even after restarts, until the twin is gone;
 *  2. after that, it does not vote in any term that another voter has reported since: a candidate that asked the twin
 *     for its vote was in such a term already;
 *  3. and if the others are a majority without this node, it neither votes nor acknowledges until it has been repaired
 *     from them, like a member with a damaged log (raft.h): they have everything that is committed. If they are no
 *     majority, every quorum needs all voters, and no decision rests on this node's promise alone.
 *
 * A single voter has no other member that could know better, so it continues.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

enum {
	/* The twin is gone if no voter has heard from it for this long, and all other voters have reported after that.
	 * This is longer than a connection takes to come back. */
	TWIN_GONE_MS = 2000,
};

/* The content of the file `twin`. It exists from the first report of the twin until this node has recovered. */
struct twin_note {
	uint64_t incarnation; /* the highest incarnation of the twin that was reported */
	bool gone;            /* the twin is gone, and this node continues; then: */
	bool repair;          /* see 3 above */
	uint64_t term;        /* see 2 above */
};

/* ERR_NOT_FOUND: there is no file. ERR_CORRUPT, ERR_PERMISSION, ERR_IO. Logged, except ERR_NOT_FOUND. */
enum err twin_load(const char *data_directory, struct twin_note *ret_note);
enum err twin_save(const char *data_directory, const struct twin_note *note); /* errors are logged */
enum err twin_forget(const char *data_directory);

/* Decodes the content of the file. ERR_CORRUPT. */
enum err twin_decode(struct bytes content, struct twin_note *ret_note);
struct buffer;
void twin_encode(const struct twin_note *note, struct buffer *buffer);

/* A running node's facts about its twin. */
struct twin {
	uint64_t incarnation; /* 0: there is none */
	/* Time of the first report; last time that a member was still in contact with the twin. */
	uint64_t told_ns, here_ns;
};

struct twin_voter {
	uint64_t term, heard_ns; /* from its latest report; 0: there is none */
};

/* A member has heard from the twin. `here`: it is still in contact with it. */
void twin_told(struct twin *twin, uint64_t incarnation, bool here, uint64_t now_ns);
/* Call it with all other voters. False: the twin may still be running, or a voter that would know is silent. Else
 * *ret_note tells how to continue. */
bool twin_is_gone(const struct twin *twin, const struct twin_voter *others, size_t count, uint64_t now_ns,
                  struct twin_note *ret_note);
