/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/read_policy.h"

#include "base/check.h"

/* clang-format off */
static const struct read_rule linearizable[REQUEST_KINDS] = {
	[REQUEST_READ]               = {WAIT_BARRIER,        TIMEOUT_READ,  KEEP_NOTHING},
	[REQUEST_READ_AFTER_GETATTR] = {WAIT_UNLESS_GETATTR, TIMEOUT_READ,  KEEP_NOTHING},
	[REQUEST_READ_ROOT]          = {WAIT_BARRIER,        TIMEOUT_ROOT,  KEEP_NOTHING},
	[REQUEST_OPEN_FOR_WRITE]     = {WAIT_UNLESS_GETATTR, TIMEOUT_READ,  KEEP_NOTHING},
	[REQUEST_CHANGE]             = {WAIT_BARRIER,        TIMEOUT_WRITE, KEEP_NOTHING},
	[REQUEST_NO_BARRIER]         = {WAIT_NONE,           TIMEOUT_READ,  KEEP_NOTHING},
};

/* While the lease lasts, the leader commits no change to what it covers, so this machine's state is current. */
static const struct read_rule leased[REQUEST_KINDS] = {
	[REQUEST_READ]               = {WAIT_NONE,           TIMEOUT_READ,  KEEP_LEASED},
	[REQUEST_READ_AFTER_GETATTR] = {WAIT_NONE,           TIMEOUT_READ,  KEEP_LEASED},
	[REQUEST_READ_ROOT]          = {WAIT_NONE,           TIMEOUT_ROOT,  KEEP_LEASED},
	[REQUEST_OPEN_FOR_WRITE]     = {WAIT_NONE,           TIMEOUT_READ,  KEEP_NOTHING},
	[REQUEST_CHANGE]             = {WAIT_NONE,           TIMEOUT_WRITE, KEEP_NOTHING},
	[REQUEST_NO_BARRIER]         = {WAIT_NONE,           TIMEOUT_READ,  KEEP_NOTHING},
};

/* --reads=local accepts stale answers, and asks for no leases. */
static const struct read_rule local[REQUEST_KINDS] = {
	[REQUEST_READ]               = {WAIT_UNLESS_SERVING, TIMEOUT_READ,  KEEP_UNTIL_CHANGED},
	[REQUEST_READ_AFTER_GETATTR] = {WAIT_UNLESS_SERVING, TIMEOUT_READ,  KEEP_UNTIL_CHANGED},
	[REQUEST_READ_ROOT]          = {WAIT_UNLESS_SERVING, TIMEOUT_ROOT,  KEEP_UNTIL_CHANGED},
	[REQUEST_OPEN_FOR_WRITE]     = {WAIT_BARRIER,        TIMEOUT_WRITE, KEEP_UNTIL_CHANGED},
	[REQUEST_CHANGE]             = {WAIT_UNLESS_SERVING, TIMEOUT_WRITE, KEEP_UNTIL_CHANGED},
	[REQUEST_NO_BARRIER]         = {WAIT_NONE,           TIMEOUT_READ,  KEEP_UNTIL_CHANGED},
};

static const struct read_rule *const modes[][2] = {
	/*                         without a lease, with one */
	[FS_READS_LINEARIZABLE] = {linearizable,    leased},
	[FS_READS_OPEN]         = {linearizable,    leased},
	[FS_READS_LOCAL]        = {local,           local},
};
/* clang-format on */

struct read_rule read_policy(enum fs_reads mode, enum request_lease lease, enum request_kind kind)
{
	check(mode < sizeof modes / sizeof *modes);
	return modes[mode][lease][kind];
}
