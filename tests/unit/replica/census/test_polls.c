/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/polls.h"

#include "tests/unit/unit.h"

enum { WRITER = 1, READER, QUESTION = 1000 };

static const struct census_question command = {.id = 7};

static void put(struct polls *polls, uint64_t observer, size_t size)
{
	static const uint8_t body[CENSUS_ANSWER_BYTES_MAX];
	polls_put(polls, observer, &(struct census_answer){.question = QUESTION, .body = bytes_of(body, size)});
}

static void a_reader_neither_sees_nor_pushes_out_the_answers_to_others(void **state)
{
	struct polls polls = {0};
	polls_open(&polls, WRITER, &command, QUESTION, 1);
	put(&polls, 1, 5);
	for (uint64_t id = 1; id <= UINT64_C(2) * POLLS_MAX; id++) {
		struct census_question rollout = {.id = id, .is_of_reader = true};
		int64_t now_ms = (int64_t)id * POLL_READER_MS;
		assert_int_equal(poll_answer(polls_open(&polls, READER, &rollout, id, now_ms), 1).size, 0);
		rollout.id++;
		assert_null(polls_open(&polls, READER, &rollout, id, now_ms + 1));
	}
	assert_int_equal(poll_answer(polls_open(&polls, WRITER, &command, QUESTION + 1, 1), 1).size, 5);
	polls_fini(&polls);
}

static void large_answers_leave_room_for_small_ones(void **state)
{
	struct polls polls = {0};
	const struct poll *poll = polls_open(&polls, WRITER, &command, QUESTION, 1);
	for (uint64_t observer = 1; observer <= CENSUS_OBSERVERS_MAX; observer++)
		put(&polls, observer, observer <= 10000 ? CENSUS_ANSWER_BYTES_MAX : POLL_SMALL_BYTES);
	assert_int_equal(poll_answer(poll, 10000).size, 0);
	assert_int_equal(poll_answer(poll, CENSUS_OBSERVERS_MAX).size, POLL_SMALL_BYTES);
	polls_expire(&polls, 1 + POLL_IDLE_MS);
	assert_int_equal(polls.bytes, 0);
}

static void many_observers_are_asked_less_often(void **state)
{
	struct poll poll = {0};
	assert_true(poll_take_turn(&poll, 10000, 0));
	assert_false(poll_take_turn(&poll, 10000, 500));
	assert_true(poll_take_turn(&poll, 10000, 600));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_reader_neither_sees_nor_pushes_out_the_answers_to_others),
	    cmocka_unit_test(large_answers_leave_room_for_small_ones),
	    cmocka_unit_test(many_observers_are_asked_less_often),
	};
	return UNIT_RUN(tests);
}
