/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "base/quantity.h"

static void sizes_are_powers_of_two(void **state)
{
	uint64_t bytes;
	assert_int_equal(quantity_bytes("4096", &bytes), ERR_OK);
	assert_int_equal(bytes, 4096);
	assert_int_equal(quantity_bytes("64MiB", &bytes), ERR_OK);
	assert_int_equal(bytes, 64 << 20);
	assert_int_equal(quantity_bytes("2G", &bytes), ERR_OK);
	assert_int_equal(bytes, UINT64_C(2) << 30);
	static const char *const same[] = {"64 MiB",   "64mb",   " 64\u00a0Mi ", "64M",           "64 mib",
	                                   "67108864", "65536k", "0.0625 GiB",   "67108864 bytes"};
	for (size_t at = 0; at < sizeof same / sizeof *same; at++) {
		assert_int_equal(quantity_bytes(same[at], &bytes), ERR_OK);
		assert_int_equal(bytes, 64 << 20);
	}
}

static void times_are_milliseconds(void **state)
{
	uint64_t ms;
	assert_int_equal(quantity_ms("250", &ms), ERR_INVALID);
	assert_int_equal(quantity_ms("0", &ms), ERR_OK);
	assert_int_equal(quantity_etcd_ms("250", &ms), ERR_OK);
	assert_int_equal(ms, 250);
	assert_int_equal(quantity_ms("10s", &ms), ERR_OK);
	assert_int_equal(ms, 10000);
	assert_int_equal(quantity_ms("24h", &ms), ERR_OK);
	assert_int_equal(ms, 24 * 60 * 60 * 1000);
	static const char *const same[] = {"90s",          "90 s",        "1m30s", "1m 30s",
	                                   "1 min 30 sec", "1.5 minutes", " 90S",  "90000 ms"};
	for (size_t at = 0; at < sizeof same / sizeof *same; at++) {
		assert_int_equal(quantity_ms(same[at], &ms), ERR_OK);
		assert_int_equal(ms, 90 * 1000);
	}
}

static void durations_add_up(void **state)
{
	static const char *const wrong[] = {"",
	                                    "10",
	                                    "h",
	                                    "1h30",
	                                    "1M",
	                                    "1,5h",
	                                    "1.h",
	                                    ".5h",
	                                    "1.5",
	                                    "1.5ms",
	                                    "0.0001s",
	                                    "1 h 3",
	                                    "-1h",
	                                    "1000000000h",
	                                    "1.2.3h",
	                                    "10 x",
	                                    "1.1234567h",
	                                    "101 years",
	                                    "18446744073709551615h"};
	uint64_t ms = 7;
	for (size_t at = 0; at < sizeof wrong / sizeof *wrong; at++)
		assert_int_equal(quantity_duration_ms(wrong[at], &ms), ERR_INVALID);
	assert_int_equal(ms, 7);
	assert_int_equal(quantity_duration_ms("72h", &ms), ERR_OK);
	assert_int_equal(ms, 72 * 60 * 60 * 1000);
	assert_int_equal(quantity_duration_ms("1h30m", &ms), ERR_OK);
	assert_int_equal(ms, 90 * 60 * 1000);
	assert_int_equal(quantity_duration_ms("1m0s500ms", &ms), ERR_OK);
	assert_int_equal(ms, 60500);
	assert_int_equal(quantity_duration_ms("6 months", &ms), ERR_OK);
	assert_int_equal(ms, UINT64_C(180) * 24 * 3600 * 1000);
	assert_int_equal(quantity_duration_ms("1y 1mo", &ms), ERR_OK);
	assert_int_equal(ms, UINT64_C(395) * 24 * 3600 * 1000);
	assert_int_equal(quantity_duration_ms("1w 1d", &ms), ERR_OK);
	assert_int_equal(ms, 8 * 24 * 60 * 60 * 1000);
}

static void nonsense_is_refused(void **state)
{
	static const char *const wrong[] = {
	    "",          "-1",  "+1",   "MiB",  "1.5",     "0x1",  "18446744073709551616", "16777216TiB", "10m", "1,5G",
	    "1MiB 1KiB", "1 2", "1PiB", "1.5B", "0.0001K", "1_000"};
	uint64_t value = 7;
	for (size_t at = 0; at < sizeof wrong / sizeof *wrong; at++)
		assert_int_equal(quantity_bytes(wrong[at], &value), ERR_INVALID);
	assert_int_equal(quantity_ms("25h", &value), ERR_INVALID);
	assert_int_equal(quantity_ms("1d1ms", &value), ERR_INVALID);
	assert_int_equal(quantity_count("10 B", &value), ERR_INVALID);
	assert_int_equal(quantity_count("1.0", &value), ERR_INVALID);
	assert_int_equal(value, 7);
}

static void an_id_needs_no_leading_zeros(void **state)
{
	assert_int_equal(quantity_id("dec0ae6f38bef"), 0xdec0ae6f38bef);
	assert_int_equal(quantity_id("000dec0ae6f38bef"), 0xdec0ae6f38bef);
	assert_int_equal(quantity_id("0000dec0ae6f38bef"), 0);
	assert_int_equal(quantity_id("n4"), 0);
	assert_int_equal(quantity_id(""), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_id_needs_no_leading_zeros), cmocka_unit_test(sizes_are_powers_of_two),
	    cmocka_unit_test(times_are_milliseconds),       cmocka_unit_test(durations_add_up),
	    cmocka_unit_test(nonsense_is_refused),
	};
	return UNIT_RUN(tests);
}
