/* SPDX-License-Identifier: Apache-2.0 */
/* The terms of read leases, for the leader and the holders. All members have the same election timeout. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "raft/raft.h"

enum {
	READ_LEASE_KEY_BYTES_MAX = 1024,     /* of a directory; a longer one gets no lease */
	READ_LEASE_ASK_MAX = 256,            /* directories in one request */
	READ_LEASE_ASK_BYTES_MAX = 16 << 10, /* of their keys together */
};

struct read_lease_times {
	/* How long the holder uses a lease, from its request. That is a fifth less than `promise_ms`, so it ends first
	 * while clocks run as raft/lease.h says. */
	uint64_t use_ms;
	/* No other member may lead within this time after a grant. */
	uint64_t promise_ms;
	/* How long the leader waits for a holder that does not answer: an election timeout longer, for a machine that
	 * is stopped together with its clock. */
	uint64_t wait_ms;
	/* The longest time for which a busy directory gets no lease after a change. A request or a recall is repeated
	 * after it. */
	uint64_t pause_ms;
	/* A holder is late if it takes this much longer than its usual round trip to return its leases. */
	uint64_t slow_ms;
	/* With a longer round trip, most of a lease would be over when it arrives. Such a member asks for none. */
	uint64_t round_trip_max_ms;
};

static inline struct read_lease_times read_lease_times(uint64_t election_timeout_ms)
{
	uint64_t promise_ms = election_timeout_ms / RAFT_PROMISE_PART;
	return (struct read_lease_times){.use_ms = promise_ms * 4 / 5,
	                                 .promise_ms = promise_ms,
	                                 .wait_ms = promise_ms + election_timeout_ms,
	                                 .pause_ms = election_timeout_ms / 10 + 1,
	                                 .slow_ms = election_timeout_ms / 100 + 1,
	                                 .round_trip_max_ms = promise_ms * 2 / 5};
}

/* Identifies a request. The grant repeats it. */
struct read_lease_ask {
	uint64_t nonce;  /* of the holder's start */
	uint64_t number; /* grows with each request of this start, from 1 */
	uint64_t asked_ms;
	uint64_t round_trip_ms; /* the holder's usual one, to the leader; 0: short or unknown */
};

struct read_lease {
	struct bytes directory; /* a key that ends in '/' */
	/* In a grant: the directory has not changed since this index of the log. */
	uint64_t index;
	bool is_subtree; /* it also covers everything below the directory */
};

/* A request for leases, and then the answer to it. */
struct read_leases {
	struct read_lease_ask ask;
	struct read_lease *leases;
	size_t count;
	bool is_withheld;       /* in an answer: this member gets no leases at present, whatever it asks for */
	struct bytes *excluded; /* in an answer: the keys of the files that these leases do not cover */
	size_t excluded_count;
};

/* The directory whose lease covers a key: the key itself if it ends in '/', and otherwise its parent. */
static inline struct bytes read_lease_directory(struct bytes key)
{
	while (key.size != 0 && key.data[key.size - 1] != '/')
		key.size--;
	return key;
}
