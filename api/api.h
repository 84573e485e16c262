/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server side for clients: the control socket in the data directory (for the `etcfs` command line), the client
 * port (etcd v3, and /health, /livez, /readyz, /version, /metrics over HTTP), and the metrics port (only these paths).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/caller.h"
#include "base/err.h"
#include "base/tls/tls.h"
#include "replica/replica.h"

struct api;

struct api_address {
	const char *host, *port;            /* as for getaddrinfo(3); port "0": any free one */
	const char *path;                   /* instead of these: a Unix socket */
	uint32_t socket_mode, socket_group; /* of the Unix socket; group UINT32_MAX: the one of this process */
	bool tls;                           /* with the certificate of api_options */
	bool for_metrics;                   /* it belongs to the metrics port, not to the client port */
};

struct api_options {
	const char *control_path; /* DATA_DIR/control.sock */
	const char *spool;        /* a directory for temporary files as large as the store; must outlive the api */
	const struct api_address *listen; /* for clients */
	size_t listen_count;
	size_t late_count;                  /* how many more addresses api_listen_late() may add */
	const struct tls_options *tls;      /* for the addresses that want it; NULL: none does; must outlive the api */
	struct tls_files *peer_certificate; /* see tls_files_follow(); may be NULL */
	/* The published revocation lists, or NULL; the directories that have copies of them, up to a NULL; and the
	 * certificate that this node shows to other nodes, or NULL. All must outlive the api. */
	struct tls_published *published;
	const char *const *crl_directories;
	struct tls_files *node_certificate;
	bool names_users; /* the common name in a client's certificate is the client's user */
	/* Certificates with these common names are administrators'. Ends with NULL; may be NULL; lent. */
	const char *const *admin_names;
	uint64_t read_timeout_ms, write_timeout_ms, election_timeout_ms;
	uint64_t watch_progress_ms; /* between progress notices of an idle watch; 0: the default, ten minutes */
	size_t answers_bytes_max;   /* for gathered ranges and unsent unary answers; 0: the default, 1 GiB */
	size_t proposal_bytes_max;  /* of a request that writes; 0: the default, 1.5 MiB */
	size_t txn_ops_max;         /* 0: the default, 128 */
	size_t value_bytes_max;
	/* Of users who log in. token_ttl_s: since the last use, or of a JSON Web Token since it was made; 0: 300 s.
	 * token_key: tokens are JSON Web Tokens; NULL: our own. password_cost: as for bcrypt; 0: 10. */
	uint64_t token_ttl_s;
	const struct sign_options *token_key;
	unsigned password_cost;
	/* Keeps over a restart when tokens were last used; NULL: nothing does; must outlive the api. */
	const char *tokens_path;
	const char *followers_path; /* the same for the programs that etcfs rollout waits for */
	const char *rosters_path;   /* the same for the paths that other members sync */
	const char *key_path;       /* has the private key of this member's tokens; NULL: a new key with each start */
	/* Access for browsers: see api/service/access.h. NULL: no foreign origin, and any host name. Must outlive the
	 * api. */
	const char *const *origins, *const *hosts;
	const char
	    *warnings; /* about this machine, for the status, one on each line; NULL: none; must outlive the api */
	const char *version;
	const char *mount_point, *mount_key; /* for the status; NULL: there is no mount; must outlive the api */
	/* Gets each refusal of a client: a key, or with the deed "call" a method. The deed is static. Runs on the api
	 * role, and must be short. May be NULL. */
	void (*refused)(void *argument, const struct caller *caller, const char *deed, struct bytes what);
	/* Gets each call that has changed something without a revision, such as a user, and what. The method is static.
	 * The same applies. */
	void (*called)(void *argument, const struct caller *caller, const char *method, struct bytes what);
	void *refused_argument; /* for both */
};

/* Binds, and adds its observer to the replica: call it between replica_open() and replica_start(). ERR_ADDRESS_IN_USE,
 * ERR_ADDRESS_INVALID, ERR_PERMISSION, ERR_LIMIT, ERR_INVALID (certificate, key of the tokens); logged with the remedy.
 * The options are borrowed for the call, except those that must outlive the api: origins, hosts, warnings, version,
 * tls, spool, tokens_path, followers_path and rosters_path. */
enum err api_open(const struct api_options *options, struct replica *replica, struct api **ret_api);
/* Reads the copies of the published revocation lists. Freed with tls_published_free(). */
struct tls_published *api_load_published(const char *const *directories);
/* For the status: this daemon does not continue the mount of an earlier one. Call it before api_start(). */
void api_note_new_mount(struct api *api);
/* Listens on one more address, between api_start() and api_stop(). Waits for the event loop. Fails like api_open(), and
 * may then be called again. */
enum err api_listen_late(struct api *api, const struct api_address *address);
/* Serves on its own thread. */
enum err api_start(struct api *api);
/* Accepts no new client, and answers the calls that have begun, for one second at most. Call it while the replica still
 * runs. `followed`: another daemon replaces this one at once, so the files of Unix sockets stay, and clients that
 * cannot connect wait for the new daemon. */
void api_stop(struct api *api, bool followed);
/* Finishes the work that is left, such as the answers of the replica and the questions of other members. Call it after
 * replica_stop(), and before anything is freed that has added a source of status or metrics to the replica: this work
 * may still read them. */
void api_drain(struct api *api);
/* Calls api_drain() if necessary. */
void api_close(struct api *api);
