/* SPDX-License-Identifier: Apache-2.0 */
#include "base/path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"

enum { PATH_LINKS_MAX = 40 /* path_resolution(7) */ };

/* Programs such as ln -sf and tar rename a new link, or set its owner, right after they have created it. */
enum { PATH_LINK_SETTLES_MS = 100 };

#define PATH_UNKNOWN_USER ((uid_t)-1)

struct path_search {
	struct path_place *place;
	unsigned links_left;
};

enum path_end { PATH_FOLLOWS_END, PATH_KEEPS_END };

static bool path_fail(int error)
{
	errno = error;
	return false;
}

static void path_close(int fd)
{
	int error = errno;
	if (fd >= 0)
		close(fd);
	errno = error;
}

/* ---- places ---- */

void path_place_close(struct path_place *place)
{
	path_close(place->directory);
	place->directory = -1;
}

int path_place_open(const struct path_place *place, int flags, mode_t mode)
{
	return openat(place->directory, place->name, flags | O_CLOEXEC | (place->is_magic ? 0 : O_NOFOLLOW), mode);
}

bool path_place_stat(const struct path_place *place, struct stat *ret_facts)
{
	return fstatat(place->directory, place->name, ret_facts, place->is_magic ? 0 : AT_SYMLINK_NOFOLLOW) == 0;
}

/* The place becomes the open directory itself, which is taken. */
static bool path_place_move(struct path_place *place, int directory)
{
	path_place_close(place);
	*place = (struct path_place){.directory = directory, .name = "."};
	return directory >= 0;
}

/* ---- resolving ---- */

static bool path_walk(struct path_search *search, const char *path, enum path_end end);

/* The text of a link in /proc is only a description, unless the link leads to a regular file. */
static bool path_is_magic(const struct path_place *place, int link)
{
	struct statfs filesystem;
	struct stat facts;
	return fstatfs(link, &filesystem) == 0 && filesystem.f_type == PROC_SUPER_MAGIC &&
	       !(fstatat(place->directory, place->name, &facts, 0) == 0 && S_ISREG(facts.st_mode));
}

static bool path_trusts(uid_t user)
{
	return user == 0 || user == geteuid();
}

static int64_t path_time_ms(struct statx_timestamp time)
{
	return time.tv_sec * (int64_t)CLOCK_MS_PER_S + time.tv_nsec / (int64_t)CLOCK_NS_PER_MS;
}

/* A rename updates the link's change time. On a filesystem without creation times, it cannot be detected. */
static bool path_link_may_have_moved(int link)
{
	struct statx times;
	return statx(link, "", AT_EMPTY_PATH, STATX_BTIME | STATX_CTIME, &times) == 0 &&
	       (times.stx_mask & STATX_BTIME) != 0 &&
	       path_time_ms(times.stx_ctime) - path_time_ms(times.stx_btime) > PATH_LINK_SETTLES_MS;
}

/* Returns the user who may have put the link at this place. That is not always its owner, because whoever can write to
 * a directory can also rename root's links in it. */
static uid_t path_link_author(const struct path_place *place, int link, uid_t owner)
{
	struct stat directory;
	if (!path_trusts(owner) || !path_link_may_have_moved(link))
		return owner;
	if (fstat(place->directory, &directory) != 0)
		return PATH_UNKNOWN_USER;
	if (!path_trusts(directory.st_uid))
		return directory.st_uid;
	mode_t others = S_IWOTH | (directory.st_gid != 0 && directory.st_gid != getegid() ? S_IWGRP : 0);
	return (directory.st_mode & others) != 0 && (directory.st_mode & S_ISVTX) == 0 ? PATH_UNKNOWN_USER : owner;
}

/* The owner and the target are read from one descriptor, so they belong to the same link. */
static bool path_follow_link(struct path_search *search, int link, uid_t owner)
{
	struct path_place *place = search->place;
	uid_t author = path_link_author(place, link, owner);
	struct stat facts;
	if (search->links_left == 0)
		return path_fail(ELOOP);
	search->links_left--;
	place->is_magic = path_is_magic(place, link);
	if (place->is_magic)
		return true;
	AUTO_FREE char *target = memory_new(PATH_MAX + 1);
	if (readlinkat(link, "", target, PATH_MAX) < 0 || !path_walk(search, target, PATH_FOLLOWS_END))
		return false;
	return path_trusts(author) || (!place->is_magic && path_place_stat(place, &facts) && facts.st_uid == author) ||
	       path_fail(ENOLINK);
}

static bool path_follow(struct path_search *search)
{
	struct stat facts;
	int fd = path_place_open(search->place, O_PATH, 0);
	if (fd < 0)
		return errno == ENOENT;
	bool is_found =
	    fstat(fd, &facts) == 0 && (!S_ISLNK(facts.st_mode) || path_follow_link(search, fd, facts.st_uid));
	path_close(fd);
	return is_found;
}

/* Enters the place, and continues with a name in it. */
static bool path_descend(struct path_place *place, const char *name, size_t size)
{
	if (size > NAME_MAX)
		return path_fail(ENAMETOOLONG);
	if (strcmp(place->name, ".") != 0 && !path_place_move(place, path_place_open(place, O_PATH | O_DIRECTORY, 0)))
		return false;
	memcpy(place->name, name, size);
	place->name[size] = '\0';
	return true;
}

