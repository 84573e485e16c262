/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the cluster of this node's mount (store/object/closing.h) and of --root-key (store/object/root.h). These are
 * settings of one node, but every member judges the clients, by the replicated state alone. No call waits: the main
 * loop asks again and again, so it also works after a quorum returns, the cluster's version rises, or the member may
 * write again.
 */
#pragma once

#include <stdatomic.h>

#include "mountd/config/config.h"
#include "replica/replica.h"

struct root_key {
	struct replica *replica; /* lent */
	int bell;                /* lent; written when a proposal has ended */
	char *prefix;            /* "/" if the node has no --root-key */
	bool has_mount;
	bool has_closed; /* closing_plan() has nothing left to do */
	atomic_bool is_proposed;
	atomic_int outcome; /* enum err of the last proposal */
	const char *told;   /* the last obstacle in the log; NULL: none */
	bool is_checked;    /* for dangers */
};

void root_key_init(struct root_key *root, const struct config *config, struct replica *replica, int bell);
void root_key_fini(struct root_key *root); /* call it after replica_stop(), which ends all proposals */
/* Proposes the claim, even without a leader: so it comes before the changes of this node's clients. */
void root_key_begin(struct root_key *root);
/* For a node that has caught up. Proposes the claim again if it is missing. True: the state has it, or the log says why
 * it cannot. */
bool root_key_settle(struct root_key *root);
