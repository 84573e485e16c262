/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries a mount from one daemon to the next, as in a reload. mountd/restart/ starts that daemon.
 *
 * The next daemon gets the FUSE connection, so the kernel keeps all that it has: inotify watches, working directories,
 * bind mounts, descriptors and mappings. It also gets our side of that state, which takeover.c serializes:
 *
 *   takeover.c       the connection's INIT exchange, and the options that cannot change while it lasts
 *   inodes.c         the inodes that the kernel knows, with their places and lookup counts
 *   file_buffers.c   unsaved writes, uncertain commits, pending errors, and the contents of deleted open files
 *   open_files.c     open files, the content that each reader began with, and positions in directories
 *   locks.c          which process holds each lock, and the lease that keeps the locks
 *   events.c         remote changes whose inotify events have not been raised yet
 *
 * Three small tables serialize themselves: the inodes of `.etcfs/at/`, each thread's last lookups, and the files whose
 * close on another machine is still to be reported. Requests that arrive meanwhile wait in the backlog (backlog.h).
 *
 * Read leases are not carried over, so the kernel first has to drop what it has cached under them (cache_empty()). The
 * metrics start from zero, and clients of the etcd API have to reconnect. Saved files are in the store anyway.
 *
 * A daemon that crashes serializes nothing. The next one then continues from its ledger: see recovery.h.
 */
#pragma once

#include "fs/restart/backlog.h"
#include "fs/restart/broken.h"
#include "fs/restart/leftovers.h"
#include "fs/restart/recovery.h"
#include "fs/restart/sections.h"
#include "fs/restart/takeover.h"
