/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults to plant in store/, replica/ and fs/, to show that the tests find them. A build with PLANT_BUGS
 * has the fault that bug_planted names. In the product's libraries all conditions are the constant false. The faults of
 * the core are in raft/bug.h.
 */
#pragma once

#include <stdbool.h>

enum bug {
	BUG_NONE,
	BUG_NO_SYNC,                 /* the log reports entries as durable without a sync */
	BUG_WRITTEN_BEFORE_SYNC,     /* the core gets the report of a durable write before the write is durable */
	BUG_SENT_BEFORE_DURABLE,     /* messages do not wait for their write */
	BUG_TRIM_BEYOND_FLUSHED,     /* the log is trimmed to the applied index instead of the flushed one */
	BUG_INSTALL_KEEPS_LOG,       /* the log is not emptied when a snapshot is installed */
	BUG_INSTALL_NOT_NOTED,       /* an installation leaves no note that the log must be emptied */
	BUG_APPLIED_APART,           /* the applied index is sometimes written in another batch than the effects */
	BUG_FAMILY_LEFT_OUT,         /* a flush takes only the column families that hold data when it is requested */
	BUG_SESSION_FORGOTTEN,       /* the outcomes of proposals are not remembered */
	BUG_SESSION_NOT_LOADED,      /* remembered outcomes are not read at the start, or from a snapshot */
	BUG_NEVER_IN_DOUBT,          /* a proposal without an answer counts as refused */
	BUG_BARRIER_IGNORES_APPLIED, /* readers continue before the state has caught up */
	BUG_BARRIER_JOINS_ROUND,     /* readers join a round that has already begun */
	BUG_LEASE_WITHOUT_CLOCK,     /* a lease is valid without a look at the clock */
	BUG_LEASE_KEPT_IN_VAIN,      /* a lease is reported as kept alive, but ends at its old time */
	BUG_COMMIT_NOT_NOTED,        /* after a restart, the node does not know how far the log was committed */
	BUG_COMMIT_NOT_SYNCED,       /* the same after a power cut, however long the commit was ago */
	BUG_CONTENT_DROPPED_EARLY,   /* a replaced value is deleted at once, although older revisions can be read */
	BUG_CONVERTED_UNWRITTEN,     /* older records are converted before the entries before are written */
	BUG_READER_HEARD,            /* members that only read are heard like others */
	BUG_PARENTS_UNTOUCHED,       /* the first or last key of a directory does not count as a change of its parent */
	BUG_WITNESS_UNCHECKED,       /* a directory is taken to stay although its keys are being removed */
	BUG_ONE_BRANCH_TOUCHED,      /* only the first branch of a transaction recalls read leases */
	BUG_LEASE_END_UNTOUCHED,     /* the end of one of etcd's leases recalls no read lease */
	BUG_CLOCKS_NEVER_STOP,       /* the leader waits for a read lease only as long as a running clock needs */
	BUG_TRANSFER_WITH_READ_LEASES, /* leadership is transferred while read leases run */
	BUG_RETURN_WITH_CACHES,        /* read leases are returned while caches rely on them */
	BUG_GRANT_AFTER_RETURN,        /* a grant counts although a recall has overtaken it */
	BUG_READ_LEASE_FROM_GRANT,     /* a read lease counts from the arrival of its grant */
	BUG_READ_LEASE_BEHIND,         /* a read lease is used before the state has caught up */
	BUG_SHOWN_FOR_LATER_LEASES,    /* a late proposal spares leases that its proposer got after it had given up */
	BUG_SHOWN_TOO_SHORTLY,         /* a proposal spares leases that outlast its deadline */
	BUG_SUBTREE_NOT_RECALLED,      /* a change deeper in a subtree does not recall the subtree's leases */
	BUG_SUBTREE_BEHIND,            /* a subtree lease is used before the state has caught up */
	BUG_SUBTREE_KEPT,              /* a holder keeps using a subtree lease that it has returned */
	BUG_EXCLUSION_IGNORED,         /* a holder reads an excluded file under the lease */
	BUG_EXCLUDED_FILE_CACHED,      /* caches are not told about an excluded file */
	BUG_EXCLUDED_FILE_CREATED,     /* a put that creates an excluded file counts as overwriting it */
	BUG_EXCLUDED_FROM_EARLIER_LEASES, /* an exclusion also counts for leases that were granted without it */
	BUG_EXCLUSION_ENDS_BEHIND,        /* a file is covered again before the holder has applied its changes */
	BUG_SUSPENSION_IGNORED,           /* a holder uses a lease that its own change has suspended */
	BUG_SUSPENDED_KEY_CACHED,         /* caches are not told about a suspension */
	BUG_SUSPENSION_WITHOUT_PARENT,    /* a change of a directory suspends only that directory's own lease */
	BUG_SUSPENSION_FOR_TREES,         /* the rename of a directory suspends leases instead of recalling them */
	BUG_SUSPENSIONS_NOT_COUNTED,      /* the first of two overlapping changes ends the suspension */
	BUG_RESUMED_BEHIND,               /* after a suspension, the lease covers a view from before the change */
	BUG_RESUMED_IN_DOUBT,             /* leases are used again although the change may still be applied */
	BUG_MARKER_UNGUARDED,             /* a removal relies on a directory's marker that may be gone */
	BUG_COUNT,                        /* of those above. The others are for tests/mount/faulty.c */

