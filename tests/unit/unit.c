/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { UNIT_PAUSE_MS = 2 };
enum { UNIT_EXIT_USAGE = 2, UNIT_EXIT_SKIPPED = 77 /* as automake reads it */ };

static char **unit_words;        /* the arguments, up to a NULL */
static const char *unit_why_not; /* NULL: the cases can run */

/* glibc passes the arguments of main() to constructors too, so no test has to hand them on. */
__attribute__((constructor)) static void unit_keep_words(int argc, char **argv)
{
	unit_words = argv + 1;
}

/* ---- skipping ---- */

void unit_skip(const char *why)
{
	print_message("skipped: %s\n", why);
	skip();
}

void unit_skip_all(const char *why)
{
	unit_why_not = why;
}

bool unit_has_capability(unsigned capability)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
	assert_int_equal(syscall(SYS_capget, &header, sets), 0);
	return (sets[CAP_TO_INDEX(capability)].effective & CAP_TO_MASK(capability)) != 0;
}

static void unit_skipped_case(void **state)
{
	unit_skip(unit_why_not);
}

/* ---- running ---- */

static bool unit_has(const struct CMUnitTest *tests, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(tests[i].name, name) == 0)
			return true;
	return false;
}

/* Ends the program after --list, or at an unknown name. */
static void unit_begin(const struct CMUnitTest *tests, size_t count)
{
	if (unit_words[0] != NULL && strcmp(unit_words[0], "--list") == 0 && unit_words[1] == NULL) {
		for (size_t i = 0; i < count; i++)
			puts(tests[i].name);
		exit(EXIT_SUCCESS);
	}
	for (char **word = unit_words; *word != NULL; word++) {
		if (unit_has(tests, count, *word))
			continue;
		fprintf(stderr, "%s: no case is named %s; --list prints the names\n", program_invocation_short_name,
		        *word);
		exit(UNIT_EXIT_USAGE);
	}
	alarm((unsigned)slow_scaled(UNIT_SECONDS_MAX));
}

static bool unit_is_selected(const char *name)
{
	for (char **word = unit_words; *word != NULL; word++)
		if (strcmp(*word, name) == 0)
			return true;
	return unit_words[0] == NULL;
}

int unit_run(const char *name, const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup,
             CMFixtureFunction teardown)
{
	static bool has_begun;
	if (!has_begun)
		unit_begin(tests, count);
	has_begun = true;

	struct CMUnitTest *selected = calloc(count, sizeof *selected);
	size_t selected_count = 0;
	if (selected == NULL)
		abort();
	for (size_t i = 0; i < count; i++) {
		const struct CMUnitTest skipped = {.name = tests[i].name, .test_func = unit_skipped_case};
		if (unit_is_selected(tests[i].name))
			selected[selected_count++] = unit_why_not == NULL ? tests[i] : skipped;
	}
	int status = EXIT_SUCCESS;
	if (unit_why_not != NULL) {
		_cmocka_run_group_tests(name, selected, selected_count, NULL, NULL);
		status = UNIT_EXIT_SKIPPED;
	} else if (selected_count != 0 &&
	           _cmocka_run_group_tests(name, selected, selected_count, setup, teardown) != 0) {
		status = EXIT_FAILURE;
	}
	free(selected);
	return status;
}

/* ---- waiting ---- */

static uint64_t unit_now_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t unit_deadline_ms(void)
{
	return unit_now_ms() + slow_scaled(UNIT_PATIENCE_MS);
}

void unit_pause(uint64_t until_ms, const char *condition, const char *file, int line)
{
	_assert_true(unit_now_ms() < until_ms, condition, file, line);
	poll(NULL, 0, UNIT_PAUSE_MS);
}

/* ---- sockets ---- */

void unit_limit_reads(int fd, unsigned seconds)
{
	const struct timeval limit = {.tv_sec = (time_t)slow_scaled(seconds)};
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
}

/* A socket that is bound and does not listen holds the port. */
uint16_t unit_reserve_port(void)
{
	static int holders[UNIT_PORTS_MAX];
	static size_t count;
	int *holder = &holders[count % UNIT_PORTS_MAX], on = 1;
	if (count++ >= UNIT_PORTS_MAX)
		close(*holder);
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof address;
	*holder = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(setsockopt(*holder, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
	assert_int_equal(bind(*holder, (struct sockaddr *)&address, size), 0);
	assert_int_equal(getsockname(*holder, (struct sockaddr *)&address, &size), 0);
	return ntohs(address.sin_port);
}
