/* SPDX-License-Identifier: Apache-2.0 */
/* The status of this member, for the other members and for its own clients. */
#include "replica/private.h"

#include "base/check.h"
#include "base/proto.h"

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
	    .hears_inquiries = replica->inquiries.heard != NULL,
	    .disk_full = atomic_load(&replica->disk_full),
	    .snapshot_done_bytes = progress.busy ? progress.done_bytes : 0,
	    .snapshot_total_bytes = progress.busy ? progress.total_bytes : 0,
	    .writing = replica_own_writing(replica, arena),
	    .vitals = vitals_pack(replica, arena),
	};
	kv_view_close(view);
	pthread_mutex_lock(&replica->facts_mutex);
	status->n_marks = replica->marks.count;
	status->marks = report_marks_pack(&replica->marks, arena);
	pthread_mutex_unlock(&replica->facts_mutex);
	audit_tell(replica, arena, status);
	return status;
}

void replica_broadcast_status(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, FRAME_HEADER_BYTES + FRAME_BODY_BYTES_MAX);
	Peer__Envelope envelope = {
	    .base = PROTO_BASE(peer__envelope),
	    .cluster = replica->identity.cluster,
	    .from = replica->identity.member,
	    .body_case = PEER__ENVELOPE__BODY_STATUS,
	    .status = replica_own_status(replica, &arena),
	};
	uint64_t *ids = NULL;
	size_t count = replica_members(replica, &arena, &ids);
	for (size_t i = 0; i < count; i++) {
		if (ids[i] == replica->identity.member)
			continue;
		envelope.to = ids[i];
		reports_stamp(replica->reports, ids[i], envelope.status);
		buffer_clear(&frame);
		enum err err = frame_pack(&envelope, &frame);
		check(err == ERR_OK);
		err = transport_send(replica->transport, ids[i], buffer_bytes(&frame));
		(void)err; /* the next status follows within a second */
	}
	transport_flush(replica->transport);
}

void replica_send_status(struct replica *replica)
{
	if (atomic_load(&replica->running) && !replica_is_observer(replica))
		replica_broadcast_status(replica);
}
