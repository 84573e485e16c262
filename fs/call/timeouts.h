/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kernel can limit the time of a request (fs.fuse.max_request_timeout). If one takes longer, the kernel ends the
 * whole mount. A request can wait several times, for a commit, a lock or the pages of a mapping, and each wait has its
 * own deadline. So this lists the calls that wait, and the background thread answers each one before its time is over.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct call;

struct timeouts {
	pthread_mutex_t mutex; /* protects the list; a leaf */
	TAILQ_HEAD(, call) calls;
};

#define TIMEOUTS_INIT(self) ((struct timeouts){PTHREAD_MUTEX_INITIALIZER, TAILQ_HEAD_INITIALIZER((self).calls)})
/* The call waits from now on. The list has a reference to it. */
void timeouts_add(struct timeouts *timeouts, struct call *call);
/* The call has ended. True: the caller gets the list's reference. */
bool timeouts_remove(struct timeouts *timeouts, struct call *call);
/* A call that began before begun_ns; the caller gets the reference. NULL: there is none. */
struct call *timeouts_take(struct timeouts *timeouts, uint64_t begun_ns);
