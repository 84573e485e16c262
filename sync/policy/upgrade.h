/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An *upgrade* is a held change by which dpkg has replaced a package's unmodified conffile with the package's new one.
 * It is published once all machines have it (sync/service/agreement.h).
 *
 * dpkg's database has the hash of the installed version only, so the state remembers the previous one. A missing
 * FILE.dpkg-old would prove nothing: it can be deleted, and purging and installing a package leaves none. But a new one
 * shows that dpkg has overwritten an edit, even one that sync has never seen.
 */
#pragma once

#include "sync/policy/context.h"

/* Whether the change is an upgrade, provided that both versions have the hashes of their struct conffile. */
bool upgrade_is_plausible(const struct name *name);
/* Whether its hold is expected to end by itself, and no other change is waiting for that. */
bool upgrade_is_routine(const struct names *names, const struct name *name);
/* Two rows of the policy's list. */
bool upgrade_compare(const struct policy *policy, struct name *name);
void upgrade_keep_apart(const struct policy *policy);
/* This round publishes it, or has done so. */
bool upgrade_is_sent(const struct name *name);
/* At the end of a round. */
void upgrade_remember(struct name *name);
