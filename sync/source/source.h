/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local side of a synced path: files, /etc/hosts, or accounts. A round uses each of them through the same table of
 * operations. Templates are files whose version in the cluster is rendered first: sync/cluster/templates.h.
 */
#pragma once

#include "base/label.h"
#include "client/local/secrets.h"
#include "sync/cluster/cluster.h"
#include "sync/machine/boot.h"
#include "sync/policy/accident.h"
#include "sync/source/scope.h"

/* The service, which watches both sides for events. */
struct watcher {
	void (*enters)(void *argument, const char *directory); /* before it is listed */
	/* For how long there have been local events without a pause. 0: none came during the round, or just before. */
	uint64_t (*unrest_ms)(void *argument);
	bool (*is_changing)(void *argument, const struct name *name); /* one of those events was for this name */
	/* `rm -r` on a mount takes a revision for each file. True: more deletions may follow these. */
	bool (*awaits_deletions)(void *argument, size_t count);
	void (*runs)(void *argument, unsigned count); /* so many checks or reloads begin; 0: they have ended */
	/* The login uid of the person who has made all these local changes; 0: unknown. */
	uint32_t (*find_author)(void *argument, struct name *const *changed, size_t count);
	/* Who has written the file since the previous round judged it. */
	struct starter (*find_starter)(void *argument, const struct name *name);
	void *argument;
};

/* One round's access to both sides. */
struct source {
	const struct source_kind *kind;
	const struct invocation *invocation;
	const struct synced *synced;
	struct cluster *cluster;       /* NULL: the node cannot be asked */
	const struct watcher *watcher; /* NULL: a command runs the round */
	struct state *state;
	struct arena *arena;
	bool has_choice; /* push or pull runs the round */
	bool is_first;   /* the cluster was never listed before */
	struct scope scope;
	struct location location;
	struct owners owners;
	struct labeler labeler;
	const char *spares; /* for new files on a full disk (sync/machine/spare.h); NULL: none may be used */

	/* The operations set these: */
	struct accounts *accounts; /* NULL: the path has files */
	bool is_reachable;         /* all users may pass the directories above the path */
	enum cause_code blame;     /* for the error that an operation has returned; CAUSE_NONE: a local error */
	const char *kept;          /* the directory with replaced files; NULL: none were kept */
	struct secrets secrets;    /* of this machine, once they are needed */
	enum { PACKAGES_UNKNOWN, PACKAGES_IDLE, PACKAGES_RUNNING } packages;
};

/* In the order in which a round calls them. The optional ones are marked. */
struct source_kind {
	const struct source_rules *rules;
	/* Its names depend on each other and on both sides. So each round lists all of them on both sides, and a
	 * revision is published only if none of them has changed in the cluster. */
	bool is_one_table;
	/* Lists the local side, and changes nothing. */
	enum err (*list)(struct source *source, struct circumstances *circumstances, struct problem *ret_problem);
	/* Makes the listed changes durable, so that a power cut cannot undo what is recorded or published. */
	enum err (*flush)(struct source *source, struct problem *ret_problem);
	/* Whether a key with this name is synced. */
	bool (*allows)(const struct synced *synced, const char *name);
	/* Optional: the part of a file that is synced, and the reverse, which adds the local part to it. */
	struct bytes (*shared)(struct bytes content, struct arena *arena);
	struct bytes (*merge)(struct bytes shared, struct bytes local, struct arena *arena);
	bool (*is_empty)(struct bytes shared); /* optional */
	/* Optional. `shared` and `merge` need this machine's own host names, which `list` normally finds. A round that
	 * resumes an interrupted revert uses them before `list`, so it calls this first. */
	void (*find_own)(struct names *names);
	/* Gathers the facts that depend on both listings. */
	enum err (*complete)(struct source *source, struct problem *ret_problem);
	enum err (*read)(struct source *source, const struct name *name, struct arena *arena, struct bytes *ret_content,
	                 struct problem *ret_problem);
	/* Prepares the steps STEP_APPLY, without changing anything that is in force. */
	enum err (*stage)(struct source *source, struct problem *ret_problem);
	/* Optional: discards what was prepared for the steps that have been stopped since. */
	void (*unstage)(struct source *source);
	/* With the state saved: makes these steps. */
	enum err (*install)(struct source *source, struct problem *ret_problem);
	void (*finish)(struct source *source); /* optional */
};
extern const struct source_kind file_source, hosts_source, account_source;

/* For account_source: names a deleted user whose processes still run here, and how to end them. NULL: there is none. */
const char *accounts_describe_processes(const struct source *source);

const struct source_kind *source_kind_of(const struct synced *synced);
extern const struct questions source_questions;

/* The content that the listing has found. ERR_BUSY: it has changed since. */
enum err source_content(struct source *source, const struct name *name, enum side side, struct arena *arena,
                        struct bytes *ret_content, struct problem *ret_problem);
/* As in struct watcher; 0 without one. */
uint64_t source_unrest_ms(const struct source *source);
/* Returns ERR_BUSY. */
enum err source_is_changing(struct problem *ret_problem);
/* Returns `err`, and records the cause if that is an error. */
enum err source_blame(struct source *source, enum cause_code code, enum err err);
