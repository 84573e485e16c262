/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crc32c.h"

#include "tests/unit/unit.h"

/* RFC 3720 appendix B.4 */
static void the_values_of_the_rfc_come_out(void **state)
{
	uint8_t zeros[32] = {0}, ones[32], rising[32];
	memset(ones, 0xff, sizeof ones);
	for (int i = 0; i < 32; i++)
		rising[i] = (uint8_t)i;
	assert_int_equal(crc32c(0, bytes_of(zeros, 32)), 0x8a9136aa);
	assert_int_equal(crc32c(0, bytes_of(ones, 32)), 0x62a8ab43);
	assert_int_equal(crc32c(0, bytes_of(rising, 32)), 0x46dd794e);
	assert_int_equal(crc32c(0, BYTES_LITERAL("123456789")), 0xe3069283);
}

static void a_chain_of_parts_equals_the_whole(void **state)
{
	uint32_t whole = crc32c(0, BYTES_LITERAL("one part and another"));
	uint32_t parts = crc32c(crc32c(0, BYTES_LITERAL("one part")), BYTES_LITERAL(" and another"));
	assert_int_equal(whole, parts);
}

static uint32_t bit_by_bit(uint32_t crc, uint8_t byte)
{
	crc = ~crc ^ byte;
	for (int bit = 0; bit < 8; bit++)
		crc = crc >> 1 ^ (crc & 1 ? UINT32_C(0x82f63b78) : 0);
	return ~crc;
}

/* Members with different processors must agree. */
static void every_size_at_every_address_gives_the_value_of_the_definition(void **state)
{
	uint8_t data[80];
	for (size_t i = 0; i < sizeof data; i++)
		data[i] = (uint8_t)(i * 167 + 13);
	for (size_t start = 0; start < 8; start++) {
		uint32_t expected = 4711;
		for (size_t size = 0; start + size < sizeof data; size++) {
			assert_int_equal(crc32c(4711, bytes_of(data + start, size)), expected);
			assert_int_equal(crc32c_by_table(4711, bytes_of(data + start, size)), expected);
			expected = bit_by_bit(expected, data[start + size]);
		}
	}
}

static void joined_checksums_equal_that_of_the_whole(void **state)
{
	static uint8_t data[70000];
	for (size_t i = 0; i < sizeof data; i++)
		data[i] = (uint8_t)(i * 167 + i / 256);
	const struct bytes whole = bytes_of(data, sizeof data);
	for (size_t size = 0; size <= sizeof data; size += 1 + size / 8) {
		uint32_t first = crc32c(0, bytes_of(data, sizeof data - size));
		uint32_t second = crc32c(0, bytes_from(whole, sizeof data - size));
		assert_int_equal(crc32c_join(first, second, size), crc32c(0, whole));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_values_of_the_rfc_come_out),
	    cmocka_unit_test(a_chain_of_parts_equals_the_whole),
	    cmocka_unit_test(joined_checksums_equal_that_of_the_whole),
	    cmocka_unit_test(every_size_at_every_address_gives_the_value_of_the_definition),
	};
	return UNIT_RUN(tests);
}
