/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --reload: restarts the running daemon in place, and waits for the result. A signal alone has no result.
 *
 * The process that waits creates the FIFO DATA/reload before it sends SIGUSR2. The daemon that serves afterwards writes
 * one byte into it. So this also works if the running daemon is too old to know the FIFO: its successor answers.
 */
#pragma once

#include <signal.h>
#include <sys/types.h>

#include "mountd/config/config.h"

enum reload_result {
	RELOAD_DONE = 'd',
	RELOAD_REMOUNTED = 'm', /* done, with a new mount: a failure if there was one before */
	RELOAD_REFUSED = 'r',   /* the daemon has not stopped */
	RELOAD_FELL_BACK = 'f', /* see mountd/restart/fallback.h */
};

/* On a full disk, the Raft log may be waiting for space. A daemon that is asked to stop during that wait can only exit,
 * which would lose the mount. ERR_INVALID with the problem. */
enum err reload_check_room(const struct config *config, struct problem *ret_problem);
/* ERR_OK: the next daemon serves, and has kept the mount. Otherwise ERR_INVALID with the problem. */
enum err reload_request(const struct config *config, pid_t daemon, struct problem *ret_problem);
/* Does nothing if no process waits. Never blocks. */
void reload_answer(const struct config *config, enum reload_result result);

/* Older daemons, like most other programs, ignore this signal. */
#define RELOAD_REFUSAL_SIGNAL SIGURG
/* Tells the running daemon that --reload has refused its new configuration, so that health can warn. That configuration
 * may name the wrong data directory, or none (NULL). The daemon is then found through systemd's $MAINPID. */
void reload_report_refusal(const char *data_directory);
