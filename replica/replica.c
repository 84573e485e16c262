/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/replica.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "base/wait.h"
#include "replica/private.h"
#include "replica/recovery.h"

static char *replica_string(struct replica *replica, const char *string)
{
	return arena_dup_string(&replica->arena, bytes_of_string(string != NULL ? string : ""));
}

static void replica_options_copy(struct replica *replica, const struct replica_options *options)
{
	struct replica_options *own = &replica->options;
	struct replica_peer *peers = arena_zero(&replica->arena, options->initial_count, sizeof *peers);
	*own = *options;
	own->name = replica_string(replica, options->name);
	own->data_directory = replica_string(replica, options->data_directory);
	own->listen_peer_url = replica_string(replica, options->listen_peer_url);
	own->client_urls = replica_string(replica, options->client_urls);
	own->cluster_token = replica_string(replica, options->cluster_token);
	own->version = replica_string(replica, options->version);
	own->join_url = options->join_url != NULL ? replica_string(replica, options->join_url) : NULL;
	own->replace = options->replace != NULL ? replica_string(replica, options->replace) : NULL;
	for (size_t i = 0; i < options->initial_count; i++) {
		peers[i].name = replica_string(replica, options->initial_cluster[i].name);
		peers[i].url = replica_string(replica, options->initial_cluster[i].url);
	}
	own->initial_cluster = peers;
}

static struct replica *replica_new(const struct replica_options *options)
{
	struct replica *replica = memory_new(sizeof *replica);
	replica_options_copy(replica, options);
	replica->lock = -1;
	replica->started_ns = clock_wall_ns();
	replica->compactor = (struct compactor){.kind = options->compaction,
	                                        .retention = options->compaction_retention,
	                                        .quota_bytes = options->quota_bytes};
	pthread_mutex_init(&replica->jobs_mutex, NULL);
	pthread_mutex_init(&replica->facts_mutex, NULL);
	replica_leases_init(replica);
	STAILQ_INIT(&replica->writes);
	STAILQ_INIT(&replica->applies);
	replica->inbox = mailbox_new(REPLICA_INBOX_MAX);
	replica->keeper_bell = mailbox_new(1);
	replica->barriers = barriers_new();
	replica->holding = holding_new(options->election_timeout_ms, random_from_system());
	replica->reports = reports_new();
	replica->digests = digests_new();
	replica->readers = readers_new();
	audit_init(&replica->audit);
	vitals_init(&replica->vitals);
	counting_init(&replica->counting);
	return replica;
}

static enum err replica_open_transport(struct replica *replica)
{
	struct transport_options options = {
	    .cluster = replica->identity.cluster,
	    .member = replica->identity.member,
	    .incarnation = replica->identity.boot,
	    .directory = replica->identity.directory,
	    .election_timeout_ms = replica->options.election_timeout_ms,
	    .knows = replica_knows(replica),
	    .name = replica->identity.name,
	    .listen_url = replica->options.listen_peer_url,
	    .listens_late = replica->options.listens_late,
	    .security = security_of(replica->options.peer_certificate, replica->options.plain_peers),
	    .received = replica_received,
	    .delivered = replica_delivered,
	    .unreachable = replica_unreachable,
	    .is_fresh = replica_is_fresh,
	    .judge = replica_judge,
	    .judged = replica_judged,
	    .speaks = replica_speaks,
	    .asked = replica_asked,
	    .argument = replica,
	};
	return transport_open(&options, &replica->transport);
}

static enum err replica_recover(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct raftlog_state state = {0};
	struct raft_start start = {0};
	enum err err = recovery_open(replica, &state);
	if (err != ERR_OK)
		return err;
	replica->pending = pending_new(replica->identity.member);
	err = recovery_start(replica, &state, &arena, &start);
	if (err == ERR_OK)
		err = replica_open_transport(replica);
	if (err != ERR_OK)
		return err;
	readers_name(replica->readers, replica->identity.contacts, replica->identity.contact_count);
	replica_follow_readers(replica);
	vitals_load(replica, &arena);
	counting_load(replica);
	/* Observers see only changes from now on. */
	struct kv_observer leases = replica_lease_observer(replica);
	store_observe(replica->store, &leases);
	static const crew_work work[CREW_DUTIES] = {
	    [CREW_LOG] = replica_log, [CREW_RAFT] = replica_raft, [CREW_APPLY] = replica_apply};
	replica->crew = crew_new(work, replica);
	replica->snapshots = replica_snapshots_new(replica);
	atomic_store(&replica->applied, start.applied);
	atomic_store(&replica->confirmed, replica->identity.confirmed);
	atomic_store(&replica->differs, replica_differed(replica));
	replica->opened_ns = clock_steady_ns();
	err = replica_loop_new(replica, &start, &replica->loop);
	if (err == ERR_OK)
		replica_config_set(replica, raft_config_now(loop_core(replica->loop)));
	if (err == ERR_OK && store_is_unreadable(replica->store))
		replica_mend_unreadable(replica);
	return err;
}

