/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The programs of this machine that act on changes: `etcfs sync serve`, and root's `etcfs watch --exec`. Each of these
 * followers keeps a watch open, and reports what it has done. A report does not prove that its sender still works. So
 * the node puts a numbered question into the watch, and the follower's later reports repeat the number.
 *
 * Invariants:
 *  1. A follower stays known until it says that it leaves, or is forgotten by hand. A file keeps the names and keys
 *     over restarts, so a dead follower is never taken for none.
 *  2. The number of a question is the steady clock when it was asked. So no daemon takes an answer to an earlier one
 *     for an answer to its own.
 *
 * On the api role, unless noted.
 */
#pragma once

#include <sys/queue.h>

#include "api/control/control.h"

enum {
	FOLLOWERS_WATCHERS_MAX = 256, /* connected at once, not counting etcfs sync */
	FOLLOWERS_MAX = 2 * FOLLOWERS_WATCHERS_MAX,
	FOLLOWER_BYTES_MAX = 2 << 20, /* of a report: 64 paths, each with its held files and the output of a check */
	FOLLOWER_AWAY_MS = 5000,      /* without a watch, before it counts as stopped */
};

/* The watch of a follower. Embedded in its owner. */
struct follower_line {
	LIST_ENTRY(follower_line) next;
	const char *name;
	void (*ask)(struct follower_line *line, const Etcfs__Control__Question *question); /* may end this watch */
};

/* `path` names their file, and is lent until followers_free(); NULL: there is none. */
struct followers *followers_new(const char *path);
void followers_free(struct followers *followers);
/* For replica_add_status() and replica_add_metrics(). ON_ANY_THREAD */
void followers_add_status(void *followers, struct arena *arena, struct replica_status *status);
enum err followers_metrics(void *followers, struct buffer *buffer);

/* Replaces the follower's last report. ERR_TOO_LARGE, ERR_LIMIT. */
enum err followers_report(struct followers *followers, const Etcfs__Control__Follower *report);
/* Whether this follower may connect. Watchers must leave room on the control socket for their own reports, for commands
 * and for etcfs sync, which is never refused. */
bool followers_have_room(const struct followers *followers, const char *name);
/* The line is lent until followers_disconnect(). */
void followers_connect(struct followers *followers, struct follower_line *line);
void followers_disconnect(struct followers *followers, struct follower_line *line);

/* Asks all followers about the path. Returns the number of the question. The acceptance may be NULL. */
uint64_t followers_ask(struct followers *followers, struct bytes path, Etcfs__Control__Acceptance *acceptance);
/* Adds copies of the reports about keys at, below or above the path. */
void followers_describe(struct followers *followers, struct bytes path, uint64_t question, struct arena *arena,
                        Etcfs__Control__MachineReport *report);
/* Forgets those of them whose follower has no watch. Returns their number. */
uint32_t followers_forget(struct followers *followers, struct bytes path);

/* ---- for api/rollout/rosters.h ---- */

struct followers_listener {
	void (*changed)(void *argument); /* a follower or one of its paths has come or gone; may be NULL */
	void *argument;
};
void followers_listen(struct followers *followers, const struct followers_listener *listener);
/* The paths that this machine syncs or has inherited, without states. Lent until the next report. */
Etcfs__Control__Follower followers_synced(struct followers *followers, struct arena *arena);
/* The paths count as those of a stopped follower, until etcfs sync reports them or they are forgotten. */
enum err followers_inherit(struct followers *followers, const Etcfs__Control__Roster *roster);
/* Forgets an inherited path, by its local name. Returns the number of those found. */
uint32_t followers_forget_former(struct followers *followers, struct bytes path);
