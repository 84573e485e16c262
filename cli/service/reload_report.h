/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs watch --exec as a follower of its node (api/rollout/followers.h). Only root's watchers report, and only to the
 * node of their own machine. Nothing is printed: a report that is lost shows in etcfs rollout. */
#pragma once

#include "cli/service/followed.h"
#include "client/node/client.h"

struct reload_report {
	const struct invocation *invocation;
	Etcfs__Control__Followed state; /* the watcher sets `state`, `seen`, `question`, `reason` and `output` */
	Etcfs__Control__Followed *paths[1];
	ProtobufCBinaryData linked[CONTROL_WITHIN_MAX];
	Etcfs__Control__Follower follower;
};

/* The invocation and the path are lent for ever, and the arena must last as long. */
void reload_report_init(struct reload_report *report, const struct invocation *invocation, struct bytes path,
                        struct arena *arena);
/* For the request of the watch on this connection. NULL: it does not report. The keys are lent until it is sent. */
Etcfs__Control__Follower *reload_report_begin(struct reload_report *report, const struct client *client,
                                              const struct followed *followed);
/* Does nothing unless the node has asked a question. */
void reload_report_send(struct reload_report *report, const struct followed *followed);
/* Tells the node that the watcher is ended on purpose. For signal handlers. */
void reload_report_leave(void);
