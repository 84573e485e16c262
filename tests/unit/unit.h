/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Every unit test includes this header: cmocka, and what all tests share.
 *
 *   PROGRAM            runs all cases
 *   PROGRAM --list     prints their names
 *   PROGRAM CASE...    runs only these
 */
#pragma once

#include <linux/capability.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/time.h>

#include <cmocka.h>

#include "tests/support/slow.h"

/* ETCFS_TEST_SLOW multiplies both. */
enum {
	UNIT_SECONDS_MAX = 900,   /* then SIGALRM ends a test that hangs, and it has failed */
	UNIT_PATIENCE_MS = 30000, /* for anything that must happen */
};

/* Runs the cases that the command line selects, and returns the program's exit status. A program may run several
 * groups; the first must have every name. */
#define UNIT_RUN(tests) UNIT_RUN_GROUP(__FILE__, tests, NULL, NULL)
#define UNIT_RUN_GROUP(name, tests, setup, teardown)                                                                   \
	unit_run(name, tests, sizeof(tests) / sizeof *(tests), setup, teardown)
int unit_run(const char *name, const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup,
             CMFixtureFunction teardown);

/* Ends the running case as skipped. Not for a setup, where cmocka takes it for an error. */
void unit_skip(const char *why);
/* Call this before UNIT_RUN(): it then skips every case, and runs no setup. */
void unit_skip_all(const char *why);

/* Root lacks most capabilities in a container. UNIT_NEED(CAP_SYS_ADMIN) skips the running case without that one. */
bool unit_has_capability(unsigned capability);
#define UNIT_NEED(capability) (unit_has_capability(capability) ? (void)0 : unit_skip("needs " #capability))

/* Polls until the condition is true. Fails the case after UNIT_PATIENCE_MS of real time, whatever clock the code under
 * test is given. */
#define WAIT_FOR(condition)                                                                                            \
	for (uint64_t unit_until_ms = unit_deadline_ms(); !(condition);)                                               \
	unit_pause(unit_until_ms, #condition, __FILE__, __LINE__)
uint64_t unit_deadline_ms(void);
void unit_pause(uint64_t until_ms, const char *condition, const char *file, int line);

/* A read from this socket fails after that time, multiplied by ETCFS_TEST_SLOW. */
void unit_limit_reads(int fd, unsigned seconds);

/* A port of 127.0.0.1 that refuses connections until a server with SO_REUSEADDR listens on it. The system gives none of
 * the latest UNIT_PORTS_MAX to another program, not even while that server is stopped. */
enum { UNIT_PORTS_MAX = 32 };
uint16_t unit_reserve_port(void);
