/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/diff/lines.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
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

/* Returns 0 or errno. We start diff once for each file, and loading a locale would take a quarter of its time. So it
 * gets only PATH, in which diff3 looks for diff. */
static int lines_start(const char *const words[], int output, struct arena *arena, pid_t *ret_pid)
{
	const char *path = getenv("PATH");
	char *const environment[] = {path != NULL ? arena_format(arena, "PATH=%s", path) : NULL, NULL};
	return subprocess_start(&(struct subprocess){.words = words, .output = &output, .environment = environment},
	                        ret_pid);
}

static struct lines_run lines_start_diff(int output, const struct lines *before, const struct lines *after,
                                         struct arena *arena)
{
	AUTO_FD int left = output >= 0 ? lines_file(before) : -1;
	AUTO_FD int right = left >= 0 ? lines_file(after) : -1;
	struct lines_run run = {.output = output, .error = right < 0 ? errno : 0};
	const char *const words[] = {
	    "diff",
	    "--unified",
	    "--text",
	    arena_format(arena, "--label=%s", before->label),
	    arena_format(arena, "--label=%s", after->label),
	    arena_format(arena, "/proc/self/fd/%d", left),
	    arena_format(arena, "/proc/self/fd/%d", right),
	    NULL,
	};
	if (run.error == 0)
		run.error = lines_start(words, output, arena, &run.pid);
	return run;
}

static enum cli_exit lines_wait_diff(const struct lines_run *run)
{
	int status = 0, error = run->error ?: subprocess_wait(run->pid, &status);
	if (error != 0)
		return command_fail(EXIT_FAILED, "cannot run diff: %s; install diffutils", strerror(error));
	if (!WIFEXITED(status) || WEXITSTATUS(status) > DIFF_FOUND)
		return command_fail(EXIT_FAILED, "diff failed, so the differences shown are incomplete");
	return EXIT_OK;
}

enum cli_exit lines_write_difference(int file, const struct lines *before, const struct lines *after,
                                     struct arena *arena)
{
	const struct lines_run run = lines_start_diff(file, before, after, arena);
	return lines_wait_diff(&run);
}

static enum colour lines_colour(size_t number, char first)
{
	if (number < LINES_OF_LABELS)
		return COLOUR_TITLE;
	return first == '-' ? COLOUR_BAD : first == '+' ? COLOUR_GOOD : first == '@' ? COLOUR_PLACE : COLOUR_NONE;
}

/* On a terminal, the colours are added here, after the control characters of the files are escaped. */
static void lines_show_line(size_t number, struct bytes line)
{
	enum colour colour = lines_colour(number, (char)line.data[0]);
	fputs(terminal_begin(colour), stdout);
	visible_print_lines(bytes_of(line.data, line.size - (line.data[line.size - 1] == '\n')), stdout);
	puts(terminal_end(colour));
}

/* Prints the output of diff. A pipe or a file gets it exactly, so that patch(1) can use it. */
static enum cli_exit lines_show(int output)
{
	AUTO_FREE char *line = NULL;
	size_t room = 0, number = 0;
	bool is_terminal = isatty(STDOUT_FILENO) == 1;
	FILE *file = fdopen(dup(output), "r");
	if (file == NULL)
		return command_fail(EXIT_FAILED, "cannot read the output of diff: %s", strerror(errno));
	rewind(file);
	for (ssize_t size; (size = getline(&line, &room, file)) > 0; number++) {
		if (is_terminal)
			lines_show_line(number, bytes_of(line, (size_t)size));
		else
			fwrite(line, 1, (size_t)size, stdout);
	}
	bool is_whole = !ferror(file);
	fclose(file);
	return is_whole ? command_flush() : command_fail(EXIT_FAILED, "cannot read the output of diff");
}

static void lines_queue_print_first(struct lines_queue *queue)
{
	const struct lines_run *run = &queue->runs[queue->printed++ % LINES_QUEUE_RUNS];
	AUTO_FD int output = run->output;
	int ignored;
	if (queue->status == EXIT_OK)
		queue->status = lines_wait_diff(run) ?: lines_show(output);
	else if (run->error == 0)
		subprocess_wait(run->pid, &ignored);
}

enum cli_exit lines_queue_add(struct lines_queue *queue, const struct lines *before, const struct lines *after,
                              struct arena *arena)
{
	if (queue->added - queue->printed == LINES_QUEUE_RUNS)
		lines_queue_print_first(queue);
	queue->runs[queue->added++ % LINES_QUEUE_RUNS] =
	    lines_start_diff(memfd_create("etcfs-diff", MFD_CLOEXEC), before, after, arena);
	return queue->status;
}

enum cli_exit lines_queue_print(struct lines_queue *queue)
{
	while (queue->printed < queue->added)
		lines_queue_print_first(queue);
	return queue->status;
}

enum cli_exit lines_print_difference(const struct lines *before, const struct lines *after, struct arena *arena)
{
	struct lines_queue queue = {0};
	lines_queue_add(&queue, before, after, arena);
	return lines_queue_print(&queue);
}

enum cli_exit lines_merge(const struct bytes texts[3], struct arena *arena, struct bytes *ret_merged,
                          bool *ret_is_clean)
{
	AUTO_FD int ours = lines_file(&(struct lines){.content = texts[0]});
	AUTO_FD int base = lines_file(&(struct lines){.content = texts[1]});
	AUTO_FD int theirs = lines_file(&(struct lines){.content = texts[2]});
	AUTO_FD int output = memfd_create("etcfs-merge", MFD_CLOEXEC);
	int status = 0, error = ours < 0 || base < 0 || theirs < 0 || output < 0 ? errno : 0;
	pid_t pid;
	const char *const words[] = {
	    "diff3",
	    "--merge",
	    "--show-overlap", /* Without it, diff3 reports a conflict where both sides made the same change. */
	    "--text",
	    arena_format(arena, "/proc/self/fd/%d", ours),
	    arena_format(arena, "/proc/self/fd/%d", base),
	    arena_format(arena, "/proc/self/fd/%d", theirs),
	    NULL,
	};
	if (error == 0)
		error = lines_start(words, output, arena, &pid) ?: subprocess_wait(pid, &status);
	if (error != 0)
		return command_fail(EXIT_FAILED, "cannot run diff3: %s; install diffutils", strerror(error));
	*ret_is_clean = status == 0;
	if (!WIFEXITED(status) || WEXITSTATUS(status) > DIFF_FOUND ||
	    (status == 0 && file_read(arena_format(arena, "/proc/self/fd/%d", output),
	                              texts[0].size + texts[2].size + 1, arena, ret_merged) != ERR_OK))
		return command_fail(EXIT_FAILED, "diff3 failed, so nothing was changed");
	return EXIT_OK;
}
