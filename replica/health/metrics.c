/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's counters in the text format of Prometheus. A counter with the same meaning as one of etcd's has etcd's
 * name, so etcd's dashboards and alerts work. Other names begin with etcfs_.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/metric.h"
#include "replica/health/member_metrics.h"
#include "replica/health/health.h"
#include "replica/upstream/upstream.h"

enum { METRICS_LINE_BYTES_MAX = 512 };

static enum err metrics_identity(struct replica *replica, struct buffer *buffer)
{
	char text[METRICS_LINE_BYTES_MAX];
	int size = snprintf(text, sizeof text,
	                    "# HELP etcd_server_id Id of this member.\n# TYPE etcd_server_id gauge\n"
	                    "etcd_server_id{server_id=\"%" PRIx64 "\"} 1\n",
	                    replica->identity.member);
	return buffer_append(buffer, bytes_of(text, (size_t)size));
}

static enum err metrics_of_raft(struct replica *replica, const Peer__Status *own, struct buffer *buffer)
{
	uint64_t leader = atomic_load(&replica->shown.leader), self = replica->identity.member;
	const struct metric metrics[] = {
	    {"etcd_server_has_leader", "gauge", "Whether a leader is known.", leader != 0},
	    {"etcd_server_is_leader", "gauge", "Whether this member is the leader.", leader == self},
	    {"etcd_server_is_learner", "gauge", "Whether this member has no vote.", !replica_is_voter(replica, self)},
	    {"etcd_server_leader_changes_seen_total", "counter", "Leader changes seen.",
	     atomic_load(&replica->shown.leader_changes)},
	    {"etcd_server_proposals_committed_total", "gauge", "Index of the last committed entry.", own->commit},
	    {"etcd_server_proposals_applied_total", "gauge", "Index of the last entry applied on this member.",
	     own->applied},
	    {"etcd_server_proposals_pending", "gauge", "Proposals from this member that are waiting for a result.",
	     pending_count(replica->pending)},
	    {"etcd_server_proposals_failed_total", "counter", "Proposals from this member that timed out.",
	     pending_failed(replica->pending)},
	    {"etcd_server_snapshot_apply_in_progress_total", "gauge", "Whether this member is fetching a snapshot.",
	     own->snapshot_total_bytes != 0},
	    {"etcfs_raft_term", "gauge", "Term.", own->term},
	    {"etcfs_raft_log_first_index", "gauge", "First index of the log.", own->first_index},
	    {"etcfs_raft_log_last_index", "gauge", "Last index of the log.", own->last_index},
	    {"etcfs_raft_log_bytes", "gauge", "Bytes of the log on disk.", own->log_bytes},
	    {"etcfs_reads_waiting", "gauge", "Waiting read barriers.", barriers_count(replica->barriers)},
	    {"etcfs_state_differs", "gauge", "Whether the state differs from the others'.",
	     atomic_load(&replica->differs)},
	};
	return metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
}

static enum err metrics_of_store(struct replica *replica, struct buffer *buffer)
{
	struct kv_stats stats = {0};
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	int64_t revision = kv_view_revision(view), compacted = kv_view_etcd_compacted(view);
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	if (err != ERR_OK)
		return err;
	const struct metric metrics[] = {
	    {"etcd_debugging_mvcc_keys_total", "gauge", "Live keys.", (uint64_t)stats.keys},
	    {"etcfs_cluster_version", "gauge", "The cluster version, which all members support.",
	     replica_version_shown(replica)},
	    {"etcfs_known_version", "gauge", "Newest cluster version that this member supports.",
	     replica_knows(replica)},
	    {"etcd_debugging_mvcc_current_revision", "gauge", "Revision of the store.", (uint64_t)revision},
	    {"etcd_debugging_mvcc_compact_revision", "gauge", "Oldest revision that etcd's clients can read; 0: all.",
	     compacted > 0 ? (uint64_t)compacted : 0},
	    {"etcd_mvcc_db_total_size_in_bytes", "gauge",
	     "Bytes of live keys and values, which count against the quota, and the size of an empty store.",
	     stats.told_bytes},
	    {"etcd_mvcc_db_total_size_in_use_in_bytes", "gauge", "Same as etcd_mvcc_db_total_size_in_bytes.",
	     stats.told_bytes},
	    {"etcfs_store_disk_bytes", "gauge", "Bytes of the store on disk, with its history.", stats.disk_bytes},
	    {"etcfs_store_memory_bytes", "gauge", "Memory of the store.", stats.memory_bytes},
	};
	/* Alerts divide by the quota, so leave it out if there is none. */
	const struct metric quota = {"etcd_server_quota_backend_bytes", "gauge", "The quota.",
	                             replica->options.quota_bytes};
	err = metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
	return err == ERR_OK && quota.value != 0 ? metrics_write(&quota, 1, buffer) : err;
}

