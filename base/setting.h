/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text of a setting as people write and paste it: with a comment after it, in quotes, and with invisible spaces.
 *
 * Text that is copied from web pages often has no-break and zero-width spaces. Nobody wants these in a setting: a path
 * with one is another directory. So they are removed from both ends of a text, and those without a width everywhere.
 *
 * base/quantity.h reads numbers, times and sizes.
 */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

/* Removes white space at both ends, visible or not. */
struct bytes setting_trim(struct bytes text);

/* Removes invisible spaces, but keeps typed ones. For texts that a shell has already read, such as the value of a
 * flag. */
const char *setting_clean(struct bytes text, struct arena *arena);

/* Reads `value  # comment`, `"value"  # comment` or `'value'`, and cleans the value. A '#' begins a comment at the
 * beginning and after white space. ERR_INVALID: a quote is not closed, or is followed by more than a comment. */
enum err setting_read(struct bytes written, struct arena *arena, const char **ret_text);

/* "true", "yes", "on", "1", their opposites, and what Go and systemd take besides, in any case. ERR_INVALID. */
enum err setting_bool(const char *text, bool *ret_value);

/* The parts between commas, without spaces around them, and without empty ones. */
struct setting_list {
	const char **words; /* end with NULL */
	size_t count;
};
struct setting_list setting_list(const char *text, struct arena *arena);

/* Returns the content of a text file in UTF-8. It may be in UTF-16 if it begins with a byte-order mark, as some editors
 * save it. ERR_INVALID: the UTF-16 is damaged. */
enum err setting_decode(struct bytes content, struct arena *arena, struct bytes *ret_text);

/* A line of a file with settings: `name = value` or `name: value`. It ends with LF, CRLF or CR. */
struct setting_line {
	size_t number; /* the first line has 1 */
	struct bytes text, name;
	struct bytes written; /* the value, for setting_read() */
	bool has_value;       /* false: the line has neither '=' nor ':' */
};

/* Moves *content past the next line that is not empty, a comment, or the --- that begins a YAML file. Before the first
 * call, *line is zero. False: there is no such line. */
bool setting_next_line(struct bytes *content, struct setting_line *line);
