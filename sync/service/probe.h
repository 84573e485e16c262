/* SPDX-License-Identifier: Apache-2.0 */
/* A process that runs a path's tests and checks the connection to the cluster, while the path's worker continues. */
#pragma once

#include "client/terminal/invocation.h"
#include "sync/policy/verify.h"

struct probe {
	int socket; /* readable when the process has finished; -1: none is running */
	pid_t pid;
	uint64_t serial;
	bool has_result;       /* until its owner has used it */
	unsigned doubted_runs; /* from the last result: sync/policy/runs.h */
	struct probe_result result;
};

/* Stops a probe for another job, and starts one for this job unless it is running or has a result. */
void probe_ensure(struct probe *probe, const struct invocation *invocation, const struct synced *synced,
                  const struct probe_job *job);
/* Does not wait. True: the process has ended, normally with a result. */
bool probe_read(struct probe *probe);
