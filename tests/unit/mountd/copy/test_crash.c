/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This program intercepts the calls by which an update changes the disk. It checks before each of them:
 *
 * 1. `files` is whole: as before the update, or as after it.
 * 2. Nobody but root can read a secret, in either tree.
 * 3. The trees are exchanged only when everything in the new one is durable, and the old one is changed only after the
 *    exchange is durable. So 1 holds after a power cut, too.
 *
 * Then it lets updates end at each of these calls, as if the process had died there: no later call has an effect. The
 * next process must finish the copy.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/check.h"
#include "base/file.h"
#include "base/memory.h"
#include "mountd/copy/flush.h"
#include "tests/unit/mountd/copy/fixture.h"
#include "tests/unit/unit.h"

enum { STEPS_MIN = 60, FIRST_STEPS = 20, CHANGED_MAX = 1000, STRIDE = 7 };

static struct {
	unsigned at;         /* the number of the next call */
	unsigned dies;       /* calls from this one on have no effect; 0: all have */
	unsigned differs_at; /* at this call, the node finds out that its state is wrong; 0: never */
	struct copied *copied;
	const char *before, *after; /* NULL: do not compare */
	unsigned exchanged_at;      /* the number of that call */
	bool is_exchanged;          /* but that is not durable */
	ino_t changed[CHANGED_MAX]; /* files and directories that are not durable */
	size_t changed_count;
} world;

static _Thread_local bool watched; /* the calls of this thread count */

/* ---- what is durable ---- */

static void world_change(ino_t inode)
{
	for (size_t at = 0; at < world.changed_count; at++)
		if (world.changed[at] == inode)
			return;
	check(world.changed_count < CHANGED_MAX);
	world.changed[world.changed_count++] = inode;
}

/* Only files and directories can be synced. Others are durable with their directories. */
static void world_change_at(int directory, const char *name)
{
	struct stat status;
	if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) == 0 &&
	    (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)))
		world_change(status.st_ino);
}

static void world_forget(ino_t inode)
{
	for (size_t at = 0; at < world.changed_count; at++)
		if (world.changed[at] == inode)
			world.changed[at--] = world.changed[--world.changed_count];
}

static void world_sync(int fd)
{
	struct stat status, top;
	check(fstat(fd, &status) == 0);
	world_forget(status.st_ino);
	if (stat(world.copied->directory, &top) == 0 && top.st_ino == status.st_ino)
		world.is_exchanged = false;
}

/* ---- what others can read ---- */

/* The description has a line for each file: path, type and mode, owner, ... and at the end the content. */
static void expect_no_secret_readable(const char *tree)
{
	char closed[512] = "";
	for (const char *line = tree; line != NULL && *line != '\0'; line = strchr(line, '\n') + 1) {
		char path[256], rest[256];
		unsigned mode, uid, gid;
		size_t size = strlen(closed);
		if (line[0] == ' ')
			snprintf(path, sizeof path, "/");
		if (sscanf(line, line[0] == ' ' ? " %o %u:%u %255[^\n]" : "%*s %o %u:%u %255[^\n]", &mode, &uid, &gid,
		           rest) != 4)
			continue;
		if (line[0] != ' ')
			check(sscanf(line, "%255s", path) == 1);
		if (size != 0 && strncmp(path, closed, size) == 0 && path[size] == '/')
			continue; /* nobody can enter a directory above it */
		closed[0] = '\0';
		if (S_ISDIR(mode) && (mode & S_IXOTH) == 0)
			snprintf(closed, sizeof closed, "%s", path);
		if (S_ISREG(mode) && strstr(rest, "secret") != NULL && (mode & S_IROTH) != 0)
			fail_msg("at step %u, others can read %s", world.at, path);
	}
}

static void world_look(void)
{
	const char *files = copied_tree(world.copied, "files");
	if (world.before != NULL && strcmp(files, world.before) != 0 && strcmp(files, world.after) != 0)
		fail_msg("at step %u, there is half a revision:\n%s", world.at, files);
	expect_no_secret_readable(files);
	expect_no_secret_readable(copied_tree(world.copied, "files.other"));
}