static enum err metrics_of_peers(struct replica *replica, struct buffer *buffer)
{
	struct transport_stats stats;
	transport_stats(replica->transport, &stats);
	const struct metric metrics[] = {
	    {"etcfs_peer_frames_sent_total", "counter", "Messages sent.", stats.frames_sent},
	    {"etcfs_peer_frames_received_total", "counter", "Messages received.", stats.frames_received},
	    {"etcfs_peer_frames_dropped_total", "counter", "Messages dropped.", stats.frames_dropped},
	};
	return metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
}

static enum err metrics_of_disk(struct replica *replica, struct buffer *buffer)
{
	enum err err = histogram_write(&replica->writes_took, "etcd_disk_wal_fsync_duration_seconds",
	                               "Time to write and sync the Raft log.", buffer);
	if (err == ERR_OK)
		err = histogram_write(&replica->applies_took, "etcd_disk_backend_commit_duration_seconds",
		                      "Time to apply a batch of committed entries to the store.", buffer);
	return err;
}

static enum err metrics_of_certificate(struct replica *replica, struct buffer *buffer)
{
	struct tls_files *files = replica->certificate;
	if (files == NULL)
		return ERR_OK;
	const struct metric expiry = {
	    "etcfs_peer_certificate_expiry_timestamp_seconds", "gauge",
	    "When the certificate for other members or one of its CAs expires, in seconds since 1970.",
	    (uint64_t)tls_files_expiry_s(files)};
	return metrics_write(&expiry, 1, buffer);
}

/* A member that replaces another one may have its name, but no two samples may have the same labels. */
static enum err metrics_of_findings(const struct replica_status *status, struct arena *arena, struct buffer *buffer)
{
	const struct findings findings = findings_of(status, arena);
	struct metric_writer writer = {.buffer = buffer};
	metric_begin(&writer, "etcfs_health", "gauge",
	             "The verdict of etcfs health on the cluster: 0 OK, 1 WARN, 2 ERROR.");
	metric_sample(&writer, NULL, findings.level);
	metric_begin(&writer, "etcfs_finding", "gauge", "1 for each active finding of etcfs health.");
	for (const struct finding *at = findings.all, *before = NULL; at < findings.all + findings.count; before = at++)
		if (before == NULL || before->name != at->name || before->level != at->level ||
		    strcmp(before->member, at->member) != 0)
			metric_sample(&writer,
			              METRIC_LABELS({"finding", at->name}, {"level", finding_level_name(at->level)},
			                            {"member", at->member}),
			              1);
	return writer.err;
}

enum err member_metrics(struct replica *replica, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	TRY(metrics_identity(replica, buffer));
	TRY(metrics_of_raft(replica, replica_own_status(replica, &arena), buffer));
	TRY(metrics_of_peers(replica, buffer));
	return metrics_of_disk(replica, buffer);
}

enum err replica_metrics(struct replica *replica, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	struct replica_status status;
	replica_status(replica, &arena, &status);
	enum err err = replica->operations->metrics(replica, buffer);
	if (err == ERR_OK)
		err = metrics_of_store(replica, buffer);
	if (err == ERR_OK)
		err = upstream_metrics(replica, buffer);
	if (err == ERR_OK)
		err = metrics_of_certificate(replica, buffer);
	if (err == ERR_OK)
		err = counting_metrics(&status, buffer);
	if (err == ERR_OK)
		err = metrics_of_findings(&status, &arena, buffer);
	if (err == ERR_OK)
		err = metrics_sources_write(&replica->reporting->metrics, buffer);
	if (err == ERR_OK && status.observing == NULL)
		err = member_metrics_write(replica, &status, buffer);
	return err;
}

void replica_add_metrics(struct replica *replica, const struct metrics_source *source)
{
	check(!atomic_load(&replica->running));
	metrics_sources_add(&replica->reporting->metrics, source);
}
