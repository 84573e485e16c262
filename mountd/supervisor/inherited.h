/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the supervisor and its daemon keep when they execute a new program. That program can be of another version, so
 * these numbers and names must not change.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

enum inherited_fd {
	INHERITED_FIRST = 200,

	/* The daemon has these, too. */
	INHERITED_RECORD = INHERITED_FIRST, /* See record.h. */
	INHERITED_SENDER,                   /* The socket that sends to the inbox, unless the inbox has a path. */
	INHERITED_OPTIONS,                  /* The configuration file with which a daemon last served. */

	INHERITED_RECEIVER, /* See inbox.h. */
	INHERITED_STATE,    /* The two descriptors of struct fs_takeover. */
	INHERITED_CONNECTION,

	INHERITED_END,
};

#define INHERITED_SUPERVISOR_PID "ETCFSD_SUPERVISOR_PID" /* In the daemon's environment. */
#define INHERITED_DAEMON_PID "ETCFSD_DAEMON_PID"         /* In the supervisor's environment. */

/* The daemon's additions to sd_notify(3): two messages, and the name of a stored descriptor. */
#define INHERITED_SERVING "X_ETCFS_SERVING=1"
#define INHERITED_PAUSING "X_ETCFS_PAUSING=1"
#define INHERITED_OPTIONS_NAME "etcfs-options"

bool inherited_is_open(enum inherited_fd number);
/* Moves the descriptor to this number. Exits if `fd` is the result of a failed call, with errno still set. */
void inherited_put(enum inherited_fd number, int fd);
/* Returns 0 if the variable is not set. */
pid_t inherited_pid(const char *variable);
void inherited_set_pid(const char *variable, pid_t pid);
