/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crypto.h"

#include "base/log.h"

enum err crypto_problem(struct problem *problem, const char *algorithm)
{
	return problem_set(problem, "OpenSSL refuses %s; " CRYPTO_REMEDY, algorithm);
}

void crypto_require(bool has_worked, const char *algorithm)
{
	if (!has_worked)
		log_fatal("algorithm_refused", "reason=\"OpenSSL refuses %s\" remedy=\"" CRYPTO_REMEDY "\"", algorithm);
}
