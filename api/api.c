/* SPDX-License-Identifier: Apache-2.0 */
#include "api/api.h"

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include "api/certificate.h"
#include "api/control/control.h"
#include "api/events/events.h"
#include "api/front.h"
#include "api/gateway/gateway.h"
#include "api/grpc/grpc.h"
#include "api/listener.h"
#include "api/page/page.h"
#include "api/process.h"
#include "api/rollout/coordinator.h"
#include "api/rollout/followers.h"
#include "api/rollout/rosters.h"
#include "api/rpc/rpc.h"
#include "api/service/service.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"

enum {
	API_ANSWERS_BYTES_MAX = 1 << 30,
	API_PROGRESS_MS = 10 * 60 * 1000,    /* etcd's --watch-progress-notify-interval */
	API_REQUEST_MS = 5000,               /* etcd's ReqTimeout, without the election timeouts */
	API_PROPOSAL_BYTES_MAX = 1536 << 10, /* etcd's --max-request-bytes */
	API_AROUND_BYTES_MAX = 512 << 10,    /* etcd's allowance for the rest of the message */
	API_TXN_OPS_MAX = 128,               /* etcd's --max-txn-ops */
	API_LEAVE_MS = 1000,                 /* for calls that have begun, at the end */
	API_CONNECTING_MS = 3000,            /* as long as a member may be silent before it counts as down */
	API_CLIENTS_PER_MONITOR = 8,         /* connections: the store's descriptors stay free if both ports are full */
};

enum api_port { API_CONTROL, API_CLIENTS, API_METRICS, API_PORTS };

/* Each port has its own connections, and its own limits for them. */
struct api_set {
	struct connection_set connections;
	struct api *api;
};

struct api {
	struct service service;
	struct service monitoring; /* of the metrics port: it has nothing that a call needs */
	size_t bodies_bytes, answers_bytes, deliveries;
	size_t monitoring_bodies_bytes, monitoring_answers_bytes;
	struct grpc_load grpc;
	struct rpc_led led;
	struct rpc_large large;
	struct refusals refusals;
	struct gatherings gatherings;
	struct api_set sets[API_PORTS];
	size_t set_count;               /* that are open */
	struct listener control, *http; /* one per address */
	size_t http_count, http_count_max;
	bool has_checked_clients;        /* see clients_check() */
	bool has_control;                /* its listener is open */
	struct certificate *certificate; /* NULL: no address has TLS */
	struct coordinator *coordinator;
	struct reactor_task leave;
	struct tick patience;
	uint64_t leave_ns; /* when api_leave() ran */
	bool followed;
	bool hang_up; /* all clients have their answers, and had time to disconnect */
	bool is_drained;
	sem_t left;
};

static struct connection_set *api_connections(struct api *api, enum api_port port)
{
	return &api->sets[port].connections;
}

static enum err api_open_sets(struct api *api, const struct api_options *options)
{
	static const struct connection_protocol *const protocols[API_PORTS] = {[API_CONTROL] = &control_protocol,
	                                                                       [API_CLIENTS] = &front_protocol,
	                                                                       [API_METRICS] = &front_metrics_protocol};
	for (enum api_port port = 0; port < API_PORTS; port++) {
		enum err err =
		    connection_set_init(api_connections(api, port), api->service.reactor, api->service.clients,
		                        protocols[port], port == API_METRICS ? &api->monitoring : &api->service);
		if (err != ERR_OK)
			return err;
		api->sets[port].api = api;
		api->set_count++;
	}
	struct connection_set *clients = api_connections(api, API_CLIENTS),
	                      *metrics = api_connections(api, API_METRICS);
	clients->names_users = options->names_users;
	clients->admin_names = options->admin_names;
	if (metrics->count_max > clients->count_max / API_CLIENTS_PER_MONITOR)
		metrics->count_max = clients->count_max / API_CLIENTS_PER_MONITOR;
	return ERR_OK;
}

/* After all other listeners, so that a name takes no address that another URL gives. */
static void api_open_other_addresses(struct api *api, const struct api_address *address)
{
	struct connection_set *set = api_connections(api, address->for_metrics ? API_METRICS : API_CLIENTS);
	for (size_t count = listener_open_others(&api->http[api->http_count], set, address); count > 0; count--)
		api->http[api->http_count++].certificate = address->tls ? api->certificate : NULL;
}

