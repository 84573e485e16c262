/* SPDX-License-Identifier: Apache-2.0 */
/* Periodic and delayed callbacks, on one timer of the loop that runs only while there are any. On the api role. */
#pragma once

#include <sys/queue.h>

#include "api/service/reactor.h"

enum {
	TICKS_EVERY_MS = 100,
	TICKS_LAZY_MS = 1000,
	TICKS_DUE_MAX = 2000, /* callbacks of ticks_add_at() that run in one turn of the loop */
};

/* Embedded in its owner. */
struct tick {
	TAILQ_ENTRY(tick) next;
	uint64_t due_ns;                                 /* 0: it runs at every tick */
	bool is_lazy;                                    /* TICKS_LAZY_MS is soon enough */
	void (*run)(struct tick *tick, uint64_t now_ns); /* may add and remove any tick */
};

struct ticks;
enum err ticks_new(struct reactor *reactor, struct ticks **ret_ticks); /* ERR_LIMIT: no descriptors */
void ticks_free(struct ticks *ticks);                                  /* call it when no tick is left */
void ticks_add(struct ticks *ticks, struct tick *tick);
/* Runs once, soon after due_ns, and is removed before. Cheap for many ticks with the same delay. */
void ticks_add_at(struct ticks *ticks, struct tick *tick, uint64_t due_ns);
void ticks_remove(struct ticks *ticks, struct tick *tick);
