/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The thread that drives staged rollouts by the rules of api/rollout/stages.h. Every member reads the plans from its
 * store for the health and the metrics, but only one acts on them: the leader. It collects the reports and
 * stores its decisions through the control socket, like any client. If two members act for a moment, only the first
 * decision is stored.
 */
#pragma once

#include "api/control/control.h"

/* The path of the control socket is lent until coordinator_free(). */
struct coordinator *coordinator_new(struct replica *replica, const char *socket);
enum err coordinator_start(struct coordinator *coordinator);
/* Call it while the socket is still served. */
void coordinator_stop(struct coordinator *coordinator);
void coordinator_free(struct coordinator *coordinator);

/* For replica_add_status() and replica_add_metrics(). ON_ANY_THREAD */
void coordinator_add_status(void *coordinator, struct arena *arena, struct replica_status *status);
enum err coordinator_metrics(void *coordinator, struct buffer *buffer);