/* ---- the calls ---- */

/* True: the process is dead, and the call has no effect. */
static bool step(void)
{
	if (!watched)
		return false;
	watched = false; /* the checks make such calls, too */
	world.at++;
	if (world.at == world.differs_at)
		solo_set_weather(world.copied->replica, SOLO_DIFFERS);
	bool is_dead = world.dies != 0 && world.at >= world.dies;
	if (!is_dead && world.dies == 0)
		world_look();
	watched = true;
	errno = EIO;
	return is_dead;
}

static int changed(int result, int directory, const char *name)
{
	if (watched && result == 0) {
		if (world.is_exchanged)
			fail_msg("at step %u, the exchange is not durable", world.at);
		world_change_at(directory, name);
	}
	return result;
}

#define CALL(type, name, parameters, number, directory, path, ...)                                                     \
	type name parameters;                                                                                          \
	type name parameters                                                                                           \
	{                                                                                                              \
		return step() ? -1 : changed((int)syscall(number, __VA_ARGS__), directory, path);                      \
	}
CALL(int, mkdirat, (int at, const char *name, mode_t mode), SYS_mkdirat, at, "", at, name, mode)
CALL(int, symlinkat, (const char *to, int at, const char *name), SYS_symlinkat, at, "", to, at, name)
CALL(int, mknodat, (int at, const char *name, mode_t mode, dev_t device), SYS_mknodat, at, "", at, name, mode,
     (unsigned)device)
CALL(int, linkat, (int from, const char *old, int at, const char *name, int flags), SYS_linkat, at, "", from, old, at,
     name, flags)
CALL(int, fchownat, (int at, const char *name, uid_t uid, gid_t gid, int flags), SYS_fchownat, at, name, at, name, uid,
     gid, flags)
CALL(int, fchmod, (int fd, mode_t mode), SYS_fchmod, fd, "", fd, mode)
CALL(int, fchmodat, (int at, const char *name, mode_t mode, int flags), SYS_fchmodat, at, name, at, name, mode)
CALL(int, utimensat, (int at, const char *name, const struct timespec times[2], int flags), SYS_utimensat, at, name, at,
     name, times, flags)
CALL(int, lsetxattr, (const char *path, const char *name, const void *value, size_t size, int flags), SYS_lsetxattr,
     AT_FDCWD, path, path, name, value, size, flags)
CALL(int, lremovexattr, (const char *path, const char *name), SYS_lremovexattr, AT_FDCWD, path, path, name)

/* A removed file need not become durable. */
int unlinkat(int at, const char *name, int flags)
{
	struct stat status;
	if (step())
		return -1;
	bool exists = fstatat(at, name, &status, AT_SYMLINK_NOFOLLOW) == 0;
	int result = (int)syscall(SYS_unlinkat, at, name, flags);
	if (watched && result == 0 && exists && (S_ISDIR(status.st_mode) || status.st_nlink == 1))
		world_forget(status.st_ino);
	return changed(result, at, "");
}

ssize_t write(int fd, const void *data, size_t size)
{
	if (step())
		return -1;
	ssize_t written = syscall(SYS_write, fd, data, size);
	changed(0, fd, "");
	return written;
}

int renameat(int from, const char *old, int to, const char *name)
{
	if (step())
		return -1;
	int result = (int)syscall(SYS_renameat, from, old, to, name);
	bool is_mark = world.is_exchanged && strcmp(name, "revision") == 0;
	return is_mark ? result : changed(changed(result, from, ""), to, "");
}

int renameat2(int from, const char *old, int to, const char *name, unsigned flags)
{
	if (step())
		return -1;
	int result = (int)syscall(SYS_renameat2, from, old, to, name, flags);
	if (watched && strcmp(name, TARGET_FILES) == 0) {
		if (world.changed_count != 0)
			fail_msg("at step %u, %zu files are not durable", world.at, world.changed_count);
		world.is_exchanged = true;
		world.exchanged_at = world.at;
	}
	return result;
}

