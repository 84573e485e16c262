/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/unlinking.h"

#include "base/clock.h"
#include "tests/unit/unit.h"

/* No real thread has such a high id. */
enum { ME = 1 << 23, OTHER = ME + 1, A_FILE = 4096, ANOTHER = A_FILE + 1, RIVAL = A_FILE + UNLINKING_FILES };

static void a_file_is_listed_until_its_time_is_over(void **state)
{
	struct unlinking unlinking;
	unlinking = UNLINKING_INIT;
	uint64_t now_ns = clock_steady_ns(), later_ns = now_ns + 3600 * CLOCK_NS_PER_S;
	assert_false(unlinking_has(&unlinking, A_FILE, OTHER));
	unlinking_add(&unlinking, &(struct unlinking_file){A_FILE, ME, later_ns});
	unlinking_add(&unlinking, &(struct unlinking_file){ANOTHER, ME, now_ns - 1});
	assert_true(unlinking_has(&unlinking, A_FILE, OTHER));
	assert_false(unlinking_has(&unlinking, ANOTHER, OTHER));
	unlinking_add(&unlinking, &(struct unlinking_file){RIVAL, ME, later_ns});
	assert_false(unlinking_has(&unlinking, A_FILE, OTHER));
	assert_true(unlinking_has(&unlinking, RIVAL, OTHER));
	assert_false(unlinking_has(&unlinking, RIVAL, ME));
	assert_false(unlinking_has(&unlinking, RIVAL, OTHER)); /* after that it is over for all threads */
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_file_is_listed_until_its_time_is_over)};
	return UNIT_RUN(tests);
}
