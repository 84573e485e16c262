/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The machines and the network of the feed's simulator. Each machine runs the product's subscriber, its publisher, or
 * both, on a model of the store. A connection behaves like TCP: it keeps the order, has a window, repeats a lost packet
 * after a timeout, and can be reset.
 */
#pragma once

#include "base/random.h"
#include "replica/feed/publisher.h"
#include "replica/feed/subscriber.h"
#include "tests/sim/events.h"
#include "tests/support/feed_model.h"

/* The machines are the members, then the relays, then the observers. Machine n is in zone n % ZONES. */
enum { ZONES = 3, MEMBERS = ZONES, RELAYS = 3 * ZONES, UPSTREAMS = MEMBERS + RELAYS, REVISIONS_MAX = 1 << 14 };

enum power {
	POWER_KILLED, /* its kernel resets connections */
	POWER_OFF,    /* nothing answers */
	POWER_PAUSED,
	POWER_ON,
};

struct machine {
	struct model model;
	enum power power;
	size_t zone;
	uint64_t clock_offset_ms, due_ms, rested_ms;
	struct subscriber *subscriber;
	struct publisher *publisher;
	struct connection *dials[UPSTREAMS], *followed;
	bool has_changed;
	bool lacks_quorum;   /* of a member */
	uint64_t current_ms; /* of a member: then it had all that was committed */
	/* For the checker: the last time at which it was so. */
	uint64_t served_ms, excused_ms, rooted_ms;
};

extern struct site {
	struct random random;
	struct events events;
	uint64_t now_ms;
	struct machine *machines;
	size_t count;
	bool is_cut_off[ZONES], has_resets;
	int64_t revision;
	uint64_t committed_ms[REVISIONS_MAX];
} site;

void site_init(uint64_t seed, size_t observers); /* no machine runs yet */
void site_run_until(uint64_t end_ms);
void site_commit(void);
bool site_connects(const struct machine *one, const struct machine *other);

void machine_set_power(struct machine *machine, enum power power);
/* NULL: it follows none, or one that does not run or cannot be reached. */
struct machine *machine_upstream(const struct machine *machine);
uint64_t machine_age_ms(const struct machine *machine);
