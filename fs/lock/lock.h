/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This mount's part of the locks that its processes hold or request. The store says who has which lock (lock_record.h).
 * This table says which owners still exist, which request may change this node's record of an object, and whether the
 * lease of the records is still valid.
 *
 * A request, with its call:
 *
 *     OUTSIDE ──> QUEUED ──> TURN ──> OUTSIDE    the turn: one request at a time reads and changes the record
 *                   ^          │
 *                   └─ PARKED <┘                 it waits in the store until something changes there
 *
 * When a lease ends, its locks are lost. Each owner that held one is marked, and gets an error from its next call on
 * that open file. The lease of a daemon that has crashed is left to expire, because its holders may still be running.
 *
 * There is one mutex, a leaf. Calls continue without it.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "base/map.h"
#include "fs/call/call.h"
#include "store/object/lock_set.h"

enum lock_action {
	LOCK_ACQUIRE,
	LOCK_RELEASE, /* releases a range */
	LOCK_UNDO,    /* the lock was taken, but the caller got EINTR */
	LOCK_CLEAN,   /* removes locks without an owner from the record */
};

/* The owner or handle that is closed, together with its locks. */
enum lock_closing { LOCK_STAYS_OPEN, LOCK_OWNER_CLOSES, LOCK_HANDLE_CLOSES };

enum lock_request_state { LOCK_OUTSIDE, LOCK_QUEUED, LOCK_TURN, LOCK_PARKED };

struct lock_request {
	TAILQ_ENTRY(lock_request) next; /* of the same place */
	struct call *call;
	struct lock_place *place;
	enum lock_request_state state;
	enum lock_action action;
	struct lock lock; /* the requested one; owner.lease once it is known; `wait` is the request's number */
	uint64_t handle;  /* its number */
	enum lock_closing closing;
	bool reports_save;        /* the caller gets an error if something was not saved */
	bool blocks;              /* may wait */
	bool is_deadlock_checked; /* has looked for a deadlock */
	bool is_fresh;            /* the state is new enough for a refusal */
	bool has_passed_log;      /* has waited for the releases that were in the log */
	bool grants, has_after;   /* of the proposal: it grants the lock; the owner has one afterwards */
	bool granted, done;
	struct lock_set before;       /* the locks of this node when it was granted */
	uint64_t begun_ns;            /* steady clock */
	uint64_t short_wait_until_ns; /* steady clock: end of a wait without an entry in the store; 0: none */
	uint64_t deadline_ns;         /* steady clock: end of all waiting; 0: no limit */
	int error;                    /* the error that ends the request */
	int save_error;               /* of the commit before the request */
};

/* An owner that holds a lock on the object, or held one until the lease ended. */
struct lock_holder {
	LIST_ENTRY(lock_holder) next;
	struct lock_owner owner; /* except the lease */
	uint64_t handle;         /* of its last lock request */
	int32_t pid;
	bool lost;
	struct ledger_entry entry;
};

struct lock_place {
	uint64_t object;
	TAILQ_HEAD(, lock_request) requests;
	struct lock_request *turn; /* NULL: none */
	LIST_HEAD(, lock_holder) holders;
	bool woken; /* something has changed, and a request waits: see lock_table_turn() */
};

struct lock_table {
	struct fs *fs;
	pthread_mutex_t mutex; /* protects all below */
	struct map places;     /* by object */
	uint64_t numbers;      /* given to requests so far */
	bool stopped, wakes;   /* wakes: wake the background thread once the mutex is free */
	bool has_short_wait;   /* a request is parked whose time ends soon */
	/* lock_lease.c */
	int64_t lease;           /* 0: none */
	uint64_t valid_until_ns; /* steady clock: until then, no other node can have got the locks of this lease */
	uint64_t asked_ns;       /* when the newest answer was requested */
	bool asking;             /* a request is under way */
	uint64_t asking_ns;      /* since when */
	int64_t granting;        /* the lease that is being granted */
	struct call *waiters;    /* for an answer */
	atomic_size_t holders;   /* of all places */
	/* A program may have been told that its lock is safe until this time of the steady clock. */
	_Atomic uint64_t promised_until_ns;
};

struct lock_table *lock_table_new(struct fs *fs);
void lock_table_free(struct lock_table *table);
/* Ends all requests that wait, and from now on every new one. */
void lock_table_stop(struct lock_table *table);
/* The number of calls that wait for another owner's lock, possibly for long. */
size_t lock_table_parked(struct lock_table *table);

/* ---- requests ---- */

void lock_request_begin(struct lock_table *table, struct lock_request *request, uint64_t object);
void lock_request_end(struct lock_table *table, struct lock_request *request);
/* True: the request has waited for as long as the kernel allows. */
bool lock_request_is_overdue(const struct lock_request *request);
/* False: another request has the turn. The call continues when it gets the turn. */
bool lock_turn_take(struct lock_table *table, struct lock_request *request);
void lock_turn_release(struct lock_table *table, struct lock_request *request);
bool lock_table_is_stopped(struct lock_table *table);
/* Gives the turn back, and waits until nothing blocks the lock any more, or until the wait ends. False: the call was
 * canceled, or the table has stopped. */
