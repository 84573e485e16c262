/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The upstream's side of the feed: it admits observers, and decides who gets which bytes when. It has no socket, clock
 * or thread; server.c and the simulator drive it.
 *
 * A round gives each observer a short turn: a small change, and on the beat a heartbeat. All other work waits in the
 * backlog, for which the driver has a budget of time. There, observers that have been up to date alternate with those
 * that still catch up, so a crowd of new ones delays the others little.
 *
 * Invariants:
 *  1. A subscription holds at most one piece.
 *  2. The backlog reads no piece while the frames take PUBLISHER_BYTES_MAX, and a round none at twice as much.
 */
#pragma once

#include "replica/feed/message.h"

enum {
	PUBLISHER_BYTES_MAX = 128 << 20,
	PUBLISHER_STALL_MS = 30000, /* an observer that says or takes nothing for so long is dropped */
};

struct subscription;

/* None of these may call the publisher. */
struct publisher_driver {
	/* Returns how many bytes the connection took. After fewer than all, publisher_writable() follows. */
	size_t (*write)(void *connection, struct bytes bytes);
	/* The end of the subscription. */
	void (*close)(void *connection, const struct feed_peer *observer, enum feed_reason reason);
	struct feed_uplink (*uplink)(void *argument); /* of a relay; NULL: this is a member */
	void *argument;
};

struct publisher_options {
	struct feed_peer self;
	size_t observers_max;
	struct publisher_driver driver;
	struct feed_source source;
};

struct publisher *publisher_new(const struct publisher_options *options);
void publisher_free(struct publisher *publisher); /* ends all subscriptions */

/* `proven` has the subject and the address. The result is lent until the driver's close(). */
struct subscription *publisher_accept(struct publisher *publisher, void *connection, const struct feed_peer *proven,
                                      uint64_t now_ms);
void publisher_receive(struct publisher *publisher, struct subscription *subscription,
                       const struct feed_message *message, uint64_t now_ms);
void publisher_writable(struct publisher *publisher, struct subscription *subscription);
void publisher_close(struct publisher *publisher, struct subscription *subscription, enum feed_reason reason);
void publisher_notify(struct publisher *publisher, const struct feed_message *notice, uint64_t now_ms);

/* The time for the next round if the source has changed, and if it has not. UINT64_MAX: nobody is connected. */
uint64_t publisher_change_due_ms(const struct publisher *publisher);
uint64_t publisher_beat_due_ms(const struct publisher *publisher);
void publisher_round(struct publisher *publisher, uint64_t now_ms);

bool publisher_has_backlog(const struct publisher *publisher);
/* One turn of the backlog, if there is any: about one piece. */
void publisher_work(struct publisher *publisher, uint64_t now_ms);

struct feed_server_stats publisher_stats(const struct publisher *publisher);
