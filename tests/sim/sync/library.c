/* SPDX-License-Identifier: Apache-2.0 */
/* The rest of the C library that sync uses, in terms of calls.c. The linker redirects the calls in this file, too. */
#undef _FORTIFY_SOURCE /* the checked variants are defined here, so they must not be called from here */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "tests/sim/sync/process.h"

static int unsupported(void)
{
	errno = ENOTSUP;
	return -1;
}

/* A call that only fills in the arguments of a more general one. */
#define ALIAS(type, name, call, ...)                                                                                   \
	WRAP(type, name, __VA_ARGS__)                                                                                  \
	{                                                                                                              \
		return call;                                                                                           \
	}

/* clang-format off */
ALIAS(int, __open64_2, open(path, flags), const char *path, int flags)
ALIAS(int, __openat64_2, openat(fd, path, flags), int fd, const char *path, int flags)
ALIAS(ssize_t, __read_chk, read(fd, data, size), int fd, void *data, size_t size)
ALIAS(ssize_t, __pread64_chk, pread(fd, data, size, at), int fd, void *data, size_t size, off_t at)
ALIAS(ssize_t, __readlinkat_chk, readlinkat(fd, path, to, size), int fd, const char *path, char *to, size_t size)
ALIAS(ssize_t, __readlink_chk, readlinkat(AT_FDCWD, path, to, size), const char *path, char *to, size_t size)
ALIAS(ssize_t, readlink, readlinkat(AT_FDCWD, path, to, size), const char *path, char *to, size_t size)
ALIAS(int, stat64, fstatat(AT_FDCWD, path, facts, 0), const char *path, struct stat *facts)
ALIAS(int, lstat64, fstatat(AT_FDCWD, path, facts, AT_SYMLINK_NOFOLLOW), const char *path, struct stat *facts)
ALIAS(int, fstat64, fstatat(fd, "", facts, AT_SYMLINK_NOFOLLOW), int fd, struct stat *facts)
ALIAS(int, fstatfs64, statfs("/", facts), int fd, struct statfs *facts)
ALIAS(int, faccessat, fstatat(fd, path, &(struct stat){0}, flags), int fd, const char *path, int mode, int flags)
ALIAS(int, access, fstatat(AT_FDCWD, path, &(struct stat){0}, 0), const char *path, int mode)
ALIAS(int, chmod, fchmodat(AT_FDCWD, path, mode, 0), const char *path, mode_t mode)
ALIAS(int, fchmod, fchmodat(fd, "", mode, 0), int fd, mode_t mode)
ALIAS(int, fchown, fchownat(fd, "", uid, gid, 0), int fd, uid_t uid, gid_t gid)
ALIAS(int, lchown, fchownat(AT_FDCWD, path, uid, gid, 0), const char *path, uid_t uid, gid_t gid)
ALIAS(int, mkdirat, mknodat(fd, path, S_IFDIR | mode, 0), int fd, const char *path, mode_t mode)
/* In `make coverage`, clang's runtime calls mkdir() before main(), for a directory that already exists. */
ALIAS(int, mkdir, current != NULL ? mkdirat(AT_FDCWD, path, mode) : unsupported(), const char *path, mode_t mode)
ALIAS(int, mknod, mknodat(AT_FDCWD, path, mode, 0), const char *path, mode_t mode)
ALIAS(int, symlink, symlinkat(target, AT_FDCWD, path), const char *target, const char *path)
ALIAS(int, link, linkat(AT_FDCWD, from, AT_FDCWD, to, 0), const char *from, const char *to)
ALIAS(int, unlink, unlinkat(AT_FDCWD, path, 0), const char *path)
ALIAS(int, rename, renameat2(AT_FDCWD, from, AT_FDCWD, to, 0), const char *from, const char *to)
ALIAS(int, renameat, renameat2(old, from, new, to, 0), int old, const char *from, int new, const char *to)
ALIAS(ssize_t, getxattr, unsupported(), void)
ALIAS(ssize_t, lgetxattr, unsupported(), void)
ALIAS(ssize_t, listxattr, unsupported(), void)
ALIAS(int, removexattr, unsupported(), void)
ALIAS(int, lremovexattr, unsupported(), void)
ALIAS(uid_t, geteuid, 0, void)
ALIAS(int, isatty, 0, void)
ALIAS(int, malloc_trim, 0, void)
ALIAS(char *, getcwd, memcpy(path, "/", sizeof "/"), char *path)
ALIAS(char *, __getcwd_chk, wrap_getcwd(path), char *path)
ALIAS(int64_t, clock_wall_ns, world_wall_ns(), void)
ALIAS(uint64_t, clock_steady_ns, (uint64_t)(world.now_ns - current->machine->booted_ns + 5 * SECONDS), void)
ALIAS(uint64_t, clock_systemd_us, wrap_clock_steady_ns() / 1000, void)
ALIAS(uint64_t, clock_steady_ms, wrap_clock_steady_ns() / MS, void)
/* clang-format on */

