/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which objects do programs of this machine watch? A change by another node is repeated as system calls (fs/replay/)
 * only where somebody may see it.
 *
 * The kernel does not tell who watches, but /proc/PID/fdinfo lists the inodes that inotify and fanotify watch. A thread
 * reads it while there are changes to judge, at most once a second. It misses watches that are set meanwhile. But the
 * kernel asks this mount for the attributes of an object before it sets a watch on it. So an object counts as watched
 *
 *  - if one of the last two scans has found it: a descriptor can move from process to process during a scan,
 *  - if the kernel was told its attributes less than WATCHERS_MARGIN_MS before the last scan began, or later.
 *
 * Everything counts as watched if a whole filesystem is marked (fanotify), if this process does not see all others, if
 * it may not look at one that has used the mount, and until two scans have ended. A mark on the whole filesystem
 * is seen only by the next scan.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"
#include "fs/node/node.h"

enum { WATCHERS_MARGIN_MS = 1000 /* a thread can be held up between the answer and its watch */ };

struct watchers;

/* `cached_ms`: for how long the kernel may keep attributes without asking. */
struct watchers *watchers_new(uint64_t cached_ms);
/* Also ends the thread. */
void watchers_free(struct watchers *watchers);
/* The mount is older than this process. Call it before the mount is served. */
void watchers_take_over(struct watchers *watchers);
/* `device`: of the mount. */
enum err watchers_start(struct watchers *watchers, dev_t device);

/* The kernel is told the node's attributes now, for this thread of a program. */
void watchers_tell(struct watchers *watchers, struct node *node, int32_t thread);
/* False: no program of this machine watches the node. */
bool watchers_may_see(struct watchers *watchers, const struct node_look *node);
