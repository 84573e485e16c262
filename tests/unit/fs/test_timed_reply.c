/* SPDX-License-Identifier: Apache-2.0 */
/* The test takes the place of libfuse and the kernel, and is held up at each step of an answer. */
#include "fs/cache/timed_reply.h"

#include <poll.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "fs/mount/message.h"
#include "tests/unit/unit.h"

enum { SOON_MS = 50, LATE_MS = 3600 * 1000 };

static enum { NOWHERE, BEFORE_THE_GUARD, BEFORE_THE_WRITE } held_up;
static uint64_t until_ns, valid_ns;

static void wait_past_the_end(void)
{
	while (clock_steady_ns() < until_ns + SOON_MS * CLOCK_NS_PER_MS)
		poll(NULL, 0, 1);
}

/* The only system call that is made this way is the write of the answer. */
long fake_write(long number, int fd, const struct timed_reply_message *message, size_t size) __asm__("__wrap_syscall");
long fake_write(long number, int fd, const struct timed_reply_message *message, size_t size)
{
	assert_int_equal(number, SYS_write);
	if (held_up == BEFORE_THE_WRITE)
		wait_past_the_end();
	valid_ns = message->body.attr_valid * CLOCK_NS_PER_S + message->body.attr_valid_nsec;
	return (long)size;
}

int fake_reply_attr(fuse_req_t req, const struct stat *stat, double seconds) __asm__("__wrap_fuse_reply_attr");
int fake_reply_attr(fuse_req_t req, const struct stat *stat, double seconds)
{
	uint64_t ns = (uint64_t)(seconds * CLOCK_NS_PER_S);
	struct fuse_attr_out out = {.attr_valid = ns / CLOCK_NS_PER_S,
	                            .attr_valid_nsec = (uint32_t)(ns % CLOCK_NS_PER_S)};
	struct fuse_out_header header = {0};
	const struct iovec iov[2] = {{&header, sizeof header}, {&out, sizeof out}};
	if (held_up == BEFORE_THE_GUARD)
		wait_past_the_end();
	assert_int_equal(message_write(-1, iov, 2), sizeof header + sizeof out);
	return 0;
}

static uint64_t answered_ms(uint64_t for_ms)
{
	until_ns = clock_steady_ns() + for_ms * CLOCK_NS_PER_MS;
	timed_reply_attr(NULL, &(struct stat){0}, until_ns);
	return valid_ns / CLOCK_NS_PER_MS;
}

static void an_answer_that_is_written_too_late_is_valid_for_no_time(void **state)
{
	held_up = BEFORE_THE_GUARD;
	assert_int_equal(answered_ms(SOON_MS), 0);
	held_up = BEFORE_THE_WRITE;
	assert_int_equal(answered_ms(SOON_MS), 0);
	held_up = NOWHERE;
	assert_in_range(answered_ms(LATE_MS), LATE_MS / 2, LATE_MS);
	assert_int_equal(answered_ms(0), 0);
}

/* Whether a signal interrupts a sleep that lasts beyond the end of the last answer. */
static bool is_interrupted(void)
{
	return poll(NULL, 0, 2 * SOON_MS) != 0;
}

static void other_threads_get_no_signal_after_their_answer(void **state)
{
	held_up = NOWHERE;
	answered_ms(SOON_MS);
	assert_false(is_interrupted());
}

static void a_timer_that_stays_set_guards_later_answers_too(void **state)
{
	timed_reply_keep_timer();
	held_up = NOWHERE;
	answered_ms(SOON_MS);
	held_up = BEFORE_THE_WRITE;
	timed_reply_attr(NULL, &(struct stat){0}, until_ns);
	assert_int_equal(valid_ns, 0);
	an_answer_that_is_written_too_late_is_valid_for_no_time(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(an_answer_that_is_written_too_late_is_valid_for_no_time),
	                                   cmocka_unit_test(other_threads_get_no_signal_after_their_answer),
	                                   cmocka_unit_test(a_timer_that_stays_set_guards_later_answers_too)};
	return UNIT_RUN(tests);
}
