/* SPDX-License-Identifier: Apache-2.0 */
#include "base/process_place.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/file.h"

enum comparison { COMPARED_UNKNOWN, COMPARED_SAME, COMPARED_OTHER };

/* AT_STATX_DONT_SYNC keeps this from waiting for a root directory on a network or on our own mount. */
static enum comparison process_compare(int process, const char *link, const char *path)
{
	struct statx theirs, ours;
	if (statx(process, link, AT_STATX_DONT_SYNC, STATX_INO, &theirs) != 0 ||
	    statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &ours) != 0)
		return COMPARED_UNKNOWN;
	bool is_same = theirs.stx_ino == ours.stx_ino && theirs.stx_dev_major == ours.stx_dev_major &&
	               theirs.stx_dev_minor == ours.stx_dev_minor;
	return is_same ? COMPARED_SAME : COMPARED_OTHER;
}

/* If we are in a container that sees the host's processes, then process 1 is the host's. */
bool process_has_hosts_root(int process)
{
	return process_compare(process, "root", "/") == COMPARED_SAME ||
	       process_compare(process, "root", "/proc/1/root") == COMPARED_SAME;
}

bool process_has_own_accounts(int32_t thread)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/%d", (int)thread);
	AUTO_FD int process = open(path, O_PATH | O_CLOEXEC);
	return process >= 0 && !process_has_hosts_root(process) &&
	       process_compare(process, "ns/pid", "/proc/self/ns/pid") == COMPARED_OTHER &&
	       process_compare(process, "ns/user", "/proc/self/ns/user") == COMPARED_SAME;
}
