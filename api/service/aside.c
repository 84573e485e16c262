/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/aside.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/calendar.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"

enum { ASIDE_LINGER_NS = CLOCK_NS_PER_S };

struct aside {
	struct reactor *reactor;
	size_t threads_max;
	pthread_attr_t detached;
	pthread_mutex_t mutex; /* guards the members below; no other lock is taken while it is held */
	pthread_cond_t left, wanted;
	size_t running;
	bool lingers;
	bool has_idle; /* A running thread waits for `wanted`. Only one does at a time. */
	STAILQ_HEAD(, aside_work) waiting;
};

struct aside *aside_new(struct reactor *reactor, size_t threads_max)
{
	struct aside *aside = memory_new(sizeof *aside);
	aside->reactor = reactor;
	aside->threads_max = threads_max;
	int failed = pthread_attr_init(&aside->detached);
	check(failed == 0);
	failed = pthread_attr_setdetachstate(&aside->detached, PTHREAD_CREATE_DETACHED);
	check(failed == 0);
	pthread_mutex_init(&aside->mutex, NULL);
	pthread_cond_init(&aside->left, NULL);
	pthread_cond_init(&aside->wanted, NULL);
	STAILQ_INIT(&aside->waiting);
	return aside;
}

struct aside *aside_new_lingering(struct reactor *reactor, size_t threads_max)
{
	struct aside *aside = aside_new(reactor, threads_max);
	aside->lingers = true;
	return aside;
}

void aside_wait(struct aside *aside)
{
	pthread_mutex_lock(&aside->mutex);
	aside->lingers = false;
	pthread_cond_signal(&aside->wanted);
	while (aside->running != 0)
		pthread_cond_wait(&aside->left, &aside->mutex);
	pthread_mutex_unlock(&aside->mutex);
}

void aside_free(struct aside *aside)
{
	aside_wait(aside);
	pthread_cond_destroy(&aside->left);
	pthread_cond_destroy(&aside->wanted);
	pthread_mutex_destroy(&aside->mutex);
	pthread_attr_destroy(&aside->detached);
	free(aside);
}

static void aside_linger_locked(struct aside *aside)
{
	const struct timespec until = calendar_timespec(clock_wall_ns() + ASIDE_LINGER_NS);
	aside->has_idle = true;
	for (int error = 0; error == 0 && aside->lingers && STAILQ_EMPTY(&aside->waiting);)
		error = pthread_cond_timedwait(&aside->wanted, &aside->mutex, &until);
	aside->has_idle = false;
}

/* The next work for a thread that is free; NULL: the thread ends. */
static struct aside_work *aside_next(struct aside *aside)
{
	pthread_mutex_lock(&aside->mutex);
	if (aside->lingers && !aside->has_idle && STAILQ_EMPTY(&aside->waiting))
		aside_linger_locked(aside);
	struct aside_work *work = STAILQ_FIRST(&aside->waiting);
	if (work != NULL)
		STAILQ_REMOVE_HEAD(&aside->waiting, next);
	else if (--aside->running == 0)
		pthread_cond_signal(&aside->left); /* aside_free() may free `aside` after the unlock */
	pthread_mutex_unlock(&aside->mutex);
	return work;
}

static void *aside_main(void *argument)
{
	struct aside_work *work = argument;
	struct aside *aside = work->aside;
	pthread_setname_np(pthread_self(), "etcfs-aside");
	for (; work != NULL; work = aside_next(aside)) {
		work->run(work);
		reactor_post(aside->reactor, work->then);
	}
	return NULL;
}

/* True: the work waits for a thread. False: the caller starts one. */
static bool aside_queue(struct aside *aside, struct aside_work *work)
{
	pthread_mutex_lock(&aside->mutex);
	bool wakes = aside->has_idle && STAILQ_EMPTY(&aside->waiting);
	bool waits = wakes || aside->running == aside->threads_max;
	if (waits)
		STAILQ_INSERT_TAIL(&aside->waiting, work, next);
	else
		aside->running++;
	pthread_mutex_unlock(&aside->mutex);
	if (wakes)
		pthread_cond_signal(&aside->wanted);
	return waits;
}

/* No new thread can start. Leaves the work to the running threads, if there are any. */
static bool aside_leave_to_others(struct aside *aside, struct aside_work *work)
{
	pthread_mutex_lock(&aside->mutex);
	bool others = --aside->running != 0;
	if (others)
		STAILQ_INSERT_TAIL(&aside->waiting, work, next);
	pthread_mutex_unlock(&aside->mutex);
	return others;
}

enum err aside_begin(struct aside *aside, struct aside_work *work)
{
	pthread_t thread;
	work->aside = aside;
	if (aside_queue(aside, work))
		return ERR_OK;
	int error = pthread_create(&thread, &aside->detached, aside_main, work);
	if (error == 0 || aside_leave_to_others(aside, work))
		return ERR_OK;
	log_error("thread_failed", "role=aside reason=\"%s\"", strerror(error));
	return ERR_LIMIT;
}
