/* SPDX-License-Identifier: Apache-2.0 */
/* A process that runs a path's tests and checks the connection to the cluster, while the path's worker continues. */
#pragma once

#include "cli/common/command.h"
#include "cli/local/capture.h"
#include "cli/local/shell.h"
#include "cli/local/synced.h"

enum probe_kind {
	PROBE_NONE,
	PROBE_BASELINE, /* before a change */
	PROBE_CHANGE,   /* after its reload */
	PROBE_ONCE,
	PROBE_REVERT,
	PROBE_RECOVERY, /* after a pause */
};

struct probe_job {
	enum probe_kind kind;
	uint64_t serial;
	bool needs_contact;
	const char *peers;          /* the baseline's connections, which must still work; NULL: none */
	struct shell_result reload; /* if it has failed, the tests do not run */
};

enum { PROBE_TEXT_BYTES = 1000 };

struct probe_result {
	uint64_t serial; /* of the job */
	bool has_lost_contact;
	char failure[PROBE_TEXT_BYTES]; /* "": it has passed */
	char output[CAPTURE_BYTES_MAX + PROBE_TEXT_BYTES];
	/* Of a baseline: each URL that accepts new connections, and "from NAME" for each member that can connect to
	 * this one. A comma follows each entry. */
	char peers[4 * PROBE_TEXT_BYTES];
};

struct probe {
	int socket; /* readable when the process has finished; -1: none is running */
	pid_t pid;
	uint64_t serial;
	bool has_result; /* until its owner has used it */
	struct probe_result result;
};

/* Stops a probe for another job, and starts one for this job unless it is running or has a result. */
void probe_ensure(struct probe *probe, const struct invocation *invocation, const struct synced *synced,
                  const struct probe_job *job);
/* Does not wait. True: the process has ended, normally with a result. */
bool probe_read(struct probe *probe);
