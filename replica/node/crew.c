/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/node/crew.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/wait.h"

/* One thread per duty, so a blocked duty never delays another one. */
enum { CREW_THREADS = CREW_DUTIES };

/* A thread, and the condition on which it sleeps. */
struct seat {
	struct crew *crew;
	pthread_t thread;
	pthread_cond_t wake;
	uint64_t until_ns;
	enum crew_duty called_for; /* CREW_DUTIES: none */
};

struct crew {
	crew_work work[CREW_DUTIES];
	void *argument;
	struct seat seats[CREW_THREADS];
	pthread_mutex_t mutex; /* protects all below; a leaf */
	bool wanted[CREW_DUTIES], busy[CREW_DUTIES];
	bool called[CREW_DUTIES];      /* wanted, and a sleeping thread was woken for it */
	pthread_t holder[CREW_DUTIES]; /* while busy */
	bool goes_on[CREW_DUTIES];     /* while busy: the holder may do any other duty next */
	pthread_cond_t guest_left;
	/* The last thread to fall asleep is woken first: its core is warm, and the others keep the time undisturbed. */
	struct seat *asleep[CREW_THREADS];
	size_t asleep_count;
	uint64_t wake_at_ns;
	bool running, stopping;
};

struct crew *crew_new(const crew_work work[CREW_DUTIES], void *argument)
{
	struct crew *crew = memory_new(sizeof *crew);
	memcpy(crew->work, work, sizeof crew->work);
	crew->argument = argument;
	crew->wake_at_ns = UINT64_MAX;
	pthread_mutex_init(&crew->mutex, NULL);
	wait_cond_init(&crew->guest_left);
	for (int i = 0; i < CREW_THREADS; i++) {
		crew->seats[i].crew = crew;
		wait_cond_init(&crew->seats[i].wake);
	}
	return crew;
}

void crew_free(struct crew *crew)
{
	if (crew == NULL)
		return;
	check(!crew->running);
	for (int i = 0; i < CREW_THREADS; i++)
		pthread_cond_destroy(&crew->seats[i].wake);
	pthread_cond_destroy(&crew->guest_left);
	pthread_mutex_destroy(&crew->mutex);
	free(crew);
}

/* CREW_DUTIES: there is nothing to do. The mutex is held. */
static enum crew_duty crew_pick(const struct crew *crew)
{
	for (enum crew_duty duty = 0; duty < CREW_DUTIES; duty++)
		if (crew->wanted[duty] && !crew->busy[duty])
			return duty;
	return CREW_DUTIES;
}

/* True if the calling thread is in a duty, and looks for other work after it. The mutex is held. */
static bool crew_caller_goes_on(const struct crew *crew)
{
	pthread_t self = pthread_self();
	for (enum crew_duty duty = 0; duty < CREW_DUTIES; duty++)
		if (crew->busy[duty] && pthread_equal(crew->holder[duty], self))
			return crew->goes_on[duty];
	return false;
}

/* Removes the sleeper at this place of the stack; the caller wakes it. The mutex is held. */
static struct seat *crew_rouse(struct crew *crew, size_t at)
{
	check(at < crew->asleep_count);
	struct seat *seat = crew->asleep[at];
	crew->asleep_count--;
	memmove(&crew->asleep[at], &crew->asleep[at + 1], (crew->asleep_count - at) * sizeof(struct seat *));
	return seat;
}

/* The thread to wake for a duty. NULL: a thread is awake, and will look. The mutex is held. */
static struct seat *crew_call(struct crew *crew, enum crew_duty duty)
{
	if (crew->called[duty] || crew->asleep_count == 0)
		return NULL;
	crew->called[duty] = true;
	struct seat *seat = crew_rouse(crew, crew->asleep_count - 1);
	seat->called_for = duty;
	return seat;
}

/* Call it after the mutex is released; otherwise the woken thread would have to wait for the mutex. */
static void seat_wake(struct seat *seat)
{
	if (seat != NULL)
		pthread_cond_signal(&seat->wake);
}

/* Waits until something may have changed. The mutex is held. */
static void crew_sleep(struct crew *crew, struct seat *seat)
{
	uint64_t now_ns = clock_steady_ns(), until_ns = crew->wake_at_ns;
	if (now_ns >= until_ns) {
		crew->wake_at_ns = UINT64_MAX;
		crew->wanted[CREW_RAFT] = true;
		return;
	}
	seat->until_ns = until_ns;
	seat->called_for = CREW_DUTIES;
	crew->asleep[crew->asleep_count++] = seat;
	wait_until(&seat->wake, &crew->mutex, until_ns);
	/* This thread may prefer another duty, which may block. Then it must be free to call a thread for this one. */
	if (seat->called_for != CREW_DUTIES)
		crew->called[seat->called_for] = false;
	for (size_t i = 0; i < crew->asleep_count; i++)
		if (crew->asleep[i] == seat)
			crew_rouse(crew, i); /* no other thread removed it */
}

/* Wakes another thread if there is more work than the caller is about to do, or if nobody would keep the time. The
 * mutex is held. */
