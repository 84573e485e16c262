/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/grants.h"

#include "base/buffer.h"
#include "base/limits.h"
#include "replica/reads/busy.h"
#include "tests/unit/store/fixture.h"

enum { TIMEOUT_MS = 1000, WAIT_MS = 1251, PAUSE_MS = 101, SLOW_MS = 11, NONCE = 77, REFUSED = 0, FAR_MS = 60 };

static struct grants *grants;
static struct fixture *fixture;
static uint64_t now_ms, last_index, asks;
static struct read_leases answer; /* the last one */
static struct read_lease granted;

static int setup(void **state)
{
	int failed = fixture_setup(state);
	fixture = *state;
	grants = grants_new(TIMEOUT_MS);
	assert_int_equal(fixture_put(fixture, "/nginx/conf", "v"), ERR_OK);
	assert_int_equal(fixture_put(fixture, "/registry/a", "v"), ERR_OK);
	now_ms = 5000;
	last_index = 10;
	asks = 0;
	return failed;
}

static int teardown(void **state)
{
	grants_free(grants);
	return fixture_teardown(state);
}

/* The index of the lease, or REFUSED. */
static uint64_t give(uint64_t member, struct read_leases request, struct read_lease lease)
{
	granted = lease;
	answer = request;
	answer.leases = &granted;
	answer.count = 1;
	grants_give(grants, &(struct grants_request){member, &answer, &fixture->arena}, last_index, now_ms);
	return answer.count != 0 ? granted.index : REFUSED;
}

static uint64_t ask_as(uint64_t member, struct read_lease_ask ask, const char *directory)
{
	return give(member, (struct read_leases){.ask = ask},
	            (struct read_lease){.directory = bytes_of_string(directory)});
}

static uint64_t ask_from(uint64_t member, uint64_t round_trip_ms, const char *directory, bool is_subtree)
{
	const struct read_lease_ask ask = {.nonce = NONCE, .number = ++asks, .round_trip_ms = round_trip_ms};
	return give(member, (struct read_leases){.ask = ask},
	            (struct read_lease){.directory = bytes_of_string(directory), .is_subtree = is_subtree});
}

static uint64_t ask(uint64_t member, const char *directory)
{
	return ask_as(member, (struct read_lease_ask){.nonce = NONCE, .number = ++asks}, directory);
}

static void give_back(uint64_t member, uint64_t nonce, uint64_t number)
{
	grants_returned(grants, member, &(struct read_lease_ask){.nonce = nonce, .number = number}, now_ms);
}

static void give_back_from(uint64_t member, uint64_t round_trip_ms)
{
	const struct read_lease_ask ask = {.nonce = NONCE, .number = asks, .round_trip_ms = round_trip_ms};
	grants_returned(grants, member, &ask, now_ms);
}

static bool admits_from(uint64_t proposer, struct read_lease_ask shown, struct kv_op op)
{
	AUTO_BUFFER struct buffer buffer;
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	assert_int_equal(kv_command_encode(&command, &buffer), ERR_OK);
	struct kv_view *view = kv_view_open(fixture->kv);
	const struct grants_command offered = {buffer_bytes(&buffer), last_index + 1, proposer, shown};
	bool admitted = grants_admit(grants, view, &offered, now_ms);
	kv_view_close(view);
	last_index += admitted;
	return admitted;
}

static bool admits_op(struct kv_op op)
{
	return admits_from(2, (struct read_lease_ask){0}, op);
}

static bool admits_save(uint64_t proposer, uint64_t nonce, uint64_t number)
{
	return admits_from(proposer, (struct read_lease_ask){.nonce = nonce, .number = number},
	                   (struct kv_op)PUT(.key = B("/nginx/conf")));
}

static bool admits(const char *key)
{
	return admits_op((struct kv_op)PUT(.key = bytes_of_string(key)));
}

static void a_put_waits_only_for_the_holders_of_its_directory(void **state)
{
	assert_int_equal(ask(2, "/"), 10);
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(3, "/"), 10);
	assert_true(admits("/registry/b"));
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_false(admits("/nginx/conf"));
	assert_int_equal(grants_next_recall(grants, now_ms), 2);
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_true(admits("/registry/c"));
	give_back(2, NONCE, asks);
	assert_int_equal(grants_ended(grants), 1);
	assert_true(admits("/nginx/conf"));
}

static void a_range_waits_for_the_directories_inside_it(void **state)
{
	assert_int_equal(ask(2, "/nginx/sites/"), 10);
	assert_true(admits_op((struct kv_op)DELETE(.range = {B("/a"), B("/nginx/sites/")})));
	assert_false(admits_op((struct kv_op)DELETE(.range = {B("/a"), B("/z")})));
}

