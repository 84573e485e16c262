/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides on a requested change of the members: a step to take, or an answer. Pure.
 *
 * A change that has been made already counts as a success, so an asker that lost the answer can ask again. A joiner is
 * identified by its claim, other changes by the state that they ask for. Ids are never used twice.
 *
 * The root of a machine that only reads can ask to join, too. So while there are such members, a machine that joins on
 * its own becomes one of them, and takes the place of no member but one at its own address. An administrator adds
 * other machines before they join, or gives the lost member the address of the new machine.
 */
#pragma once

#include "replica/loop/roster.h"
#include "replica/types.h"

struct decision {
	/* ERR_OK with `take`: take the step, then the change is done. ERR_OK: it was done already. ERR_BUSY: not now,
	 * ask again; with `take`, the step prepares the change. ERR_NOT_FOUND, ERR_EXISTS, ERR_INVALID: refused. */
	enum err err;
	bool take;
	/* With ERR_BUSY: transfer leadership to the member; the next leader then finds the change done. */
	bool transfer;
	uint64_t id; /* of the member */
	char why[ROSTER_WHY_BYTES];
	struct roster_step step;
};

struct decision_question {
	const struct roster *roster;
	const struct kv_member_list *removed;
	const struct replica_change *change; /* no string is NULL */
	uint64_t leader;                     /* the member that decides */
	uint64_t new_id;                     /* not used by any member, present or past */
	/* READ_ONLY, ADD: why the others could not keep the member from changing something. NULL: they can. */
	const char *unheld;
};
void decision_make(const struct decision_question *question, struct decision *ret_decision);

/* ERR_INVALID: the request is not a valid change. Check it before it is sent anywhere. */
enum err decision_check(const struct replica_change *change);
