/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the daemon's map of owners (base/idmap.h) in step with the cluster's setting and this machine's accounts. */
#pragma once

#include "mountd/config/config.h"
#include "replica/replica.h"

/* Call it before any other component observes the replica, so that they all see a change with the new setting. */
struct owners *owners_new(const struct config *config, struct replica *replica);
void owners_free(struct owners *owners);
/* A descriptor that becomes readable when the accounts may have changed, or -1. */
int owners_bell(const struct owners *owners);
/* Call it then, and about once a second. Returns whether the translation has changed since the last call. */
bool owners_review(struct owners *owners);
/* Stores a new cluster's setting. Call it while there is a quorum. False: it has to be called again. */
bool owners_settle(struct owners *owners);