static struct seat *crew_call_another(struct crew *crew)
{
	enum crew_duty duty = crew_pick(crew);
	if (duty != CREW_DUTIES)
		return crew_call(crew, duty);
	for (size_t i = 0; i < crew->asleep_count; i++)
		if (crew->asleep[i]->until_ns <= crew->wake_at_ns)
			return NULL;
	return crew->asleep_count != 0 ? crew_rouse(crew, 0) : NULL;
}

/* The mutex is held, and released meanwhile. */
static void crew_do(struct crew *crew, enum crew_duty duty, enum crew_reach reach)
{
	crew->wanted[duty] = crew->called[duty] = false;
	crew->busy[duty] = true;
	crew->holder[duty] = pthread_self();
	crew->goes_on[duty] = reach == CREW_REACH_ALL;
	struct seat *another = crew_call_another(crew);
	pthread_mutex_unlock(&crew->mutex);
	seat_wake(another);
	crew->work[duty](crew->argument);
	pthread_mutex_lock(&crew->mutex);
	crew->busy[duty] = false;
}

static void *crew_main(void *argument)
{
	struct seat *seat = argument;
	struct crew *crew = seat->crew;
	pthread_setname_np(pthread_self(), "etcfs-replica");
	pthread_mutex_lock(&crew->mutex);
	while (!crew->stopping) {
		enum crew_duty duty = crew_pick(crew);
		if (duty != CREW_DUTIES)
			crew_do(crew, duty, CREW_REACH_ALL);
		else
			crew_sleep(crew, seat);
	}
	pthread_mutex_unlock(&crew->mutex);
	return NULL;
}

void crew_start(struct crew *crew)
{
	check(!crew->running);
	pthread_mutex_lock(&crew->mutex); /* no thread continues before all are known */
	for (int i = 0; i < CREW_THREADS; i++) {
		int failed = pthread_create(&crew->seats[i].thread, NULL, crew_main, &crew->seats[i]);
		check(failed == 0);
	}
	crew->running = true;
	pthread_mutex_unlock(&crew->mutex);
}

void crew_stop(struct crew *crew)
{
	if (!crew->running)
		return;
	pthread_mutex_lock(&crew->mutex);
	crew->stopping = true;
	for (int i = 0; i < CREW_THREADS; i++)
		pthread_cond_signal(&crew->seats[i].wake);
	pthread_mutex_unlock(&crew->mutex);
	for (int i = 0; i < CREW_THREADS; i++)
		pthread_join(crew->seats[i].thread, NULL);
	pthread_mutex_lock(&crew->mutex);
	for (enum crew_duty duty = 0; duty < CREW_DUTIES; duty++)
		while (crew->busy[duty])
			pthread_cond_wait(&crew->guest_left, &crew->mutex);
	crew->running = false;
	pthread_mutex_unlock(&crew->mutex);
}

void crew_want(struct crew *crew, enum crew_duty duty)
{
	pthread_mutex_lock(&crew->mutex);
	crew->wanted[duty] = true;
	/* A thread looks again when its duty is done, and calls another one if there is more than it can do. */
	struct seat *seat = !crew->busy[duty] && !crew_caller_goes_on(crew) ? crew_call(crew, duty) : NULL;
	pthread_mutex_unlock(&crew->mutex);
	seat_wake(seat);
}

void crew_note(struct crew *crew, enum crew_duty duty)
{
	pthread_mutex_lock(&crew->mutex);
	crew->wanted[duty] = true;
	pthread_mutex_unlock(&crew->mutex);
}

/* The duty for a guest that has done `runs` of them. CREW_DUTIES: it leaves. The mutex is held. */
static enum crew_duty crew_pick_for_guest(const struct crew *crew, enum crew_reach reach, unsigned runs)
{
	if (!crew->running || crew->stopping)
		return CREW_DUTIES;
	if (reach == CREW_REACH_ALL)
		return runs < CREW_GUEST_RUNS_MAX ? crew_pick(crew) : CREW_DUTIES;
	bool steps = reach == CREW_REACH_RAFT && runs == 0 && crew->wanted[CREW_RAFT] && !crew->busy[CREW_RAFT];
	return steps ? CREW_RAFT : CREW_DUTIES;
}

void crew_help(struct crew *crew, enum crew_reach reach)
{
	enum crew_duty duty;
	pthread_mutex_lock(&crew->mutex);
	for (unsigned runs = 0; (duty = crew_pick_for_guest(crew, reach, runs)) != CREW_DUTIES; runs++)
		crew_do(crew, duty, reach);
	if (crew->stopping)
		pthread_cond_signal(&crew->guest_left);
	struct seat *seat = crew_call_another(crew); /* for the work that is left, or to keep the time */
	pthread_mutex_unlock(&crew->mutex);
	seat_wake(seat);
}

void crew_wake_at(struct crew *crew, uint64_t time_ns)
{
	pthread_mutex_lock(&crew->mutex);
	crew->wake_at_ns = time_ns;
	pthread_mutex_unlock(&crew->mutex);
}

void crew_check(struct crew *crew, enum crew_duty duty)
{
	pthread_mutex_lock(&crew->mutex);
	bool held = !crew->running || (crew->busy[duty] && pthread_equal(crew->holder[duty], pthread_self()));
	pthread_mutex_unlock(&crew->mutex);
	check(held);
}
