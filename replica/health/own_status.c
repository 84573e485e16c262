/* SPDX-License-Identifier: Apache-2.0 */
/* The status of this member, for the other members and for its own clients. */
#include "replica/health/health.h"
#include "replica/repair/repair.h"
#include "replica/upstream/upstream.h"

#include "base/proto.h"

/* One is enough: another member either passes it on, or does not hear that voter either, and warns in both cases. */
static uint64_t replica_unheard_voter(struct replica *replica, struct arena *arena)
{
	uint64_t *voters, self = replica->identity.member;
	size_t count = replica_is_voter(replica, self) ? replica_voters(replica, arena, &voters) : 0;
	for (size_t at = 0; at < count; at++) {
		struct report report;
		if (voters[at] != self &&
		    !(reports_find(replica->reports, voters[at], &report) && report_is_fresh(&report)))
			return voters[at];
	}
	return 0;
}

Peer__Status *replica_own_status(struct replica *replica, struct arena *arena)
{
	const struct loop_published *shown = &replica->shown;
	const struct snapshots_progress progress = snapshots_progress(replica->snapshots);
	struct kv_stats stats = {0};
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	enum err err = kv_stats(view, &stats);
	(void)err; /* logged; the numbers stay 0 */
	Peer__Status *status = arena_take(arena, sizeof *status);
	*status = (Peer__Status){
	    .base = PROTO_BASE(peer__status),
	    .store_bytes = stats.disk_bytes,
	    .keys = (uint64_t)stats.keys,
	    .memory_bytes = stats.memory_bytes,
	    .applied = kv_view_index(view),
	    .revision = kv_view_revision(view),
	    .role = (uint32_t)atomic_load(&shown->role),
	    .term = atomic_load(&shown->term),
	    .commit = atomic_load(&shown->commit),
	    .first_index = atomic_load(&shown->first_index),
	    .last_index = atomic_load(&shown->last_index),
	    .leader = atomic_load(&shown->leader),
	    .log_bytes = raftlog_disk_bytes(replica->log),
	    .started_ns = replica->started_ns,
	    .version = (char *)replica->options.version,
	    .knows = replica_knows(replica),
	    .disk_full = atomic_load(&replica->disk_full),
	    .is_stopping = atomic_load(&replica->is_stopping),
	    .unheard_voter = replica_unheard_voter(replica, arena),
	    .snapshot_done_bytes = progress.busy ? progress.done_bytes : 0,
	    .snapshot_total_bytes = progress.busy ? progress.total_bytes : 0,
	    .writing = replica_own_writing(replica, arena),
	    .vitals = vitals_pack(replica, arena),
	    .census = counting_pack(replica, arena),
	};
	kv_view_close(view);
	pthread_mutex_lock(&replica->facts_mutex);
	status->n_marks = replica->repair->marks.count;
	status->marks = report_marks_pack(&replica->repair->marks, arena);
	pthread_mutex_unlock(&replica->facts_mutex);
	audit_tell(replica, arena, status);
	return status;
}

/* A learner that hears no voter yet subscribes to all, so that it knows the other learners as soon as the voters. */
static void status_broadcast(struct replica *replica, Peer__Status *status, struct arena *arena)
{
	const struct raft_config config = replica_config(replica, arena);
	uint64_t self = replica->identity.member, forwarder = replica_forwarder(replica);
	for (size_t i = 0; i < config.count; i++) {
		uint64_t member = config.members[i].id;
		bool needs_link = topology_is_voter(&config, self) || topology_is_voter(&config, member);
		if (member == self || !(needs_link || transport_reaches(replica->transport, member)))
			continue;
		status->wants_digests = topology_is_learner(&config, self) && (forwarder == member || forwarder == 0);
		reports_stamp(replica->reports, member, status);
		Peer__Envelope envelope = {.body_case = PEER__ENVELOPE__BODY_STATUS, .status = status};
		enum err err = replica_send(replica, member, &envelope);
		(void)err; /* the next status follows within a second */
	}
	transport_flush(replica->transport);
}

void replica_broadcast_status(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	status_broadcast(replica, replica_own_status(replica, &arena), &arena);
}

void member_send_status(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	Peer__Status *status = replica_own_status(replica, &arena);
	status->is_urgent = true;
	status_broadcast(replica, status, &arena);
}

void replica_heard_status(struct replica *replica, uint64_t member, const Peer__Status *status)
{
	reports_heard(replica->reports, member, status, atomic_load(&replica->shown.commit));
	if (!replica_is_fellow_learner(replica, member)) /* no digest would say that it is silent */
		reports_end_validity(replica->reports, member);
	if (atomic_load(&replica->reporting->vitals.awaits_clock) && replica_is_voter(replica, member))
		replica_keeper_wake(replica);
	audit_heard(replica, member, status);
	replica_heard_writing(replica, member, status->writing);
	replica_forward_status(replica, member, status);
}
