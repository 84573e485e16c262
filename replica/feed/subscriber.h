/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The observer's side of the feed: it chooses an upstream, follows it, and finds another one when it is lost. It has no
 * socket, clock or thread; client.c and the simulator drive it. Upstreams are known by their index in the list.
 *
 * A search dials the upstreams in the order of what they offered last time, in waves that double. It takes an offer as
 * soon as no better one can be expected, or when its time is over. The present upstream is left only for an offer. A
 * probe is a search while that upstream still works.
 *
 * Offers are compared by:
 *  1. fresh before stale;
 *  2. configured upstreams before spare ones;
 *  3. for an observer, its own zone, and then relays before members; for a relay, members, and then its own zone;
 *  4. chance in a search, and the load in a probe.
 */
#pragma once

#include "replica/feed/message.h"

/* None of these may call the subscriber, except for subscriber_view(). */
struct subscriber_driver {
	/* Later comes subscriber_connected() or subscriber_closed(). */
	void (*dial)(void *argument, size_t upstream);
	void (*send)(void *argument, size_t upstream, const struct feed_message *message);
	/* Once for each dial. FEED_REASON_NONE: the connection is not needed. */
	void (*close)(void *argument, size_t upstream, enum feed_reason reason);
	void (*attached)(void *argument, size_t upstream); /* before the sink is told */
	void *argument;
};

struct subscriber_options {
	struct feed_peer self;
	size_t upstream_count;
	size_t spare_count; /* further upstreams, after those; they are disabled at first */
	uint64_t seed;
	struct feed_age age; /* of the sink; 0 ms: unknown */
	struct subscriber_driver driver;
	struct feed_sink sink; /* the driver calls tick() */
};

struct subscriber *subscriber_new(const struct subscriber_options *options);
void subscriber_free(struct subscriber *subscriber);

/* The TLS handshake has ended. `proven` has the subject and the address. */
void subscriber_connected(struct subscriber *subscriber, size_t upstream, const struct feed_peer *proven);
/* Bytes have arrived, which may be only a part of a message. Call it before subscriber_receive(), too. */
void subscriber_heard(struct subscriber *subscriber, size_t upstream, uint64_t now_ms);
void subscriber_receive(struct subscriber *subscriber, size_t upstream, const struct feed_message *message,
                        uint64_t now_ms);
void subscriber_closed(struct subscriber *subscriber, size_t upstream, enum feed_reason reason, uint64_t now_ms);
/* Ends all connections if it is another subject than before. */
void subscriber_set_subject(struct subscriber *subscriber, const struct feed_subject *subject, uint64_t now_ms);
/* Ends all connections, and uses this id from now on. */
void subscriber_restart(struct subscriber *subscriber, uint64_t id, uint64_t now_ms);
/* Disabling a spare upstream ends its connection, and forgets what was known about it. */
void subscriber_enable(struct subscriber *subscriber, size_t spare);
void subscriber_disable(struct subscriber *subscriber, size_t spare);
/* Call it after the functions above, and at the time that it returns. The subscriber must have heard of all
 * connections that had bytes at now_ms: then a slow sink is not mistaken for a silent upstream. */
uint64_t subscriber_step(struct subscriber *subscriber, uint64_t now_ms);

/* A copy of the state, for other threads. */
struct subscriber_view {
	struct feed_client_status status;
	struct feed_uplink uplink;
	bool is_stale;       /* the upstream that it follows */
	struct feed_age age; /* of the sink; the ages in the other two are not set */
};
struct subscriber_view subscriber_view(const struct subscriber *subscriber);
