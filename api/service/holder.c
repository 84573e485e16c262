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

enum {
	HOLDER_NEWEST = 32, /* ids: a command that has just started, with its threads */
	HOLDER_TEXT_BYTES = 32,
};

struct holder_search {
	char link[HOLDER_TEXT_BYTES]; /* the target of the socket's descriptors */
	size_t links_left;
	struct login_user login; /* the result */
};

static bool holder_is_socket(const struct holder_search *search, DIR *descriptors, const char *name)
{
	char link[HOLDER_TEXT_BYTES] = "";
	return readlinkat(dirfd(descriptors), name, link, sizeof link - 1) > 0 && strcmp(link, search->link) == 0;
}

/* An open directory of /proc stays with its process. So the second look proves that the id was not reused. */
static bool holder_try(struct holder_search *search, int32_t process)
{
	char path[HOLDER_TEXT_BYTES];
	struct stat status;
	snprintf(path, sizeof path, "/proc/%d", (int)process);
	if (process <= 0 || search->links_left == 0 || stat(path, &status) != 0 || status.st_uid != 0)
		return false;
	snprintf(path, sizeof path, "/proc/%d/fd", (int)process);
	AUTO_DIRECTORY DIR *descriptors = opendir(path);
	for (const char *name; search->links_left != 0 && (name = directory_next(descriptors)); search->links_left--) {
		if (!holder_is_socket(search, descriptors, name))
			continue;
		struct login_user login = login_user_of(process);
		if (holder_is_socket(search, descriptors, name))
			search->login = login;
		return true;
	}
	return false;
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

/* Leaves out our own threads, which have many descriptors. 0: not found. */
static int32_t holder_among_newest(struct holder_search *search)
{
	int32_t newest = holder_newest_id();
	for (int32_t thread = newest; thread > 0 && thread > newest - HOLDER_NEWEST; thread--)
		if (tgkill(getpid(), thread, 0) != 0 && holder_try(search, thread))
			return thread;
	return 0;
}

static int32_t holder_among_all(struct holder_search *search)
{
	AUTO_DIRECTORY DIR *processes = opendir("/proc");
	for (const char *name; (name = directory_next(processes));) {
		int32_t process = (int32_t)strtol(name, NULL, 10);
		if (process != getpid() && holder_try(search, process))
			return process;
	}
	return 0;
}

struct login_user holders_find_login(struct holders *holders, uint32_t inode, enum holder_pace pace)
{
	struct holder_search search = {.links_left =
	                                   pace == HOLDER_HURRIED ? HOLDER_HURRIED_LINKS_MAX : HOLDER_LINKS_MAX};
	snprintf(search.link, sizeof search.link, "socket:[%" PRIu32 "]", inode);
	for (size_t at = 0; at < HOLDERS_RECENT_MAX; at++)
		if (holder_try(&search, atomic_load(&holders->recent[at])))
			return search.login;
	int32_t found = holder_among_newest(&search);
	if (found == 0 && pace == HOLDER_THOROUGH)
		found = holder_among_all(&search);
	if (found != 0)
		atomic_store(&holders->recent[atomic_fetch_add(&holders->next, 1) % HOLDERS_RECENT_MAX], found);
	return search.login;
}
