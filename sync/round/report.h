/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync as a follower of its node (api/rollout/followers.h): the outcome of the last round of each path. */
#pragma once

#include "sync/round/round.h"

struct report {
	Etcfs__Control__Followed *paths[SYNCED_MAX];
	struct arena arenas[SYNCED_MAX]; /* of each path */
	Etcfs__Control__Follower follower;
};

/* The paths have no state yet. The list is lent until report_fini(). */
void report_init(struct report *report, const struct synced_list *list);
void report_fini(struct report *report);

/* The node's last words when a round began. */
struct report_moment {
	int64_t revision; /* all changes up to it were noted */
	uint64_t question;
};
/* The outcome of a round, without the path's name and options. `before` is that of the previous one. */
Etcfs__Control__Followed *report_describe(const struct round *round, const Etcfs__Control__Followed *before,
                                          struct report_moment moment, struct arena *arena);
/* Sets the path at this place in the list to a packed result of report_describe(). */
void report_note(struct report *report, size_t place, const struct synced *synced, struct bytes outcome);
/* For a request on this connection. Lent until the next change. */
Etcfs__Control__Follower *report_follower(struct report *report, const struct client *client, struct arena *arena);
enum err report_send(struct report *report, struct cluster *cluster, struct problem *ret_problem);