static void a_delete_that_waits_does_not_make_other_puts_wait(void **state)
{
	assert_int_equal(ask(2, "/"), 10);
	assert_false(admits_op((struct kv_op)DELETE(.range = {B("/registry/a")})));
	assert_true(admits("/registry/b"));
}

static void a_holder_that_does_not_answer_is_waited_for_once(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_false(admits("/nginx/conf"));
	assert_int_equal(grants_next_recall(grants, now_ms), 2);
	assert_int_equal(grants_wake_ms(grants), now_ms + PAUSE_MS);
	now_ms += WAIT_MS - 1;
	assert_int_equal(grants_next_recall(grants, now_ms), 2);
	assert_int_equal(grants_wake_ms(grants), now_ms + 1);
	assert_int_equal(ask(2, "/other/"), REFUSED);
	assert_false(admits("/nginx/conf"));
	now_ms++;
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_int_equal(grants_ended(grants), 1);
	assert_int_equal(grants_wake_ms(grants), UINT64_MAX);
	assert_true(admits("/nginx/conf"));
}

static void a_slow_holder_gets_no_lease_for_a_while_even_after_a_restart(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(3, "/nginx/"), 10);
	assert_false(admits("/nginx/conf"));
	now_ms += SLOW_MS;
	give_back(2, NONCE, asks);
	now_ms++;
	give_back(3, NONCE, asks);
	assert_int_equal(ask(2, "/other/"), 10);
	now_ms += (SLOW_MS + 1) * (uint64_t)GRANTS_BAR - 1;
	assert_int_equal(ask_as(3, (struct read_lease_ask){.nonce = NONCE + 1, .number = 1}, "/other/"), REFUSED);
	now_ms++;
	assert_int_equal(ask(3, "/other/"), 10);
}

static void a_directory_that_is_written_often_gets_no_lease(void **state)
{
	assert_int_equal(ask(2, "/registry/"), 10);
	give_back_from(2, FAR_MS);
	assert_true(admits("/registry/b"));
	assert_true(admits("/registry/b"));
	for (int i = 0; i < 3; i++) {
		assert_true(admits("/registry/b"));
		now_ms += PAUSE_MS - 1;
		assert_int_equal(ask(3, "/registry/"), REFUSED);
	}
	now_ms++;
	assert_int_equal(ask(2, "/registry/"), 15);
}

static void after_a_single_change_there_are_leases_again_at_once(void **state)
{
	for (uint64_t index = 10; index < 13; index++, now_ms += PAUSE_MS) {
		assert_int_equal(ask(2, "/nginx/"), index);
		assert_false(admits("/nginx/conf"));
		assert_int_equal(ask(3, "/nginx/"), REFUSED);
		give_back(2, NONCE, asks);
		assert_true(admits("/nginx/conf"));
		assert_int_equal(ask(2, "/nginx/"), index + 1);
	}
}

static void after_a_lock_file_has_come_and_gone_there_are_leases_again_at_once(void **state)
{
	for (uint64_t index = 10; index < 12; index++) {
		assert_int_equal(ask(2, "/nginx/"), index);
		give_back(2, NONCE, asks);
		assert_true(admits("/nginx/lock"));
	}
	assert_int_equal(ask(2, "/nginx/"), 12);
}

static void a_save_that_its_proposer_shows_recalls_only_the_others(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(3, "/nginx/"), 10);
	assert_false(admits_save(2, NONCE, asks));
	assert_int_equal(grants_next_recall(grants, now_ms), 3);
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	give_back(3, NONCE, asks);
	assert_true(admits_save(2, NONCE, asks));
	assert_false(admits("/nginx/conf"));
}

static void a_late_save_recalls_the_newer_leases_of_its_proposer(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_false(admits_save(2, NONCE, asks - 1));
	assert_false(admits_save(2, NONCE - 1, asks));
}

static void only_the_one_member_that_saves_often_gets_leases(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	for (int i = 0; i < 2 * BUSY_CHANGES; i++)
		assert_true(admits_save(2, NONCE, asks));
	assert_int_equal(ask(3, "/nginx/"), REFUSED);
	assert_int_equal(ask(2, "/nginx/"), last_index);
	give_back(2, NONCE, asks);
	assert_true(admits_save(3, NONCE, asks));
	assert_int_equal(ask(2, "/nginx/"), REFUSED);
	assert_int_equal(ask(3, "/nginx/"), REFUSED);
}

static void the_index_of_a_lease_is_that_of_the_last_change_in_this_term(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_true(admits("/registry/b"));
	assert_int_equal(ask(3, "/nginx/"), 10);
	last_index = 20;
	grants_begin(grants, last_index);
	assert_int_equal(ask(3, "/nginx/"), 20);
}

