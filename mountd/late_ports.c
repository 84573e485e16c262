/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/late_ports.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/tcp.h"
#include "mountd/config/doubts.pb-c.h"

enum {
	LATE_PORTS_MAX = 1 + CONFIG_CLIENT_URLS_MAX + CONFIG_METRICS_URLS_MAX + CONFIG_OBSERVER_URLS_MAX,
	LATE_FILE_BYTES_MAX = 8192, /* for so many names of the greatest length */
	LATE_FILE_MODE = 0600,
	LATE_ADDRESS_BYTES = INET6_ADDRSTRLEN + IF_NAMESIZE, /* with its zone */
	PROBE_UNRESOLVED = -1,                               /* the other results of a probe are 0 or an errno */
};

static const char *const late_port_flags[] = {[LATE_PORT_PEERS] = "--listen-peer-urls",
                                              [LATE_PORT_CLIENTS] = "--listen-client-urls",
                                              [LATE_PORT_METRICS] = "--listen-metrics-urls",
                                              [LATE_PORT_OBSERVERS] = "--listen-observer-urls"};

/* ---- probes ---- */

static bool host_is_numeric(const char *host)
{
	struct in_addr address;
	return strchr(host, ':') != NULL || inet_pton(AF_INET, host, &address) == 1;
}

/* Returns 0 if the node could listen on this numeric address. */
static int probe_address(enum late_port_kind kind, const char *address, const char *port)
{
	/* The peer port belongs to nng, which passes AI_ADDRCONFIG even for a numeric host. So while a machine has only
	 * a link-local IPv6 address, as before DHCP has answered, nng refuses 0.0.0.0 and 127.0.0.1. */
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
	                               .ai_flags =
	                                   AI_PASSIVE | AI_NUMERICSERV | (kind == LATE_PORT_PEERS ? AI_ADDRCONFIG : 0)};
	struct addrinfo *info;
	if (getaddrinfo(address, port, &hints, &info) != 0)
		return EAFNOSUPPORT;
	int error = tcp_probe(info, TCP_SINGLE_STACK);
	freeaddrinfo(info);
	return error;
}

static bool probe_is_missing(int obstacle)
{
	return obstacle == EADDRNOTAVAIL || obstacle == EAFNOSUPPORT;
}

/* The addresses of a host that this machine does not have. */
struct missing {
	char addresses[LATE_MISSING_MAX][LATE_ADDRESS_BYTES];
	size_t count;
};

/* Returns 0 if the node could listen on at least one address of the host. */
static int probe_host(enum late_port_kind kind, const char *host, const char *port, struct missing *ret_missing)
{
	struct addrinfo *list;
	ret_missing->count = 0;
	if (tcp_resolve(host, port, &list) != 0)
		return PROBE_UNRESOLVED;
	int result = EAFNOSUPPORT;
	for (const struct addrinfo *info = list; info != NULL; info = info->ai_next) {
		char address[LATE_ADDRESS_BYTES];
		if (getnameinfo(info->ai_addr, info->ai_addrlen, address, sizeof address, NULL, 0, NI_NUMERICHOST) != 0)
			continue;
		int error = probe_address(kind, address, port);
		if (probe_is_missing(error) && ret_missing->count < LATE_MISSING_MAX)
			memcpy(ret_missing->addresses[ret_missing->count++], address, sizeof address);
		if (probe_is_missing(result))
			result = error;
	}
	freeaddrinfo(list);
	return result;
}

/* getaddrinfo(3) cannot be interrupted, and must not delay a stop. So a name is probed on a detached thread, and
 * whichever of the two owners finishes last frees this. */
struct probe {
	atomic_uint references;
	enum late_port_kind kind;
	char *host, *port;
	atomic_int result; /* EINPROGRESS until it is done */
	struct missing missing;
};

static void probe_unref(struct probe *probe)
{
	if (probe == NULL || atomic_fetch_sub(&probe->references, 1) != 1)
		return;
	free(probe->host);
	free(probe->port);
	free(probe);
}

static void *probe_run(void *argument)
{
	struct probe *probe = argument;
	atomic_store(&probe->result, probe_host(probe->kind, probe->host, probe->port, &probe->missing));
	probe_unref(probe);
	return NULL;
}

/* Returns NULL if there is no thread for it. */
static struct probe *probe_start(enum late_port_kind kind, const struct url *url)
{
	pthread_t thread;
	struct probe *probe = memory_new(sizeof *probe);
	*probe = (struct probe){.references = 2,
	                        .kind = kind,
	                        .host = memory_dup_string(url->host),
	                        .port = memory_dup_string(url->port),
	                        .result = EINPROGRESS};
	if (pthread_create(&thread, NULL, probe_run, probe) == 0) {
		pthread_detach(thread);
		return probe;
	}
	atomic_store(&probe->references, 1);
	probe_unref(probe);
	return NULL;
}

