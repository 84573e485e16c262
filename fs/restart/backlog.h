/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests that come while the next daemon starts (takeover.h). The daemon has the connection then, but cannot
 * serve it yet. If it looked up a path that leads into the mount, it would wait for itself. Its libraries read many
 * files, and any of them can be a link into the mount.
 *
 * So a thread reads all requests meanwhile. It answers those of the daemon with ENOENT: the daemon finds nothing in the
 * mount, as at a start without one. It keeps all others, and the session reads them first.
 *
 * Invariants:
 *  1. The daemon's first request on a path is for the attributes of the root, so it holds no lock in the kernel, and
 *     waits for none that a kept request holds. The kernel forgets these attributes before the thread begins.
 *  2. The threads that wait for an answer limit the number of kept requests.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct backlog;

/* Makes the kernel send again the requests that the last daemon has read and not answered. Returns false before Linux
 * 6.9, where an orderly hand-over leaves no such request (call_postpone()). */
bool backlog_ask_again(int connection);
/* Starts the thread, with a descriptor of its own. `saved` is from backlog_save(), or -1. */
struct backlog *backlog_start(int connection, int saved);
/* Stops it, and moves the requests into a file in memory. -1: there is no room; logged. */
int backlog_save(struct backlog *backlog);

/* The other functions accept NULL, an empty backlog. */

/* Ends the thread, and returns the requests for session_serve(). They are lent until backlog_free(). */
struct request_queue *backlog_finish(struct backlog *backlog);
/* Also stops it. Requests that are still kept get no answer: end the connection. */
void backlog_free(struct backlog *backlog);
