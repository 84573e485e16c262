/* SPDX-License-Identifier: Apache-2.0 */
/* The costs and limits of an upstream, on virtual time. tests/sim/feed.c checks the stream itself. */
#include "replica/feed/publisher.h"

#include "tests/support/feed_model.h"
#include "tests/unit/unit.h"

enum { ENDS_MAX = 200 };

struct end {
	struct subscription *subscription; /* NULL: closed */
	enum feed_reason reason;
	bool is_full, is_mute;
	size_t size_bytes, writes;
};

static struct {
	struct model model;
	struct publisher *publisher;
	struct end ends[ENDS_MAX];
	size_t count;
	uint64_t now_ms, alone_ms;
} world;

void model_violated(const char *rule)
{
	fail_msg("%s", rule);
}

static size_t end_write(void *connection, struct bytes bytes)
{
	struct end *end = connection;
	if (end->is_full)
		return 0;
	end->size_bytes += bytes.size;
	end->writes++;
	return bytes.size;
}

static void end_close(void *connection, const struct feed_peer *observer, enum feed_reason reason)
{
	*(struct end *)connection = (struct end){.reason = reason};
}

static void end_say(struct end *end, enum feed_kind kind, int64_t revision)
{
	struct feed_message message = {
	    .kind = kind, .position = {.cluster = 1, .revision = revision}, .alone_ms = world.alone_ms};
	publisher_receive(world.publisher, end->subscription, &message, world.now_ms);
}

static struct end *end_greet(int64_t revision)
{
	struct end *end = &world.ends[world.count++];
	end->subscription =
	    publisher_accept(world.publisher, end, &(struct feed_peer){.subject.profile = "0"}, world.now_ms);
	end_say(end, FEED_HELLO, revision);
	return end;
}

static struct end *end_follow(int64_t revision)
{
	struct end *end = end_greet(revision);
	end_say(end, FEED_FOLLOW, revision);
	return end;
}

static void world_work(void)
{
	while (publisher_has_backlog(world.publisher))
		publisher_work(world.publisher, world.now_ms);
}

static void world_save(int64_t revision)
{
	world.model.revision = revision;
	publisher_round(world.publisher, ++world.now_ms);
}

static void world_pass(uint64_t ms)
{
	for (uint64_t end_ms = world.now_ms + ms; world.now_ms < end_ms;) {
		world.now_ms += FEED_HEARTBEAT_MS;
		for (struct end *end = world.ends; end < world.ends + world.count; end++)
			if (end->subscription != NULL && !end->is_mute)
				end_say(end, FEED_ALIVE, 0);
		publisher_round(world.publisher, world.now_ms);
		world_work();
	}
}

static int world_open(void **state)
{
	memset(&world, 0, sizeof world);
	world.model = (struct model){.profile = "all", .revision = 3000};
	world.publisher = publisher_new(&(struct publisher_options){.observers_max = ENDS_MAX,
	                                                            .driver = {.write = end_write, .close = end_close},
	                                                            .source = model_source(&world.model)});
	return 0;
}

static int world_close(void **state)
{
	publisher_free(world.publisher);
	return (int)world.model.transfers;
}

static void a_change_is_read_once_for_all(void **state)
{
	while (world.count < ENDS_MAX)
		end_follow(3000);
	world_work();
	world.model.padding_bytes = 1000;
	world_save(3003);
	assert_int_equal(world.model.reads, 1);
	for (size_t at = 0; at < ENDS_MAX; at++)
		assert_in_range(world.ends[at].size_bytes, 1000, 1999);
}

static void observers_that_catch_up_during_a_burst_meet_again(void **state)
{
	while (world.count < 10)
		end_follow(2999);
	for (; publisher_has_backlog(world.publisher); world.model.revision++)
		publisher_work(world.publisher, world.now_ms);
	assert_int_equal(world.model.reads, 1);
	world_save(3003);
	assert_int_equal(world.model.reads, 2);
}

/* After ten seconds with a save every `gap_ms`. */
static uint64_t pause_with_saves(uint64_t gap_ms)
{
	uint64_t pause_ms = 0;
	for (uint64_t end_ms = world.now_ms + 10000; world.now_ms < end_ms; world.now_ms++) {
		world.model.revision += world.now_ms % gap_ms == 0;
		if (world.now_ms < publisher_change_due_ms(world.publisher))
			continue;
		publisher_round(world.publisher, world.now_ms);
		if (publisher_change_due_ms(world.publisher) != publisher_beat_due_ms(world.publisher))
			pause_ms = publisher_change_due_ms(world.publisher) - world.now_ms;
	}
	return pause_ms;
}

static void rounds_are_rare_only_during_a_burst(void **state)
{
	end_follow(3000);
	assert_int_equal(pause_with_saves(2), 200);
	assert_int_equal(pause_with_saves(20), 10);
}