	BUG_CACHED_WITHOUT_LEASE,  /* fs/cache/cache.h: rule 1 */
	BUG_CACHED_AFTER_RECALL,   /* rule 2 */
	BUG_ATTRIBUTES_KEPT,       /* rule 3 */
	BUG_NAMES_NOT_DOUBTED,     /* rule 3 */
	BUG_DIRECTORY_NOT_HELD,    /* rule 4 */
	BUG_OWN_NAME_KEPT,         /* rule 5 */
	BUG_REPLAYED_NAME_KEPT,    /* rule 5 */
	BUG_ATTRIBUTES_WITH_NAME,  /* rule 6 */
	BUG_LATE_LISTING_KEPT,     /* rule 6 */
	BUG_BUSY_NAME_KEPT,        /* rule 8 */
	BUG_BUSY_LOOKUP_TRUSTED,   /* rule 8 */
	BUG_SUSPENDED_FILE_KEPT,   /* rule 9 */
	BUG_ONE_LINK_LEASED,       /* a lease on one name of a hard-linked file counts for all its names */
	BUG_READERS_IGNORED,       /* the page cache is shown a new content at once */
	BUG_NEW_SIZE_TRUSTED,      /* the kernel is trusted to take the attributes of a read that has waited */
	BUG_REPLAY_PASSES_READERS, /* the replay drops the pages while they are still read from the old content */
	BUG_EVICTED_NAME_KEPT,     /* fs/cache/cached_names.h: an evicted name stays valid in the kernel */
	BUG_OVERDUE_NAME_KEPT,     /* an overdue name stays valid in the kernel */
	BUG_OPENED_WHILE_LEASED,   /* fs/cache/paged.h: rule 1, at OPEN */
	BUG_LEASED_BESIDE_OTHERS,  /* rule 1, at GETATTR */
	BUG_CACHED_READS_IGNORED,  /* rule 2 */
	BUG_READERS_OUTLAST_SAVE,  /* rule 2 */
	BUG_LEASED_BEFORE_SIZED,   /* rule 3 */

	BUG_DEAD_HELPER_OBEYED,       /* fs/restart/leftovers.h: rule 1 */
	BUG_RESENT_CHANGE_EXECUTED,   /* rule 2 */
	BUG_INCOMPLETE_FILE_RENAMED,  /* a file that lost writes in a crash can replace another one */
	BUG_ATTRIBUTES_OUTLIVE_CRASH, /* the kernel keeps the attributes that a crashed daemon gave it */
	BUG_NAMES_OUTLIVE_CRASH,      /* the same for names */
	BUG_STEPS_LOST_IN_CRASH,      /* queued events are not recovered */
	BUG_MISSED_CHANGES_SKIPPED,   /* a change that the crash has interrupted raises no events */