enum err replica_open(const struct replica_options *options, struct replica **ret_replica)
{
	check(options->election_timeout_ms > options->heartbeat_interval_ms && options->heartbeat_interval_ms > 0);
	struct replica *replica = replica_new(options);
	enum err err = replica_is_observer(replica) ? observer_open(replica) : replica_recover(replica);
	if (err == ERR_OK)
		err = upstream_open(replica);
	if (err != ERR_OK) {
		replica_close(replica);
		return err;
	}
	log_info("opened", "name=%s member=%016" PRIx64 " cluster=%016" PRIx64 " boot=%" PRIu64 " applied=%" PRIu64,
	         replica->identity.name, replica->identity.member, replica_place(replica).cluster_id,
	         replica->identity.boot, store_applied(replica->store));
	*ret_replica = replica;
	return ERR_OK;
}

void replica_observe(struct replica *replica, const struct kv_observer *observer)
{
	check(!atomic_load(&replica->running));
	store_observe(replica->store, observer);
}

static void replica_start_member(struct replica *replica)
{
	crew_start(replica->crew);
	replica_peers_refresh(replica);
	transport_start(replica->transport);
	snapshots_start(replica->snapshots);
	replica_keeper_start(replica);
	crew_want(replica->crew, CREW_RAFT);
}

enum err replica_start(struct replica *replica)
{
	enum err err = ERR_OK;
	atomic_store(&replica->running, true);
	if (replica_is_observer(replica))
		err = feed_client_start(replica->feed_client);
	else
		replica_start_member(replica);
	if (err == ERR_OK)
		err = upstream_start(replica);
	if (err != ERR_OK)
		replica_stop(replica);
	return err;
}

enum err replica_listen_late(struct replica *replica)
{
	TRY(upstream_listen_late(replica));
	return replica_is_observer(replica) ? ERR_OK : transport_listen_late(replica->transport);
}

/* Refuses new work first. Then stops each part before the parts that it gives work to. */
void replica_stop(struct replica *replica)
{
	upstream_stop(replica);
	if (replica_is_observer(replica)) {
		observer_stop(replica);
		return;
	}
	if (atomic_load(&replica->running)) {
		replica_return_read_leases(replica);
		replica_hand_over(replica);
	}
	if (!atomic_exchange(&replica->running, false))
		return;
	replica_keeper_stop(replica);
	transport_stop(replica->transport);
	snapshots_stop(replica->snapshots);
	crew_stop(replica->crew);
	absence_begin(replica->options.data_directory, replica->identity.boot, clock_steady_ms());
	replica_drop_letters(mailbox_drain(replica->inbox, 0));
	loop_stop(replica->loop);
	pending_stop(replica->pending);
	barriers_stop(replica->barriers, ERR_STOPPED);
}

/* The next start goes on with a snapshot that was being installed, as after a crash. */
static void replica_drop_work(struct replica *replica)
{
	struct write_job *write;
	struct apply_job *apply;
	while ((write = STAILQ_FIRST(&replica->writes)) != NULL) {
		STAILQ_REMOVE_HEAD(&replica->writes, next);
		if (write->reset_to != NULL)
			letter_free(write->reset_to);
		write->reset_to = NULL;
		write_job_free(write);
	}
	while ((apply = STAILQ_FIRST(&replica->applies)) != NULL) {
		STAILQ_REMOVE_HEAD(&replica->applies, next);
		if (apply->install != NULL)
			letter_free(apply->install);
		apply->install = NULL;
		apply_job_free(apply);
	}
	replica_drop_letters(mailbox_drain(replica->inbox, 0));
}

void replica_close(struct replica *replica)
{
	if (replica == NULL)
		return;
	check(!atomic_load(&replica->running));
	replica_drop_work(replica);
	if (replica->transport != NULL)
		transport_close(replica->transport);
	upstream_close(replica);
	observer_close(replica);
	snapshots_free(replica->snapshots);
	loop_free(replica->loop);
	pending_free(replica->pending);
	barriers_free(replica->barriers);
	holding_free(replica->holding);
	reports_free(replica->reports);
	digests_free(replica->digests);
	readers_free(replica->readers);
	audit_fini(&replica->audit);
	vitals_fini(&replica->vitals);
	counting_fini(&replica->counting);
	dialled_fini(&replica->dialled);
	crew_free(replica->crew);
	recovery_close(replica);
	mailbox_free(replica->inbox);
	replica_keeper_stop(replica); /* it may have letters, although it never ran */
	mailbox_free(replica->keeper_bell);
	raft_config_fini(&replica->config);
	replica_leases_fini(replica);
	pthread_mutex_destroy(&replica->facts_mutex);
	pthread_mutex_destroy(&replica->jobs_mutex);
	arena_fini(&replica->arena);
	free(replica);
}

enum err replica_verdict(struct replica *replica)
{
	return (enum err)atomic_load(&replica->verdict);
}

bool replica_is_observer(const struct replica *replica)
{
	return replica->options.feed.upstream_count != 0;
}

struct kv *replica_kv(struct replica *replica)
{
	return store_kv(replica->store);
}
