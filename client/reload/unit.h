/* SPDX-License-Identifier: Apache-2.0 */
/* Asks systemd about a unit with one `systemctl show`, and parses the answer into facts. It decides nothing. */
#pragma once

#include "client/reload/run.h"

/* The `words` of a shell_job that runs systemctl with these arguments. */
#define SYSTEMCTL(...) ((const char *const[]){"systemctl", __VA_ARGS__, NULL})

/* For questions that can come up in every round of sync, where a long wait would delay a revocation. */
enum { UNIT_QUICK_SECONDS = 2 };

enum unit_state {
	UNIT_UNKNOWN, /* systemctl has not said, as in a chroot */
	UNIT_RUNNING,
	UNIT_RELOADING,
	UNIT_STARTING,
	UNIT_STOPPING,
	UNIT_AWAITS_RESTART, /* It has ended, and Restart= will start it again after RestartSec=. */
	UNIT_INACTIVE,
	UNIT_FAILED,
};

/* How the unit's last run has ended. */
enum unit_result {
	UNIT_SUCCESS,    /* or it has not ended */
	UNIT_SKIPPED,    /* by ExecCondition= */
	UNIT_TERMINATED, /* It has exited with status 143, as a JVM or a shell does when it is told to stop. */
	UNIT_CRASHED,
};

struct unit_names {
	const char **all;
	size_t count;
};

struct unit {
	const char *name;
	enum unit_state state;
	enum unit_result result;
	bool is_unanswered; /* systemctl has timed out. */
	bool exists;        /* It is loaded or masked. */
	bool has_job;       /* A start, stop or reload is queued or running. */
	bool can_reload;
	bool has_refused_reload; /* Its last ExecReload= has failed. */
	bool is_oneshot, remains_after_exit;
	bool has_trigger; /* Another unit starts it on demand. */
	bool has_socket_or_timer;
	bool lacks_dependency; /* It is inactive, and a unit that it requires has failed. */
	unsigned restarts;     /* automatic ones, since it was last reset or started from rest */
	uint64_t state_age_ms; /* for how long it has been in its present state or step */
	/* By CLOCK_MONOTONIC; 0: never. */
	uint64_t changed_us, started_us, stopped_us;
	const char *cgroup; /* "": it has no processes */
	uint32_t main_pid;  /* 0: it has none */
	bool is_wrapper; /* It keeps no processes, like postgresql.service or a target, and so stands for its parts. */
	bool has_ssh_socket;
	struct unit_names parts; /* Those to which it passes its reloads, and for a wrapper, all that are PartOf= it. */
	struct unit_names needs;
};

struct units {
	struct unit *all;
	size_t count;
};

/* If systemctl fails or takes longer than `seconds`, the unit's state is UNIT_UNKNOWN, and the result says why. */
struct shell_result unit_read(const char *name, unsigned seconds, struct arena *arena, struct unit *ret_unit);
/* The same with UNIT_QUICK_SECONDS, for callers that can do without an answer. */
struct unit unit_peek(const char *name, struct arena *arena);
/* Peeks at the unit's parts that exist, and at their parts in turn. */
struct units unit_peek_parts(const struct unit *unit, struct arena *arena);
/* Parses the output of `systemctl show`, which was current at now_us. */
struct unit unit_parse(const char *name, const char *shown, uint64_t now_us, struct arena *arena);

/* In such a list, every name is between two spaces, and NULL stands for none. That is how sync stores it. */
bool unit_list_has(const char *list, const char *name);
void unit_list_add(const char **list, const char *name, struct arena *arena);
void unit_list_merge(const char **list, const char *other, struct arena *arena);