	/* For tests/sim/feed.c. */
	BUG_FEED_POSITION_OF_HELLO, /* the stream begins where the observer was when it dialled */
	BUG_FEED_TRANSFER_KEPT,     /* an unfinished transfer outlasts its connection */
	BUG_FEED_SHARED_BY_ALL,     /* a piece is shared with observers of other profiles */
	BUG_FEED_OUTDATED_SHARED,   /* the result for a position is kept when the store changes */
	BUG_FEED_EMPTY_SKIPPED,     /* an empty transfer counts as sent while it waits for the heartbeat */
	BUG_FEED_LOOP_ALLOWED,      /* a relay may follow one below it */
	BUG_FEED_AGE_FROM_ARRIVAL,  /* the age in a heartbeat counts from its arrival */
	BUG_FEED_DIALS_IN_TURN,     /* an upstream is dialled only when the one before has failed */
	BUG_FEED_STALE_KEPT,        /* an upstream that is cut off is as good as any */
	BUG_FEED_ZONE_IGNORED,      /* so is one of another zone */
	BUG_FEED_FIRST_LISTED,      /* of equal upstreams, all observers take the first */
	BUG_FEED_LOAD_IGNORED,      /* an upstream that returns gets no observers of its equals */

	/* For tests/sim/stages.c. */
	BUG_STAGES_ANY_CHANGE_ADMITTED,     /* the machines of a stage also install a later change */
	BUG_STAGES_SECOND_CHANGE_CONTINUES, /* a second change takes over the stage of the first */
	BUG_STAGES_OLD_REPORT_COUNTS,       /* a report counts although it is older than the question */
	BUG_STAGES_FAILING_MACHINE_PASSES,  /* a machine that was already failing passes its stage */
	BUG_STAGES_UNFIT_REPLACED,          /* another machine takes the place of one that cannot pass */
	BUG_STAGES_ANY_HOLD_BLOCKS,         /* a hold on another file keeps a machine from passing */
	BUG_STAGES_EXPOSED_FORGOTTEN,       /* each attempt chooses its machines afresh */
	BUG_STAGES_APPROVAL_SKIPPED,        /* nobody is asked if all machines have passed */
	BUG_STAGES_SILENCE_PASSES,          /* a silent machine passes its stage */
	BUG_STAGES_TEST_NOT_REPEATED,       /* the machines are not asked again after the bake time */
	BUG_STAGES_OBSERVER_REVERTS,        /* an observer's report causes a revert */
	BUG_STAGES_OUTAGE_COUNTS,           /* time without a quorum counts toward the deadlines */
	BUG_STAGES_STALE_PLAN_STORED,       /* a decision is stored although the plan has changed since */
	BUG_STAGES_REVERT_UNGUARDED,        /* the same, although the files have changed since */
	/* For tests/sim/sync/, at least one for each promise. */
	BUG_SYNC_KEPT_FORGOTTEN,     /* a local change that was replaced is not reported */
	BUG_SYNC_PACKAGES_PUBLISH,   /* what a package manager changes counts as an edit */
	BUG_SYNC_ACCESS_CONFLICTS,   /* a local change of an access file keeps the cluster's version away */
	BUG_SYNC_TRACES_FORGOTTEN,   /* the state forgets what the templates have rendered to */
	BUG_SYNC_CHANGES_UNCHECKED,  /* a change from the cluster is applied although it fails the check */
	BUG_SYNC_PENDING_UNREPORTED, /* a path with held files is reported as being in sync */
	BUG_SYNC_DELETIONS_HELD,     /* each deletion counts as the loss of all files */
	BUG_SYNC_CHANGE_UNLISTED,    /* a round about several files leaves one of them out */
	BUG_SYNC_FAILED_EDIT_PASSES, /* an edit that fails its test is published if the previous files fail too */
	BUG_SYNC_WIPE_APPLIED,       /* the machines follow when the cluster loses all files of a path */
	BUG_SYNC_EMPTIED_REFILLED,   /* a machine that adds a deliberately emptied directory publishes its own files */
	BUG_SYNC_MODE_NOT_FLUSHED,   /* a directory's new mode is recorded before it is durable */
	BUG_SYNC_OWN_FILES_REPLACED, /* a first sync replaces files that only this machine has, without a yes */
	/* For tests/sim/entries/. */
	BUG_SYNC_TURNS_IGNORED,      /* a check counts although another entry has installed files since it began */
	BUG_SYNC_REVOCATION_DELAYED, /* a revocation waits for its turn */
	BUG_SYNC_REVERTS_IGNORED,    /* a change is installed although it needs another entry's untested change */
};

#ifdef PLANT_BUGS
extern enum bug bug_planted;
#define HAS_BUG(name) (bug_planted == BUG_##name)
#else
#define HAS_BUG(name) false
#endif
