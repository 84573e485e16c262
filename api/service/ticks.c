/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/ticks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"

struct ticks {
	struct reactor_source source;
	struct reactor *reactor;
	TAILQ_HEAD(tick_list, tick) all;
	struct tick_list due;   /* the ticks with a due time, in its order */
	struct tick *following; /* while `all` runs: the tick after the current one */
	size_t eager_count;     /* of ticks that are not lazy */
	unsigned every_ms;      /* of the timer; 0: it does not run */
};

static bool ticks_are_none(const struct ticks *ticks)
{
	return TAILQ_EMPTY(&ticks->all) && TAILQ_EMPTY(&ticks->due);
}

static void ticks_arm(struct ticks *ticks)
{
	unsigned every_ms = ticks->eager_count != 0 ? TICKS_EVERY_MS : ticks_are_none(ticks) ? 0 : TICKS_LAZY_MS;
	if (every_ms == ticks->every_ms)
		return;
	ticks->every_ms = every_ms;
	const struct timespec every = {.tv_sec = every_ms / 1000, .tv_nsec = (long)(every_ms % 1000) * 1000 * 1000};
	int failed =
	    timerfd_settime(ticks->source.fd, 0, &(struct itimerspec){.it_interval = every, .it_value = every}, NULL);
	check(failed == 0);
}

static void ticks_run_due(struct ticks *ticks, uint64_t now_ns)
{
	struct tick *tick;
	for (size_t count = 0; count < TICKS_DUE_MAX; count++) {
		tick = TAILQ_FIRST(&ticks->due);
		if (tick == NULL || tick->due_ns > now_ns)
			return;
		ticks_remove(ticks, tick);
		tick->run(tick, now_ns);
	}
}

static void ticks_ready(struct reactor_source *source, uint32_t events)
{
	struct ticks *ticks = (struct ticks *)source;
	uint64_t count, now_ns = clock_steady_ns();
	if (read(source->fd, &count, sizeof count) != sizeof count)
		return;
	for (struct tick *tick = TAILQ_FIRST(&ticks->all); tick != NULL; tick = ticks->following) {
		ticks->following = TAILQ_NEXT(tick, next);
		tick->run(tick, now_ns);
	}
	ticks_run_due(ticks, now_ns);
	ticks_arm(ticks);
}

enum err ticks_new(struct reactor *reactor, struct ticks **ret_ticks)
{
	int fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (fd < 0) {
		log_error("api_timer_failed", "reason=\"%s\" remedy=\"raise the open file limit\"", strerror(errno));
		return ERR_LIMIT;
	}
	struct ticks *ticks = memory_new(sizeof *ticks);
	ticks->source = (struct reactor_source){.fd = fd, .ready = ticks_ready};
	ticks->reactor = reactor;
	TAILQ_INIT(&ticks->all);
	TAILQ_INIT(&ticks->due);
	enum err err = reactor_add(reactor, &ticks->source, EPOLLIN);
	if (err != ERR_OK) {
		close(fd);
		free(ticks);
		return err;
	}
	*ret_ticks = ticks;
	return ERR_OK;
}

void ticks_free(struct ticks *ticks)
{
	check(ticks_are_none(ticks));
	reactor_remove(ticks->reactor, &ticks->source);
	close(ticks->source.fd);
	free(ticks);
}

void ticks_add(struct ticks *ticks, struct tick *tick)
{
	ticks->eager_count += !tick->is_lazy;
	tick->due_ns = 0;
	TAILQ_INSERT_TAIL(&ticks->all, tick, next);
	ticks_arm(ticks);
}

void ticks_add_at(struct ticks *ticks, struct tick *tick, uint64_t due_ns)
{
	struct tick *before = TAILQ_LAST(&ticks->due, tick_list);
	ticks->eager_count += !tick->is_lazy;
	tick->due_ns = due_ns;
	while (before != NULL && before->due_ns > due_ns)
		before = TAILQ_PREV(before, tick_list, next);
	if (before != NULL)
		TAILQ_INSERT_AFTER(&ticks->due, before, tick, next);
	else
		TAILQ_INSERT_HEAD(&ticks->due, tick, next);
	ticks_arm(ticks);
}

void ticks_remove(struct ticks *ticks, struct tick *tick)
{
	if (ticks->following == tick)
		ticks->following = TAILQ_NEXT(tick, next);
	if (tick->due_ns != 0)
		TAILQ_REMOVE(&ticks->due, tick, next);
	else
		TAILQ_REMOVE(&ticks->all, tick, next);
	ticks->eager_count -= !tick->is_lazy;
	if (ticks_are_none(ticks)) /* otherwise after the next tick, which a new period would put off */
		ticks_arm(ticks);
}