/* ---- one port ---- */

struct late_port {
	enum late_port_kind kind;
	size_t index;
	struct url url;
	bool was_late;          /* The node has started without it. */
	atomic_int obstacle;    /* the result of the last probe that failed; 0 once the port is open */
	struct probe *probe;    /* NULL: none is running */
	struct missing missing; /* what the last probe found, without the addresses that have appeared since */
};

struct late_ports {
	struct arena arena;
	struct late_port all[LATE_PORTS_MAX];
	size_t count;
	late_port_open open;
	void *argument;
};

static const char *late_port_reason(const struct late_port *port, int obstacle, struct arena *arena)
{
	const char *host = port->url.host;
	if (obstacle == PROBE_UNRESOLVED)
		return arena_format(arena, "cannot resolve %s to an address of this machine", host);
	if (obstacle == EAFNOSUPPORT && (url_is_any(&port->url) || url_is_loopback(&port->url)))
		return arena_format(arena, "cannot listen on %s until a network interface has an IPv%d address", host,
		                    strchr(host, ':') != NULL ? 6 : 4);
	if (probe_is_missing(obstacle))
		return arena_format(arena, "%s is not an address of this machine", host);
	return arena_format(arena, "cannot listen on port %s of %s: %s", port->url.port, host, strerror(obstacle));
}

static const char *late_port_text(const struct late_port *port, int obstacle, struct arena *arena)
{
	return arena_format(
	    arena, "%s: %s, so %s", late_port_flags[port->kind], late_port_reason(port, obstacle, arena),
	    port->kind == LATE_PORT_PEERS ? "this node is disconnected from any other members" : "that port is closed");
}

static const char late_port_remedy[] = "the node keeps trying; bring up the network or VPN, or correct the option and "
                                       "reload (see docs/recovery.md if the address has changed)";

static void late_port_log_open(const struct late_port *port, const struct url *url)
{
	log_info("listening", "option=%s address=%s:%s", late_port_flags[port->kind], url->host, url->port);
}

static void late_port_note(struct late_port *port, int obstacle)
{
	AUTO_ARENA struct arena arena = {0};
	if (atomic_exchange(&port->obstacle, obstacle) == obstacle)
		return;
	if (obstacle == 0)
		late_port_log_open(port, &port->url);
	else
		log_warn("listen_failed", "address=%s:%s reason=\"%s\" remedy=\"%s\"", port->url.host, port->url.port,
		         late_port_text(port, obstacle, &arena), late_port_remedy);
}

/* Acts on the result of a probe. If the port fails to open after all, the next probe finds out why. */
static void late_port_conclude(struct late_ports *ports, struct late_port *port, int result)
{
	if (result != 0 || ports->open(ports->argument, port->kind, &port->url) == ERR_OK)
		late_port_note(port, result);
}

static void late_port_try(struct late_ports *ports, struct late_port *port)
{
	late_port_conclude(ports, port, probe_host(port->kind, port->url.host, port->url.port, &port->missing));
}

static void late_port_try_in_background(struct late_ports *ports, struct late_port *port)
{
	if (port->probe != NULL) {
		int result = atomic_load(&port->probe->result);
		if (result == EINPROGRESS)
			return;
		port->missing = port->probe->missing;
		probe_unref(port->probe);
		port->probe = NULL;
		late_port_conclude(ports, port, result);
	}
	if (atomic_load(&port->obstacle) != 0)
		port->probe = probe_start(port->kind, &port->url);
}

/* The port is open, but not at every address of its host. Many machines never get the others, so that is not reported.
 * If one is in use when it appears, a socket that takes both families already serves it. */
static void late_port_widen(struct late_ports *ports, struct late_port *port)
{
	struct missing *missing = &port->missing;
	for (size_t at = missing->count; at-- > 0;) {
		const struct url url = {.tls = port->url.tls, .host = missing->addresses[at], .port = port->url.port};
		int result = probe_address(port->kind, url.host, url.port);
		if (probe_is_missing(result))
			continue;
		if (result == 0 && ports->open(ports->argument, port->kind, &url) == ERR_OK)
			late_port_log_open(port, &url);
		memmove(missing->addresses[at], missing->addresses[--missing->count], LATE_ADDRESS_BYTES);
	}
}

/* ---- all ports ---- */

/* Any other obstacle, such as a port that is in use, is left to the component that listens, and fails the start. */
static void late_ports_add(struct late_ports *ports, enum late_port_kind kind, const struct url *urls, size_t count)
{
	for (size_t at = 0; at < count; at++) {
		struct late_port *port = &ports->all[ports->count++];
		*port = (struct late_port){.kind = kind, .index = at, .url = urls[at]};
		int result = probe_host(kind, urls[at].host, urls[at].port, &port->missing);
		port->was_late = result == PROBE_UNRESOLVED || probe_is_missing(result);
		if (port->was_late)
			late_port_note(port, result);
	}
}

