/* SPDX-License-Identifier: Apache-2.0 */
/* Which commit times a member remembers. */
#include "replica/mirror/timeline.h"

#include <stdio.h>
#include <unistd.h>

#include "replica/mirror/mirror.h"
#include "tests/unit/store/fixture.h"

#define SECOND INT64_C(1000000000)

static struct timeline *open_timeline(struct fixture *f, int64_t started_ns)
{
	struct kv_view *view = kv_view_open(f->kv);
	struct timeline *timeline =
	    timeline_open(arena_format(&f->arena, "%s/timeline", f->directory), view, started_ns);
	kv_view_close(view);
	return timeline;
}

static bool contradicts(struct timeline *timeline, int64_t revision, int64_t time_ns)
{
	struct timeline_moments moments;
	timeline_copy(timeline, &moments);
	for (size_t at = 0; at < moments.count; at++)
		if (origin_contradicts(moments.all[at], (struct feed_moment){revision, time_ns}))
			return true;
	return false;
}

static void put_many(struct fixture *f)
{
	for (int count = 0; count < 50; count++)
		assert_int_equal(fixture_put(f, "/a", "v"), ERR_OK);
}

static void a_pause_is_found_in_the_history_and_survives_its_compaction(void **state)
{
	struct fixture *f = *state;
	put_many(f);
	int64_t before = fixture_revision(f), lost_ns = f->time_ns + SECOND;
	f->time_ns += 2 * SECOND;
	put_many(f);
	struct timeline *timeline = open_timeline(f, 0);
	assert_int_equal(fixture_compact(f, fixture_revision(f)), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	timeline_review(timeline, view);
	kv_view_close(view);

	struct timeline *after_crash = open_timeline(f, 0);
	assert_true(contradicts(after_crash, before + 1, lost_ns));
	assert_false(contradicts(after_crash, before, lost_ns));
	assert_false(contradicts(after_crash, fixture_revision(f), f->time_ns));
	timeline_close(after_crash);
	timeline_close(timeline);

	assert_int_equal(truncate(arena_format(&f->arena, "%s/timeline", f->directory), 28), 0);
	timeline = open_timeline(f, 0);
	assert_false(contradicts(timeline, before + 1, lost_ns)); /* a damaged file is ignored */
	timeline_close(timeline);
}

static void a_short_pause_at_a_start_outlasts_a_year_of_longer_ones(void **state)
{
	const int64_t hour = 3600 * SECOND;
	struct timeline *timeline = open_timeline(*state, hour + SECOND);
	timeline_note(timeline, (struct feed_moment){2, hour});
	timeline_note(timeline, (struct feed_moment){3, hour + hour / 4});
	for (int64_t revision = 4; revision < INT64_C(365) * 24; revision++)
		timeline_note(timeline, (struct feed_moment){revision, revision * hour});
	assert_true(contradicts(timeline, 3, hour + SECOND));
	timeline_close(timeline);

	timeline = open_timeline(*state, 0);
	assert_false(contradicts(timeline, 3, hour + SECOND)); /* the store does not have that revision */
	timeline_close(timeline);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_pause_is_found_in_the_history_and_survives_its_compaction),
	    FIXTURE_TEST(a_short_pause_at_a_start_outlasts_a_year_of_longer_ones),
	};
	return UNIT_RUN(tests);
}
