/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How a node joins a cluster: it asks any member, at its peer URL, and gets its identity.
 *
 *     asking --elsewhere--> asking there        (bounded: then it starts again at join_url)
 *     asking --later, or no answer--> pausing --backoff--> asking
 *     asking --let in--> member        asking --refused--> over
 *
 * Invariants:
 *  1. The claim is durable before the first request, and the same in all later ones. So a joiner that crashes between
 *     the answer and saving its identity asks again as the same node, and never becomes two members.
 *  2. The result is a complete identity, or nothing.
 *
 * The joiner waits without a limit, because the machines of a site may boot in any order; the caller can end it.
 */
#pragma once

#include "replica/member/identity.h"
#include "replica/peer/peer.h"

enum {
	JOIN_REDIRECTS_MAX = 4,
	JOIN_PAUSE_MIN_MS = 50,
	JOIN_PAUSE_MAX_MS = 2000,
	/* The change of the members waits for a majority, and for other changes. */
	JOIN_CHANGE_TIMEOUT_MS = 10000,
	JOIN_ANSWER_TIMEOUT_MS = JOIN_CHANGE_TIMEOUT_MS + 2000,
	JOIN_SAY_MS = 5000, /* between two log lines about the members that it waits for */
};

/* Joins by the options' join_url, or else by the other members of their initial cluster. The data directory is
 * locked and has no identity. Everything in *ret_identity is allocated in the arena; the caller saves it.
 * ERR_INVALID: refused for good. ERR_PROTOCOL: no etcfs answers there. ERR_ADDRESS_INVALID. ERR_TOO_LARGE.
 * ERR_CANCELED: options->give_up ended it. ERR_IO, ERR_NO_SPACE, ERR_PERMISSION: for the claim. Logged with the
 * remedy. */
enum err join_cluster(const struct replica_options *options, struct arena *arena, struct identity *ret_identity);
/* A directory with an unfinished join must not begin a cluster of its own. ERR_INVALID: it has one; logged with the
 * remedy. */
enum err join_check_none(const char *data_directory);
/* Removes the claim after the node has joined. */
enum err join_forget_claim(const char *data_directory);

/* Decodes the content of the claim's file. ERR_CORRUPT. */
enum err join_claim_decode(struct bytes content, uint64_t *ret_claim);
struct buffer;
void join_claim_encode(uint64_t claim, struct buffer *buffer);
