/* SPDX-License-Identifier: Apache-2.0 */
#include "base/buffer.h"

#include "tests/unit/unit.h"

static void appending_past_the_maximum_changes_nothing(void **state)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 4);
	assert_int_equal(buffer_append(&buffer, BYTES_LITERAL("abc")), ERR_OK);
	assert_int_equal(buffer_append(&buffer, BYTES_LITERAL("de")), ERR_TOO_LARGE);
	assert_true(bytes_equal(buffer_bytes(&buffer), BYTES_LITERAL("abc")));
	assert_int_equal(buffer_append(&buffer, BYTES_LITERAL("d")), ERR_OK);
}

static void consuming_drops_the_front(void **state)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 100);
	buffer_put(&buffer, BYTES_LITERAL("head and tail"));
	buffer_consume(&buffer, 5);
	assert_true(bytes_equal(buffer_bytes(&buffer), BYTES_LITERAL("and tail")));
}

static void big_endian_numbers_sort_as_numbers(void **state)
{
	AUTO_BUFFER struct buffer small, large;
	buffer_init(&small, 8);
	buffer_init(&large, 8);
	buffer_put_u64_be(&small, 255);
	buffer_put_u64_be(&large, 256);
	assert_true(bytes_compare(buffer_bytes(&small), buffer_bytes(&large)) < 0);
}

static void a_size_that_is_inserted_equals_one_that_was_put_first(void **state)
{
	static const size_t sizes[] = {0, 1, 127, 128, 16383, 16384};
	static uint8_t content[16384];
	for (size_t i = 0; i < sizeof content; i++)
		content[i] = (uint8_t)(i % 251);
	AUTO_BUFFER struct buffer first;
	AUTO_BUFFER struct buffer after;
	buffer_init(&first, SIZE_MAX);
	buffer_init(&after, SIZE_MAX);
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		size_t start = after.size;
		buffer_put_sized(&first, bytes_of(content, sizes[i]));
		buffer_put(&after, bytes_of(content, sizes[i]));
		buffer_insert_size(&after, start);
		assert_true(bytes_equal(buffer_bytes(&first), buffer_bytes(&after)));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(appending_past_the_maximum_changes_nothing),
	    cmocka_unit_test(consuming_drops_the_front),
	    cmocka_unit_test(big_endian_numbers_sort_as_numbers),
	    cmocka_unit_test(a_size_that_is_inserted_equals_one_that_was_put_first),
	};
	return UNIT_RUN(tests);
}
