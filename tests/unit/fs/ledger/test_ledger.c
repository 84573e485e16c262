/* SPDX-License-Identifier: Apache-2.0 */
/* What a reader finds in the ledger, also if its writer was killed at any moment. */
#include "fs/ledger/ledger.h"

#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/ledger/layout.h"
#include "tests/unit/unit.h"

enum { KILLS = 100, UPDATES = 10000, LARGE_BYTES = 300000 };

static struct {
	struct ledger *ledger;
	int fd;
	struct arena arena;
} world;

static int setup(void **state)
{
	world.ledger = ledger_new();
	world.fd = ledger_share(world.ledger, BYTES_LITERAL("preamble"));
	arena_init(&world.arena);
	return 0;
}

static int teardown(void **state)
{
	ledger_free(world.ledger);
	arena_fini(&world.arena);
	return 0;
}

static struct bytes body(void)
{
	struct stat status;
	assert_int_equal(fstat(world.fd, &status), 0);
	size_t size = (size_t)status.st_size - LEDGER_PREAMBLE_BYTES;
	void *copy = arena_take(&world.arena, size);
	assert_int_equal(pread(world.fd, copy, size, LEDGER_PREAMBLE_BYTES), size);
	return bytes_of(copy, size);
}

static struct ledger_records records(void)
{
	struct ledger_records found;
	assert_int_equal(ledger_read(body(), &world.arena, &found), ERR_OK);
	return found;
}

static void assert_revisions(const char *expected)
{
	const struct ledger_records found = records();
	const char *text = "";
	for (size_t i = 0; i < found.count; i++)
		text = arena_format(&world.arena, "%s%d ", text, (int)found.list[i]->revision);
	assert_string_equal(text, expected);
}

static void put(struct ledger_entry *entry, int64_t revision)
{
	ledger_put(world.ledger, entry, LEDGER_RECORD(REVISION, .revision = revision));
}

static void defer(struct ledger_entry *entry, int64_t revision)
{
	ledger_put_deferred(world.ledger, entry, LEDGER_RECORD(REVISION, .revision = revision));
}

static void put_large(void)
{
	static uint8_t name[LARGE_BYTES];
	Ledger__Dentry dentry = {.base = PROTO_BASE(ledger__dentry), .name = {sizeof name, name}};
	ledger_put(world.ledger, &(struct ledger_entry){0}, LEDGER_RECORD(DENTRY, .dentry = &dentry));
}

static void records_keep_their_order_when_they_are_replaced(void **state)
{
	struct ledger_entry entries[3] = {0};
	for (int i = 0; i < 3; i++)
		put(&entries[i], i + 1);
	put(&entries[0], 4);
	assert_revisions("4 2 3 ");
	ledger_remove(world.ledger, &entries[1]);
	assert_revisions("4 3 ");
	put(&entries[1], 5);
	assert_revisions("4 3 5 ");
}

static void deferred_records_take_effect_when_the_last_transaction_ends(void **state)
{
	struct ledger_entry old = {0}, new = {0}, immediate = {0};
	defer(&old, 1);
	ledger_begin(world.ledger);
	ledger_begin(world.ledger);
	defer(&old, 2);
	defer(&old, 3);
	defer(&new, 4);
	put(&immediate, 5);
	ledger_end(world.ledger);
	assert_revisions("1 5 ");
	ledger_end(world.ledger);
	assert_revisions("3 4 5 ");
}

static void the_file_grows_with_its_records_and_not_with_their_updates(void **state)
{
	struct ledger_entry entry = {0};
	size_t size = body().size;
	for (int i = 0; i < UPDATES; i++) {
		ledger_begin(world.ledger);
		defer(&entry, i);
		ledger_end(world.ledger);
	}
	assert_int_equal(body().size, size);
	put_large();
	assert_int_equal(records().list[0]->revision, UPDATES - 1);
	assert_int_equal(records().list[1]->dentry->name.len, LARGE_BYTES);
}

static void a_ledger_that_cannot_grow_is_not_read(void **state)
{
	struct rlimit limit;
	struct ledger_records found;
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){LARGE_BYTES, limit.rlim_max}), 0);
	put_large();
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_int_equal(ledger_read(body(), &world.arena, &found), ERR_CORRUPT);
}

static void each_damaged_bit_of_a_record_is_noticed(void **state)
{
	struct ledger_records found;
	put(&(struct ledger_entry){0}, 1);
	struct bytes copy = body();
	uint8_t *slot = (uint8_t *)copy.data + sizeof(struct ledger_header);
	for (size_t bit = 0; bit < 8 * (sizeof(struct slot) + 2); bit++) {
		slot[bit / 8] ^= (uint8_t)(1 << bit % 8);
		assert_int_equal(ledger_read(copy, &world.arena, &found), ERR_CORRUPT);
		slot[bit / 8] ^= (uint8_t)(1 << bit % 8);
	}
}

static void write_until_killed(void)
{
	struct ledger_entry entries[3] = {0};
	for (int64_t revision = 1;; revision++) {
		ledger_begin(world.ledger);
		defer(&entries[0], revision);
		put(&entries[1], revision);
		defer(&entries[2], revision);
		ledger_end(world.ledger);
		if (revision == 1)
			raise(SIGSTOP);
	}
}

static void a_killed_writer_leaves_whole_transactions(void **state)
{
	for (int kills = 0; kills < KILLS; kills++) {
		pid_t writer = fork();
		assert_true(writer >= 0);
		if (writer == 0)
			write_until_killed();
		waitpid(writer, NULL, WUNTRACED);
		kill(writer, SIGCONT);
		poll(NULL, 0, 1);
		kill(writer, SIGKILL);
		waitpid(writer, NULL, 0);
		const struct ledger_records found = records();
		assert_int_equal(found.count, 3);
		assert_int_equal(found.list[0]->revision, found.list[2]->revision);
		assert_in_range(found.list[1]->revision - found.list[0]->revision, 0, 1);
		teardown(state);
		setup(state);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(records_keep_their_order_when_they_are_replaced, setup, teardown),
	    cmocka_unit_test_setup_teardown(deferred_records_take_effect_when_the_last_transaction_ends, setup,
	                                    teardown),
	    cmocka_unit_test_setup_teardown(the_file_grows_with_its_records_and_not_with_their_updates, setup,
	                                    teardown),
	    cmocka_unit_test_setup_teardown(a_ledger_that_cannot_grow_is_not_read, setup, teardown),
	    cmocka_unit_test_setup_teardown(each_damaged_bit_of_a_record_is_noticed, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_killed_writer_leaves_whole_transactions, setup, teardown),
	};
	return UNIT_RUN(tests);
}
