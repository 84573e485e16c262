/* SPDX-License-Identifier: Apache-2.0 */
/* The supervisor's decisions. These functions make no system calls. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "mountd/supervisor/liveness.h"

enum {
	/* Time is counted in ticks instead of read from a clock, so a pause of the whole machine does not count. */
	SUPERVISION_TICK_MS = 500,
	/* A frozen daemon is killed after this fraction of --takeover-timeout. The rest is for the next daemon. */
	SUPERVISION_FROZEN_PART = 3,
	/* A crash is quick if the daemon has served for less than this. The supervisor gives up after many in a row. */
	SUPERVISION_QUICK_MS = 500,
	SUPERVISION_QUICK_CRASHES_MAX = 10,
	/* After this many, it suspects that the mount's saved state keeps the daemons from starting. */
	SUPERVISION_RECOVERIES_MAX = 5,
};

enum supervision_goal {
	GOAL_SERVE,
	GOAL_STOP,
	GOAL_LEAVE,   /* The unit is restarting, and lets the daemon run until the next supervisor adopts it. */
	GOAL_ENTRUST, /* Another unit is restarting. It would kill the daemon, so systemd has to keep the mount. */
};

enum supervision_action {
	ACTION_WAIT,
	ACTION_KILL,
	ACTION_ABORT_MOUNT, /* Unmount, and fail all waiting calls. */
	ACTION_LEAVE,       /* Exit, and leave the daemon running. */
	ACTION_START,       /* Start a daemon that reads the configuration file. */
	ACTION_RECOVER,     /* Start a daemon with the last configuration that worked. */
	ACTION_ENTRUST,     /* Give the mount to the service manager, and exit. */
	ACTION_EXIT,        /* Exit with the daemon's status. */
};

struct supervision_daemon {
	bool is_adopted;     /* An earlier supervisor started it, so its exit status is unknown. */
	bool is_stopping;    /* It has announced that it will exit. */
	bool is_reloading;   /* It has begun a reload, and the next program does not serve yet. */
	bool is_paused;      /* It has stopped reading requests for a hand-over, which an alarm limits. */
	uint64_t serving_ms; /* When it began to serve, or 0. */
	uint64_t frozen_ms, dying_ms;
};

struct supervision {
	enum supervision_goal goal;
	bool has_manager; /* A service manager restarts the supervisor if it fails. */
	bool holds_mount; /* The supervisor has the descriptors with which another daemon can continue the mount. */
	bool has_failed_reload; /* The installed program or configuration may be unable to start. */
	uint64_t timeout_ms;
	unsigned quick_crashes;
	struct supervision_daemon daemon;
};

/* Call it once per tick while the daemon exists. */
enum supervision_action supervision_tick(struct supervision *supervision, enum liveness liveness);
/* `status` is from waitpid(2), or 0 for an adopted daemon. */
bool supervision_is_crash(const struct supervision *supervision, int status);
/* Whether to end the mount before supervision_exited(), because another attempt to recover it is unlikely to work. */
bool supervision_gives_up_mount(const struct supervision *supervision, int status);
enum supervision_action supervision_exited(struct supervision *supervision, int status, uint64_t now_ms);