int fsync(int fd)
{
	if (step())
		return -1;
	if (watched)
		world_sync(fd);
	return 0; /* there is no power cut */
}

int copy_flush_filesystem(int fd)
{
	if (step())
		return -1;
	world.changed_count = 0;
	return 0;
}

/* ---- the updates ---- */

/* Two states of the same names. In neither can others read a secret. */
static void apply_first(struct copied *copied)
{
	COPIED_APPLY(copied, copied_delete(copied, "/"));
	COPIED_APPLY(copied, copied_file(copied, "/edited", "one", 0644));
	COPIED_APPLY(copied, copied_file(copied, "/opened/", "", 0700),
	             copied_file(copied, "/opened/key", "secret 1", 0644), copied_file(copied, "/closed/", "", 0755),
	             copied_file(copied, "/closed/key", "secret 2", 0600),
	             copied_file(copied, "/revoked", "open", 0644), copied_file(copied, "/kind", "a file", 0644),
	             copied_file(copied, "/was/a/directory", "x", 0644), copied_file(copied, "/removed/a/b", "x", 0644),
	             copied_op(copied, "/link", "one", &(struct attr){.mode = S_IFLNK | 0777}));
	COPIED_APPLY(copied, copied_link("/edited", "/same"));
}

static void apply_second(struct copied *copied)
{
	COPIED_APPLY(copied, copied_delete(copied, "/was/"), copied_delete(copied, "/removed/"),
	             copied_delete(copied, "/kind"));
	COPIED_APPLY(copied, copied_file(copied, "/edited", "two", 0640), copied_file(copied, "/opened/", "", 0755),
	             copied_file(copied, "/opened/key", "secret 1", 0600), copied_file(copied, "/closed/", "", 0700),
	             copied_file(copied, "/closed/key", "secret 2", 0644),
	             copied_file(copied, "/revoked", "secret 3", 0600), copied_file(copied, "/kind/file", "x", 0644),
	             copied_file(copied, "/was", "x", 0644),
	             copied_op(copied, "/link", "two", &(struct attr){.mode = S_IFLNK | 0777}),
	             copied_op(copied, "/pipe", "", &(struct attr){.mode = S_IFIFO | 0600}));
}

static void turn(struct follower *follower)
{
	enum err err = follower_turn(follower);
	if (err != ERR_OK)
		fail_msg("%s: %s", err_name(err), follower->trouble.text);
}

/* The description of a copy of the newest revision, made by another process in another directory. */
static const char *expected_files(struct copied *copied)
{
	struct follower follower;
	char *directory = arena_format(&copied->arena, "%s/expected", copied->folder);
	follower_init(&follower, directory, "", copied->replica);
	turn(&follower);
	follower_fini(&follower);
	return copied_describe(arena_format(&copied->arena, "%s/files", directory), &copied->arena);
}

static void begin_steps(struct copied *copied, unsigned dies)
{
	world.copied = copied;
	world.at = 0;
	world.dies = dies;
	world.changed_count = 0;
	world.is_exchanged = false;
	watched = true;
}

static void each_step_of_an_update_keeps_the_rules(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	apply_first(copied);
	follower_init(&follower, copied->directory, "", copied->replica);
	turn(&follower);
	for (int round = 0; round < 4; round++) {
		world.before = expected_files(copied);
		(round % 2 == 0 ? apply_second : apply_first)(copied);
		world.after = expected_files(copied);
		assert_string_not_equal(world.before, world.after);
		if (round == 2) { /* and if all files are compared */
			copied_die(&follower);
			copied_cut_power(copied);
			follower_init(&follower, copied->directory, "", copied->replica);
		}
		begin_steps(copied, 0);
		turn(&follower);
		watched = false;
		assert_true(world.at > STEPS_MIN);
		assert_string_equal(copied_tree(copied, "files"), world.after);
		assert_string_equal(copied_tree(copied, "files.other"), world.after);
	}
	follower_fini(&follower);
}

