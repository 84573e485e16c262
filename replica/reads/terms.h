/* SPDX-License-Identifier: Apache-2.0 */
/* The terms of read leases, for the leader and the holders. All members have the same election timeout. */
#pragma once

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
	/* A directory whose changes keep coming within this time gets no lease for as long. A request or a recall is
	 * repeated after it. */
	uint64_t pause_ms;
	/* A member whose answers take longer is slow or far. */
	uint64_t slow_ms;
};

static inline struct read_lease_times read_lease_times(uint64_t election_timeout_ms)
{
	uint64_t promise_ms = election_timeout_ms / RAFT_PROMISE_PART;
	return (struct read_lease_times){.use_ms = promise_ms * 4 / 5,
	                                 .promise_ms = promise_ms,
	                                 .wait_ms = promise_ms + election_timeout_ms,
	                                 .pause_ms = election_timeout_ms / 10 + 1,
	                                 .slow_ms = election_timeout_ms / 100 + 1};
}

/* Identifies a request. The grant repeats it. */
struct read_lease_ask {
	uint64_t nonce;  /* of the holder's start */
	uint64_t number; /* grows with each request of this start, from 1 */
	uint64_t asked_ms;
};

struct read_lease {
	struct bytes directory; /* a key that ends in '/' */
	/* In a grant: the directory has not changed since this index of the log. */
	uint64_t index;
};
