/* SPDX-License-Identifier: Apache-2.0 */
/* A thread that its owner starts and joins. All zero: it does not run. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "base/err.h"

struct thread {
	pthread_t id;
	bool runs; /* from the start until it is joined */
};

/* Logs a failure, with the name. */
enum err thread_start(struct thread *thread, const char *name, void *(*run)(void *argument), void *argument);
/* Does nothing if the thread does not run. */
void thread_join(struct thread *thread);
