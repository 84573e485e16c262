/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/reactor.h"

#include "tests/unit/unit.h"

enum { STEPS = 5 };

struct chain {
	struct reactor_task task;
	struct reactor *reactor;
	int left, ran;
};

static void chain_run(struct reactor_task *task)
{
	struct chain *chain = (struct chain *)task;
	chain->ran++;
	if (--chain->left > 0)
		reactor_post(chain->reactor, task);
}

static void chain_defer(struct reactor_task *task)
{
	struct chain *chain = (struct chain *)task;
	task->run = chain_run;
	reactor_defer(chain->reactor, task);
}

/* A long task does its work in turns: it posts itself again. */
static void what_is_left_at_the_end_is_done(void **state)
{
	struct chain posts = {.task.run = chain_run, .left = STEPS}, defers = {.task.run = chain_defer, .left = STEPS};
	struct reactor *reactor;
	assert_int_equal(reactor_new(&reactor), ERR_OK);
	posts.reactor = defers.reactor = reactor;
	reactor_post(reactor, &posts.task);
	reactor_post(reactor, &defers.task);
	reactor_free(reactor);
	assert_int_equal(posts.ran, STEPS);
	assert_int_equal(defers.ran, STEPS);
}

struct asker {
	struct reactor_task task;
	struct reactor *reactor;
	int finished, finished_before_deferred;
};

static void asker_finish(void *argument)
{
	struct asker *asker = argument;
	asker->finished++;
}

static void asker_ask_again(struct reactor_task *task)
{
	struct asker *asker = (struct asker *)task;
	asker->finished_before_deferred = asker->finished;
	reactor_finish_with(asker->reactor, asker_finish, asker);
}

static void asker_ask(struct reactor_task *task)
{
	struct asker *asker = (struct asker *)task;
	reactor_finish_with(asker->reactor, asker_finish, asker);
	reactor_finish_with(asker->reactor, asker_finish, asker);
	assert_int_equal(asker->finished, 0);
	task->run = asker_ask_again;
	reactor_defer(asker->reactor, task);
}

static void a_turn_is_finished_once_for_its_events_and_once_for_its_deferred_tasks(void **state)
{
	struct asker asker = {.task.run = asker_ask};
	assert_int_equal(reactor_new(&asker.reactor), ERR_OK);
	reactor_post(asker.reactor, &asker.task);
	reactor_free(asker.reactor);
	assert_int_equal(asker.finished_before_deferred, 1);
	assert_int_equal(asker.finished, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_is_left_at_the_end_is_done),
	    cmocka_unit_test(a_turn_is_finished_once_for_its_events_and_once_for_its_deferred_tasks),
	};
	return UNIT_RUN(tests);
}
