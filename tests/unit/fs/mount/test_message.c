/* SPDX-License-Identifier: Apache-2.0 */
/* A datagram socket takes the place of the kernel, because it also takes each write as one message. */
#include "fs/mount/message.h"

#include <errno.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/unit.h"

enum { HEADER_BYTES = 16, LARGEST_BYTES = 2 * MESSAGE_JOINED_BYTES_MAX };

static void a_message_of_any_size_arrives_whole_in_one_write(void **state)
{
	uint8_t sent[LARGEST_BYTES], received[LARGEST_BYTES + 1];
	int ends[2];
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, ends), 0);
	for (size_t size = HEADER_BYTES; size <= LARGEST_BYTES; size++) {
		for (size_t at = 0; at < size; at++)
			sent[at] = (uint8_t)(at + size);
		const struct iovec parts[] = {
		    {sent, HEADER_BYTES}, {NULL, 0}, {sent + HEADER_BYTES, size - HEADER_BYTES}};
		assert_int_equal(message_write(ends[0], parts, 3), size);
		assert_int_equal(read(ends[1], received, sizeof received), size);
		assert_memory_equal(received, sent, size);
	}
	close(ends[0]);
	close(ends[1]);
}

/* libfuse tells from errno whether the request was interrupted. */
static void a_failed_write_sets_errno(void **state)
{
	uint8_t header[HEADER_BYTES] = {0};
	errno = 0;
	assert_int_equal(message_write(-1, &(struct iovec){header, sizeof header}, 1), -1);
	assert_int_equal(errno, EBADF);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_message_of_any_size_arrives_whole_in_one_write),
	                                   cmocka_unit_test(a_failed_write_sets_errno)};
	return UNIT_RUN(tests);
}
