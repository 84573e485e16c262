/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/holder.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"

enum {
	HOLDER_NEWEST = 32, /* ids: a command that has just started, with its threads */
	HOLDER_NEARBY = 8,  /* descriptors on each side of a process's previous connection */
	HOLDER_TEXT_BYTES = 32,
};

struct holder_search {
	char link[HOLDER_TEXT_BYTES]; /* the target of the socket's descriptors */
	/* the result */
	int32_t process, descriptor;
	struct holder holder;
};

static bool holder_is_socket(const struct holder_search *search, int process, int32_t descriptor)
{
	char name[HOLDER_TEXT_BYTES], link[HOLDER_TEXT_BYTES] = "";
	snprintf(name, sizeof name, "fd/%d", (int)descriptor);
	return readlinkat(process, name, link, sizeof link - 1) > 0 && strcmp(link, search->link) == 0;
}

/* Returns -1 if the process does not have the socket. With a `hint`, it looks only near that descriptor. */
static int32_t holder_find_descriptor(const struct holder_search *search, int process, int32_t id, int32_t hint)
{
	char path[HOLDER_TEXT_BYTES];
	for (int32_t distance = 0; hint >= 0 && distance <= HOLDER_NEARBY; distance++) {
		if (holder_is_socket(search, process, hint + distance))
			return hint + distance;
		if (distance != 0 && distance <= hint && holder_is_socket(search, process, hint - distance))
			return hint - distance;
	}
	snprintf(path, sizeof path, "/proc/%d/fd", (int)id);
	AUTO_DIRECTORY DIR *descriptors = hint < 0 ? opendir(path) : NULL;
	for (const char *name; (name = directory_next(descriptors));) {
		int32_t descriptor = (int32_t)strtol(name, NULL, 10);
		if (holder_is_socket(search, process, descriptor))
			return descriptor;
	}
	return -1;
}

/* AT_STATX_DONT_SYNC keeps this from waiting for a root directory on a network or on our own mount. */
static bool holder_has_root(int process, const char *path)
{
	struct statx theirs, wanted;
	return statx(process, "root", AT_STATX_DONT_SYNC, STATX_INO, &theirs) == 0 &&
	       statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &wanted) == 0 && theirs.stx_ino == wanted.stx_ino &&
	       theirs.stx_dev_major == wanted.stx_dev_major && theirs.stx_dev_minor == wanted.stx_dev_minor;
}

/* A sandboxed service has its own mounts, but the host's root directory. If we are in a container that sees the host's
 * processes, then process 1 is the host's. */
static enum holder_place holder_locate(int process)
{
	return holder_has_root(process, "/") || holder_has_root(process, "/proc/1/root") ? HOLDER_HERE
	                                                                                 : HOLDER_CONTAINED;
}

/* An open directory of /proc stays with its process. So the second look proves that the id was not reused. */
static bool holder_try(struct holder_search *search, int32_t id, int32_t hint)
{
	char path[HOLDER_TEXT_BYTES];
	struct stat status;
	snprintf(path, sizeof path, "/proc/%d", (int)id);
	if (id <= 0 || stat(path, &status) != 0 || status.st_uid != 0)
		return false;
	AUTO_FD int process = open(path, O_PATH | O_CLOEXEC);
	int32_t descriptor = process >= 0 ? holder_find_descriptor(search, process, id, hint) : -1;
	if (descriptor < 0)
		return false;
	const struct holder holder = {holder_locate(process), login_user_of(id)};
	if (!holder_is_socket(search, process, descriptor))
		return false;
	search->process = id;
	search->descriptor = descriptor;
	search->holder = holder;
	return true;
}

/* proc(5): loadavg ends with the id of the newest thread. 0: unknown. */
static int32_t holder_newest_id(void)
{
	char text[128] = "";
	int fd = open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	const char *last = read(fd, text, sizeof text - 1) > 0 ? strrchr(text, ' ') : NULL;
	close(fd);
	return last != NULL ? (int32_t)strtol(last, NULL, 10) : 0;
}

/* A program's next connection usually has a descriptor near its previous one. Trying those first keeps a client with
 * thousands of connections from costing thousands of looks for each. */
static bool holder_among_recent(struct holder_search *search, struct holders *holders, bool is_nearby)
{
	for (size_t at = 0; at < HOLDERS_RECENT_MAX; at++) {
		if (holder_try(search, holders->recent[at].process, is_nearby ? holders->recent[at].descriptor : -1)) {
			holders->recent[at].descriptor = search->descriptor;
			return true;
		}
	}
	return false;
}

/* Leaves out our own threads, which have many descriptors. */
static bool holder_among_newest(struct holder_search *search)
{
	int32_t newest = holder_newest_id();
	for (int32_t thread = newest; thread > 0 && thread > newest - HOLDER_NEWEST; thread--)
		if (tgkill(getpid(), thread, 0) != 0 && holder_try(search, thread, -1))
			return true;
	return false;
}

static bool holder_among_all(struct holder_search *search)
{
	AUTO_DIRECTORY DIR *processes = opendir("/proc");
	for (const char *name; (name = directory_next(processes));) {
		int32_t process = (int32_t)strtol(name, NULL, 10);
		if (process != getpid() && holder_try(search, process, -1))
			return true;
	}
	return holder_try(search, getpid(), -1);
}

struct holder holders_find(struct holders *holders, uint32_t inode)
{
	struct holder_search search = {0};
	snprintf(search.link, sizeof search.link, "socket:[%" PRIu32 "]", inode);
	if (holder_among_recent(&search, holders, true) || holder_among_recent(&search, holders, false))
		return search.holder;
	if (holder_among_newest(&search) || holder_among_all(&search)) {
		unsigned at = holders->next++ % HOLDERS_RECENT_MAX;
		holders->recent[at].process = search.process;
		holders->recent[at].descriptor = search.descriptor;
	}
	return search.holder;
}