static void a_change_of_another_profile_waits_for_the_heartbeat(void **state)
{
	struct end *end = end_follow(3000);
	world_work();
	end->writes = 0;
	world_save(3001);
	world_work();
	assert_int_equal(end->writes, 0);
	world_pass(FEED_HEARTBEAT_MS);
	assert_int_equal(end->writes, 2);
}

static void a_crowd_that_catches_up_does_not_delay_a_large_change(void **state)
{
	struct end *live = end_follow(3000);
	world_work();
	while (world.count < ENDS_MAX)
		end_follow(1);
	world.model.padding_bytes = FEED_PIECE_BYTES;
	world_save(3003);
	assert_int_equal(world.model.reads, 1);
	publisher_work(world.publisher, world.now_ms);
	publisher_work(world.publisher, world.now_ms);
	assert_true(live->size_bytes > FEED_PIECE_BYTES);
}

static void an_observer_that_takes_or_says_nothing_is_dropped(void **state)
{
	struct end *full = end_follow(1), *mute = end_follow(1), *good = end_follow(1), *undecided = end_greet(1);
	full->is_full = mute->is_mute = undecided->is_mute = true;
	world_pass(PUBLISHER_STALL_MS - 1000);
	assert_null(undecided->subscription);
	assert_int_equal(publisher_stats(world.publisher).observers, 3);
	world_pass(2000);
	assert_int_equal(full->reason, FEED_REASON_STALLED);
	assert_int_equal(mute->reason, FEED_REASON_STALLED);
	assert_non_null(good->subscription);
	assert_int_equal(world.model.left, 2);
}

static void stopped_observers_neither_exceed_the_memory_nor_keep_it(void **state)
{
	enum { PIECE_BYTES = 4 << 20 };
	world.model.padding_bytes = PIECE_BYTES / MODEL_PIECE_CHANGES;
	while (world.count < 40)
		end_follow(1)->is_full = true;
	struct end *good = end_follow(2970);
	world_work();
	assert_in_range(publisher_stats(world.publisher).buffered_bytes, PUBLISHER_BYTES_MAX,
	                PUBLISHER_BYTES_MAX + PIECE_BYTES);
	world_pass(4000);
	assert_true(good->size_bytes > 10 << 20);
}

static void an_observer_that_is_a_little_ahead_gets_a_late_offer(void **state)
{
	struct end *near = end_greet(3001), *far = end_greet(4000);
	near->is_mute = far->is_mute = true;
	assert_int_equal(near->writes, 0);
	world_save(3001);
	assert_int_equal(near->writes, 1);
	world_pass(1000);
	assert_non_null(near->subscription);
	assert_int_equal(far->reason, FEED_REASON_AHEAD);
}

static void a_message_out_of_turn_ends_the_connection_unless_it_is_unknown(void **state)
{
	struct end *twice = end_follow(1), *early = end_greet(1), *newer = end_follow(1);
	end_say(twice, FEED_HELLO, 1);
	end_say(early, FEED_NOTICE, 1);
	end_say(newer, FEED_UNKNOWN, 1);
	assert_int_equal(twice->reason, FEED_REASON_PROTOCOL);
	assert_int_equal(early->reason, FEED_REASON_PROTOCOL);
	assert_non_null(newer->subscription);
}

static unsigned refusals_told(uint64_t alone_ms, uint64_t age_ms)
{
	world.alone_ms = alone_ms;
	world.model.age_ms = age_ms;
	struct end *end = end_greet(4000);
	end->is_mute = true;
	world_pass(1000);
	assert_int_equal(end->reason, FEED_REASON_AHEAD);
	return world.model.refused;
}

static void a_refusal_counts_unless_it_is_of_a_probe_a_move_or_a_lagging_upstream(void **state)
{
	assert_int_equal(refusals_told(0, 0), 0);
	assert_int_equal(refusals_told(500, 0), 0);
	assert_int_equal(refusals_told(5000, 6000), 0);
	assert_int_equal(refusals_told(5000, 1000), 1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_change_is_read_once_for_all),
	    CASE(observers_that_catch_up_during_a_burst_meet_again),
	    CASE(rounds_are_rare_only_during_a_burst),
	    CASE(a_change_of_another_profile_waits_for_the_heartbeat),
	    CASE(a_crowd_that_catches_up_does_not_delay_a_large_change),
	    CASE(an_observer_that_takes_or_says_nothing_is_dropped),
	    CASE(stopped_observers_neither_exceed_the_memory_nor_keep_it),
	    CASE(an_observer_that_is_a_little_ahead_gets_a_late_offer),
	    CASE(a_refusal_counts_unless_it_is_of_a_probe_a_move_or_a_lagging_upstream),
	    CASE(a_message_out_of_turn_ends_the_connection_unless_it_is_unknown),
	};
	return UNIT_RUN(tests);
}