/* A relative path begins in the directory of the place. A search that may not follow links never looks for them: the
 * attempt to enter one fails. */
static bool path_walk(struct path_search *search, const char *path, enum path_end end)
{
	struct path_place *place = search->place;
	bool follows = search->links_left != 0 || end == PATH_FOLLOWS_END;
	if (path[0] == '\0')
		return path_fail(ENOENT);
	memcpy(place->name, ".", sizeof ".");
	if (path[0] == '/' && !path_place_move(place, open("/", O_PATH | O_DIRECTORY | O_CLOEXEC)))
		return false;
	for (path += strspn(path, "/"); path[0] != '\0'; path += strspn(path, "/")) {
		size_t size = strcspn(path, "/");
		if (!path_descend(place, path, size))
			return false;
		path += size;
		if (follows && (path[0] != '\0' || end == PATH_FOLLOWS_END) && !path_follow(search))
			return false;
	}
	struct stat facts;
	return path[-1] != '/' || !path_place_stat(place, &facts) || S_ISDIR(facts.st_mode) || path_fail(ENOTDIR);
}

static bool path_search(struct path_search search, int directory, const char *path, enum path_end end)
{
	*search.place = (struct path_place){.directory = -1};
	bool is_found = (path[0] == '/' || path_place_move(search.place, openat(directory, ".", O_PATH | O_CLOEXEC))) &&
	                path_walk(&search, path, end);
	if (!is_found)
		path_place_close(search.place);
	return is_found;
}

bool path_find(int directory, const char *path, struct path_place *ret_place)
{
	return path_search((struct path_search){ret_place, PATH_LINKS_MAX}, directory, path, PATH_FOLLOWS_END);
}

bool path_find_name(int directory, const char *path, struct path_place *ret_place)
{
	return path_search((struct path_search){ret_place, PATH_LINKS_MAX}, directory, path, PATH_KEEPS_END);
}

/* ---- opening ---- */

int path_open(int directory, const char *path, int flags, mode_t mode)
{
	AUTO_PLACE struct path_place place;
	bool is_found =
	    (flags & O_NOFOLLOW) != 0 ? path_find_name(directory, path, &place) : path_find(directory, path, &place);
	if (is_found && (flags & O_CREAT) != 0 && path[strlen(path) - 1] == '/')
		is_found = path_fail(EISDIR);
	return is_found ? path_place_open(&place, flags, mode) : -1;
}

int path_open_direct(int directory, const char *path, int flags)
{
	AUTO_PLACE struct path_place place;
	return path_search((struct path_search){&place, 0}, directory, path, PATH_KEEPS_END)
	           ? path_place_open(&place, flags, 0)
	           : -1;
}

/* Only root can create devices, so another user could lead to one only by a link. The real path has none. */
int path_open_regular(const char *path, struct stat *ret_facts)
{
	AUTO_FREE char *real = realpath(path, NULL);
	if (real == NULL || lstat(real, ret_facts) != 0)
		return -1;
	errno = EINVAL;
	int fd = S_ISREG(ret_facts->st_mode) ? path_open_direct(AT_FDCWD, real, O_RDONLY | O_NONBLOCK) : -1;
	if (fd >= 0 && fstat(fd, ret_facts) == 0 && S_ISREG(ret_facts->st_mode))
		return fd;
	path_close(fd);
	return -1;
}

bool path_make_directory(const char *path, mode_t mode)
{
	AUTO_PLACE struct path_place place;
	return path_find_name(AT_FDCWD, path, &place) && mkdirat(place.directory, place.name, mode) == 0;
}

bool path_read_link(const char *path, struct path_link *ret_link)
{
	AUTO_PLACE struct path_place place;
	struct stat facts;
	*ret_link = (struct path_link){0};
	if (!path_search((struct path_search){&place, 0}, AT_FDCWD, path, PATH_KEEPS_END))
		return false;
	int fd = path_place_open(&place, O_PATH, 0);
	bool is_link = fd >= 0 && fstat(fd, &facts) == 0 && S_ISLNK(facts.st_mode) &&
	               readlinkat(fd, "", ret_link->target, sizeof ret_link->target - 1) > 0;
	ret_link->is_trusted = is_link && path_trusts(path_link_author(&place, fd, facts.st_uid));
	path_close(fd);
	return is_link;
}

const char *path_strerror(int error)
{
	return error == ENOLINK
	           ? "the path leads through another user's symbolic link, or one that they may have renamed, to "
	             "something that this user does not own; if that is intended, specify the real path"
	           : strerror(error);
}

const char *path_clean(const char *path, struct arena *arena)
{
	char *rest = arena_format(arena, "%s", path);
	char *clean = arena_zero(arena, strlen(rest) + 2, 1), *end = clean;
	for (const char *name; (name = strsep(&rest, "/")) != NULL;) {
		if (strcmp(name, "..") == 0 && end != clean)
			*(end = strrchr(clean, '/')) = '\0';
		else if (name[0] != '\0' && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
			end = stpcpy(stpcpy(end, "/"), name);
	}
	return clean[0] != '\0' ? clean : "/";
}
