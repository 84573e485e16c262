/* SPDX-License-Identifier: Apache-2.0 */
/* The part that `etcfs export` and `etcfs backup extract` share. As with `cp -a`, a file that cannot be copied is
 * named, the others are copied, and the command fails at its end. */
#pragma once

#include "cli/common/progress.h"
#include "cli/local/writer.h"

struct extraction {
	const struct invocation *invocation;
	const char *target;
	int64_t revision;
	uint64_t unread;       /* files that the source did not give; the caller names them */
	struct writer *writer; /* opened with the first file, so that a wrong path changes nothing */
	struct progress progress;
};

[[nodiscard]] enum cli_exit extraction_add(struct extraction *extraction, const Etcfs__Control__ApplyFile *file);
bool extraction_is_empty(const struct extraction *extraction); /* the source has nothing at the path */
/* Frees it, and prints the result, with `tail` at the end of its text. `status`: of the work so far. */
[[nodiscard]] enum cli_exit extraction_end(struct extraction *extraction, enum cli_exit status, const char *tail);
