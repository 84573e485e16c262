/* SPDX-License-Identifier: Apache-2.0 */
/* Prints how two texts differ. */
#pragma once

#include "base/bytes.h"
#include "cli/common/command.h"

enum {
	LINES_LOOKED_AT_BYTES = 8000, /* a zero byte in these means a binary file */
};

/* A text with the label that the header shows for it. */
struct lines {
	struct bytes content;
	const char *label;
};

/* Guesses as diff(1) and git do. */
bool lines_are_text(struct bytes content);

/* Runs diff(1) for a unified diff on standard output. */
enum cli_exit lines_print_difference(const struct lines *before, const struct lines *after, struct arena *arena);
/* The same into an open file. */
enum cli_exit lines_write_difference(int file, const struct lines *before, const struct lines *after,
                                     struct arena *arena);