bool lock_park(struct lock_table *table, struct lock_request *request);
/* The call was canceled: if it was parked, it is queued now. */
void lock_unpark(struct lock_table *table, struct lock_request *request);

/* Makes the place of an object that has none. The mutex is held. */
struct lock_place *lock_place_new_locked(struct lock_table *table, uint64_t object);
/* Frees the place if it has no requests and no holders. The mutex is held. */
void lock_place_free_unused_locked(struct lock_table *table, struct lock_place *place);

/* On the apply role, for every change: wakes the requests for the locks that it touched. */
void lock_table_changed(struct lock_table *table, const struct kv_change *change);
void lock_table_replaced(struct lock_table *table, struct kv_view *view);
/* On the background thread, several times a second and when it was woken: lets requests continue, and renews the lease.
 * Returns the result of lock_lease_turn(). */
int64_t lock_table_turn(struct lock_table *table);
/* True: the next turn should come soon. */
bool lock_table_has_short_wait(struct lock_table *table);

/* ---- holders ---- */

/* After a change of the record: notes whether the request's owner holds a lock from now on. */
void lock_holder_update(struct lock_table *table, const struct lock_request *request);
/* The locks of an object in a view, without locks of this node whose owner no longer exists. */
struct lock_state {
	struct lock_set all, own;
	int64_t own_revision;  /* mod_revision of this node's record; 0: it has none */
	struct bytes own_path; /* the path in that record */
	bool is_clean;         /* the record has no other locks than `own` */
};
/* `request` (may be NULL) has the turn. ERR_CORRUPT, ERR_FORMAT_NEWER, ERR_IO. */
enum err lock_state_read(struct lock_table *table, struct kv_view *view, uint64_t object,
                         const struct lock_request *request, struct arena *arena, struct lock_state *ret_state);
/* The owner, or all owners that locked through the handle, are gone. True: one of them had lost its lock. */
bool lock_holder_remove(struct lock_table *table, uint64_t object, const struct lock_request *request);

/* Brings the holder's record in the ledger up to date. The mutex is held. */
void lock_holder_record_locked(struct lock_table *table, struct lock_holder *holder);

/* A holder that lost its lock in a crash: see fs/restart/broken.h. */
struct lock_broken {
	uint64_t object, handle;
	int32_t pid;
};
void lock_holder_add_broken(struct lock_table *table, const struct lock_broken *broken);
/* Lists them in the arena, and returns their number. */
size_t lock_holders_broken(struct lock_table *table, struct arena *arena, struct lock_broken **ret_holders);
/* Notes which process has the holder's file open now. If the pid is 0, the holder is removed. */
void lock_holder_review_broken(struct lock_table *table, const struct lock_broken *broken);

enum lock_status { LOCK_NONE, LOCK_HELD, LOCK_LOST };
enum lock_status lock_status_of_owner(struct lock_table *table, uint64_t object, const struct lock_owner *owner);
/* For the locks taken through this handle; 0: for all of this node. LOST while one of the owners has not found out. */
enum lock_status lock_status_of_handle(struct lock_table *table, uint64_t object, uint64_t handle);
/* The lease of this node's locks on the file; 0: it has none. */
int64_t lock_fence_of(struct fs *fs, struct node *node);
/* Content staged under a lock may be saved only while the lock is held: adds that guard. GO, LOST, UNREADABLE. */
[[nodiscard]] enum verdict lock_guard(struct fs *fs, struct kv_view *view, uint64_t object, int64_t fence,
                                      struct plan *plan);

/* ---- lock_lease.c ---- */

/* The lease, if the answer to a request after since_ns proves that it is valid. 0: the call's `resume` continues, with
 * an errno, or with 0 to ask again. */
int64_t lock_lease_get(struct lock_table *table, struct call *call, uint64_t since_ns);
/* How long an answer is valid, counted from its request. */
uint64_t lock_lease_valid_ns(const struct lock_table *table);
/* The last known lease, without a request; 0: none. */
int64_t lock_lease_now(struct lock_table *table);
/* The lease has ended, or never existed. */
void lock_lease_ended(struct lock_table *table, int64_t lease);
/* Marks all locks of the lease as lost. The mutex is held. Returns the number of holders that lost one, and the list in
 * the arena. */
struct lock_loss {
	uint64_t object;
	int32_t pid;
};
size_t lock_lose_all_locked(struct lock_table *table, struct arena *arena, struct lock_loss **ret_losses);
/* Renews the lease while there are holders or requests. Returns the lease if it does so now: then call
 * lock_call_sweep(). Otherwise 0. */
int64_t lock_lease_turn(struct lock_table *table, uint64_t now_ns);
/* Notes that a holder relies on the lease for lock_lease_valid_ns() from now. */
void lock_lease_promise(struct lock_table *table);
/* Releases all locks at once, within a bounded time. If a holder still relies on the lease, it is left to expire. */
void lock_lease_revoke(struct lock_table *table);
