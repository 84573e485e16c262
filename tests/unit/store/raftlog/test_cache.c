/* SPDX-License-Identifier: Apache-2.0 */
#include "store/raftlog/cache.h"

#include "tests/unit/unit.h"

/* A quiet node writes one small entry at a time. With only a limit in bytes, its memory would grow for hours. */
static void single_entries_stop_filling_the_cache_early(void **state)
{
	enum { WARM = 5000 };
	struct raftlog_cache cache;
	size_t warm_bytes = 0;
	raftlog_cache_init(&cache);
	for (uint64_t index = 1; index <= 2 * (uint64_t)WARM; index++) {
		raftlog_cache_add(&cache, index, 1, 0, BYTES_LITERAL("an entry"));
		warm_bytes = index == WARM ? cache.size_bytes : warm_bytes;
		assert_non_null(raftlog_cache_find(&cache, index));
	}
	assert_int_equal(cache.size_bytes, warm_bytes);
	assert_null(raftlog_cache_find(&cache, 1));
	raftlog_cache_fini(&cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(single_entries_stop_filling_the_cache_early)};
	return UNIT_RUN(tests);
}