struct late_ports *late_ports_find(const struct config *config, late_port_open open, void *argument)
{
	struct problem problem;
	struct url peers;
	struct late_ports *ports = memory_new(sizeof *ports);
	ports->open = open;
	ports->argument = argument;
	if (!config->is_observer && url_parse(config->listen_peer_url, "", &ports->arena, &peers, &problem) == ERR_OK)
		late_ports_add(ports, LATE_PORT_PEERS, &peers, 1);
	late_ports_add(ports, LATE_PORT_CLIENTS, config->listen_clients, config->listen_client_count);
	late_ports_add(ports, LATE_PORT_METRICS, config->listen_metrics, config->listen_metrics_count);
	late_ports_add(ports, LATE_PORT_OBSERVERS, config->feed.listen, config->feed.listen_count);
	return ports;
}

void late_ports_free(struct late_ports *ports)
{
	if (ports == NULL)
		return;
	for (size_t at = 0; at < ports->count; at++)
		probe_unref(ports->all[at].probe);
	arena_fini(&ports->arena);
	free(ports);
}

/* Returns NULL if that port is open. */
static const struct late_port *late_ports_waiting(const struct late_ports *ports, enum late_port_kind kind,
                                                  size_t index)
{
	for (const struct late_port *port = ports->all; port < ports->all + ports->count; port++)
		if (port->kind == kind && port->index == index && atomic_load(&port->obstacle) != 0)
			return port;
	return NULL;
}

bool late_ports_include(const struct late_ports *ports, enum late_port_kind kind, size_t index)
{
	return late_ports_waiting(ports, kind, index) != NULL;
}

bool late_ports_lack_peer_name(const struct late_ports *ports)
{
	const struct late_port *port = late_ports_waiting(ports, LATE_PORT_PEERS, 0);
	return port != NULL && atomic_load(&port->obstacle) == PROBE_UNRESOLVED;
}

void late_ports_review(struct late_ports *ports)
{
	for (struct late_port *port = ports->all; port < ports->all + ports->count; port++) {
		if (atomic_load(&port->obstacle) == 0)
			late_port_widen(ports, port);
		else if (host_is_numeric(port->url.host))
			late_port_try(ports, port);
		else
			late_port_try_in_background(ports, port);
	}
}

void late_ports_resolve(struct late_ports *ports)
{
	for (struct late_port *port = ports->all; port < ports->all + ports->count; port++)
		if (atomic_load(&port->obstacle) != 0)
			late_port_try(ports, port);
}

static const char *late_ports_path(const char *data_directory, struct arena *arena)
{
	return arena_format(arena, "%s/late.hosts", data_directory);
}

void late_ports_record(const struct late_ports *ports, const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	Config__LateHosts list = CONFIG__LATE_HOSTS__INIT;
	list.hosts = arena_zero(&arena, ports->count, sizeof *list.hosts);
	for (const struct late_port *port = ports->all; port < ports->all + ports->count; port++)
		if (port->was_late)
			list.hosts[list.n_hosts++] = arena_format(&arena, "%s", port->url.host);
	uint8_t *packed = arena_take(&arena, config__late_hosts__get_packed_size(&list));
	const char *path = late_ports_path(data_directory, &arena);
	if (list.n_hosts == 0 ||
	    file_replace(path, bytes_of(packed, config__late_hosts__pack(&list, packed)), LATE_FILE_MODE) != ERR_OK)
		unlink(path);
}

bool late_ports_were_missing(const char *data_directory, const char *host)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes packed;
	if (file_read(late_ports_path(data_directory, &arena), LATE_FILE_BYTES_MAX, &arena, &packed) != ERR_OK)
		return false;
	Config__LateHosts *list = config__late_hosts__unpack(NULL, packed.size, packed.data);
	if (list == NULL)
		return false;
	bool is_listed = false;
	for (size_t at = 0; at < list->n_hosts; at++)
		is_listed |= strcmp(list->hosts[at], host) == 0;
	config__late_hosts__free_unpacked(list, NULL);
	return is_listed;
}

const char *late_ports_explain_peers(const struct late_ports *ports, struct arena *arena)
{
	const struct late_port *port = late_ports_waiting(ports, LATE_PORT_PEERS, 0);
	return port != NULL ? late_port_text(port, atomic_load(&port->obstacle), arena) : NULL;
}

void late_ports_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	const struct late_ports *ports = argument;
	for (const struct late_port *port = ports->all; port < ports->all + ports->count; port++) {
		int obstacle = atomic_load(&port->obstacle);
		if (obstacle == 0)
			continue;
		status->vitals.has_doubtful_options = true;
		replica_status_warn(
		    status, arena_format(arena, "%s; %s", late_port_text(port, obstacle, arena), late_port_remedy),
		    arena);
	}
}
