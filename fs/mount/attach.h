/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a mount that has an outer directory (outer.h). The filesystem is mounted in a temporary directory, because
 * kernels before 6.15 cannot bind a part of a detached mount. Its top directory is then moved to the mount point, and
 * the temporary mount is removed.
 *
 * These steps send requests to the filesystem, so a child process takes them while the daemon answers: no thread may
 * wait for its own daemon (fs/helper/helper.h). If one of the two processes dies, the other removes the temporary
 * mount.
 */
#pragma once

#include <sys/mount.h>

#include "fs/call/call.h"

enum {
	ATTACH_FLAGS = MS_NOSUID | MS_NODEV,
	ATTACH_CONNECTION = 0, /* The number of the connection's descriptor in the child. */
};

/* Mounts the connection of fs->session with these options of mount(2), and answers INIT. Requests that other programs
 * send in the meantime are added to `early`. Returns 0, or an errno, after which the connection is unusable, and
 * fs->replaces_mount says whether there is still a mount to replace. ON_MAIN_THREAD */
[[nodiscard]] int attach_mount(struct fs *fs, const char *options, struct request_queue *early);
/* Call this first in main(). It returns only if this process is not the child. ON_MAIN_THREAD */
void attach_main(int argc, char **argv);
