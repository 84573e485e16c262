/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and replaces the account files, and reads the system's settings for accounts. */
#include "sync/source/account_files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/label.h"
#include "base/limits.h"
#include "base/path.h"
#include "sync/machine/disk.h"
#include "sync/machine/renames.h"
#include "sync/machine/spare.h"

#define ACCOUNTS_LOCK "/etc/.pwd.lock"

/* With the label that sync's own files get, SELinux would not let passwd and useradd take the lock. */
static bool accounts_make_lock(void)
{
	AUTO_ARENA struct arena arena = {0};
	struct labeler labeler = {0};
	const char *draft = arena_format(&arena, ACCOUNTS_LOCK ".%d~", (int)getpid());
	errno = file_create(draft, BYTES_NONE, 0600);
	bool is_made = errno == 0 && label_draft(&labeler, draft, ACCOUNTS_LOCK) &&
	               (renames_move(AT_FDCWD, draft, AT_FDCWD, ACCOUNTS_LOCK) || errno == EEXIST);
	int error = errno;
	unlink(draft);
	labeler_fini(&labeler);
	errno = error;
	return is_made;
}

/* Files such as passwd.lock are ignored: shadow's tools take this lock first, and it cannot go stale. */
enum err accounts_lock(short type, int *ret_fd, struct problem *ret_problem)
{
	struct flock lock = {.l_type = type};
	if (label_is_enabled() && access(ACCOUNTS_LOCK, F_OK) != 0 && !accounts_make_lock())
		return problem_set(ret_problem, "cannot create " ACCOUNTS_LOCK " with its SELinux label: %s",
		                   strerror(errno));
	*ret_fd = open(ACCOUNTS_LOCK, (type == F_WRLCK ? O_WRONLY : O_RDONLY) | O_CREAT | O_CLOEXEC, 0600);
	if (*ret_fd < 0)
		return problem_set(ret_problem, ACCOUNTS_LOCK ": %s", strerror(errno));
	if (fcntl(*ret_fd, F_SETLK, &lock) == 0)
		return ERR_OK;
	close(*ret_fd);
	return problem_of(ERR_BUSY, ret_problem, "another program is modifying the account files");
}

enum err accounts_read_table(enum table_kind kind, struct arena *arena, struct accounts_table *ret_table,
                             struct problem *ret_problem)
{
	const char *path = table_path(kind);
	struct owners owners = {.arena = arena};
	struct disk_file file;
	int error = disk_read_path(path, &owners, arena, &file);
	if (error != 0)
		return problem_set(ret_problem, "%s: %s", path, strerror(error));
	if (file.is_busy)
		return problem_of(ERR_BUSY, ret_problem, "%s is being modified", path);
	if (file.stat.st_mode == 0 && kind != TABLE_GSHADOW)
		return problem_set(ret_problem, "%s is missing; restore it%s", path,
		                   kind == TABLE_SHADOW ? ", or run 'pwconv'" : "");
	if (file.stat.st_mode != 0 && (!S_ISREG(file.stat.st_mode) || file.content.size != (size_t)file.stat.st_size))
		return problem_set(ret_problem, "%s is not a regular file, or is too large", path);
	*ret_table = table_parse(kind, file.content, arena);
	ret_table->stat = file.stat;
	return ERR_OK;
}

/* Copies access control lists and security labels. IMA and EVM attributes describe the old content. */
static bool accounts_copy_attributes(const char *path, int fd, struct arena *arena)
{
	char *list = arena_take(arena, XATTR_LIST_MAX), *value = arena_take(arena, XATTR_SIZE_MAX);
	ssize_t list_size = listxattr(path, list, XATTR_LIST_MAX);
	for (const char *name = list; name - list < list_size; name += strlen(name) + 1) {
		if (strcmp(name, "security.ima") == 0 || strcmp(name, "security.evm") == 0)
			continue;
		ssize_t size = getxattr(path, name, value, XATTR_SIZE_MAX);
		if (size >= 0 && fsetxattr(fd, name, value, (size_t)size, 0) != 0 && errno != ENOTSUP)
			return false;
	}
	return true;
}

/* Fills the open draft, closes it, and renames it to `path`. Returns 0 or an errno. */
static int accounts_put_draft(int fd, const char *draft, const char *path, struct bytes text, struct arena *arena)
{
	struct stat old;
	if (fd < 0)
		return errno;
	bool is_written = stat(path, &old) == 0 && fchown(fd, old.st_uid, old.st_gid) == 0 &&
	                  accounts_copy_attributes(path, fd, arena) && file_write_all(fd, text) == ERR_OK &&
	                  fchmod(fd, old.st_mode & ACCESSPERMS) == 0 && fsync(fd) == 0;
	int error = errno;
	close(fd);
	if (is_written && rename(draft, path) == 0)
		return 0;
	error = is_written ? errno : error;
	unlink(draft);
	return error != 0 ? error : EIO;
}

int accounts_replace_file(const char *path, struct bytes text, const char *spares)
{
	AUTO_ARENA struct arena arena = {0};
	const char *draft = arena_format(&arena, "%s.etcfs", path);
	unlink(draft);
	int error =
	    accounts_put_draft(open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), draft, path, text, &arena);
	if (error == ENOSPC) {
		int fd = spare_open(spares, text.size, &arena, &draft);
		error = accounts_put_draft(fd, draft, path, text, &arena);
	}
	return error != 0 ? error : file_sync_directory_if_possible(AT_FDCWD, "/etc");
}

/* A user controls the files in a home, and must not make this wait on a pipe or open a device. */
char *accounts_read_text(const char *path, struct arena *arena)
{
	struct stat facts;
	int fd = path_open_regular(path, &facts);
	if (fd < 0)
		return NULL;
	if (facts.st_size > LIMIT_VALUE_BYTES) {
		close(fd);
		return NULL;
	}
	size_t size = (size_t)facts.st_size;
	char *text = arena_zero(arena, size + 1, 1);
	enum err err = file_read_some(fd, (uint8_t *)text, size, &size);
	close(fd);
	return err == ERR_OK && strlen(text) == size ? text : NULL;
}

const char *accounts_next_word(char **line, const char *separators)
{
	if (*line == NULL)
		return "";
	*line += strspn(*line, separators);
	return strsep(line, separators);
}

uint64_t accounts_login_setting(const char *key, uint64_t usual)
{
	AUTO_ARENA struct arena arena = {0};
	for (char *rest = accounts_read_text("/etc/login.defs", &arena); rest != NULL;) {
		char *line = strsep(&rest, "\n"), *end;
		if (strcmp(accounts_next_word(&line, " \t"), key) != 0)
			continue;
		const char *word = accounts_next_word(&line, " \t\r\"");
		uint64_t value = strtoull(word, &end, 0);
		if (end != word && *end == '\0' && value <= UINT32_MAX)
			usual = value;
	}
	return usual;
}
