/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs tasks that may hang on a thread of its own, such as calls to a server for files that does not answer. The caller
 * waits for a task, but not forever: a disk for backups must not keep a node from stopping.
 *
 *     idle --worker_run--> runs --it returns--> idle
 *                            '--nobody waits any more--> left --it returns--> dropped, idle
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct worker;

struct worker_task {
	void (*run)(struct worker *worker, void *argument);
	void (*drop)(void *argument); /* ends the work on the argument, and frees it */
	void *argument;
};

/* The caller waits for `patience_ms` after the last sign of a task. */
struct worker *worker_new(uint64_t patience_ms);
/* ERR_OK: the task has run. In all other cases the argument was taken: it is dropped when the task returns.
 * ERR_TIMEOUT: it hangs. ERR_BUSY: an earlier task still hangs; this one has not run. ERR_STOPPED: see worker_cancel().
 * For one thread at a time. */
enum err worker_run(struct worker *worker, const struct worker_task *task);
/* Drops the argument on the worker's thread, without waiting. After worker_run() has returned ERR_OK. */
void worker_drop(struct worker *worker, const struct worker_task *task);
/* The task shows that it goes on, and sleeps until then, or until nobody waits any more. False: nobody waits for it,
 * and it should return. Call it on the worker's thread. */
bool worker_rest(struct worker *worker, uint64_t until_ns);
/* Ends the waiting in worker_run(), now and for all later calls. ON_ANY_THREAD */
void worker_cancel(struct worker *worker);
/* Waits a moment for a task that nobody waits for. One that hangs longer keeps its thread. */
void worker_free(struct worker *worker);