static enum err api_open_first_address(struct api *api, const struct api_address *address)
{
	enum api_port port = address->for_metrics ? API_METRICS : API_CLIENTS;
	struct listener *listener = &api->http[api->http_count];
	check(api->http_count + LISTENER_OTHERS_MAX < api->http_count_max);
	TRY(listener_open(listener, api_connections(api, port), address));
	listener->certificate = address->tls ? api->certificate : NULL;
	api->http_count++;
	if (port == API_METRICS && api->monitoring.sampler == NULL)
		api->monitoring.sampler = sampler_new(api->service.replica, api->service.ticks);
	bool asks_kernel = address->path == NULL && port == API_CLIENTS;
	if (asks_kernel && !api->has_checked_clients)
		clients_check(api->service.clients, listener->source.fd);
	api->has_checked_clients |= asks_kernel;
	return ERR_OK;
}

struct api_late_listen {
	struct reactor_task task;
	struct api *api;
	const struct api_address *address;
	enum err err;
	sem_t done;
};

static void api_run_late_listen(struct reactor_task *task)
{
	struct api_late_listen *late = CONTAINER_OF(task, struct api_late_listen, task);
	late->err = api_open_first_address(late->api, late->address);
	if (late->err == ERR_OK)
		api_open_other_addresses(late->api, late->address);
	sem_post(&late->done);
}

enum err api_listen_late(struct api *api, const struct api_address *address)
{
	struct api_late_listen late = {.task.run = api_run_late_listen, .api = api, .address = address};
	sem_init(&late.done, 0, 0);
	reactor_post(api->service.reactor, &late.task);
	while (sem_wait(&late.done) != 0)
		check(errno == EINTR);
	sem_destroy(&late.done);
	return late.err;
}

static enum err api_open_listeners(struct api *api, const struct api_options *options)
{
	/* The event loop has pointers into this array, so it cannot grow later. */
	api->http_count_max = (options->listen_count + options->late_count) * (1 + LISTENER_OTHERS_MAX);
	api->http = memory_resize(NULL, api->http_count_max + 1, sizeof *api->http);
	for (size_t at = 0; at < options->listen_count; at++)
		TRY(api_open_first_address(api, &options->listen[at]));
	for (size_t at = 0; at < options->listen_count; at++)
		api_open_other_addresses(api, &options->listen[at]);
	enum err err = listener_open_control(&api->control, api_connections(api, API_CONTROL), options->control_path);
	api->has_control = err == ERR_OK;
	return err;
}

static void api_close_listeners(struct api *api)
{
	void (*close_one)(struct listener * listener) = api->followed ? listener_close : listener_remove;
	if (api->has_control)
		close_one(&api->control);
	api->has_control = false;
	for (; api->http_count > 0; api->http_count--)
		close_one(&api->http[api->http_count - 1]);
}

void api_drain(struct api *api)
{
	if (api->is_drained)
		return;
	api->is_drained = true;
	coordinator_stop(api->coordinator);
	control_crl_stop(api->service.crl);
	api_close_listeners(api);
	for (enum api_port port = 0; port < api->set_count; port++)
		connection_set_fini(api_connections(api, port));
	forwards_stop(api->service.forwards);
	if (api->certificate != NULL)
		certificate_close(api->certificate);
	if (api->service.gate != NULL)
		gate_stop(api->service.gate);
	clients_stop(api->service.clients);
	/* Work posts a task when it is done, and a task may begin more work. The tasks also free closed connections. */
	do
		aside_wait(api->service.aside);
	while (reactor_settle(api->service.reactor));
}

void api_close(struct api *api)
{
	api_drain(api);
	coordinator_free(api->coordinator);
	control_crl_free(api->service.crl);
	clients_free(api->service.clients);
	sampler_free(api->monitoring.sampler);
	rosters_close(api->service.rosters);
	if (api->service.ticks != NULL)
		ticks_free(api->service.ticks);
	aside_free(api->service.aside);
	reactor_free(api->service.reactor);
	if (api->service.gate != NULL)
		gate_free(api->service.gate);
	certificate_free(api->certificate);
	sem_destroy(&api->left);
	rollouts_free(api->service.rollouts);
	forwards_free(api->service.forwards);
	followers_free(api->service.followers);
	events_free(api->service.events);
	range_counts_free(api->service.range_counts);
	rpc_counts_free(api->service.rpc_counts);
	free(api->http);
	free(api);
}

static const char *const api_no_origin[] = {NULL}, *const api_any_host[] = {"*", NULL};

