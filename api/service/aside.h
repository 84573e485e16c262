/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Work outside the event loop, because its cost grows with the request or the store. Each piece of work has a thread of
 * its own. If the maximum of threads is busy, the next piece waits for one of them.
 */
#pragma once

#include <sys/queue.h>

#include "api/service/reactor.h"

enum { ASIDE_THREADS_MAX = 16 }; /* with many more, the event loop waits for memory behind them */

struct aside;

/* Embedded in the caller's struct, which belongs to the thread until `then` runs in the loop. */
struct aside_work {
	void (*run)(struct aside_work *work); /* runs on the thread */
	struct reactor_task *then;
	struct aside *aside;           /* set by aside_begin() */
	STAILQ_ENTRY(aside_work) next; /* while it waits for a thread */
};

/* `threads_max` is ASIDE_THREADS_MAX, or fewer. */
struct aside *aside_new(struct reactor *reactor, size_t threads_max);
/* The same for frequent work that takes less time than starting a thread. A thread waits a second for more. */
struct aside *aside_new_lingering(struct reactor *reactor, size_t threads_max);
/* Waits until all work is done and its `then` is posted. */
void aside_wait(struct aside *aside);
void aside_free(struct aside *aside); /* calls aside_wait() first */
/* ERR_LIMIT: the system gives no thread, and none is running, so the work will not run. */
enum err aside_begin(struct aside *aside, struct aside_work *work);
