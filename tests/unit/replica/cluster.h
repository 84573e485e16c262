/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas of one cluster in the test's process. Each has a data directory of its own, and free ports on loopback. */
#pragma once

#include "replica/replica.h"

enum { CLUSTER_MAX = 5 };

struct cluster {
	char directory[64];
	size_t count;
	uint64_t catchup_entries;
	uint32_t election_timeout_ms; /* 0: the default */
	char names[CLUSTER_MAX][32], urls[CLUSTER_MAX][64];
	struct replica_peer peers[CLUSTER_MAX];
	struct replica *nodes[CLUSTER_MAX]; /* NULL: not running */
	unsigned knows[CLUSTER_MAX];        /* replica_options.version_max */
	const char *releases[CLUSTER_MAX];  /* replica_options.version; NULL: this release */
	bool joins;                         /* the others join the first one */
};

void cluster_init(struct cluster *cluster, size_t count); /* starts no node */
void cluster_fini(struct cluster *cluster);               /* stops all nodes, and removes all files */
struct replica_options cluster_options(struct cluster *cluster, size_t node);
enum err cluster_try_start(struct cluster *cluster, size_t node);
void cluster_start(struct cluster *cluster, size_t node);
void cluster_start_all(struct cluster *cluster);
void cluster_stop(struct cluster *cluster, size_t node);
/* Waits until a running node leads and all running nodes know it. */
size_t cluster_leader(struct cluster *cluster);

uint64_t cluster_soon(void); /* a deadline that a healthy cluster meets */
void cluster_pause(void);    /* pause between two checks of something that changes on its own */
enum err cluster_put(struct replica *replica, const char *key, const char *value, int64_t *ret_revision);
/* The number in a key's value after a barrier; -1: the key does not exist. */
long cluster_get(struct replica *replica, const char *key);
void cluster_status(struct replica *replica, struct arena *arena, struct replica_status *ret_status);
/* Waits until the node has applied everything that the other one has applied now. */
void cluster_catch_up(struct replica *replica, struct replica *other);
