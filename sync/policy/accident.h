/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a local change is an edit. Everything else gets a mark, and a marked file is not published. A change
 * is judged once, by the circumstances in which it is first seen.
 */
#pragma once

#include "sync/policy/context.h"

/* The events on this machine since the previous listing. */
struct circumstances {
	bool has_rebooted;
	enum manager manager;      /* that has run */
	bool was_unwatched;        /* the service was not running, or all of /etc is being restored */
	bool is_restore;           /* it is the latter */
	bool may_have_missed_edit; /* one that the service has loaded, and that was withdrawn */
	bool is_accounts;
	bool has_other_filesystem, was_exposed; /* see sync/machine/location.h */
	bool is_full_for_users;                 /* only root's reserve is left */
	int64_t full_until_ns;                  /* when the disk was last known to be full; 0: it was not */
};

/* After a local listing. The names are sorted. */
void accident_mark(struct names *names, const struct circumstances *circumstances);

/* Before the comparison: takes the mark off a return to an earlier version that only removes access. */
void accident_excuse_revocations(const struct policy *policy);
/* Marks all deletions of that side as a mass deletion. */
void accident_mark_missing(struct names *names, enum side side);
/* Marks all names that differ, because the path was just added, or its bases are from another cluster. */
void accident_mark_differences(struct names *names, enum cause_code mark);
/* Ends the hold after a restore of the cluster in favor of the cluster's version: sync/round/accept.h. */
void accident_accept(struct name *name);
