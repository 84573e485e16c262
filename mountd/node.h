/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the parts of a node in order, and stops them in the reverse order.
 *
 * All parts are opened before any is started. So a problem of any part is found before the node has served anybody.
 */
#pragma once

#include "fs/fs.h"
#include "mountd/config/config.h"

struct node;

/* Functions for a long start. They are called a few times a second while a joining node waits for the cluster, while a
 * backup is restored, and while the log is applied. The first cancels the start by returning true, the others get the
 * progress. */
struct node_patience {
	bool (*is_over)(void *argument);
	void (*replaying)(void *argument, uint64_t done, uint64_t total);
	void (*restoring)(void *argument, uint64_t done, uint64_t total);
	void *argument;
};

/* Whether the data directory is new, or belongs to this member of this cluster. Changes nothing; logged. */
enum err node_check_identity(const struct config *config);
/* The part that failed has logged the error. ERR_CANCELED: node_patience ended the start. Takes the takeover; after
 * a failure, the caller keeps what is left of it. Free *ret_node with node_free(); the config is lent until then. */
enum err node_open(const struct config *config, const struct node_patience *patience, struct fs_takeover *takeover,
                   struct node **ret_node);
/* For --sign-off, instead of node_open(). Logged. ERR_TIMEOUT: no upstream has responded. */
enum err node_sign_off(const struct config *config);
enum err node_start(struct node *node);
/* Whether this node's reads and writes work, or its read mode lets it serve without a quorum. Stays true from
 * then on. Asks the cluster if it does not know. Call it also afterwards: it keeps --root-key protected. If the local
 * copy is at the mount point, the mount replaces it now. */
bool node_is_ready(struct node *node);
/* Follows this machine's accounts, and saves what later daemons of the same service must know about the mount. Call it
 * about once a second, and whenever node_accounts_bell() is readable. That descriptor can change, and can be -1. */
void node_review(struct node *node);
int node_accounts_bell(struct node *node);
/* a descriptor that becomes readable when the result of node_is_ready() may have changed */
int node_bell(struct node *node);
void node_explain(struct node *node, char *text, size_t size); /* the reason why it is not ready */
/* enum kv_cluster_version: the next daemon must know it. */
unsigned node_cluster_version(struct node *node);
/* ERR_OK, or the logged reason why the node cannot continue. */
enum err node_verdict(struct node *node);
/* The node can continue only in another daemon, which replaces this one: see replica_wants_restart(). */
bool node_wants_restart(struct node *node);
/* `etcfs recover` was requested: node_free() carries it out, and the caller opens the node again. */
bool node_wants_recovery(struct node *node);
/* Opens the audit log again. False: there is none. */
bool node_reopen_audit_log(struct node *node);
/* Health reports the finding `options` until another daemon replaces this one. */
void node_note_refused_reload(struct node *node);
/* Whether the mount was unmounted from outside. */
bool node_is_unmounted(struct node *node);
/* See fs_has_lost_mount(). A mount on /etc is never handed over, so it is not lost either. */
bool node_has_lost_mount(struct node *node);
/* Call it before node_leave(). See fs_prepare_pause(); the node serves meanwhile. */
[[nodiscard]] bool node_prepare_leave(struct node *node, uint64_t until_ns);
/* As node_free(), but leaves the mount to a daemon that follows at once. FS_TAKEOVER_NONE if there is no mount, or
 * if it cannot stay. */
struct fs_takeover node_leave(struct node *node);
/* Commits staged content, answers waiting requests, unmounts, and closes. Works in every state after node_open(). */
void node_free(struct node *node);
