/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The read leases that this node has granted as the leader. The caller passes the time. By the raft role alone.
 *
 * Invariants:
 *  1. No command that may change a directory is admitted from the grant of a lease on it until that lease is returned,
 *     or until read_lease_times.wait_ms has passed. This outlasts the role and the term. The one exception is a
 *     change that the holder itself already shows: grants_command.shown.
 *  2. No other entry after the index of a grant changes its directory.
 *  3. Only the start of a member that got a lease can return it. The kernel may still answer from its caches for an
 *     earlier start.
 *  4. A directory gets no lease while it is written often, except for a member that shows all these changes. A member
 *     gets none while its leases are recalled.
 *  5. A member that holds up a command for more than a moment gets no lease for GRANTS_BAR times as long. So it costs
 *     the writers of its directories at most that part of their time, whatever it sends.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/reads/terms.h"
#include "store/kv.h"

enum {
	GRANTS_DIRECTORIES_MAX = 8192,
	/* The leader follows the changes of a directory for so many election timeouts after the last request. Then a
	 * new lease is of use at once, even if the holder has not applied the newest entries. */
	GRANTS_FOLLOW_TIMEOUTS = 60,
	GRANTS_BAR = 20,
	/* After fewer changes in a row, a directory gets leases again at once: that is when programs read it. A lock
	 * file that comes and goes is two. */
	GRANTS_OFTEN = 3,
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

struct grants_request {
	uint64_t member;
	struct read_lease_ask ask;
	struct read_lease *leases;
	size_t count;
};
/* Leaves the granted leases in the request, with their indexes. The caller makes sure that no other member can lead
 * within read_lease_times.promise_ms. */
void grants_give(struct grants *grants, struct grants_request *request, uint64_t last_index, uint64_t now_ms);
/* The member uses no lease from the requests up to this one any more. */
void grants_returned(struct grants *grants, uint64_t member, const struct read_lease_ask *ask, uint64_t now_ms);

struct grants_command {
	struct bytes encoded;
	uint64_t index, proposer;
	/* The proposer shows the change for as long as it uses leases from the requests up to this one. Number 0: it
	 * does not. */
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
