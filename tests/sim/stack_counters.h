/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts how often each fault and each rare path was really reached, over all seeds and processes of a run. A standard
 * run fails if a counter stays zero, because that case was not tested.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* clang-format off */
#define COUNTERS(each) \
	each(DELIVERED, "frames delivered") \
	each(LOAN_NONE, "frames whose thread only woke the crew") \
	each(LOAN_SHORT, "frames whose thread could step the core") \
	each(LOAN_LONG, "frames whose thread could do any duty") \
	each(FLUSHED, "proposals whose thread could step the core") \
	each(CUT_OFF, "frames cut off") \
	each(DROPPED, "frames dropped") \
	each(REPEATED, "frames repeated") \
	each(LATE, "frames late") \
	each(LARGE, "frames that occupy a slow link") \
	each(REFUSED, "frames refused by a full queue") \
	each(BOOT, "boots") \
	each(CRASH, "crashes") \
	each(CRASH_OPENING, "crashes while opening") \
	each(CRASH_TORN, "crashes with torn or lost writes") \
	each(CRASH_ALL, "crashes of all at once") \
	each(AMBUSH, "crashes at the worst moment") \
	each(DISK_FAILED, "nodes that ended because of a failed disk") \
	each(DISK_SLOW, "slow disks") \
	each(DISK_STALLED, "disk stalls reported") \
	each(DAMAGED, "damaged logs noticed") \
	each(REPAIRED, "damage repaired") \
	each(PAUSE, "pauses") \
	each(CLOCK_JUMP, "wall clock jumps") \
	each(PARTITION, "partitions") \
	each(ONE_WAY, "one-way cuts") \
	each(BRIDGE, "partial cuts") \
	each(TRANSFER, "transfers requested") \
	each(ELECTION, "elections") \
	each(LOST_LEADER, "leaders that stepped down") \
	each(TRUNCATED, "log truncations") \
	each(TRIMMED, "log trims") \
	each(SNAPSHOT_MADE, "snapshots made") \
	each(SNAPSHOT_INSTALLED, "snapshots installed") \
	each(FORWARDED, "proposals forwarded") \
	each(RETRIED, "commands committed twice") \
	each(REPEAT_ANSWERED, "answers from a session's memory") \
	each(STALE_SESSION, "commands of a stale session") \
	each(WRITE_OK, "writes answered") \
	each(WRITE_UNKNOWN, "writes of unknown outcome") \
	each(WRITE_NEVER, "writes certainly not applied") \
	each(COMPARE_FAILED, "compares that failed") \
	each(READ_OK, "reads answered") \
	each(READ_LEASE, "reads by lease") \
	each(READ_ROUND, "reads by a round of heartbeats") \
	each(READ_LEASE_USED, "reads under a read lease") \
	each(READ_LEASE_STOPPED, "the same, by a node whose clock has just stopped") \
	each(READ_LEASE_KEPT, "saves that kept their node's read lease") \
	each(READ_LEASE_RESUMED, "changes of the mount's kind, which suspend read leases") \
	each(READ_LEASE_PARTIAL, "reads under a read lease that excludes a file") \
	each(READ_LEASE_SUBTREE, "requests for subtree leases") \
	each(READ_LEASE_RECALLED, "read leases recalled") \
	each(READ_TIMEOUT, "reads timed out") \
	each(CONFIG_COMMITTED, "configurations committed") \
	each(CONFIG_JOINT, "joint configurations committed") \
	each(CONFIG_SIMPLE, "simple configurations committed") \
	each(MEMBER_ADDED, "members added") \
	each(MEMBER_REPLACED, "members added to replace others") \
	each(MEMBER_REMOVED, "members removed") \
	each(MEMBER_PROMOTED, "members promoted by hand") \
	each(MEMBER_DEMOTED, "members demoted") \
	each(MEMBER_UPDATED, "addresses changed") \
	each(MEMBER_READS, "members that were told to only read") \
	each(MEMBER_WRITES, "members that may write again") \
	each(FORGED, "forged messages of members that only read") \
	each(VERSION_RAISED, "members that saw the cluster's version raised") \
	each(FOUNDED_NEWEST, "members of a cluster that began with the newest version") \
	each(FORMER_REFUSED, "older programs that came too late, and were upgraded") \
	each(CONVERTED, "commands that convert older records") \
	each(LEADER_MOVED, "leaders moved by hand") \
	each(MEMBER_LEARNED, "members that learned of their removal") \
	each(CHANGE_REFUSED, "changes refused") \
	each(CHANGE_UNKNOWN, "changes of unknown outcome") \
	each(LEASE_KEPT, "leases kept alive") \
	each(LEASE_CHECKPOINT, "checkpoints of leases") \
	each(LEASE_EXPIRED, "leases that ended") \
	each(LEASE_REVOKED, "leases revoked") \
	each(USERS_CHANGED, "changes of users answered") \
	each(CROSS_CHECKED, "histories whose order was found without witnesses")
/* clang-format on */

#define COUNTERS_ENUM(name, text) COUNTER_##name,
enum counter { COUNTERS(COUNTERS_ENUM) COUNTER_COUNT };
#undef COUNTERS_ENUM

void counters_share(void); /* call this once, before forking */
void counters_add(enum counter counter);
void counters_print(void);
/* False: a counter is zero. Prints which one. */
bool counters_are_complete(void);
