/* SPDX-License-Identifier: Apache-2.0 */
/* When the threads that read the kernel's requests step aside, and when they return. */
#include "tests/unit/unit.h"

#include "base/clock.h"
#include "fs/mount/solo.h"

enum { PROGRAM = 100, OTHER_PROGRAM = 200 };

static void ask(struct solo *solo, uint32_t caller, unsigned times)
{
	for (; times != 0; times--) {
		solo_begin_read(solo);
		solo_end_read(solo, caller);
	}
}

/* While another thread is waiting for a request that never comes. */
static bool second_reader_steps_aside(struct solo *solo)
{
	solo_begin_read(solo);
	uint64_t began_ms = clock_steady_ms(), streak = solo->streak;
	solo_begin_read(solo);
	bool has_waited = solo->streak != streak && clock_steady_ms() >= began_ms + SOLO_PAUSE_MS;
	solo_end_read(solo, 0);
	solo_end_read(solo, 0);
	return has_waited;
}

static void a_thread_steps_aside_only_until_the_requests_stop(void **state)
{
	struct solo solo = {0};
	solo_init(&solo);
	ask(&solo, PROGRAM, SOLO_REQUESTS);
	assert_false(second_reader_steps_aside(&solo));
	ask(&solo, 0, 1);
	ask(&solo, PROGRAM, 1);
	assert_true(second_reader_steps_aside(&solo));
	assert_false(second_reader_steps_aside(&solo));
	solo_fini(&solo);
}

static void all_threads_read_for_two_programs(void **state)
{
	struct solo solo = {0};
	solo_init(&solo);
	ask(&solo, PROGRAM, 2 * SOLO_REQUESTS);
	ask(&solo, OTHER_PROGRAM, 1);
	ask(&solo, PROGRAM, 1);
	assert_false(second_reader_steps_aside(&solo));
	solo_fini(&solo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_thread_steps_aside_only_until_the_requests_stop),
	    cmocka_unit_test(all_threads_read_for_two_programs),
	};
	return UNIT_RUN(tests);
}
