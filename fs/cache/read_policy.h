/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what a request must wait for, and what the kernel may cache of its answer. The decision is a pure function of
 * the read mode, the read lease and the kind of request; read_policy.c has the table.
 *
 * A request "waits for the leader" by passing the read barrier (replica_barrier()). After the barrier, this machine's
 * store contains every change that was acknowledged anywhere before the request began. A follower asks the leader for
 * its commit index, and applies the log up to there. The leader passes immediately as long as it knows that it still
 * leads. The barrier also brings a read lease, which lets later requests skip it (fs/cache/cache.h).
 *
 * The daemon's own reads of the mount never wait, whatever the table says (fs/state/own.h).
 */
#pragma once

#include "fs/options.h"

enum request_kind {
	/* GETATTR, the start of a directory listing, extended attributes, and a read(2) unless it continues in the
	 * content that its open file began with (fs/cache/reader.h). */
	REQUEST_READ,
	/* LOOKUP, and OPEN for reading. In the same system call, the kernel has checked the permissions of the
	 * directory or file, often by sending GETATTR. The LOOKUP of a hard-linked or busy file also needs a lease on
	 * the file itself, or else a barrier of its own. */
	REQUEST_READ_AFTER_GETATTR,
	/* GETATTR of the mount's root, through which every path into `.etcfs/` leads. */
	REQUEST_READ_ROOT,
	/* OPEN for writing, and CREATE. They should fail without a quorum, because the file could not be saved.
	 * With --reads=local, WRITE is treated the same while no leader is known. */
	REQUEST_OPEN_FOR_WRITE,
	/* A change of the store. It is proposed without waiting, because its guards are checked when it is applied. The
	 * wait applies only before the change is refused, so that the refusal does not come from a stale state. */
	REQUEST_CHANGE,
	/* Relies on an earlier request, or uses only unsaved data: READLINK, an ACL, WRITE, a page fault, and the
	 * rest of a file or listing. */
	REQUEST_NO_BARRIER,
	REQUEST_KINDS,
};

enum request_lease {
	REQUEST_UNLEASED,
	REQUEST_LEASED, /* A read lease covers everything that the request reads. */
};

enum read_wait {
	WAIT_NONE,
	WAIT_UNLESS_SERVING, /* Pass the barrier only if this machine has no usable state (replica_serves()). */
	WAIT_UNLESS_GETATTR, /* Pass the barrier, unless the thread's GETATTR of the same inode has just passed it. */
	WAIT_BARRIER,
};

/* How long the wait may take, and what happens then. A barrier that only waits for this machine to apply entries that
 * it already has does not time out. */
enum read_timeout {
	TIMEOUT_READ,  /* After --read-timeout, the request fails with EIO. */
	TIMEOUT_WRITE, /* After --write-timeout, the request fails with EROFS. */
	TIMEOUT_ROOT,  /* After half a second, the request is answered from this machine's state. */
};

/* For how long the kernel may cache the dentry and attributes in the answer. */
enum read_caching {
	KEEP_NOTHING,
	KEEP_LEASED,        /* As long as the rules in fs/cache/cache.h allow. */
	KEEP_UNTIL_CHANGED, /* Until the replay of a remote change corrects them. */
};

/* What happens during an outage (fs/state/outage.h). Unless it is ignored, the start of an outage also takes the place
 * of --read-timeout. */
enum read_outage {
	OUTAGE_IGNORED,
	/* The request is answered from this machine's state. It has no lease, so nothing is cached. Whatever may have
	 * expired meanwhile still fails with EIO: files with a time to live, and reads through a locked descriptor. */
	OUTAGE_LAST_STATE,
	/* The request fails with EROFS. A file that is already open keeps buffering its writes, and only its commit can
	 * fail. If single writes were refused, the others could be saved with a gap after the outage. */
	OUTAGE_READ_ONLY,
};

struct read_rule {
	enum read_wait wait;
	enum read_timeout timeout;
	enum read_caching caching;
	enum read_outage outage;
};

struct read_rule read_policy(enum fs_reads mode, enum request_lease lease, enum request_kind kind);
