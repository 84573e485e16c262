/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports that OpenSSL refuses an algorithm. The system's configuration decides which algorithms exist, for example in
 * FIPS mode, so a refusal is not a programming error, and check() is the wrong answer to it. ON_ANY_THREAD
 */
#pragma once

#include <stdbool.h>

#include "base/problem.h"

#define CRYPTO_REMEDY                                                                                                  \
	"check the providers and properties in openssl.cnf with 'openssl list -providers'; FIPS mode needs both the "  \
	"fips and the base provider"

/* Always returns ERR_INVALID, as problem_set() does. */
enum err crypto_problem(struct problem *problem, const char *algorithm);
/* For an algorithm that every usable configuration has, or that has worked before in this process. If the call has
 * failed, logs why, and exits with status 1. */
void crypto_require(bool has_worked, const char *algorithm);
