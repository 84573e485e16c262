/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The helper: a separate process without threads, which makes real system calls on the mount so that the kernel raises
 * their events. The daemon answers the kernel's requests for these calls without changing anything.
 *
 * It must be a process. If a thread of the daemon made these calls and the daemon were killed during one, the daemon
 * could not end, and every program that uses the mount would hang for ever. For the same reason, the helper makes the
 * kernel forget its cached data, by calls that make the kernel ask again: the notifications of libfuse wait for the
 * same locks and pages.
 *
 * The helper holds no descriptor of /dev/fuse. It is killed with the daemon (PR_SET_PDEATHSIG, and the end of the
 * socket). It keeps the mount through a private detached clone. So it still works if another filesystem is mounted over
 * the mount point, or if the mount there is made read-only or removed. But the clone would keep an unmounted filesystem
 * in existence, so the helper watches the mount table and exits after an unmount.
 */
#pragma once

#include "fs/helper/fuse.h"
#include "fs/helper/helper_call.h"
#include "fs/helper/helper_process.h"

enum {
	HELPER_SOCKET = 3, /* its end of the socket, after the standard descriptors */

	/* The exit status, if the helper is not killed. */
	HELPER_EXIT_CLOSED = 0,
	HELPER_EXIT_FAILED = 1,
	HELPER_EXIT_UNMOUNTED = 17,
};

#define HELPER_ARGUMENT "--etcfs-replay-helper" /* argv[1]; then the daemon's pid and the mount point */
/* A replacement is reported as a rename from this name, which no key can have (base/filename.h). */
#define HELPER_TEMPORARY_NAME ".etcfs:new"

/* Makes one call below the root directory of the mount. Returns the errno of the failure, or 0. */
int helper_do(int root, const struct helper_call *call);
/* Whether this error means that the helper may not use open_by_handle_at(2). That needs CAP_DAC_READ_SEARCH in the
 * initial user namespace, and container runtimes may also filter the system call. */
bool helper_is_denied_handles(int error);
/* See fs_helper_main(). */
bool helper_main(int argc, char **argv, int *ret_status);
