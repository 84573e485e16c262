/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "mountd/systemd/readiness.h"

/* A service manager with a socket; `name` as in NOTIFY_SOCKET. */
static int manager_listen(const char *name)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t size = strlen(name);
	memcpy(address.sun_path, name, size);
	if (name[0] == '@')
		address.sun_path[0] = '\0';
	int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
	assert_int_equal(
	    bind(fd, (struct sockaddr *)&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)), 0);
	setenv("NOTIFY_SOCKET", name, 1);
	return fd;
}

static void manager_hears(int fd, const char *expected)
{
	char text[256];
	ssize_t size = recv(fd, text, sizeof text - 1, MSG_DONTWAIT);
	assert_int_equal(size, strlen(expected));
	assert_memory_equal(text, expected, strlen(expected));
}

static void a_manager_at_a_path_is_told(void **state)
{
	char folder[] = "/tmp/test_readiness.XXXXXX", path[64];
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof path, "%s/notify", folder);
	int fd = manager_listen(path);
	readiness_send("READY=1");
	manager_hears(fd, "READY=1");
	close(fd);
	unlink(path);
	rmdir(folder);
}

static void a_manager_at_an_abstract_name_is_told(void **state)
{
	char name[64];
	snprintf(name, sizeof name, "@etcfs-test-readiness-%d", (int)getpid());
	int fd = manager_listen(name);
	readiness_send("STOPPING=1");
	manager_hears(fd, "STOPPING=1");
	close(fd);
}

static void manager_hears_nothing(int fd)
{
	char text[1];
	assert_int_equal(recv(fd, text, sizeof text, MSG_DONTWAIT), -1);
}

/* The next program in this process gets the same result, because it is in the environment. */
static void a_start_that_takes_long_says_why_until_it_is_over(void **state)
{
	int fd = manager_listen("@etcfs-test-readiness-start");
	readiness_delay("waits");
	manager_hears(fd, "STATUS=waits\nEXTEND_TIMEOUT_USEC=60000000");
	readiness_delay("waits");
	manager_hears_nothing(fd);
	readiness_delay("waits for more");
	manager_hears(fd, "STATUS=waits for more\nEXTEND_TIMEOUT_USEC=60000000");
	assert_false(readiness_is_reached());
	readiness_pass_on();
	readiness_inherit();
	assert_false(readiness_is_reached());
	readiness_reached();
	manager_hears(fd, "READY=1\nSTATUS=serving");
	readiness_delay("waits again");
	manager_hears_nothing(fd);
	readiness_pass_on();
	readiness_inherit();
	assert_true(readiness_is_reached());
	close(fd);
}

static void nobody_is_told_when_nobody_asked(void **state)
{
	log_level_set(LOG_ERROR_LEVEL);
	unsetenv("NOTIFY_SOCKET");
	readiness_send("READY=1");
	setenv("NOTIFY_SOCKET", "", 1);
	readiness_send("READY=1");
	setenv("NOTIFY_SOCKET", "relative", 1);
	readiness_send("READY=1");
	setenv("NOTIFY_SOCKET", "/nonexistent/notify", 1);
	readiness_send("READY=1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_manager_at_a_path_is_told),
	    cmocka_unit_test(a_manager_at_an_abstract_name_is_told),
	    cmocka_unit_test(a_start_that_takes_long_says_why_until_it_is_over),
	    cmocka_unit_test(nobody_is_told_when_nobody_asked),
	};
	return UNIT_RUN(tests);
}
