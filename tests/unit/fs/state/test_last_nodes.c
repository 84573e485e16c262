/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/last_nodes.h"

#include "tests/unit/unit.h"

enum { ME = 700, ANOTHER = ME + 1, RIVAL = ME + LAST_NODES_THREADS, DIRECTORY = 4096, FILE_IN_IT = 4097 };

static struct last_nodes last;

static int setup(void **state)
{
	last = LAST_NODES_INIT;
	return 0;
}

static int teardown(void **state)
{
	return 0;
}

static void a_thread_has_the_node_that_was_set_last(void **state)
{
	assert_false(last_nodes_is(&last, ME, DIRECTORY));
	last_nodes_set(&last, ME, DIRECTORY);
	assert_true(last_nodes_is(&last, ME, DIRECTORY));
	assert_false(last_nodes_is(&last, ANOTHER, DIRECTORY));
	last_nodes_set(&last, ME, FILE_IN_IT);
	assert_false(last_nodes_is(&last, ME, DIRECTORY));
}

static void node_0_forgets_the_node_of_the_thread(void **state)
{
	last_nodes_set(&last, ME, DIRECTORY);
	last_nodes_set(&last, ME, 0);
	assert_false(last_nodes_is(&last, ME, DIRECTORY));
}

static void of_two_threads_that_share_a_slot_one_is_forgotten(void **state)
{
	last_nodes_set(&last, ME, DIRECTORY);
	last_nodes_set(&last, RIVAL, DIRECTORY);
	assert_false(last_nodes_is(&last, ME, DIRECTORY));
	assert_true(last_nodes_is(&last, RIVAL, DIRECTORY));
}

static void thread_0_has_no_node(void **state)
{
	last_nodes_set(&last, 0, DIRECTORY);
	assert_false(last_nodes_is(&last, 0, DIRECTORY));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_thread_has_the_node_that_was_set_last),
	    CASE(node_0_forgets_the_node_of_the_thread),
	    CASE(of_two_threads_that_share_a_slot_one_is_forgotten),
	    CASE(thread_0_has_no_node),
	};
	return UNIT_RUN(tests);
}
