/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The read leases that this node has granted as the leader. The caller passes the time. By the raft role alone.
 *
 * Invariants:
 *  1. No command that may change what a lease covers is admitted from the grant of that lease until it is returned, or
 *     until read_lease_times.wait_ms has passed. This outlasts the role and the term. The one exception is a change
 *     that the holder itself already shows, or for which it has suspended the lease: grants_command.shown.
 *  2. No other entry after the index of a grant changes what it covers.
 *  3. Only the start of a member that got a lease can return it. The kernel may still answer from its caches for an
 *     earlier start.
 *  4. A busy directory gets no lease, except for a member that shows all these changes. If only a few files in it are
 *     busy, the leases exclude these. A member gets none while its leases are recalled.
 *  5. A member that delays a command by more than its usual round trip gets no lease for GRANTS_BAR times the excess.
 *     The round trip that it can claim is at most read_lease_times.round_trip_max_ms.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "replica/reads/terms.h"
#include "store/kv.h"

enum {
	GRANTS_DIRECTORIES_MAX = 8192,
	/* The leader follows the changes of a directory for so many election timeouts after the last request. Then a
	 * new lease is of use at once, even if the holder has not applied the newest entries. */
	GRANTS_FOLLOW_TIMEOUTS = 60,
	GRANTS_BAR = 20,
	/* A change costs readers a recall and a commit. Changes are in quick succession if the pause between them is
	 * less than this many times that cost. */
	GRANTS_WINDOW_COSTS = 4,
	GRANTS_SUBTREE_TIMEOUTS = 2, /* a subtree gets no lease for so many election timeouts after a change in it */
};

struct grants;
struct grants *grants_new(uint64_t election_timeout_ms);
void grants_free(struct grants *grants);

/* False: no directory is followed, so commands need no grants_admit(). */
bool grants_follow(const struct grants *grants);
/* The log ends at this index, and has entries that were not admitted here. Next, pass each command in it that is not
 * applied to grants_appended(). */
void grants_begin(struct grants *grants, uint64_t last_index);
void grants_appended(struct grants *grants, struct kv_view *view, struct bytes command, uint64_t index);

/* The log is applied up to this index. This measures how long a commit takes. */
void grants_applied(struct grants *grants, uint64_t applied, uint64_t now_ms);

struct grants_request {
	uint64_t member;
	struct read_leases *asked;
	struct arena *arena; /* for the excluded keys */
};
/* Turns the request into its answer: leaves the granted leases in it, with their indexes. The caller makes sure that no
 * other member can lead within read_lease_times.promise_ms. */
void grants_give(struct grants *grants, const struct grants_request *request, uint64_t last_index, uint64_t now_ms);
/* The member uses no lease from the requests up to this one any more. */
void grants_returned(struct grants *grants, uint64_t member, const struct read_lease_ask *ask, uint64_t now_ms);

struct grants_command {
	struct bytes encoded;
	uint64_t index, proposer;
	/* Under its leases from the requests up to this one, the proposer shows nothing older than the change.
	 * Number 0: it promises no such thing. */
	struct read_lease_ask shown;
};
/* True: the command may be appended now, at its index. False: the leases in its way are being recalled. Try again when
 * grants_ended() has changed. */
bool grants_admit(struct grants *grants, struct kv_view *view, const struct grants_command *command, uint64_t now_ms);
/* Recalls all leases. True: there are none. */
bool grants_recall_all(struct grants *grants, uint64_t now_ms);
/* Handles the time. Returns a member to which a recall must be sent now; 0: there is no further one. */
uint64_t grants_next_recall(struct grants *grants, uint64_t now_ms);
struct grants_late {
	uint64_t member, waited_ms;
};
/* A member that has held up commands for longer than read_lease_times.pause_ms, once for each time; member 0: none. */
struct grants_late grants_next_late(struct grants *grants);
/* How many recalls have ended, by a return or by the time. */
uint64_t grants_ended(const struct grants *grants);
/* When to call grants_next_recall() again; UINT64_MAX: never. */
uint64_t grants_wake_ms(const struct grants *grants);
