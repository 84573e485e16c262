/* SPDX-License-Identifier: Apache-2.0 */
/*
 * With --reads=available: whether this machine is in an outage, during which the mount serves its last state.
 *
 * An outage begins when read barriers have failed for a while (outage_timer.h), whether for lack of a quorum or because
 * the disk is full. It ends as soon as any barrier passes. Requests start no barriers during an outage, so a probe
 * keeps one waiting. The probe also finds an outage while no program reads, so that a later reader need not wait.
 *
 * fs/cache/read_policy.h says what an outage means for each request. In the other read modes, there never is one.
 * ON_ANY_THREAD
 */
#pragma once

#include "fs/options.h"
#include "replica/replica.h"

/* Both arguments are lent until outage_free(), which must follow replica_stop(). */
struct outage *outage_new(const struct fs_options *options, struct replica *replica);
void outage_free(struct outage *outage);
/* The background thread calls this at every tick. */
void outage_review(struct outage *outage);

/* False in the other read modes, and if the machine has no state that it may show (replica_has_last_state()). */
bool outage_is_possible(struct outage *outage);
bool outage_is_active(struct outage *outage);
/* The deadline for the barrier of a request that began at this time. Report its result with outage_note_barrier(). */
uint64_t outage_deadline_ns(struct outage *outage, uint64_t begun_ns);
void outage_note_barrier(struct outage *outage, enum err err);

/* For replica_add_status() and replica_add_metrics(). */
void outage_add_status(void *outage, struct arena *arena, struct replica_status *status);
enum err outage_metrics(void *outage, struct buffer *buffer);
