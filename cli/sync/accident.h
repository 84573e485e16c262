/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a local change is an edit. Everything else gets a mark, and the rule does not publish a marked file.
 * A change is judged once, by the circumstances in which it is first seen. These functions are pure.
 */
#pragma once

#include "cli/sync/names.h"
#include "cli/sync/packages.h"

/* The events on this machine since the previous listing. */
struct circumstances {
	bool has_rebooted;
	enum manager manager; /* that has run */
	bool was_unwatched;   /* the service was not running, or all of /etc is being restored */
	bool is_restore;      /* it is the latter */
	bool is_accounts;
	bool has_other_filesystem, was_exposed; /* see cli/sync/location.h */
	bool is_full_for_users;                 /* only root's reserve is left */
	int64_t full_until_ns;                  /* when the disk was last known to be full; 0: it was not */
};

/* After a local listing. The names are sorted. */
void accident_mark(struct names *names, const struct circumstances *circumstances);

/* Files with MARK_REVERTED that only lack lines have `is_revocation`. If nothing else has returned to the past together
 * with this one, it is an edit after all, and so are the deletions that came with it. */
void accident_excuse(struct names *names, const struct name *revocation);