static void only_the_start_that_got_a_lease_can_return_it(void **state)
{
	const struct read_lease_ask later = {.nonce = NONCE + 1, .number = 1};
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask_as(2, later, "/other/"), REFUSED);
	give_back(2, later.nonce, 5);
	give_back(3, NONCE, 5);
	assert_false(admits("/nginx/conf"));
	give_back(2, NONCE, asks);
	assert_int_equal(ask_as(2, later, "/other/"), 10);
}

static void late_messages_change_nothing(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(2, "/nginx/"), 10);
	give_back(2, NONCE, 1);
	assert_false(admits("/nginx/conf"));
	give_back(2, NONCE, 3);
	assert_int_equal(ask_as(2, (struct read_lease_ask){.nonce = NONCE, .number = 3}, "/other/"), REFUSED);
	assert_true(grants_recall_all(grants, now_ms));
}

static void all_leases_can_be_recalled(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(3, "/"), 10);
	assert_false(grants_recall_all(grants, now_ms));
	assert_int_equal(grants_next_recall(grants, now_ms), 2);
	assert_int_equal(grants_next_recall(grants, now_ms), 3);
	give_back(2, NONCE, asks);
	assert_false(grants_recall_all(grants, now_ms));
	give_back(3, NONCE, asks);
	assert_true(grants_recall_all(grants, now_ms));
}

static void what_is_no_directory_gets_no_lease(void **state)
{
	assert_int_equal(ask(2, ""), REFUSED);
	assert_int_equal(ask(2, "/nginx"), REFUSED);
	assert_int_equal(ask(2, arena_format(&fixture->arena, "%*s/", READ_LEASE_KEY_BYTES_MAX, "")), REFUSED);
	assert_false(grants_follow(grants));
}

static void directories_are_forgotten_but_never_while_they_have_a_lease(void **state)
{
	for (int i = 0; i < GRANTS_DIRECTORIES_MAX; i++)
		assert_int_equal(ask(2, arena_format(&fixture->arena, "/%05d/", i)), 10);
	now_ms += WAIT_MS - 1;
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_int_equal(ask(3, "/nginx/"), REFUSED);
	assert_false(admits("/00000/a"));
	now_ms += PAUSE_MS;
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_int_equal(ask(3, "/nginx/"), 10);
	now_ms += (uint64_t)GRANTS_FOLLOW_TIMEOUTS * TIMEOUT_MS + 1;
	assert_int_equal(grants_next_recall(grants, now_ms), 0);
	assert_false(grants_follow(grants));
}

static void a_distant_holder_is_barred_only_for_the_time_beyond_its_round_trip(void **state)
{
	static const struct {
		uint64_t claims_ms, takes_ms, barred_ms;
	} rows[] = {{FAR_MS, FAR_MS + SLOW_MS, 0}, {FAR_MS, FAR_MS + 15, 300}, {UINT64_MAX, 115, 300}};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++, now_ms += TIMEOUT_MS) {
		assert_int_equal(ask_from(2, 0, "/nginx/", false), last_index);
		assert_false(admits("/nginx/conf"));
		now_ms += rows[i].takes_ms;
		give_back_from(2, rows[i].claims_ms);
		assert_true(admits("/nginx/conf"));
		if (rows[i].barred_ms != 0) {
			now_ms += rows[i].barred_ms - 1;
			assert_int_equal(ask(2, "/other/"), REFUSED);
			assert_true(answer.is_withheld);
			now_ms++;
		}
		assert_int_not_equal(ask(2, "/other/"), REFUSED);
	}
}

static void a_directory_is_busy_only_if_recalls_and_commits_take_much_of_the_time(void **state)
{
	assert_int_equal(ask_from(2, 2, "/nginx/", false), 10);
	for (int i = 0; i < 2 * BUSY_CHANGES; i++, now_ms += 50) {
		give_back_from(2, 2);
		assert_true(admits("/nginx/conf"));
		grants_applied(grants, last_index, now_ms);
		assert_int_equal(ask_from(2, 2, "/nginx/", false), last_index);
		assert_int_equal(answer.excluded_count, 0);
	}
	give_back_from(2, 2);
	for (int i = 0; i < 2 * BUSY_CHANGES; i++) {
		assert_true(admits("/nginx/conf"));
		now_ms += 50;
		grants_applied(grants, last_index, now_ms);
	}
	assert_int_not_equal(ask_from(2, 2, "/nginx/", false), REFUSED);
	assert_int_equal(answer.excluded_count, 1);
}

