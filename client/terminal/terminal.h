/* SPDX-License-Identifier: Apache-2.0 */
/* Colours on standard output and a spinner on standard error, only on terminals. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

enum colour {
	COLOUR_NONE,
	COLOUR_GOOD,
	COLOUR_BAD,
	COLOUR_FAINT,
	COLOUR_DIRECTORY,
	COLOUR_TITLE,
	COLOUR_PLACE,
	COLOUR_WARN
};

/* Call this once at the start. Respects NO_COLOR and TERM=dumb. */
void terminal_init(void);

/* The sequences that begin and end a colour; "" without a terminal. */
const char *terminal_begin(enum colour colour);
const char *terminal_end(enum colour colour);

/* As printf(3), but escapes control characters, except tabs and line ends. A name that others chose needs
 * visible_line(), so that it cannot forge a line. */
void terminal_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints a value or a file unchanged. On a terminal, escapes it in the same way, and adds a missing newline. */
void terminal_print_content(struct bytes content);

/* Draw the next frame of the spinner with this text, and remove the spinner. */
void terminal_spin(const char *what);
void terminal_spin_end(void);
/* While there is a task, the spinner shows its text instead. "" ends the task, and removes the spinner. */
void terminal_set_task(const char *text);

/* Whether a person can answer: standard input and standard error are terminals. */
bool terminal_has_person(void);
/* Whether a child could read from a terminal, as sudo and ssh do for a password even if their input is a pipe. That
 * works only if the child stays in this process group. */
bool terminal_is_available(void);
/* Asks for a line that is not shown. False: there is none, or it does not fit. */
bool terminal_ask_secret(const char *question, char *ret_line, size_t size);
/* Asks for a yes. The end of the input means no. */
bool terminal_confirm(const char *question);
