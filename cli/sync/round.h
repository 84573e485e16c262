/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One round of one synced path: it lists both sides, applies the rule, and makes the steps. `etcfs sync serve` and the
 * other commands all work by rounds. A lock lets one run at a time, and all that they share is in the saved state.
 *
 *     complete a crashed round ── list here ── list the cluster ── rule ── check, send ── check, take ── reload
 */
#pragma once

#include "cli/sync/cluster.h"
#include "cli/sync/state.h"

enum round_kind {
	ROUND_LOOK,  /* only decides the steps, and changes nothing */
	ROUND_LOCAL, /* the cluster is unchanged: it is listed only if this side has a change or a hold */
	ROUND_WHOLE,
};

struct round_choice {
	enum side winner;
	/* A name without a '/' at its end, with all below it. For accounts: "/NAME", or "" for all. */
	const char *below;
};

struct accounts;

struct round {
	const struct invocation *invocation;
	const struct synced *synced;
	enum round_kind kind;
	const struct round_choice *choice; /* NULL: none */
	struct cluster *cluster;           /* NULL: the node cannot be asked, and `waits` says why */
	/* For a caller that watches the files. is_calm(): nothing has happened to them since the round began. */
	void (*enters)(void *argument, const char *directory);
	bool (*is_calm)(void *argument);
	/* `rm -r` on a mount takes a revision for each file. True: more removals may follow. */
	bool (*awaits_removals)(void *argument, bool has_new_ones);
	void *argument;
	bool has_waited_long; /* the rounds of the last minute were unfinished */

	/* The outcome: */
	struct state state;
	const char *waits; /* why the round has ended early, and is to be repeated; NULL: it has not */
	const char *kept;  /* the directory with replaced files; NULL: none were kept */
	bool has_cluster;  /* both sides were listed */
	bool is_first;     /* and for the first time */
	bool is_checked;   /* the local files have passed the checks as they are now */
	bool has_reloaded;
	bool has_failed_check, has_failed_reload;
	bool has_failed;   /* the state has the trouble */
	bool is_disturbed; /* it waits because somebody else was changing the files */
	bool lacks_node;   /* it waits only for that */
	const char *trouble_before;

	struct arena arena;
	struct owners owners;
	struct accounts *accounts; /* NULL: the path has files */
};

/* The process must ignore SIGIO. */
void round_run(struct round *round);
void round_fini(struct round *round);
/* Whether it has left something that time alone resolves. */
bool round_is_unfinished(const struct round *round);
/* `below` as in round_choice. */
bool round_is_below(const struct round *round, const struct name *name, const char *below);
/* For messages: the path of a file, or a line of an account. */
const char *round_show(const struct round *round, const struct name *name, struct arena *arena);
/* Completes a crashed round, and forgets the path. */
enum err round_forget(const struct synced *synced, struct problem *ret_problem) MUST_USE;