/* Member 2 ends up with a lease on /nginx/ that excludes conf. */
static void make_conf_busy(void)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	give_back_from(2, FAR_MS);
	for (int i = 0; i < 2 * BUSY_CHANGES; i++, now_ms += FAR_MS)
		assert_true(admits("/nginx/conf"));
	assert_int_equal(ask_from(2, FAR_MS, "/nginx/", false), 10 + BUSY_CHANGES);
	assert_int_equal(answer.excluded_count, 1);
	assert_true(bytes_equal(answer.excluded[0], B("/nginx/conf")));
}

static void a_busy_file_is_overwritten_without_a_recall(void **state)
{
	make_conf_busy();
	assert_true(admits("/nginx/conf"));
	assert_false(admits("/nginx/other"));
	assert_false(admits_op((struct kv_op)PUT(.key = B("/nginx/conf"), .id = KV_ID_OWN | 1)));
	assert_false(admits_op((struct kv_op)DELETE(.range = {B("/nginx/conf")})));
}

static void a_file_that_has_become_quiet_is_covered_again(void **state)
{
	make_conf_busy();
	now_ms += TIMEOUT_MS;
	assert_int_equal(ask_from(2, FAR_MS, "/nginx/", false), last_index);
	assert_int_equal(answer.excluded_count, 0);
	assert_false(admits("/nginx/conf"));
}

static void only_a_quiet_subtree_gets_a_lease_which_any_change_in_it_recalls(void **state)
{
	assert_int_equal(fixture_put(fixture, "/nginx/sites/a", "v"), ERR_OK);
	assert_int_equal(ask_from(2, FAR_MS, "/nginx/", true), 10);
	assert_true(granted.is_subtree);
	assert_true(admits("/registry/b"));
	assert_false(admits("/nginx/sites/a"));
	give_back_from(2, FAR_MS);
	assert_true(admits("/nginx/sites/a"));
	assert_int_equal(ask_from(2, FAR_MS, "/nginx/", true), 10);
	assert_false(granted.is_subtree);
	assert_true(admits("/nginx/sites/a"));
	now_ms += (uint64_t)GRANTS_SUBTREE_TIMEOUTS * TIMEOUT_MS;
	assert_int_equal(ask_from(2, FAR_MS, "/nginx/", true), last_index);
	assert_true(granted.is_subtree);
}

static void a_save_that_has_waited_spares_its_proposer_although_that_has_renewed_other_leases(void **state)
{
	assert_int_equal(ask(2, "/nginx/"), 10);
	assert_int_equal(ask(3, "/nginx/"), 10);
	uint64_t shown = asks;
	assert_false(admits_save(2, NONCE, shown));
	assert_int_equal(ask(2, "/other/"), 10);
	give_back(3, NONCE, asks);
	assert_true(admits_save(2, NONCE, shown));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_put_waits_only_for_the_holders_of_its_directory),
	    TEST(a_range_waits_for_the_directories_inside_it),
	    TEST(a_delete_that_waits_does_not_make_other_puts_wait),
	    TEST(a_holder_that_does_not_answer_is_waited_for_once),
	    TEST(a_slow_holder_gets_no_lease_for_a_while_even_after_a_restart),
	    TEST(a_directory_that_is_written_often_gets_no_lease),
	    TEST(after_a_single_change_there_are_leases_again_at_once),
	    TEST(after_a_lock_file_has_come_and_gone_there_are_leases_again_at_once),
	    TEST(a_save_that_its_proposer_shows_recalls_only_the_others),
	    TEST(a_late_save_recalls_the_newer_leases_of_its_proposer),
	    TEST(only_the_one_member_that_saves_often_gets_leases),
	    TEST(the_index_of_a_lease_is_that_of_the_last_change_in_this_term),
	    TEST(only_the_start_that_got_a_lease_can_return_it),
	    TEST(late_messages_change_nothing),
	    TEST(all_leases_can_be_recalled),
	    TEST(what_is_no_directory_gets_no_lease),
	    TEST(directories_are_forgotten_but_never_while_they_have_a_lease),
	    TEST(a_distant_holder_is_barred_only_for_the_time_beyond_its_round_trip),
	    TEST(a_directory_is_busy_only_if_recalls_and_commits_take_much_of_the_time),
	    TEST(a_busy_file_is_overwritten_without_a_recall),
	    TEST(a_file_that_has_become_quiet_is_covered_again),
	    TEST(only_a_quiet_subtree_gets_a_lease_which_any_change_in_it_recalls),
	    TEST(a_save_that_has_waited_spares_its_proposer_although_that_has_renewed_other_leases),
	};
	return UNIT_RUN(tests);
}