/* The replica tells it of changes, and shows its counters. */
static void api_attach(struct api *api)
{
	struct replica *replica = api->service.replica;
	struct kv_observer events = events_observer(api->service.events);
	replica_observe(replica, &events);
	replica_add_metrics(replica, &(struct metrics_source){rpc_counts_write, api->service.rpc_counts});
	replica_add_metrics(replica,
	                    &(struct metrics_source){connection_set_metrics, api_connections(api, API_CLIENTS)});
	replica_add_metrics(replica, &(struct metrics_source){process_metrics, NULL});
	replica_add_metrics(replica, &(struct metrics_source){followers_metrics, api->service.followers});
	replica_add_status(replica, &(struct replica_status_source){followers_add_status, api->service.followers});
	replica_add_metrics(replica, &(struct metrics_source){coordinator_metrics, api->coordinator});
	replica_add_status(replica, &(struct replica_status_source){coordinator_add_status, api->coordinator});
	replica_add_status(replica, &(struct replica_status_source){control_crl_add_status, api->service.crl});
	replica_add_status(replica, &(struct replica_status_source){forwards_add_status, api->service.forwards});
	replica_hear_inquiries(replica, &(struct replica_inquiries){rollouts_heard, api->service.rollouts});
	replica_hear_errands(replica, &(struct replica_errands){forwards_heard, api->service.forwards});
	if (api->certificate == NULL)
		return;
	replica_add_metrics(replica, &(struct metrics_source){certificate_metrics, api->certificate});
	replica_add_status(replica, &(struct replica_status_source){certificate_add_status, api->certificate});
}

static void api_init_monitoring(struct api *api)
{
	api->monitoring = (struct service){.replica = api->service.replica,
	                                   .reactor = api->service.reactor,
	                                   .read_timeout_ms = api->service.read_timeout_ms,
	                                   .routes = &gateway_metrics_routes,
	                                   .bodies_bytes = &api->monitoring_bodies_bytes,
	                                   .answers_bytes = &api->monitoring_answers_bytes,
	                                   .access = api->service.access,
	                                   .version = api->service.version};
}

static enum err api_open_gate(struct api *api, const struct api_options *options)
{
	const struct gate_options gate = {.token_ttl_s = options->token_ttl_s,
	                                  .token_key = options->token_key,
	                                  .password_cost = options->password_cost,
	                                  .tokens_path = options->tokens_path,
	                                  .key_path = options->key_path};
	return gate_new(&api->service, &gate, &api->service.gate);
}

static void api_make_threads(struct api *api, const struct api_options *options)
{
	const struct control_crl_options crl = {options->published, options->node_certificate,
	                                        options->crl_directories};
	api->coordinator = coordinator_new(api->service.replica, options->control_path);
	api->service.crl = control_crl_new(api->service.replica, &crl);
}

enum err api_open(const struct api_options *options, struct replica *replica, struct api **ret_api)
{
	struct reactor *reactor;
	enum err err = reactor_new(&reactor);
	if (err != ERR_OK)
		return err;
	struct api *api = memory_new(sizeof *api);
	api->refusals.refused = options->refused;
	api->refusals.called = options->called;
	api->refusals.argument = options->refused_argument;
	api->service = (struct service){
	    .replica = replica,
	    .reactor = reactor,
	    .events = events_new(reactor, replica),
	    .aside = aside_new_lingering(reactor, ASIDE_THREADS_MAX),
	    .clients = clients_new(reactor),
	    .range_counts = range_counts_new(),
	    .rpc_counts = rpc_counts_new(),
	    .read_timeout_ms = options->read_timeout_ms,
	    .write_timeout_ms = options->write_timeout_ms,
	    .request_timeout_ms = API_REQUEST_MS + 2 * options->election_timeout_ms,
	    .election_timeout_ms = options->election_timeout_ms,
	    .watch_progress_ms = options->watch_progress_ms != 0 ? options->watch_progress_ms : API_PROGRESS_MS,
	    .proposal_bytes_max =
	        options->proposal_bytes_max != 0 ? options->proposal_bytes_max : API_PROPOSAL_BYTES_MAX,
	    .txn_ops_max = options->txn_ops_max != 0 ? options->txn_ops_max : API_TXN_OPS_MAX,
	    .value_bytes_max = options->value_bytes_max,
	    .grpc = &api->grpc,
	    .led = &api->led,
	    .large = &api->large,
	    .refusals = &api->refusals,
	    .gatherings = &api->gatherings,
	    .routes = &gateway_routes,
	    .upgrade = {CONTROL_PATH, CONTROL_UPGRADE, &control_protocol},
	    .bodies_bytes = &api->bodies_bytes,
	    .answers_bytes = &api->answers_bytes,
	    .spool = options->spool,
	    .deliveries = &api->deliveries,
	    .answers_bytes_max = options->answers_bytes_max != 0 ? options->answers_bytes_max : API_ANSWERS_BYTES_MAX,
	    .access = {.origins = options->origins != NULL ? options->origins : api_no_origin,
	               .hosts = options->hosts != NULL ? options->hosts : api_any_host},
	    .warnings = options->warnings,
	    .mount_point = options->mount_point,
	    .mount_key = options->mount_key,
	    .followers = followers_new(options->followers_path),
	    .rollouts = rollouts_new(&api->service),
	    .forwards = forwards_new(&api->service),
	    .version = options->version,
	};
	api->service.request_bytes_max = api->service.proposal_bytes_max + API_AROUND_BYTES_MAX;
	api_make_threads(api, options);
	api_init_monitoring(api);
	sem_init(&api->left, 0, 0);
	err = ticks_new(reactor, &api->service.ticks);
	if (err == ERR_OK)
		err = api_open_gate(api, options);
	if (err == ERR_OK)
		err = api_open_sets(api, options);
	const struct certificate_ports ports = {api_connections(api, API_CLIENTS), api_connections(api, API_METRICS)};
	if (err == ERR_OK && options->tls != NULL)
		err = certificate_open(&api->service, &ports, options, &api->certificate);
	if (err == ERR_OK)
		err = api_open_listeners(api, options);
	if (err != ERR_OK) {
		api_close(api);
		return err;
	}
	if (options->rosters_path != NULL && !replica_is_observer(replica))
		api->service.rosters = rosters_open(&api->service, options->rosters_path);
	api_attach(api);
	*ret_api = api;
	return ERR_OK;
}

