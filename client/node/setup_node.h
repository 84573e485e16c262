/* SPDX-License-Identifier: Apache-2.0 */
/* The options of a node that `etcfs setup` makes, and their text as etcfsd reads it with --config-file. */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "base/problem.h"

/* The places that docs/install.md names. */
#define SETUP_DATA_DIRECTORY "/var/lib/etcfs"
#define SETUP_RUNTIME_DIRECTORY "/run/etcfs"
#define SETUP_MOUNT "/etc.d"
#define SETUP_CERTIFICATES "/etc/etcfs-certificates"
#define CERT_SITE_DIRECTORY "/etc/etcfs-ca" /* where `etcfs setup` keeps the CA */

#define SETUP_OBSERVER_PORT "2382"

enum { SETUP_CONFIG_BYTES_MAX = 256 << 10 };

/* Each member is the option with its name. NULL: not given. */
struct setup_node {
	const char *name, *data_directory, *mount, *certificates;
	const char *listen_peer_url, *advertise_peer_url, *listen_client_urls;
	const char *initial_cluster, *initial_cluster_state, *initial_owners;
	const char *reads, *copy_directory; /* Only setup files of 0.6.0 to 0.8.0 have these. */
	const char *join, *replace;
	const char *observe, *listen_observer_url, *zone, *ephemeral;
	const char *other; /* an option that is not among these, if the text that was read has one */
};

const char *setup_node_text(const struct setup_node *node, struct arena *arena);
/* The strings are in the arena. ERR_INVALID with the problem, which names the file. */
enum err setup_node_read(struct bytes text, const char *file, struct arena *arena, struct setup_node *ret_node,
                         struct problem *ret_problem);

/* The URL that the other nodes use, or NULL if the options have none. */
const char *setup_node_url(const struct setup_node *node, struct arena *arena);
