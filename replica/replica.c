/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/replica.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "replica/observer/observer.h"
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
	replica->operations = replica_is_observer(replica) ? &observer_operations : &member_operations;
	replica->repair = arena_zero(&replica->arena, 1, sizeof *replica->repair);
	replica->upstream = arena_zero(&replica->arena, 1, sizeof *replica->upstream);
	replica->reporting = arena_zero(&replica->arena, 1, sizeof *replica->reporting);
	replica->driver = arena_zero(&replica->arena, 1, sizeof *replica->driver);
	replica->lock = -1;
	replica->started_ns = clock_wall_ns();
	replica->driver->compactor = (struct compactor){.kind = options->compaction,
	                                                .retention = options->compaction_retention,
	                                                .quota_bytes = options->quota_bytes,
	                                                .history_ms = options->history_ms,
	                                                .meter.bytes_max = options->history_bytes};
	if (options->compaction != REPLICA_COMPACT_NEVER) /* until the keeper has looked */
		replica->history.limit = options->history_ms != 0 ? REPLICA_HISTORY_AGE : REPLICA_HISTORY_RETENTION;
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
	replica->reporting->digests = digests_new();
	replica->readers = readers_new();
	audit_init(&replica->repair->audit);
	vitals_init(&replica->reporting->vitals);
	counting_init(&replica->upstream->counting);
	return replica;
}

enum err replica_open(const struct replica_options *options, struct replica **ret_replica)
{
	check(options->election_timeout_ms > options->heartbeat_interval_ms && options->heartbeat_interval_ms > 0);
	struct replica *replica = replica_new(options);
	enum err err = replica->operations->open(replica);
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

bool replica_founds_cluster(struct replica *replica)
{
	return !replica_is_observer(replica) && !replica->identity.joined &&
	       (store_applied(replica->store) == 0 || replica->identity.is_from_etcd);
}

enum err replica_start(struct replica *replica)
{
	atomic_store(&replica->running, true);
	enum err err = replica->operations->start(replica);
	if (err == ERR_OK)
		err = upstream_start(replica);
	if (err != ERR_OK)
		replica_stop(replica);
	return err;
}

enum err replica_listen_late(struct replica *replica, const char *url)
{
	return transport_listen_late(replica->transport, url);
}

void replica_announce_stop(struct replica *replica)
{
	if (!atomic_exchange(&replica->is_stopping, true))
		replica_send_status(replica);
}

void replica_stop(struct replica *replica)
{
	replica_announce_stop(replica);
	upstream_stop(replica);
	replica->operations->stop(replica);
}

void replica_close(struct replica *replica)
{
	if (replica == NULL)
		return;
	check(!atomic_load(&replica->running));
	upstream_close(replica);
	replica->operations->close(replica);
	pending_free(replica->pending);
	barriers_free(replica->barriers);
	holding_free(replica->holding);
	reports_free(replica->reports);
	digests_free(replica->reporting->digests);
	readers_free(replica->readers);
	audit_fini(&replica->repair->audit);
	vitals_fini(&replica->reporting->vitals);
	counting_fini(&replica->upstream->counting);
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
