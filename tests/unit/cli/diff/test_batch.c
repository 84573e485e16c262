/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/memory.h"
#include "cli/diff/batch.h"

#define PATCH(name) "--- " name "\n+++ " name "\n@@ -1 +1 @@\n-old\n+new\n"

static enum cli_exit add(const char *name)
{
	return batch_add(&(struct lines){BYTES_LITERAL("old\n"), name}, &(struct lines){BYTES_LITERAL("new\n"), name});
}

/* Standard output and standard error go to the same file, as with 2>&1. */
static void expect_output(enum cli_exit (*work)(void), enum cli_exit wanted_status, const char *wanted)
{
	char text[1024] = "";
	int file = memfd_create("output", 0), output = dup(STDOUT_FILENO), errors = dup(STDERR_FILENO);
	fflush(stdout);
	dup2(file, STDOUT_FILENO);
	dup2(file, STDERR_FILENO);
	enum cli_exit status = batch_finish(work());
	fflush(stdout);
	dup2(output, STDOUT_FILENO);
	dup2(errors, STDERR_FILENO);
	assert_true(pread(file, text, sizeof text - 1, 0) > 0);
	close(file);
	close(output);
	close(errors);
	assert_string_equal(text, wanted);
	assert_int_equal(status, wanted_status);
}

static enum cli_exit print_with_messages(void)
{
	puts("first");
	TRY_EXIT(add("a"));
	puts("second");
	TRY_EXIT(add("b"));
	puts("third");
	command_warn("careful");
	TRY_EXIT(add("c"));
	fputs("Go on? ", stderr);
	TRY_EXIT(add("d"));
	return command_fail(EXIT_NO_CONNECTION, "lost");
}

static void messages_come_after_the_output_before_them(void **state)
{
	expect_output(print_with_messages, EXIT_NO_CONNECTION,
	              "first\n" PATCH("a") "second\n" PATCH("b") "third\netcfs: warning: careful\n" PATCH(
	                  "c") "Go on? " PATCH("d") "etcfs: lost\n");
}

static enum cli_exit warn_without_diff(void)
{
	AUTO_FREE char *path = memory_dup_string(getenv("PATH"));
	setenv("PATH", "/nowhere", 1);
	puts("first");
	enum cli_exit status = add("a");
	command_warn("careful");
	setenv("PATH", path, 1);
	return status;
}

static void a_failure_during_a_message_is_not_lost(void **state)
{
	expect_output(warn_without_diff, EXIT_FAILED,
	              "first\netcfs: cannot run diff: No such file or directory; install diffutils\n"
	              "etcfs: warning: careful\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(messages_come_after_the_output_before_them),
	    cmocka_unit_test(a_failure_during_a_message_is_not_lost),
	};
	return UNIT_RUN(tests);
}
