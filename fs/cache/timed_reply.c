/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/timed_reply.h"

#include <signal.h>
#include <stdbool.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"

#define TIMED_REPLY_SIGNAL (SIGRTMIN + 1)

static _Thread_local struct {
	timer_t timer;
	bool has_timer, keeps_timer, is_answering;
	uint64_t armed_ns; /* the time for which the timer was set; 0: none */
	volatile sig_atomic_t is_late;
	volatile struct fuse_attr_out *volatile answer; /* that is being written */
} own;

static void timed_reply_void(int signal)
{
	own.is_late = true;
	if (own.answer != NULL)
		own.answer->attr_valid = own.answer->attr_valid_nsec = 0;
}

/* The timer lasts as long as the process: the threads that answer do, too. */
static bool timed_reply_make_timer(void)
{
	struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = TIMED_REPLY_SIGNAL};
	sigset_t signals;
	event._sigev_un._tid = gettid(); /* sigev_notify_thread_id, which glibc 2.36 does not define */
	sigemptyset(&signals);
	sigaddset(&signals, TIMED_REPLY_SIGNAL);
	return sigaction(TIMED_REPLY_SIGNAL,
	                 &(struct sigaction){.sa_handler = timed_reply_void, .sa_flags = SA_RESTART}, NULL) == 0 &&
	       pthread_sigmask(SIG_UNBLOCK, &signals, NULL) == 0 &&
	       timer_create(CLOCK_BOOTTIME, &event, &own.timer) == 0;
}

/* 0: never. */
static void timed_reply_set(uint64_t at_ns)
{
	const struct itimerspec time = {.it_value = {(time_t)(at_ns / CLOCK_NS_PER_S), (long)(at_ns % CLOCK_NS_PER_S)}};
	if (!own.has_timer || own.armed_ns == at_ns || timer_settime(own.timer, TIMER_ABSTIME, &time, NULL) != 0)
		return;
	own.armed_ns = at_ns;
	/* The signal for the previous time has been handled by now. If the new time has passed, too, the caller's look
	 * at the clock will show it. */
	own.is_late = false;
}

void timed_reply_keep_timer(void)
{
	own.keeps_timer = true;
}

void timed_reply_attr(fuse_req_t req, const struct stat *stat, uint64_t until_ns)
{
	own.has_timer = own.has_timer || timed_reply_make_timer();
	timed_reply_set(until_ns);
	uint64_t now_ns = clock_steady_ns();
	bool is_valid = own.armed_ns == until_ns && now_ns < until_ns;
	own.is_answering = true;
	kernel_reply_attr(req, stat, is_valid ? (double)(until_ns - now_ns) / CLOCK_NS_PER_S : 0);
	own.is_answering = false;
	if (!own.keeps_timer)
		timed_reply_set(0);
}

void timed_reply_guard(struct timed_reply_message *message, size_t size)
{
	if (!own.is_answering || size != sizeof *message)
		return;
	own.answer = &message->body;
	if (own.is_late)
		timed_reply_void(0);
}

void timed_reply_written(void)
{
	own.answer = NULL;
}
