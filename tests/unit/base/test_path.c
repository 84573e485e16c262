/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/path.h"

enum { OTHER_UID = 4242, LINK_SETTLED_MS = 200 };

static char folder[64];
static int top;

static int folder_begin(void **state)
{
	snprintf(folder, sizeof folder, "/tmp/etcfs-unit-path.XXXXXX");
	assert_non_null(mkdtemp(folder));
	top = open(folder, O_RDONLY | O_DIRECTORY);
	assert_return_code(mkdirat(top, "ours", 0755), errno);
	assert_return_code(mknodat(top, "ours/file", S_IFREG | 0644, 0), errno);
	assert_return_code(symlinkat("ours", top, "link"), errno);
	return 0;
}

static int folder_end(void **state)
{
	close(top);
	assert_int_equal(file_remove_tree(folder), ERR_OK);
	return 0;
}

/* The inode, or the negative errno. */
static long outcome(int fd)
{
	struct stat facts;
	if (fd < 0)
		return -errno;
	assert_return_code(fstat(fd, &facts), errno);
	close(fd);
	return (long)facts.st_ino;
}

static void link_as_other(const char *target, const char *name)
{
	assert_return_code(symlinkat(target, top, name), errno);
	assert_return_code(fchownat(top, name, OTHER_UID, OTHER_UID, AT_SYMLINK_NOFOLLOW), errno);
}

static void own_links_resolve_as_in_the_kernel(void **state)
{
	static const char *const paths[] = {"",
	                                    ".",
	                                    "/",
	                                    "//",
	                                    "link",
	                                    "link/",
	                                    "link//file",
	                                    "link/../link/./file",
	                                    "link/no",
	                                    "link/no/no",
	                                    "link/file/",
	                                    "loop",
	                                    "abs",
	                                    "abs/",
	                                    "dangling",
	                                    "abs/link/file",
	                                    "ours/..",
	                                    "link/file/x",
	                                    "/proc/self/cwd"};
	assert_return_code(symlinkat("loop", top, "loop"), errno);
	assert_return_code(symlinkat(folder, top, "abs"), errno);
	assert_return_code(symlinkat("nowhere", top, "dangling"), errno);
	for (size_t at = 0; at < sizeof paths / sizeof *paths; at++) {
		assert_int_equal(outcome(path_open(top, paths[at], O_RDONLY, 0)),
		                 outcome(openat(top, paths[at], O_RDONLY)));
		assert_int_equal(outcome(path_open(top, paths[at], O_RDONLY | O_NOFOLLOW, 0)),
		                 outcome(openat(top, paths[at], O_RDONLY | O_NOFOLLOW)));
	}
}

static void a_pipe_is_reached_through_proc(void **state)
{
	int ends[2];
	char path[32];
	assert_return_code(pipe(ends), errno);
	snprintf(path, sizeof path, "/proc/self/fd/%d", ends[1]);
	assert_int_equal(outcome(path_open(top, path, O_WRONLY, 0)), outcome(ends[0]));
	close(ends[1]);
}

static void a_foreign_link_leads_only_to_what_its_owner_has(void **state)
{
	UNIT_NEED(CAP_CHOWN);
	link_as_other("ours", "foreign");
	link_as_other("link", "via-ours");
	link_as_other("ours/new", "to-new");
	assert_return_code(symlinkat("foreign", top, "via-foreign"), errno);
	static const char *const paths[] = {"foreign", "foreign/file", "via-ours/file", "via-foreign/file", "to-new"};
	for (size_t at = 0; at < sizeof paths / sizeof *paths; at++)
		assert_int_equal(outcome(path_open(top, paths[at], O_RDONLY | O_CREAT, 0600)), -ENOLINK);
	assert_return_code(fchownat(top, "ours", OTHER_UID, OTHER_UID, 0), errno);
	assert_int_equal(outcome(path_open(top, "foreign/file", O_RDONLY, 0)),
	                 outcome(openat(top, "ours/file", O_RDONLY)));
}

static bool link_is_settled(void)
{
	struct stat facts;
	assert_return_code(fstatat(top, "link", &facts, AT_SYMLINK_NOFOLLOW), errno);
	int64_t created_ns = facts.st_ctim.tv_sec * (int64_t)CLOCK_NS_PER_S + facts.st_ctim.tv_nsec;
	return clock_wall_ns() - created_ns > LINK_SETTLED_MS * (int64_t)CLOCK_NS_PER_MS;
}

static void a_link_that_another_user_may_have_renamed_is_theirs(void **state)
{
	UNIT_NEED(CAP_CHOWN);
	assert_return_code(fchown(top, OTHER_UID, OTHER_UID), errno);
	assert_true(outcome(path_open(top, "link/file", O_RDONLY, 0)) > 0);
	WAIT_FOR(link_is_settled());
	assert_return_code(renameat(top, "link", top, "moved"), errno);
	static const struct {
		uid_t owner;
		mode_t mode;
		bool is_followed;
	} directories[] = {
	    {OTHER_UID, 0755, false}, {0, 0775, false}, {0, 0757, false}, {0, 01777, true}, {0, 0755, true}};
	for (size_t at = 0; at < sizeof directories / sizeof *directories; at++) {
		assert_return_code(fchown(top, directories[at].owner, OTHER_UID), errno);
		assert_return_code(fchmod(top, directories[at].mode), errno);
		assert_int_equal(outcome(path_open(top, "moved/file", O_RDONLY, 0)),
		                 directories[at].is_followed ? outcome(openat(top, "ours/file", O_RDONLY)) : -ENOLINK);
	}
}

static void a_direct_path_has_no_links(void **state)
{
	assert_true(outcome(path_open_direct(top, "ours/file", O_RDONLY)) > 0);
	assert_int_equal(outcome(path_open_direct(top, "link/file", O_RDONLY)), -ENOTDIR);
	assert_int_equal(outcome(path_open_direct(top, "link", O_RDONLY)), -ELOOP);
}

static void a_place_does_not_follow_a_later_link(void **state)
{
	AUTO_PLACE struct path_place place;
	assert_true(path_find(top, "later", &place));
	assert_return_code(symlinkat("ours/file", top, "later"), errno);
	assert_int_equal(outcome(path_place_open(&place, O_RDONLY, 0)), -ELOOP);
}

static void only_a_regular_file_is_opened(void **state)
{
	char path[128];
	struct stat facts;
	snprintf(path, sizeof path, "%s/link/file", folder);
	assert_true(outcome(path_open_regular(path, &facts)) > 0);
	assert_int_equal(path_open_regular("/dev/null", &facts), -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(own_links_resolve_as_in_the_kernel, folder_begin, folder_end),
	    cmocka_unit_test_setup_teardown(a_pipe_is_reached_through_proc, folder_begin, folder_end),
	    cmocka_unit_test_setup_teardown(a_foreign_link_leads_only_to_what_its_owner_has, folder_begin, folder_end),
	    cmocka_unit_test_setup_teardown(a_link_that_another_user_may_have_renamed_is_theirs, folder_begin,
	                                    folder_end),
	    cmocka_unit_test_setup_teardown(a_direct_path_has_no_links, folder_begin, folder_end),
	    cmocka_unit_test_setup_teardown(a_place_does_not_follow_a_later_link, folder_begin, folder_end),
	    cmocka_unit_test_setup_teardown(only_a_regular_file_is_opened, folder_begin, folder_end),
	};
	return UNIT_RUN(tests);
}
