/* SPDX-License-Identifier: Apache-2.0 */
/* An error message for the user. It says what is wrong, and how to fix it. */
#pragma once

#include "base/err.h"

struct problem {
	char text[1024];
};

/* Always returns ERR_INVALID, so that a check can end with `return problem_set(...)`. */
enum err problem_set(struct problem *problem, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same for any condition: returns `err`. */
enum err problem_of(enum err err, struct problem *problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* For a row of checks: returns the error of the first one that fails. */
#define TRY(call)                                                                                                      \
	do {                                                                                                           \
		enum err try_err = (call);                                                                             \
		if (try_err != ERR_OK)                                                                                 \
			return try_err;                                                                                \
	} while (0)
