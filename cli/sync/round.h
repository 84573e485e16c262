/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One round of one synced path. `etcfs sync serve` and the other commands all work by rounds. A lock lets one run at a
 * time for each path, and all that they share is in the saved state. A round passes through these phases in order:
 *
 *     phase           reached by          which
 *     LOADED          round_load()        reads the state, and completes an installation that a crash interrupted
 *     LOCAL_LISTED    listing_local()     finds local changes, and marks those that are not edits
 *     CLUSTER_LISTED  listing_cluster()
 *     DECIDED         decide_steps()      applies the rule and the path's options; a look ends here
 *     PUBLISHED       publish_steps()     checks the local edits, and sends them
 *     APPLIED         apply_steps()       checks the cluster's changes, and installs them
 *
 * A failure ends it early with a cause: `waits` if time alone can help, and otherwise the state's `trouble`. From
 * LOCAL_LISTED on, it still reloads and saves the state. round_holds() asserts the invariants after each phase.
 */
#pragma once

#include "base/label.h"
#include "cli/sync/changes.h"
#include "cli/sync/cluster.h"
#include "cli/sync/probe.h"
#include "cli/sync/state.h"

enum round_kind {
	ROUND_LOOK,  /* only decides the steps, and changes nothing */
	ROUND_LOCAL, /* the cluster is unchanged: it is listed only if this side has a change or a hold */
	ROUND_WHOLE,
};

enum round_phase {
	PHASE_NEW,
	PHASE_LOADED,
	PHASE_LOCAL_LISTED,
	PHASE_CLUSTER_LISTED,
	PHASE_DECIDED,
	PHASE_PUBLISHED,
	PHASE_APPLIED
};

/* Where a round leaves its path. If several apply, it is the last one. */
enum path_state { PATH_SAME, PATH_WAITING, PATH_HELD, PATH_CHECK_FAILED, PATH_RELOAD_FAILED };

enum {
	/* A change can consist of several saves. Its files wait for each other, but no longer than this. */
	ROUND_SETTLE_MS = 4000,
	ROUND_SETTLE_ACCESS_MS = 900,
};

struct round_choice {
	enum side winner;
	/* A name without a '/' at its end, with all below it. For accounts: "/NAME", or "" for all. */
	const char *below;
	bool is_only_for_added; /* it answers the question of etcfs sync add, so it leaves later holds alone */
};

/* The service, which watches both sides for events. */
struct round_watcher {
	void (*enters)(void *argument, const char *directory); /* before it is listed */
	/* For how long there have been local events without a pause. 0: none came during the round, or just before. */
	uint64_t (*unrest_ms)(void *argument);
	bool (*is_changing)(void *argument, const struct name *name); /* one of those events was for this name */
	/* `rm -r` on a mount takes a revision for each file. True: more deletions may follow these. */
	bool (*awaits_deletions)(void *argument, size_t count);
	void (*runs)(void *argument, unsigned count); /* so many checks or reloads begin; 0: they have ended */
	/* The login uid of the person who has made all these local changes; 0: unknown. */
	uint32_t (*find_author)(void *argument, struct name *const *changed, size_t count);
	void *argument;
};

struct accounts;

struct round {
	const struct invocation *invocation;
	const struct synced *synced;
	enum round_kind kind;
	const struct round_choice *choice; /* NULL: none */
	struct cluster *cluster;           /* NULL: the node cannot be asked, and `absence` says why */
	const char *absence;
	const struct round_watcher *watcher; /* NULL: a command runs the round */
	bool is_adding;     /* for etcfs sync add, which may be the first to publish an imported path */
	bool was_unwatched; /* no service has seen the local changes as they were made */
	bool is_asked;      /* the round answers a new question of the node */
	/* Not NULL: no other file has changed, either here or in the cluster up to `revision`. */
	const struct changes *changes;
	int64_t revision;
	const struct probe_result *probed;            /* NULL: no test has finished */
	const Etcfs__Control__Acceptance *acceptance; /* see cli/sync/accept.h; NULL: none */

	/* The outcome: */
	enum round_phase phase;
	struct state state;
	struct location location;
	struct cause waits, trouble_before;
	const char *cluster_id_before;
	enum { FILES_UNCHECKED, FILES_CHECKED, FILES_RELOADED } files; /* the local ones, as they are now */
	const char *kept;                  /* the directory with replaced files; NULL: none were kept */
	const char *warning;               /* NULL: none */
	const char *reload_failure;        /* NULL: no reload has failed in this round */
	Etcfs__Control__Preview *preview;  /* NULL: no file can be accepted */
	bool has_used_probe, has_baseline; /* see cli/sync/verify.c */
	bool is_over_quota;                /* the quota has refused a change of this round */
	bool is_unpublished; /* the machine is joining, and the cluster does not have the path: cli/sync/join.h */

	/* SCOPE_SOME lists only `only`. If that turns out to be too little, the round begins again. */
	enum { SCOPE_ALL, SCOPE_SOME, SCOPE_TOO_NARROW } scope;
	struct name *only[CHANGES_MAX];
	size_t only_count, loaded_count;
	struct arena arena;
	struct owners owners;
	struct labeler labeler;
	struct accounts *accounts; /* NULL: the path has files */
};

/* The process must ignore SIGIO. */
void round_run(struct round *round);
void round_fini(struct round *round);

enum path_state round_state(const struct round *round);
/* Whether it has left something that time alone resolves. */
bool round_is_unfinished(const struct round *round);
bool round_has_cluster(const struct round *round); /* both sides were listed */
bool round_is_first(const struct round *round);    /* the cluster was never listed before */
bool round_is_offline(const struct round *round);  /* the node or the cluster could not be reached */
/* `below` as in round_choice. */
bool round_is_below(const struct round *round, const struct name *name, const char *below);
/* For messages: the path of a file, or a line of an account. */
const char *round_show(const struct round *round, const struct name *name, struct arena *arena);
/* Why the whole path is held or waits; NULL: it does not. */
const char *round_cause(const struct round *round);
/* The same, or else the state of its test or its stage. NULL: there is nothing to say about the whole path. */
const char *round_summarize(const struct round *round, struct arena *arena);
/* Of the check, reload or test that has failed; NULL: none. */
const char *round_output(const struct round *round);
/* Why a pending name is not the same on both sides. */
const char *round_explain(const struct name *name);

/* Completes a crashed round, and forgets the path. If a round is running, ROUND_SKIPS leaves the state for the next
 * `add` to remove. */
enum round_patience { ROUND_WAITS, ROUND_SKIPS };
enum err round_forget(const struct synced *synced, enum round_patience patience, struct problem *ret_problem) MUST_USE;
/* Stops reporting the replaced local changes at and below a name, and counts them. */
enum err round_acknowledge(const struct synced *synced, const char *below, size_t *ret_count,
                           struct problem *ret_problem) MUST_USE;
