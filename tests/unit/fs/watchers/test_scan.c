/* SPDX-License-Identifier: Apache-2.0 */
/* The watches of processes, as /proc shows them. */
#include "tests/unit/unit.h"

#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "fs/watchers/scan.h"

#define DEVICE makedev(0, 0x3b)

static void assert_inode(const char *line, uint64_t inode)
{
	struct scan scan = {0};
	scan_line(&scan, DEVICE, line);
	assert_int_equal(scan.inodes.count, inode != 0 ? 1 : 0);
	assert_true(inode == 0 || map_find(&scan.inodes, inode));
	assert_false(scan.all);
	map_fini(&scan.inodes);
}

static void a_watch_names_its_inode(void **state)
{
	assert_inode("inotify wd:1 ino:1f sdev:3b mask:fc6 ignored_mask:0 fhandle-bytes:8 fhandle-type:1\n", 0x1f);
	assert_inode("fanotify ino:10000000000001 sdev:3b mflags:0 mask:3b ignored_mask:0 \n", 0x10000000000001);
	assert_inode("inotify wd:1 ino:1f sdev:800003b mask:fc6\n", 0);
	assert_inode("fanotify mnt_id:1d mflags:0 mask:3b ignored_mask:0\n", 0);
	assert_inode("fanotify flags:0 event-flags:8000\n", 0);
	assert_inode("flags:	02000000\n", 0);
}

static void a_marked_filesystem_is_watched_everywhere(void **state)
{
	struct scan scan = {0};
	scan_line(&scan, DEVICE, "fanotify sdev:3c mflags:0 mask:3b ignored_mask:0\n");
	assert_false(scan.all);
	scan_line(&scan, DEVICE, "fanotify sdev:3b mflags:0 mask:3b ignored_mask:0\n");
	assert_true(scan.all);
}

enum { NOBODY = 65534 };

static struct askers askers;

/* If this process does not see all others, everything counts as watched. */
static void assert_watched(const char *directory, bool expected)
{
	struct stat status;
	assert_int_equal(stat(directory, &status), 0);
	struct scan scan = scan_processes(status.st_dev, &askers);
	if (!scan.all)
		assert_int_equal(map_find(&scan.inodes, status.st_ino) != NULL, expected);
	map_fini(&scan.inodes);
}

static void watches_of_processes_are_found(void **state)
{
	char directory[] = "/tmp/etcfs-scan-XXXXXX";
	assert_non_null(mkdtemp(directory));
	assert_watched(directory, false);
	int watcher = inotify_init1(IN_CLOEXEC);
	assert_true(inotify_add_watch(watcher, directory, IN_CREATE) >= 0);
	assert_watched(directory, true);
	close(watcher);
	assert_int_equal(rmdir(directory), 0);
}

static pthread_barrier_t meeting;

/* Watches the directory between two meetings. Returns NULL if it cannot. */
static void *watch_alone(void *directory)
{
	int watcher = unshare(CLONE_FILES) == 0 ? inotify_init1(IN_CLOEXEC) : -1;
	bool watches = inotify_add_watch(watcher, directory, IN_CREATE) >= 0;
	pthread_barrier_wait(&meeting);
	pthread_barrier_wait(&meeting);
	return watches ? directory : NULL;
}

static void watches_of_a_thread_with_its_own_descriptors_are_found(void **state)
{
	char directory[] = "/tmp/etcfs-scan-XXXXXX";
	pthread_t thread;
	void *watched;
	assert_non_null(mkdtemp(directory));
	pthread_barrier_init(&meeting, NULL, 2);
	assert_int_equal(pthread_create(&thread, NULL, watch_alone, directory), 0);
	pthread_barrier_wait(&meeting);
	assert_watched(directory, true);
	pthread_barrier_wait(&meeting);
	pthread_join(thread, &watched);
	pthread_barrier_destroy(&meeting);
	assert_non_null(watched);
	assert_int_equal(rmdir(directory), 0);
}

static bool all_is_watched(void)
{
	struct scan scan = scan_processes(DEVICE, &askers);
	map_fini(&scan.inodes);
	return scan.all;
}

/* Others may not look at a process that cannot be dumped, unless they are root. */
static void a_hidden_process_may_watch_everything_once_it_has_asked(void **state)
{
	int status;
	bool sees_none = all_is_watched();
	assert_int_equal(prctl(PR_SET_DUMPABLE, 0), 0);
	pid_t child = fork();
	if (child == 0) {
		if (geteuid() == 0 && setuid(NOBODY) != 0)
			_exit(2);
		bool before = all_is_watched();
		askers_add(&askers, getppid());
		_exit(before == sees_none && all_is_watched() ? 0 : 1);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(prctl(PR_SET_DUMPABLE, 1), 0);
	assert_int_equal(status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_watch_names_its_inode),
	    cmocka_unit_test(a_marked_filesystem_is_watched_everywhere),
	    cmocka_unit_test(watches_of_processes_are_found),
	    cmocka_unit_test(watches_of_a_thread_with_its_own_descriptors_are_found),
	    cmocka_unit_test(a_hidden_process_may_watch_everything_once_it_has_asked),
	};
	return UNIT_RUN(tests);
}
