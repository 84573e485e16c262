/* SPDX-License-Identifier: Apache-2.0 */
/* The inner parts of the store, for the files of store/. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "store/mvcc/batch.h"
#include "store/mvcc/keeper.h"
#include "store/mvcc/view.h"
#include "store/store.h"
#include "store/txn/session.h"

enum { OBSERVERS_MAX = 16 };  /* a member with every option has nine */
#define STORE_REFILL "refill" /* the directory of a database that store/mirror.c is filling */

struct store {
	struct kv kv;
	struct database_memory memory;
	char *directory;
	unsigned version_max, version_first; /* enum kv_cluster_version */
	bool (*give_up)(void *argument);
	void *give_up_argument;
	struct kv_observer observers[OBSERVERS_MAX];
	size_t observer_count;
	/* Only for the apply role. */
	struct batch batch;
	struct kv_change *changes; /* of the batch, for the observers */
	size_t change_count, change_capacity;
	struct kv_lease_event *lease_events; /* the same for leases */
	size_t lease_event_count, lease_event_capacity;
	struct arena *results; /* of the current entry; NULL: nobody wants its result */
	bool write_next;       /* write the pending changes before the next entry, which may read them */
	struct sessions sessions;
	/* Published for all threads. */
	_Atomic uint64_t applied, applied_term;
	struct keeper keeper;
};

/* Freed with kv_result_free(). */
struct kv_result *result_of_outcome(const struct row_outcome *outcome);

/* For the observers of the next write. Its bytes are in the arena of the batch. */
void store_keep_change(struct store *store, const struct kv_change *change);
/* Writes the pending changes, makes them visible, and calls the observers. ON_APPLY_THREAD */
void store_write(struct store *store);
/* ERR_FORMAT_NEWER: this member does not know the version. ERR_CORRUPT. */
enum err store_state_decode(const struct store *store, struct bytes row, struct state *ret_state);
/* Publishes the state of this database, and continues the batch from there. Takes the reference. */
enum err store_stand_on(struct store *store, struct database *database);
