/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/replica/steps.h"

#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "tests/unit/unit.h"

/* Memory that the processes share. */
static struct {
	atomic_uint begun, die_at; /* 0: do not die */
} * told;

static atomic_bool counting;

static void step(void)
{
	if (atomic_load(&counting) && atomic_fetch_add(&told->begun, 1) + 1 == atomic_load(&told->die_at))
		kill(getpid(), SIGKILL);
}

#define STEP(type, name, parameters, number, ...)                                                                      \
	type name parameters;                                                                                          \
	type name parameters                                                                                           \
	{                                                                                                              \
		step();                                                                                                \
		return (type)syscall(number, __VA_ARGS__);                                                             \
	}
STEP(int, fsync, (int fd), SYS_fsync, fd)
STEP(int, fdatasync, (int fd), SYS_fdatasync, fd)
STEP(ssize_t, write, (int fd, const void *data, size_t size), SYS_write, fd, data, size)
STEP(ssize_t, pwrite, (int fd, const void *data, size_t size, off_t at), SYS_pwrite64, fd, data, size, at)
STEP(int, ftruncate, (int fd, off_t size), SYS_ftruncate, fd, size)
STEP(int, fallocate, (int fd, int mode, off_t at, off_t size), SYS_fallocate, fd, mode, at, size)
/* This program is built for large files, which gives the three functions above other names. RocksDB uses these
 * names. */
ssize_t plain_pwrite(int fd, const void *data, size_t size, off_t at) __asm__("pwrite");
int plain_ftruncate(int fd, off_t size) __asm__("ftruncate");
int plain_fallocate(int fd, int mode, off_t at, off_t size) __asm__("fallocate");
STEP(ssize_t, plain_pwrite, (int fd, const void *data, size_t size, off_t at), SYS_pwrite64, fd, data, size, at)
STEP(int, plain_ftruncate, (int fd, off_t size), SYS_ftruncate, fd, size)
STEP(int, plain_fallocate, (int fd, int mode, off_t at, off_t size), SYS_fallocate, fd, mode, at, size)
STEP(int, rename, (const char *from, const char *to), SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0)
STEP(int, link, (const char *from, const char *to), SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0)
STEP(int, unlink, (const char *path), SYS_unlinkat, AT_FDCWD, path, 0)
STEP(int, rmdir, (const char *path), SYS_unlinkat, AT_FDCWD, path, AT_REMOVEDIR)
STEP(int, mkdir, (const char *path, mode_t mode), SYS_mkdirat, AT_FDCWD, path, mode)

int remove(const char *path);
int remove(const char *path)
{
	struct stat status;
	return lstat(path, &status) == 0 && S_ISDIR(status.st_mode) ? rmdir(path) : unlink(path);
}

/* ---- the processes ---- */

void steps_open(void)
{
	told = mmap(NULL, sizeof *told, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_ptr_not_equal(told, MAP_FAILED);
}

void steps_count(void)
{
	atomic_store(&told->begun, 0);
	atomic_store(&counting, true);
}

unsigned steps_begun(void)
{
	return atomic_load(&told->begun);
}

unsigned steps_planned(void)
{
	return atomic_load(&told->die_at);
}

unsigned steps_stride(unsigned shortly)
{
	return getenv("ETCFS_EVERY_STEP") != NULL ? 1 : shortly;
}

bool steps_die_at(unsigned at, void (*run)(void *argument), void *argument)
{
	int status = 0;
	atomic_store(&told->die_at, at);
	pid_t child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		run(argument);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL : WIFEXITED(status) && WEXITSTATUS(status) == 0);
	return WIFSIGNALED(status);
}
