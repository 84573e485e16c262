/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The listen URLs whose address this machine does not have yet. With a VPN, DHCP or IPv6, the address often appears
 * after the daemon has started, and so may the name server that resolves it. The node cannot wait for that, because the
 * VPN's own files may be on the mount. So it starts without these ports, reports them, and opens each one as soon as
 * it can. A late address cannot be told from a typo, so the report stays until the port is open.
 *
 * A name, or [::], stands for several addresses. One of them is enough to open the port, and the others are added as
 * they appear.
 *
 * IP_FREEBIND would not be enough: nng offers no way to set it, and it does not help with a name.
 */
#pragma once

#include "mountd/config/config.h"

enum late_port_kind { LATE_PORT_PEERS, LATE_PORT_CLIENTS, LATE_PORT_METRICS, LATE_PORT_OBSERVERS };

enum { LATE_MISSING_MAX = 4 }; /* addresses of one host that can be added to its open port */

/* Opens the port, or one more address of it, and logs a failure. */
typedef enum err (*late_port_open)(void *argument, enum late_port_kind kind, const struct url *url);

struct late_ports;

/* Tests each listen URL. `config` is lent until late_ports_free(). All functions are for the main thread, unless they
 * say otherwise. */
struct late_ports *late_ports_find(const struct config *config, late_port_open open, void *argument);
void late_ports_free(struct late_ports *ports); /* may be NULL */

/* Whether the URL at this index of its option is still waiting for its address. */
bool late_ports_include(const struct late_ports *ports, enum late_port_kind kind, size_t index);
/* Whether the peer URL is waiting because its host name cannot be resolved. */
bool late_ports_lack_peer_name(const struct late_ports *ports);

/* Opens the ports whose address has appeared. Call it about once a second. It does not wait for a name server. */
void late_ports_review(struct late_ports *ports);
/* The same, but it waits until each name has been looked up. */
void late_ports_resolve(struct late_ports *ports);

/* Notes the missing hosts in the data directory. A reload rejects a missing address as a typo, unless the running
 * daemon was already started without it. late_ports_were_missing() answers that for another process. */
void late_ports_record(const struct late_ports *ports, const char *data_directory);
bool late_ports_were_missing(const char *data_directory, const char *host);

/* Why this node has no peer port, or NULL if it has one. */
const char *late_ports_explain_peers(const struct late_ports *ports, struct arena *arena);
/* A source for replica_add_status(). ON_ANY_THREAD */
void late_ports_add_status(void *argument, struct arena *arena, struct replica_status *status);
