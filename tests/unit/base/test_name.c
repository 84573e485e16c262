/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <string.h>

#include "base/name.h"

static void a_plain_name_fits_into_paths(void **state)
{
	static const char *const good[] = {"a", "n1", "db-1.example.com", "_x", "0"};
	static const char *const wrong[] = {"", ".", "..", "-a", "a b", "a/b", "a,b", "a=b", "a\n", "\xc3\xa9"};
	for (size_t at = 0; at < sizeof good / sizeof *good; at++)
		assert_true(name_is_plain(good[at]));
	for (size_t at = 0; at < sizeof wrong / sizeof *wrong; at++)
		assert_false(name_is_plain(wrong[at]));
}

static void a_name_fits_into_lists_and_lines(void **state)
{
	static const char *const good[] = {
	    "n1", ".", "-a", "a b", "a/b", "[::1]:2380", "z\xc3\xbcrich", "\xf0\x9f\x90\x98"};
	static const char *const wrong[] = {
	    "",         " a",           "a ",   "a,b",  "a=b",      "a\n",          "\x7f",
	    "\xc2\x9b", "\xe2\x80\xa8", "\xc3", "\x80", "\xc1\xa1", "\xed\xa0\x80", "\xf4\x90\x80\x80"};
	for (size_t at = 0; at < sizeof good / sizeof *good; at++)
		assert_true(name_is_valid(good[at]));
	for (size_t at = 0; at < sizeof wrong / sizeof *wrong; at++)
		assert_false(name_is_valid(wrong[at]));
}

static void each_name_has_a_plain_one_of_its_own(void **state)
{
	char one[NAME_PLAIN_BYTES_MAX + 1], other[NAME_PLAIN_BYTES_MAX + 1], name[NAME_BYTES_MAX + 1] = "";
	assert_string_equal(name_plain("db-1.example.com", one), "db-1.example.com");
	assert_true(name_is_plain(name_plain("../a", one)));
	assert_string_not_equal(name_plain("a/b", one), name_plain("a b", other));
	memset(name, 'a', NAME_PLAIN_BYTES_MAX);
	assert_string_equal(name_plain(name, one), name);
	memset(name, 'a', NAME_BYTES_MAX);
	assert_true(name_is_plain(name_plain(name, one)));
}

static void a_name_has_an_end(void **state)
{
	char name[NAME_BYTES_MAX + 2] = "";
	memset(name, 'a', NAME_BYTES_MAX);
	assert_true(name_is_valid(name));
	name[NAME_BYTES_MAX] = 'a';
	assert_false(name_is_valid(name));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_plain_name_fits_into_paths),
	    cmocka_unit_test(a_name_fits_into_lists_and_lines),
	    cmocka_unit_test(each_name_has_a_plain_one_of_its_own),
	    cmocka_unit_test(a_name_has_an_end),
	};
	return UNIT_RUN(tests);
}
