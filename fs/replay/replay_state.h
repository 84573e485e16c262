/* SPDX-License-Identifier: Apache-2.0 */
/* The replay's own state; only for replay*.c. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/arena.h"
#include "base/histogram.h"
#include "base/map.h"
#include "fs/helper/helper.h"
#include "base/thread.h"
#include "fs/replay/replay.h"
#include "fs/replay/step_queue.h"

/* Ids of phantoms: between the store's own ids (a counter) and those of KV_ID_OWN. */
#define PHANTOM_ID_FIRST (UINT64_C(1) << 62)

struct prepared;
struct replacement;

struct replay_counts {
	uint64_t replayed, coalesced, dropped, failed, repeated, helper_starts;
};

struct replay_losses {
	_Atomic uint64_t last_ms;             /* When an event was last lost, on the steady clock, or 0. */
	uint64_t period_end_ms, period_count; /* These limit the lines in the log. */
	struct ledger_entry entry;
};

#define REPLAY_NO_HELPER "the helper process is not running"

struct replay {
	struct replay_options options;
	char *root;                 /* the key of the root directory */
	pthread_mutex_t stop_mutex; /* held while the replay ends */
	struct thread thread;
	struct helper_process helper; /* for the notify role; all threads read its pid */
	uint64_t refused_ns; /* for the notify role: when the log last said that the helper is refused something */
	uint64_t retry_ns;   /* for the notify role: when to start another helper; UINT64_MAX: one runs, or none can */
	_Atomic bool lacks_helper;  /* the last helper has failed */
	_Atomic bool lacks_handles; /* see helper_is_denied_handles(): the helper is given paths instead */
	_Atomic bool is_refused;    /* the last step failed because of a sandbox or a read-only filesystem */
	_Atomic uint64_t busy_ms;   /* when `pending` last rose from 0, on the steady clock */
	_Atomic size_t pending;     /* steps that wait or run */
	_Atomic uint64_t unseen;    /* changes that were not repeated */
	struct histogram delays;    /* from the making of a step to its end */
	_Atomic uint64_t phantoms;  /* number of phantoms that got an id */
	_Atomic uint64_t unlinking; /* The file of replay_is_unlinking(), or 0. */
	_Atomic uint64_t unlinking_until_ms;
	_Atomic bool is_on_detour; /* The helper has looked up a detour: see route.h. */
	bool is_interrupted;       /* For the notify role: a stop has cut the running step short. */

	pthread_mutex_t mutex; /* a leaf; protects the members up to the blank line */
	pthread_cond_t wake;
	bool is_stopping;
	bool is_idle; /* no step runs, and none will */
	pthread_cond_t idle;
	bool is_off;       /* there is no helper: new steps are dropped */
	bool all_stale;    /* make the kernel forget everything that it cached */
	bool is_collapsed; /* the queue was full, and is not empty yet */
	bool root_seen;    /* the helper asked this mount for its root */
	struct map stale;  /* ids of nodes whose attributes the kernel must ask for again */
	struct step_queue queue;
	struct step *running; /* the step that the helper runs; its requests are answered from it */
	bool is_requested;    /* the request that makes the change has come */
	struct replay_counts counts;
	struct replay_losses losses;

	struct prepared *prepared;  /* by the apply role, between replay_changing() and replay_changed() */
	struct arena prepared_keys; /* those that the change does not have */
	int64_t prepared_revision;
	struct replacement *replacement; /* the same between replay_replacing() and replay_replaced() */
};

enum {
	REPLAY_STALE_MAX = 65536, /* with more nodes to invalidate, all are invalidated */
};

/* A phantom is a substitute for an object that is gone and was never known, or that must not be touched: only its type
 * matters. */
struct step_object replay_phantom_new(struct replay *replay, bool is_directory);
/* Creates a phantom (step.h) that serves as the parent directory of a step whose real parent is gone. The caller must
 * unpin the node. */
struct node *replay_phantom_directory(struct replay *replay);
/* Counts the step in `counter`, which is one of replay->counts, and logs its paths. Call it without the mutex. */
void replay_report_loss(struct replay *replay, const struct step *step, uint64_t *counter, const char *reason);
/* Call it with the mutex held, or before the replay starts. */
void replay_set_lost_ms(struct replay *replay, uint64_t lost_ms);
/* The node of a directory that the view has, pinned. It is made if necessary, because the kernel may hold an object
 * below a directory without holding the directory. NULL: there is no such directory. */
struct node *replay_bind_directory(struct replay *replay, struct kv_view *view, struct bytes prefix);
/* True: the kernel holds the node, and somebody may see a change there. The node may be NULL. */
bool replay_is_seen(struct replay *replay, struct node *node);
/* The same if the node is moved or removed. A directory may be somebody's working directory, or have a mount in it. */
bool replay_is_seen_moving(struct replay *replay, struct node *node);
/* Takes the step. */
void replay_queue(struct replay *replay, struct step *step);
/* Call it with the mutex held, after each change of the queue. */
void replay_count_pending(struct replay *replay);
/* If the step renames objects: sets their node_cached.moved_ns. */
void step_set_moved(const struct step *step, uint64_t moved_ns);
struct step *step_make(void); /* an empty one; freed with step_free() */
/* Tells the watchers of a directory's parent that another directory has taken its name. `step` is a HELPER_ATTR step
 * for the directory, and is taken. */
void replay_queue_swap(struct replay *replay, struct step *step);
/* Turns a step that creates an object into one that renames it from a temporary name onto its real name. `replaced` is
 * the object that had the name before, and its pin is taken. */
void step_make_replacement(struct replay *replay, struct step *step, struct step_object replaced);
/* If the step moves a directory that has a node to another parent, counts it in that parent's node_cached.arrivals
 * until the step is freed. See rule 10 in fs/cache/cache.h. */
void step_count_arrivals(struct step *step);
/* Writes a queued step into the ledger, where it stays until it is freed. */
void step_record(struct replay *replay, struct step *step);
void step_free(struct replay *replay, struct step *step);
/* Frees a list of steps. */
void step_free_all(struct replay *replay, struct step *first);
