/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/memory.h"
#include "cli/diff/lines.h"

/* Catches the output of the command in a file, because diff writes to descriptor 1, not to a stream. */
static enum cli_exit difference(const char *before, const char *after, char *ret_text, size_t size)
{
	const struct lines left = {bytes_of_string(before), "left\tthen"},
	                   right = {bytes_of_string(after), "right\tnow"};
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	char path[] = "/tmp/etcfs-lines-XXXXXX";
	int file = mkstemp(path), output = dup(STDOUT_FILENO);
	fflush(stdout);
	dup2(file, STDOUT_FILENO);
	enum cli_exit status = lines_print_difference(&left, &right, &arena);
	dup2(output, STDOUT_FILENO);
	ssize_t length = pread(file, ret_text, size - 1, 0);
	ret_text[length > 0 ? length : 0] = '\0';
	close(file);
	close(output);
	unlink(path);
	return status;
}

static void a_difference_has_a_header_and_its_context(void **state)
{
	char text[256];
	assert_int_equal(difference("1\n2\n3\n4\n5", "1\n2\n3\n4\n5\n", text, sizeof text), EXIT_OK);
	assert_string_equal(text, "--- left\tthen\n+++ right\tnow\n@@ -2,4 +2,4 @@\n 2\n 3\n 4\n-5\n"
	                          "\\ No newline at end of file\n+5\n");
}

static void without_diff_there_is_an_error(void **state)
{
	char text[256];
	AUTO_FREE char *path = memory_dup_string(getenv("PATH"));
	setenv("PATH", "/nowhere", 1);
	assert_int_equal(difference("a\n", "b\n", text, sizeof text), EXIT_FAILED);
	setenv("PATH", path, 1);
	assert_string_equal(text, "");
}

static void a_text_has_no_zero_byte(void **state)
{
	assert_true(lines_are_text(BYTES_LITERAL("text\n")));
	assert_true(lines_are_text(BYTES_NONE));
	assert_false(lines_are_text(BYTES_LITERAL("a\0b")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_difference_has_a_header_and_its_context),
	    cmocka_unit_test(without_diff_there_is_an_error),
	    cmocka_unit_test(a_text_has_no_zero_byte),
	};
	return UNIT_RUN(tests);
}
