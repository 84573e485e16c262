/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster's side of a synced path, through one connection to this machine's node. Nothing is printed.
 *
 * In the cluster, every synced file belongs to root, because an id can be another user on each machine. The names of
 * its owner and group are in an attribute that only root can set. So a key of any other owner is not from etcfs sync,
 * or from root, and is never applied.
 */
#pragma once

#include "client/node/client.h"
#include "sync/machine/disk.h"
#include "sync/policy/context.h"

struct cluster {
	struct client client;
	const Etcfs__Control__StatusResponse *status;
	int64_t sent_revision; /* a listing shows the last change that was sent only from this revision on */
	/* Of the last listing: */
	int64_t revision;
	int64_t seen_revision, seen_time_ns;  /* for the next cluster_listing */
	int64_t guarded_revision;             /* up to here, the only later changes are those sent with guards_all */
	int64_t returned_revision;            /* the lowest of a file that went back, or was undeleted; 0: none */
	const struct template_facts *machine; /* NULL: it has found no template */
	const char *warning;                  /* about a key that is no longer synced; NULL: there is none */
	bool has_directory;                   /* the common directory of an entry with parts exists */
	struct cluster_facts facts;
};

/* Whether trying again later can help after an error of the functions below. Each of their errors sets the problem. */
bool cluster_error_passes(enum err err);

/* Also asks for the status, which is in the arena. */
enum err cluster_open(const struct invocation *invocation, struct arena *arena, struct cluster *ret_cluster,
                      struct problem *ret_problem);
void cluster_close(struct cluster *cluster);

struct cluster_call {
	const char *method;
	const ProtobufCMessage *request;
	bool is_local; /* it needs no quorum, because the node has already applied the revision that it reads */
	struct arena *arena;
};
/* Makes one call to the node. `ret_response` is the address of a pointer, and the response is in the call's arena. */
enum err cluster_ask(struct cluster *cluster, const struct cluster_call *call, void *ret_response,
                     struct problem *problem);

struct cluster_listing {
	const struct synced *synced;
	struct names *names; /* with the local side */
	struct owners *owners;
	bool (*allows)(const struct synced *synced, const char *name);
	struct bytes (*filter)(struct bytes content, struct arena *arena); /* as in disk_listing */
	/* Not NULL: only these files and the directories above them are listed, as they were at `revision`. */
	struct name *const *only;
	size_t only_count;
	int64_t revision;
	bool is_past;                        /* all files are listed at `revision`, which needs no quorum */
	int64_t seen_revision, seen_time_ns; /* from an earlier listing of this cluster; time 0: none */
};
/* Reads only contents whose revision is new. A removed name keeps a stamp while it has a base: save it.
 * ERR_STALE_SESSION: the status is that of another cluster, so open the connection again.
 * ERR_WRONG_CLUSTER: the cluster was rolled back since that earlier listing. */
enum err cluster_list(struct cluster *cluster, const struct cluster_listing *listing, struct problem *ret_problem);
/* Whether revisions of the cluster with this id are valid in this one: base/lineage.h. */
bool cluster_continues(const struct cluster *cluster, const char *former_id);
/* Reads the content that the key had at the last listing. */
enum err cluster_read(struct cluster *cluster, const char *key, struct arena *arena, struct bytes *ret_content,
                      struct problem *ret_problem);

/* Names to send in one revision, ascending. */
struct cluster_change {
	const struct synced *synced;
	const struct names *names;
	struct name **sent;
	struct bytes *contents;
	size_t count;
	bool guards_all;               /* it also fails if another name has changed */
	bool empties[SYNCED_MAX];      /* it leaves that path of the entry without files: see struct removal_facts */
	Etcfs__Control__Author *login; /* as in SyncSendRequest */
};
/* Sets the cluster's side of the names. ERR_CONFLICT: one of them has changed since the listing. */
enum err cluster_send(struct cluster *cluster, const struct cluster_change *change, struct problem *ret_problem);

struct cluster_marking {
	const char *key;
	struct version version; /* its mode and owner */
	struct bytes content;   /* that the key has */
	bool is_template;
	Etcfs__Control__Author *login; /* as in SyncSendRequest */
};
/* Changes the attributes of a key in place. ERR_CONFLICT: the key has changed since the listing. */
enum err cluster_mark(struct cluster *cluster, const struct cluster_marking *marking, struct problem *ret_problem);
