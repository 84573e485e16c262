/* SPDX-License-Identifier: Apache-2.0 */
#include "client/terminal/terminal.h"

#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

#include "base/file.h"
#include "base/visible.h"
#include "client/terminal/signals.h"

static bool terminal_has_colours, terminal_has_spinner, terminal_spins;
static char terminal_task[256];

void terminal_init(void)
{
	const char *term = getenv("TERM"), *no_color = getenv("NO_COLOR");
	bool dumb = term == NULL || strcmp(term, "dumb") == 0;
	terminal_has_colours = !dumb && (no_color == NULL || no_color[0] == '\0') && isatty(STDOUT_FILENO) == 1;
	terminal_has_spinner = !dumb && isatty(STDERR_FILENO) == 1;
}

const char *terminal_begin(enum colour colour)
{
	static const char *const sequences[] = {
	    [COLOUR_NONE] = "",          [COLOUR_GOOD] = "\x1b[32m",      [COLOUR_BAD] = "\x1b[31m",
	    [COLOUR_FAINT] = "\x1b[2m",  [COLOUR_DIRECTORY] = "\x1b[34m", [COLOUR_TITLE] = "\x1b[1m",
	    [COLOUR_PLACE] = "\x1b[36m", [COLOUR_WARN] = "\x1b[33m",
	};
	return terminal_has_colours ? sequences[colour] : "";
}

const char *terminal_end(enum colour colour)
{
	return terminal_has_colours && colour != COLOUR_NONE ? "\x1b[0m" : "";
}

void terminal_print(const char *format, ...)
{
	va_list arguments;
	AUTO_ARENA struct arena arena = {0};
	va_start(arguments, format);
	visible_print_lines(bytes_of_string(arena_format_list(&arena, format, arguments)), stdout);
	va_end(arguments);
}

void terminal_print_content(struct bytes content)
{
	if (content.size == 0)
		return;
	if (isatty(STDOUT_FILENO) != 1) {
		fwrite(content.data, 1, content.size, stdout);
		return;
	}
	visible_print_lines(content, stdout);
	if (content.data[content.size - 1] != '\n')
		putchar('\n');
}

void terminal_spin(const char *what)
{
	static const char frames[] = "|/-\\";
	static unsigned step;
	if (!terminal_has_spinner)
		return;
	fprintf(stderr, "\r%c %s\x1b[K", frames[step++ % (sizeof frames - 1)],
	        terminal_task[0] != '\0' ? terminal_task : what);
	fflush(stderr);
	terminal_spins = true;
}

void terminal_spin_end(void)
{
	if (terminal_spins)
		fputs("\r\x1b[K", stderr);
	terminal_spins = false;
}

void terminal_set_task(const char *text)
{
	visible_write(bytes_of_string(text), terminal_task, sizeof terminal_task);
	if (text[0] != '\0')
		terminal_spin(text);
	else
		terminal_spin_end();
}

bool terminal_is_available(void)
{
	AUTO_FD int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return terminal >= 0 || isatty(STDIN_FILENO) == 1;
}

bool terminal_has_person(void)
{
	return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
}

static const int terminal_ends[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP};
enum { TERMINAL_ENDS = sizeof terminal_ends / sizeof *terminal_ends };
static struct termios terminal_shown;

/* signal-safety(7): it may do all of this. */
static void terminal_show_and_end(int number)
{
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal_shown);
	signals_end_by(number);
}

bool terminal_ask_secret(const char *question, char *ret_line, size_t size)
{
	struct termios hidden;
	struct sigaction former[TERMINAL_ENDS], show = {.sa_handler = terminal_show_and_end};
	visible_print_lines(bytes_of_string(question), stderr);
	fflush(stderr);
	if (tcgetattr(STDIN_FILENO, &terminal_shown) != 0)
		return false;
	hidden = terminal_shown;
	hidden.c_lflag &= ~(tcflag_t)ECHO;
	for (size_t at = 0; at < TERMINAL_ENDS; at++)
		sigaction(terminal_ends[at], &show, &former[at]);
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
	bool has_line = fgets(ret_line, (int)size, stdin) != NULL;
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal_shown);
	for (size_t at = 0; at < TERMINAL_ENDS; at++)
		sigaction(terminal_ends[at], &former[at], NULL);
	fputc('\n', stderr);
	char *end = has_line ? strchr(ret_line, '\n') : NULL;
	if (end != NULL)
		*end = '\0';
	return end != NULL;
}

bool terminal_confirm(const char *question)
{
	char answer[16] = "";
	fflush(stdout);
	visible_print_lines(bytes_of_string(question), stderr);
	fputs(" [y/N] ", stderr);
	fflush(stderr);
	bool has_answer = fgets(answer, sizeof answer, stdin) != NULL;
	if (!has_answer)
		fputc('\n', stderr);
	return strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0;
}
