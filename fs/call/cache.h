/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Linearizable reads from the kernel's caches.
 *
 * With default_permissions, each step of a walk checks the attributes of the directory before it uses a cached name. So
 * only those need the short life of a read lease (replica_read_lease()). The names and files behind them are cached for
 * long, and are corrected before the kernel gets the directory's attributes again.
 *
 *   attributes of a directory, or of a file that is open or just was      until the lease ends
 *   names of directories                                                  CACHED_NAMES_DIRECTORY_MS
 *   names and attributes of other files                                   CACHED_NAMES_FILE_MS
 *   missing names, hard-linked and busy files, unsaved content            not at all
 *
 * Rules:
 *  1. The kernel may cache only what was read under a lease that still runs.
 *  2. A lease is returned only after the kernel has dropped the attributes that end with it.
 *  3. Before a view shows a change, the kernel has dropped the attributes of its files, and its names are doubted.
 *  4. The attributes of a directory wait until its doubted names are confirmed, or have expired in the kernel.
 *  5. A name expires before this kernel removes or renames it, for a program or for the replay. The kernel does that
 *     only when the caller wakes, which can be after other nodes have shown the change.
 *  6. Attributes come only with GETATTR. Dropping them makes the kernel ignore answers that are under way, but not the
 *     first LOOKUP of an object (Linux: attr_version in fuse_change_attributes()).
 *  7. After an ignored answer, the kernel checks the permissions that it had before. So attributes are cached, and
 *     later dropped, only if it has the present ones.
 *  8. Before a lease that excludes a busy file is used, the file's name begins to expire and its attributes are
 *     dropped. Having passed the directory then proves nothing about that file, so its LOOKUP needs its own barrier.
 *  9. Before this node proposes a change that recalls none of its leases, the kernel has dropped the leased attributes
 *     of the changed objects and of their directories. It gets none of them to cache until the change is applied.
 * 10. If another node has moved a directory to a new parent, the attributes of that parent wait until the replay has
 *     repeated the move. Otherwise a lookup would make the kernel move the directory itself, which fails with ESTALE
 *     if the old parent is locked or any rename between directories is running (Linux: __d_unalias()).
 *
 * A call that finds the attributes of a directory in the kernel is right, because nothing that changes the directory is
 * committed until they are dropped. Any other call asks for them, and waits for a barrier and for rule 4.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "store/kv.h"

struct call;
struct fs;
struct node;
struct object;
struct stage;

enum {
	/* A file that was opened in this time gets attributes as an open one does: it is likely to be opened again. */
	CACHE_OPENED_MS = 1000,
	/* In a directory that this machine has changed in this time, names of files are not cached. The program is
	 * likely to remove or rename them next, and would have to wait until they have expired. */
	CACHE_CHANGED_MS = 200,
	/* A request that has waited so long where the helper is stuck gets ESTALE: its caller may hold the lock that
	 * the helper waits for. The kernel then releases it, and repeats the call. Others wait for the read timeout. */
	CACHE_HELD_MS = 1500,
	/* The limit for rule 10, which the next cache_review() enforces. The request may come from a program that has
	 * locked the new parent. Then the helper cannot move anything into it until the request is answered. */
	CACHE_ARRIVAL_MS = 300,
	/* When a request reaches that limit, rule 10 is switched off for this long, in all directories. The replay has
	 * a single queue, so each such request delays all later events, and a few programs could keep it far behind. */
	CACHE_ARRIVAL_PAUSE_MS = 30 * 1000,
	CACHE_OPENERS = 256,
	CACHE_EXCLUDED_SLOTS = 8192, /* see cache_was_excluded() */
};

/* The lease that may cover a call's first node. */
struct cache_cover {
	struct bytes key;     /* empty: nothing; in the call's arena */
	uint64_t index;       /* of the view that showed the node there */
	uint64_t permissions; /* cache_permissions() in that view */
};

/* For a kernel that reads through its page cache: see fs/stage/paged.h. Both are called with the cache's mutex held. */
struct cache_readers {
	bool (*lease)(struct call *call, uint64_t until_ns);
	void (*end_lease)(struct stage *stage);
};

struct cache;
struct cache *cache_new(struct fs *fs, struct cache_readers readers);
enum err cache_start(struct cache *cache) MUST_USE;
/* Makes the kernel forget everything, for a daemon that follows. False: it has not finished by this time; call it
 * again. If the helper is slow or stuck, cache_review() ends the names within about a minute. */
bool cache_empty(struct cache *cache, uint64_t until_ns);
/* Call it while the session is still served. */
void cache_stop(struct cache *cache);
/* Answers the requests that still wait. Call it after cache_stop(), and again when the replica has stopped. */
void cache_give_up(struct cache *cache);
void cache_free(struct cache *cache);
/* For the background thread. */
void cache_review(struct cache *cache);
/* As replica_cache.recalled. */
void cache_recalled(void *cache);
/* As replica_cache.excluded. */
void cache_excluded(void *cache, struct bytes key);
/* As replica_cache.suspended. */
void cache_suspended(void *cache, struct bytes key);
/* As in expirer_options. */
void cache_expiry_begins(void *fs, uint64_t directory);
/* Continues the held calls that wait no more. */
void cache_continue(void *fs);

/* ---- on the apply role, before the table of nodes follows ---- */

void cache_follow(struct cache *cache, const struct kv_change *change);
void cache_follow_replaced(struct cache *cache, int64_t revision);

/* ---- in handlers ---- */

/* A hash of the mode, the owner and the access control lists. Never 0. */
uint64_t cache_permissions(const struct object *object);
/* Fills in call->cover. True: a lease covers the call, so it needs no barrier. */
bool cache_covers(struct call *call);
/* True: leases cover the record of this file in the view, at all its names. */
bool cache_covers_file(struct call *call, struct kv_view *view, struct node *node);
/* False: no lease has ever excluded this key. A wrong true costs a barrier, and only where there is no lease. */
bool cache_was_excluded(struct cache *cache, struct bytes key);
/* For the answer to a LOOKUP that has set call->found: for how many seconds the kernel may cache the name. */
double cache_name_s(struct call *call);
/* Holds the call while `waits` is true, which may take only leaves. False: it is not. */
bool cache_hold(struct call *call, bool (*waits)(struct call *call), void (*then)(struct call *call));
void cache_look_again(struct call *call);
/* A directory's GETATTR must wait while the kernel has outdated names in it (rule 4), or while a directory has yet to
 * be moved into it (rule 10). Returns true if the call now waits; it is run again when the wait ends. */
bool cache_holds(struct call *call, struct kv_view *view);
enum cache_file { CACHE_DIRECTORY, CACHE_FILE_CLOSED, CACHE_FILE_OPEN, CACHE_FILE_UNSAVED };
/* Answers GETATTR. */
void cache_reply_attr(struct call *call, const struct stat *stat, enum cache_file file);
/* Call it after the file has got its handle, and before the kernel gets the answer. Does not wait. Thread 0 is none. */
void cache_opened(struct cache *cache, struct node *node, int32_t thread);
/* Makes the kernel drop the file's leased attributes, if it reads through its page cache. Does not wait. */
void cache_drop_paged(struct cache *cache, struct node *node);
/* Rule 5, for the names of a parked call. Then runs the call. */
void cache_run_removal(struct call *call);
