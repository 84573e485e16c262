/* SPDX-License-Identifier: Apache-2.0 */
/* Reads in /proc what the processes of this machine watch. It waits for nobody: neither for a process nor for a request
 * on the mount. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/map.h"
#include "fs/watchers/askers.h"

struct scan {
	bool all;          /* everything counts as watched */
	struct map inodes; /* the inode numbers that are watched on the device */
};

/* A security module may hide the descriptors of a process. If it is one of the askers, everything counts as watched.
 * The caller frees the map. */
struct scan scan_processes(dev_t device, const struct askers *askers);
/* Adds what a line of an fdinfo file says, see proc(5). */
void scan_line(struct scan *scan, dev_t device, const char *line);