struct tls_published *api_load_published(const char *const *directories)
{
	return control_crl_load(directories);
}

void api_note_new_mount(struct api *api)
{
	api->service.has_new_mount = true;
}

enum err api_start(struct api *api)
{
	api->service.connecting_until_ns = clock_steady_ns() + API_CONNECTING_MS * CLOCK_NS_PER_MS;
	api->monitoring.connecting_until_ns = api->service.connecting_until_ns;
	enum err err = reactor_start(api->service.reactor);
	if (err != ERR_OK)
		return err;
	err = control_crl_start(api->service.crl);
	if (err == ERR_OK)
		err = coordinator_start(api->coordinator);
	if (err != ERR_OK) /* the caller does not stop what has failed to start */
		api_stop(api, false);
	return err;
}

/* ---- shutdown: clients get their answers, and can go to another member without loss ---- */

static void api_has_left(struct api *api)
{
	if (api->patience.run == NULL)
		return;
	ticks_remove(api->service.ticks, &api->patience);
	api->patience.run = NULL;
	sem_post(&api->left);
}

static void api_clients_left(struct connection_set *set)
{
	struct api *api = ((struct api_set *)set)->api;
	size_t count = 0;
	for (enum api_port port = 0; port < API_PORTS; port++)
		count += api_connections(api, port)->count;
	if (count == 0)
		api_has_left(api);
}

static void api_wait(struct tick *tick, uint64_t now_ns)
{
	struct api *api = CONTAINER_OF(tick, struct api, patience);
	if (api->hang_up || now_ns - api->leave_ns > API_LEAVE_MS * CLOCK_NS_PER_MS)
		api_has_left(api);
	api->hang_up = true;
	for (enum api_port port = 0; port < API_PORTS; port++)
		api->hang_up = api->hang_up && connection_set_is_served(api_connections(api, port));
}

static void api_leave(struct reactor_task *task)
{
	struct api *api = CONTAINER_OF(task, struct api, leave);
	api_close_listeners(api);
	api->leave_ns = clock_steady_ns();
	api->patience.run = api_wait;
	ticks_add(api->service.ticks, &api->patience);
	for (enum api_port port = 0; port < API_PORTS; port++)
		connection_set_leave(api_connections(api, port), api_clients_left);
}

void api_stop(struct api *api, bool followed)
{
	coordinator_stop(api->coordinator);
	control_crl_stop(api->service.crl);
	api->followed = followed;
	api->leave.run = api_leave;
	reactor_post(api->service.reactor, &api->leave);
	while (sem_wait(&api->left) != 0)
		check(errno == EINTR);
	reactor_stop(api->service.reactor);
	clients_stop(api->service.clients); /* they may read files of the mount, which is still there */
	for (enum api_port port = 0; port < API_PORTS; port++)
		connection_set_close(api_connections(api, port)); /* so that threads end work for them early */
}
