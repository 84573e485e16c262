/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One request and one answer on a connection of their own. A joiner uses this before it is a member. The calls block,
 * and can be ended at any time.
 */
#pragma once

#include "base/buffer.h"
#include "replica/peer/frame.h"
#include "replica/peer/security.h"

enum {
	PEER_CLIENT_DIAL_TIMEOUT_MS = 3000,
	PEER_CLIENT_LOOK_MS = 100, /* between two calls of options.look() */
};

struct peer_client_options {
	uint32_t answer_timeout_ms;
	size_t answer_bytes_max; /* of a frame's body */
	struct peer_security security;
	/* Called every PEER_CLIENT_LOOK_MS during a wait. True ends the wait. */
	bool (*look)(void *argument);
	void *argument;
};

struct peer_client;
struct peer_client *peer_client_new(const struct peer_client_options *options);
void peer_client_free(struct peer_client *client);

/* The envelope of the answer is in the arena. ERR_UNREACHABLE, ERR_CLOSED: no answer, or the caller gave up;
 * peer_client_why() says more. ERR_PROTOCOL: the answer is no envelope. ERR_ADDRESS_INVALID. Not logged. */
enum err peer_client_ask(struct peer_client *client, const char *url, struct bytes frame, struct arena *arena,
                         Peer__Envelope **ret_answer);
/* Whether it asks there over TLS. */
bool peer_client_uses_tls(const struct peer_client *client, const char *url);
const char *peer_client_why(const struct peer_client *client);               /* or ""; lent until the next call */
const struct refusal *peer_client_refusal(const struct peer_client *client); /* the same, for a refusal; or NULL */
void peer_client_pause(struct peer_client *client, uint64_t pause_ms);
