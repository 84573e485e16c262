/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/diff/batch.h"

#include <stdio.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/clock.h"

enum {
	BATCH_PAIRS_MAX = 100,
	BATCH_CONTENT_BYTES_MAX = 4 << 20,
	BATCH_TEXT_BYTES_MAX = 1 << 20,
	BATCH_WAIT_MS_MAX = 500, /* so that the output keeps coming if the node is far away */
};

static struct {
	struct lines_pair pairs[BATCH_PAIRS_MAX];
	size_t places[BATCH_PAIRS_MAX]; /* For each pair, how much of the text precedes it. */
	size_t count, content_bytes;
	struct arena arena;
	struct buffer text; /* What was printed since the first pair. */
	uint64_t until_ms;
	enum cli_exit status; /* A failure that no caller has been told yet. */
	FILE *real_stdout, *real_stderr;
	/* These are never closed, because a batch can end in the middle of a call that writes to one of them. */
	FILE *our_stdout, *our_stderr;
} batch;

static void batch_print_text(size_t begin, size_t end)
{
	if (end > begin)
		fwrite(batch.text.data + begin, 1, end - begin, stdout);
}

/* The flush puts the text before the error of a diff that fails. */
static enum cli_exit batch_print_pairs(void)
{
	for (size_t at = 0; at < batch.count;) {
		size_t compared;
		TRY_EXIT(command_flush());
		TRY_EXIT(lines_compare(&batch.pairs[at], batch.count - at, &batch.arena, &compared));
		for (size_t end = at + compared; at < end; at++) {
			lines_print_pair(&batch.pairs[at]);
			batch_print_text(batch.places[at],
			                 at + 1 < batch.count ? batch.places[at + 1] : batch.text.size);
		}
	}
	return command_flush();
}

static void batch_end(void)
{
	if (batch.count == 0)
		return;
	stdout = batch.real_stdout;
	stderr = batch.real_stderr;
	batch.status = batch_print_pairs();
	batch.count = batch.content_bytes = 0;
	arena_fini(&batch.arena);
	buffer_fini(&batch.text);
}

static bool batch_is_due(void)
{
	return batch.count == BATCH_PAIRS_MAX || batch.content_bytes >= BATCH_CONTENT_BYTES_MAX ||
	       clock_steady_ms() >= batch.until_ms;
}

static ssize_t batch_write_stdout(void *, const char *data, size_t size)
{
	if (batch.count != 0 && !batch_is_due() && buffer_append(&batch.text, bytes_of(data, size)) == ERR_OK)
		return (ssize_t)size;
	batch_end();
	fwrite(data, 1, size, stdout); /* The next command_flush() reports a failure. */
	return (ssize_t)size;
}

static ssize_t batch_write_stderr(void *, const char *data, size_t size)
{
	batch_end();
	return (ssize_t)fwrite(data, 1, size, stderr);
}

static FILE *batch_open_stream(cookie_write_function_t *write)
{
	FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write});
	check(stream != NULL && setvbuf(stream, NULL, _IONBF, 0) == 0);
	return stream;
}

static void batch_begin(void)
{
	if (batch.our_stdout == NULL) {
		batch.our_stdout = batch_open_stream(batch_write_stdout);
		batch.our_stderr = batch_open_stream(batch_write_stderr);
	}
	batch.real_stdout = stdout;
	batch.real_stderr = stderr;
	stdout = batch.our_stdout;
	stderr = batch.our_stderr;
	arena_init(&batch.arena);
	buffer_init(&batch.text, BATCH_TEXT_BYTES_MAX);
	batch.until_ms = clock_steady_ms() + BATCH_WAIT_MS_MAX;
}

static struct lines batch_copy(const struct lines *lines)
{
	batch.content_bytes += lines->content.size;
	return (struct lines){.content = arena_dup(&batch.arena, lines->content),
	                      .label = arena_dup_string(&batch.arena, bytes_of_string(lines->label))};
}

enum cli_exit batch_add(const struct lines *before, const struct lines *after)
{
	if (batch.status != EXIT_OK)
		return batch_print();
	if (batch.count == 0)
		batch_begin();
	batch.places[batch.count] = batch.text.size;
	batch.pairs[batch.count++] = (struct lines_pair){.before = batch_copy(before), .after = batch_copy(after)};
	return batch_is_due() ? batch_print() : EXIT_OK;
}

enum cli_exit batch_print(void)
{
	batch_end();
	enum cli_exit status = batch.status;
	batch.status = EXIT_OK;
	return status;
}

enum cli_exit batch_finish(enum cli_exit status)
{
	return batch_print() ?: status;
}