/* With ETCFS_EVERY_STEP set, tests every step; otherwise a few steps from the beginning to the end. */
static void a_process_that_dies_at_any_step_leaves_a_whole_revision(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	unsigned stride = getenv("ETCFS_EVERY_STEP") != NULL ? 1 : STRIDE, deaths = 0;
	enum err err = ERR_IO;
	apply_first(copied);
	for (unsigned dies = 1; err != ERR_OK; dies += stride) {
		follower_init(&follower, copied->directory, "", copied->replica);
		turn(&follower);
		const char *before = copied_tree(copied, "files");
		assert_string_equal(before, expected_files(copied));
		assert_string_equal(before, copied_tree(copied, "files.other"));
		(deaths % 2 == 0 ? apply_second : apply_first)(copied);
		begin_steps(copied, dies);
		err = follower_turn(&follower);
		watched = false;
		copied_die(&follower);
		if (deaths % 4 == 3)
			copied_cut_power(copied);
		const char *after = expected_files(copied), *found = copied_tree(copied, "files");
		assert_true(strcmp(found, before) == 0 || strcmp(found, after) == 0);
		deaths += err != ERR_OK;
	}
	print_message("%u deaths\n", deaths);
	assert_true(deaths * stride > STEPS_MIN);
}

static void a_process_that_dies_in_its_first_steps_leaves_a_directory_for_the_next(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	world.before = NULL;
	COPIED_APPLY(copied, copied_file(copied, "/a", "x", 0644));
	for (unsigned dies = 1; dies < FIRST_STEPS; dies++) {
		follower_init(&follower, copied->directory, "", copied->replica);
		begin_steps(copied, dies);
		assert_int_not_equal(follower_turn(&follower), ERR_OK);
		watched = false;
		copied_die(&follower);
		follower_init(&follower, copied->directory, "", copied->replica);
		turn(&follower);
		follower_fini(&follower);
		assert_string_equal(copied_tree(copied, "files"), expected_files(copied));
		assert_int_equal(file_remove_tree(copied->directory), ERR_OK);
	}
}

static void a_state_that_turns_out_to_be_wrong_is_not_shown(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	world.before = NULL;
	follower_init(&follower, copied->directory, "", copied->replica);
	apply_first(copied);
	turn(&follower);
	const char *before = copied_tree(copied, "files");
	apply_second(copied);
	begin_steps(copied, 0);
	world.differs_at = 10;
	assert_int_equal(follower_turn(&follower), ERR_DAMAGED);
	watched = false;
	world.differs_at = 0;
	assert_string_equal(copied_tree(copied, "files"), before);
	follower_fini(&follower);
}

/* Also if the process died before the file that says it was in its place. */
static void the_revision_is_known_after_a_crash(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	struct target target;
	struct trouble trouble;
	world.before = NULL;
	follower_init(&follower, copied->directory, "", copied->replica);
	apply_first(copied);
	turn(&follower);
	apply_second(copied);
	begin_steps(copied, 0);
	turn(&follower);
	watched = false;
	apply_first(copied);
	turn(&follower);
	apply_second(copied);
	begin_steps(copied, world.exchanged_at + 1);
	assert_int_equal(follower_turn(&follower), ERR_IO);
	watched = false;
	copied_die(&follower);
	assert_int_equal(target_open(&target, copied->directory, &trouble), ERR_OK);
	struct kv_view *view = kv_view_open(replica_kv(copied->replica));
	assert_int_equal(target.mark.revision, kv_view_revision(view));
	kv_view_close(view);
	target_close(&target);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, copied_begin, copied_end)
	const struct CMUnitTest tests[] = {
	    TEST(each_step_of_an_update_keeps_the_rules),
	    TEST(a_process_that_dies_at_any_step_leaves_a_whole_revision),
	    TEST(a_process_that_dies_in_its_first_steps_leaves_a_directory_for_the_next),
	    TEST(a_state_that_turns_out_to_be_wrong_is_not_shown),
	    TEST(the_revision_is_known_after_a_crash),
	};
	if (geteuid() != 0)
		unit_skip_all("needs root");
	return UNIT_RUN(tests);
}
