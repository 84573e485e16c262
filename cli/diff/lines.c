/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/diff/lines.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/subprocess.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/visible.h"
#include "client/terminal/terminal.h"

enum {
	DIFF_FOUND = 1, /* the greatest exit status of diff(1) without a problem */
	LINES_OF_LABELS = 2,
};

bool lines_are_text(struct bytes content)
{
	size_t size = content.size < LINES_LOOKED_AT_BYTES ? content.size : LINES_LOOKED_AT_BYTES;
	return size == 0 || memchr(content.data, 0, size) == NULL;
}

/* A file in memory, which a child process inherits. -1: errno says why. */
static int lines_file(const struct lines *lines)
{
	int file = memfd_create("etcfs-diff", 0);
	if (file >= 0 && file_write_all(file, lines->content) == ERR_OK)
		return file;
	if (file >= 0)
		close(file);
	return -1;
}

/* Returns 0, or errno of the failure to start it. */
static int lines_run_diff(char *const words[], int output, int *ret_status)
{
	return subprocess_run(&(struct subprocess){.words = (const char *const *)words, .output = &output}, ret_status);
}

static enum colour lines_colour(size_t number, char first)
{
	if (number < LINES_OF_LABELS)
		return COLOUR_TITLE;
	return first == '-' ? COLOUR_BAD : first == '+' ? COLOUR_GOOD : first == '@' ? COLOUR_PLACE : COLOUR_NONE;
}

/* Shows the output of diff on a terminal. The colours are added here, after the control characters of the files are
 * escaped. Closes the file. Returns 0 or errno. */
static int lines_show(int output)
{
	AUTO_FREE char *line = NULL;
	size_t room = 0, number = 0;
	FILE *file = fdopen(output, "r");
	if (file == NULL) {
		close(output);
		return ENOMEM;
	}
	rewind(file);
	for (ssize_t size; (size = getline(&line, &room, file)) > 0; number++) {
		enum colour colour = lines_colour(number, line[0]);
		fputs(terminal_begin(colour), stdout);
		visible_print_lines(bytes_of(line, (size_t)size - (line[size - 1] == '\n')), stdout);
		puts(terminal_end(colour));
	}
	int error = ferror(file) ? EIO : 0;
	fclose(file);
	return error;
}

/* A pipe or a file gets the exact output, so that patch(1) can use it. */
static int lines_print(int file, char *const words[], int *ret_status)
{
	fflush(stdout); /* diff may write after it */
	if (file != STDOUT_FILENO || isatty(file) != 1)
		return lines_run_diff(words, file, ret_status);
	int output = memfd_create("etcfs-diff", MFD_CLOEXEC);
	if (output < 0)
		return errno;
	int error = lines_run_diff(words, output, ret_status), shown = lines_show(output);
	return error != 0 ? error : shown;
}

enum cli_exit lines_print_difference(const struct lines *before, const struct lines *after, struct arena *arena)
{
	return lines_write_difference(STDOUT_FILENO, before, after, arena);
}

enum cli_exit lines_write_difference(int file, const struct lines *before, const struct lines *after,
                                     struct arena *arena)
{
	int files[2] = {lines_file(before), lines_file(after)}, status = 0;
	int error = files[0] < 0 || files[1] < 0 ? errno : 0;
	char *const words[] = {
	    (char *)"diff",
	    (char *)"--unified",
	    (char *)"--text",
	    arena_format(arena, "--label=%s", before->label),
	    arena_format(arena, "--label=%s", after->label),
	    arena_format(arena, "/proc/self/fd/%d", files[0]),
	    arena_format(arena, "/proc/self/fd/%d", files[1]),
	    NULL,
	};
	if (error == 0)
		error = lines_print(file, words, &status);
	for (size_t at = 0; at < 2; at++)
		if (files[at] >= 0)
			close(files[at]);
	if (error != 0)
		return command_fail(EXIT_FAILED, "cannot run diff: %s; install diffutils", strerror(error));
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE)
		raise(SIGPIPE); /* the reader has gone, as if we had written it */
	if (!WIFEXITED(status) || WEXITSTATUS(status) > DIFF_FOUND)
		return command_fail(EXIT_FAILED, "diff failed, so the differences shown are incomplete");
	return EXIT_OK;
}

enum cli_exit lines_merge(const struct bytes texts[3], struct arena *arena, struct bytes *ret_merged,
                          bool *ret_is_clean)
{
	AUTO_FD int ours = lines_file(&(struct lines){.content = texts[0]});
	AUTO_FD int base = lines_file(&(struct lines){.content = texts[1]});
	AUTO_FD int theirs = lines_file(&(struct lines){.content = texts[2]});
	AUTO_FD int output = memfd_create("etcfs-merge", MFD_CLOEXEC);
	int status = 0, error = ours < 0 || base < 0 || theirs < 0 || output < 0 ? errno : 0;
	char *const words[] = {
	    (char *)"diff3",
	    (char *)"--merge",
	    (char *)"--show-overlap", /* Without it, diff3 reports a conflict where both sides made the same change. */
	    (char *)"--text",
	    arena_format(arena, "/proc/self/fd/%d", ours),
	    arena_format(arena, "/proc/self/fd/%d", base),
	    arena_format(arena, "/proc/self/fd/%d", theirs),
	    NULL,
	};
	if (error == 0)
		error = lines_run_diff(words, output, &status);
	if (error != 0)
		return command_fail(EXIT_FAILED, "cannot run diff3: %s; install diffutils", strerror(error));
	*ret_is_clean = status == 0;
	if (!WIFEXITED(status) || WEXITSTATUS(status) > DIFF_FOUND ||
	    (status == 0 && file_read(arena_format(arena, "/proc/self/fd/%d", output),
	                              texts[0].size + texts[2].size + 1, arena, ret_merged) != ERR_OK))
		return command_fail(EXIT_FAILED, "diff3 failed, so nothing was changed");
	return EXIT_OK;
}
