/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects owners that cannot use their files on this machine, for the finding `options`.
 *
 * A thread searches the store for one such owner at startup, and again when the accounts or a relevant file change.
 * Status requests only read its latest result. If owners are stored as numbers and this machine can represent every id,
 * nobody can be locked out, and the store is never searched.
 */
#pragma once

#include "mountd/config/config.h"
#include "replica/replica.h"

/* Call it after owners_new(), and before replica_start(). Freed with lockouts_free(), after replica_stop(). */
struct lockouts *lockouts_new(const struct config *config, struct replica *replica);
enum err lockouts_start(struct lockouts *lockouts);
/* Both accept NULL. */
void lockouts_stop(struct lockouts *lockouts);
void lockouts_free(struct lockouts *lockouts);
