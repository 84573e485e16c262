/* SPDX-License-Identifier: Apache-2.0 */
/* This file is the sampler's replica, timer and clock. */
#include <string.h>

#include "api/page/page.h"
#include "base/clock.h"
#include "tests/unit/unit.h"

static uint64_t now_ns = CLOCK_NS_PER_S;
static struct tick *waiting;

uint64_t __wrap_clock_steady_ns(void); /* NOLINT(bugprone-reserved-identifier) */
uint64_t __wrap_clock_steady_ns(void)  /* NOLINT(bugprone-reserved-identifier) */
{
	return now_ns;
}

void ticks_add_at(struct ticks *ticks, struct tick *tick, uint64_t due_ns)
{
	assert_null(waiting);
	waiting = tick;
	tick->due_ns = due_ns;
}

void ticks_remove(struct ticks *ticks, struct tick *tick)
{
	assert_ptr_equal(tick, waiting);
	waiting = NULL;
}

bool replica_is_observer(const struct replica *replica)
{
	return false;
}

/* A leader that makes one save a second. */
void replica_status(struct replica *replica, struct arena *arena, struct replica_status *ret_status)
{
	static struct replica_member_status self = {
	    .id = 1, .name = "n1", .role = "leader", .version = "", .reachable = true};
	*ret_status = (struct replica_status){.name = "n1",
	                                      .leader_id = 1,
	                                      .revision = (int64_t)(now_ns / CLOCK_NS_PER_S),
	                                      .members = &self,
	                                      .member_count = 1};
}

static void the_hour_fills_while_nobody_asks(void **state)
{
	struct sampler *sampler = sampler_new(NULL, NULL);
	for (unsigned second = 0; second < 5000; second++) {
		struct tick *tick = waiting;
		ticks_remove(NULL, tick);
		now_ns = tick->due_ns;
		tick->run(tick, now_ns);
	}
	AUTO_BUFFER struct buffer page;
	buffer_init(&page, PAGE_BYTES_MAX);
	assert_int_equal(sampler_write_page(sampler, &page), ERR_OK);
	buffer_put_u8(&page, 0);
	assert_non_null(strstr((const char *)page.data, "<title>59 min ago: 60<"));
	assert_non_null(strstr((const char *)page.data, "<title>this minute, so far: 20<"));
	sampler_free(sampler);
	assert_null(waiting);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_hour_fills_while_nobody_asks)};
	return UNIT_RUN(tests);
}
