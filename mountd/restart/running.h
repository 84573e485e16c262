/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the daemon that runs with a data directory, for another process. It reads the pid in DATA/lock, and the
 * descriptors of that process. It never takes the lock, because a daemon that starts at that moment would end.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

/* 0: no daemon runs, or this user may not read the directory. */
pid_t running_find(const char *data_directory);
/* The supervisor of that daemon, or 0 if it has none. */
pid_t running_find_supervisor(pid_t daemon);
/* Whether that daemon listens at this TCP port. Also true if its descriptors cannot be read. */
bool running_listens(pid_t daemon, unsigned port);
