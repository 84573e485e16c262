/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event loop of the api role: one thread, epoll, and tasks from other threads.
 *
 * To remove a source and free its memory while events are being handled, free it in a task of reactor_defer(), which
 * runs after all events of this turn.
 */
#pragma once

#include <stdint.h>

#include "base/err.h"
#include "base/mailbox.h"
#include "base/role.h"

struct reactor;

/* A descriptor to watch. Embedded in its owner. */
struct reactor_source {
	int fd;
	uint32_t events; /* the events to wait for (EPOLLIN …); set by reactor_add() and reactor_change() */
	void (*ready)(struct reactor_source *source, uint32_t events);
};

/* Work for the loop's thread. Embedded in its owner, and untouched by others until it has run. */
struct reactor_task {
	struct mailbox_letter letter;
	void (*run)(struct reactor_task *task);
};

enum err reactor_new(struct reactor **ret_reactor); /* ERR_LIMIT: no descriptors */
/* Runs all posted tasks, and those that they post. Call it after the thread has ended. False: there was none. */
bool reactor_settle(struct reactor *reactor);
void reactor_free(struct reactor *reactor); /* after running all posted tasks */

enum err reactor_start(struct reactor *reactor); /* starts a thread with the api role */
void reactor_stop(struct reactor *reactor);      /* waits for the thread to end */

/* Call these on the loop's thread, or while there is none. */
/* ERR_LIMIT: the kernel cannot watch more descriptors; logged with the remedy. */
enum err reactor_add(struct reactor *reactor, struct reactor_source *source, uint32_t events);
void reactor_change(struct reactor *reactor, struct reactor_source *source, uint32_t events);
void reactor_remove(struct reactor *reactor, struct reactor_source *source); /* call it before closing the descriptor */
void reactor_defer(struct reactor *reactor, struct reactor_task *task);
/* Calls `finish` once after the events of this turn, however often it was asked for. Always pass the same values. */
void reactor_finish_with(struct reactor *reactor, void (*finish)(void *argument), void *argument);

/* Never fails: the number of tasks is bounded by the calls in progress. ON_ANY_THREAD */
void reactor_post(struct reactor *reactor, struct reactor_task *task);