WRAP(mode_t, umask, mode_t mask)
{
	mode_t old = current->umask;
	current->umask = mask;
	return old;
}

WRAP(char *, realpath, const char *path, char *real)
{
	if (wrap_access(path, F_OK) != 0)
		return NULL;
	return real != NULL ? memcpy(real, path, strlen(path) + 1) : strdup(path);
}

WRAP(int, gethostname, char *name, size_t size)
{
	snprintf(name, size, HOST_PREFIX "%u", current->machine->host);
	return 0;
}

WRAP(void *, opendir, const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY);
	return fd >= 0 ? fdopendir(fd) : NULL;
}

/* Only for reading. */
WRAP(FILE *, fopen64, const char *path, const char *mode)
{
	const struct inode *inode = disk_find(&current->machine->disk, path);
	errno = ENOENT;
	return inode != NULL ? fmemopen((void *)inode->now.content.data, inode->now.content.size, "r") : NULL;
}

/* clang-format off */
ALIAS(char *, __realpath_chk, wrap_realpath(path, real), const char *path, char *real)
ALIAS(int, __gethostname_chk, wrap_gethostname(name, size), char *name, size_t size)
ALIAS(FILE *, setmntent, wrap_fopen64(path, mode), const char *path, const char *mode)
/* clang-format on */

static void glob_close(void *directory)
{
	closedir(directory);
}

static struct dirent *glob_read(void *directory)
{
	return readdir(directory);
}

int real_glob(const char *pattern, int flags, void *on_error, glob_t *found) __asm__("__real_glob64");

WRAP(int, glob64, const char *pattern, int flags, void *on_error, glob_t *found)
{
	found->gl_opendir = wrap_opendir;
	found->gl_readdir = glob_read;
	found->gl_closedir = glob_close;
	found->gl_stat = wrap_stat64;
	found->gl_lstat = wrap_lstat64;
	return real_glob(pattern, flags | GLOB_ALTDIRFUNC, on_error, found);
}

/* A quarter of a round's time is spent in vsnprintf(), mostly to join strings. This does that faster. */
PRINTF_LIKE(2) WRAP(char *, arena_format, struct arena *arena, const char *format, ...)
{
	char text[1024], *end = text;
	const char *rest = format;
	va_list arguments;
	va_start(arguments, format);
	for (; *rest != '\0' && end < text + sizeof text; rest++) {
		if (*rest != '%') {
			*end++ = *rest;
			continue;
		}
		bool is_cut = rest[1] == '.' && rest[2] == '*' && rest[3] == 's';
		size_t size_max = is_cut ? (size_t)va_arg(arguments, int) : sizeof text;
		const char *part = is_cut || rest[1] == 's' ? va_arg(arguments, const char *) : NULL;
		size_t size = part != NULL ? strnlen(part, size_max) : sizeof text;
		if (part == NULL || size >= (size_t)(text + sizeof text - end))
			break;
		end = mempcpy(end, part, size);
		rest += is_cut ? 3 : 1;
	}
	va_end(arguments);
	if (*rest == '\0')
		return arena_dup_string(arena, bytes_of(text, (size_t)(end - text)));
	va_start(arguments, format);
	char *result = arena_format_list(arena, format, arguments);
	va_end(arguments);
	return result;
}

/* ---- accounts ---- */

static uint32_t line_id(const char *line, unsigned field)
{
	return (uint32_t)strtoul(table_field(line, field), NULL, 10);
}

static struct passwd *user_find(unsigned field, const char *value)
{
	static struct passwd user;
	const char *line = table_line(disk_text(&current->machine->disk, "/etc/passwd"), field, value);
	if (line == NULL)
		return NULL;
	user = (struct passwd){.pw_name = (char *)table_field(line, 0),
	                       .pw_uid = line_id(line, 2),
	                       .pw_gid = line_id(line, 3),
	                       .pw_dir = (char *)table_field(line, 5)};
	return &user;
}

static struct group *group_find(unsigned field, const char *value)
{
	static struct group group;
	const char *line = table_line(disk_text(&current->machine->disk, "/etc/group"), field, value);
	if (line == NULL)
		return NULL;
	group = (struct group){.gr_name = (char *)table_field(line, 0), .gr_gid = line_id(line, 2)};
	return &group;
}

/* clang-format off */
ALIAS(struct passwd *, getpwnam, user_find(0, name), const char *name)
ALIAS(struct passwd *, getpwuid, user_find(2, FORMAT("%u", uid)), uid_t uid)
ALIAS(struct group *, getgrnam, group_find(0, name), const char *name)
ALIAS(struct group *, getgrgid, group_find(2, FORMAT("%u", gid)), gid_t gid)
/* clang-format on */
