/* SPDX-License-Identifier: Apache-2.0 */
/* What a daemon does first when it follows one that has crashed: it reads the ledger, and frees the callers whose
 * requests were being served. */
#pragma once

#include "fs/ledger/ledger.h"

struct crash {
	const char *problem; /* Why the mount cannot be continued, for the log. Otherwise NULL. */
	struct ledger_records records;
	unsigned quick_crashes; /* How many daemons in a row have crashed just after their start. */
	struct arena arena;
};

struct crash *crash_read(struct bytes ledger_body);
/* The requests that the dead daemon had read are sent again, or fail if the kernel is older than Linux 6.9. In that
 * case, the descriptor is replaced by a new one with the same number, and they fail once the supervisor has replaced
 * its copy too. */
void crash_release_requests(struct crash *crash, int connection);
/* NULL is allowed. */
void crash_free(struct crash *crash);
