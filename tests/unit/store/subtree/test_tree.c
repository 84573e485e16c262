/* SPDX-License-Identifier: Apache-2.0 */
/* Applies plans of many files to a store, and tests their guards. */
#include "tests/unit/store/subtree/tree_world.h"

/* ---- restore ---- */

static void what_was_removed_returns_and_what_was_added_goes(void **state)
{
	struct world *world = *state;
	file(world, "/d/changed", "1");
	file(world, "/d/gone", "2");
	file(world, "/d/same", "3");
	int64_t then = file(world, "/outside", "4");
	file(world, "/d/changed", "5");
	removes(world, "/d/gone");
	file(world, "/d/late", "6");
	file(world, "/d/new/deep/x", "7");
	file(world, "/d/new/y", "8");
	file(world, "/outside", "9");
	uint64_t id = record_at(world, "/d/changed").id;
	restores(world, "/d", then, "*/d/changed +/d/gone -/d/late -/d/new/ ");
	assert_true(applied(world));
	store_is(world, "/d/changed=1 /d/gone=2 /d/same=3 /outside=9 ");
	assert_true(record_at(world, "/d/changed").id == id);
	restores(world, "/d", then, "");
	assert_int_equal(world->plan.op_count, 0);
}

static void modes_and_owners_return_and_the_change_is_of_now(void **state)
{
	struct world *world = *state;
	makes(world, "/d/", S_IFDIR | 0700, "");
	int64_t then = makes(world, "/d/f", S_IFREG | 0600, "1");
	makes(world, "/d/", S_IFDIR | 0755, "");
	makes(world, "/d/f", S_IFREG | 0644, "1");
	restores(world, "/d", then, "%/d/ %/d/f ");
	assert_true(applied(world));
	assert_int_equal(attr_at(world, "/d/").mode, S_IFDIR | 0700);
	assert_int_equal(attr_at(world, "/d/f").mode, S_IFREG | 0600);
	assert_int_equal(attr_at(world, "/d/f").ctime_ns, 99);
	assert_int_equal(attr_at(world, "/d/f").mtime_ns, 0);
}

static void what_a_client_had_put_is_without_attr_again(void **state)
{
	struct world *world = *state;
	int64_t then = client(world, "/c/k", "1");
	makes(world, "/c/", S_IFDIR | 0700, "");
	makes(world, "/c/k", S_IFREG | 0600, "2");
	restores(world, "/c", then, "%/c/ */c/k ");
	assert_true(applied(world));
	assert_int_equal(record_at(world, "/c/k").attr.size, 0);
	assert_int_equal(attr_at(world, "/c/").mode, ATTR_MODE_DIRECTORY);
}

static void another_type_is_another_object(void **state)
{
	struct world *world = *state;
	makes(world, "/l", S_IFLNK | 0777, "a");
	int64_t then = file(world, "/f", "1");
	uint64_t link = record_at(world, "/l").id, plain = record_at(world, "/f").id;
	makes(world, "/l", S_IFLNK | 0777, "b");
	makes(world, "/f", S_IFIFO | 0644, "1");
	restores(world, "", then, "*/f */l ");
	assert_true(applied(world));
	assert_true(record_at(world, "/l").id != link);
	assert_true(record_at(world, "/f").id != plain);
	assert_true(record_at(world, "/l").id != record_at(world, "/f").id);
}

static void a_directory_that_is_emptied_by_it_stays(void **state)
{
	struct world *world = *state;
	int64_t then = file(world, "/other", "1");
	client(world, "/d/only", "1");
	restores(world, "/d/only", then, "-/d/only ");
	assert_true(applied(world));
	store_is(world, "/d/= /other=1 ");
	client(world, "/e/one", "1");
	client(world, "/e/two", "2");
	restores(world, "/e/one", then, "-/e/one ");
	assert_true(applied(world));
	store_is(world, "/d/= /e/two=2 /other=1 ");
}

static void directories_above_come_back_as_closed_as_they_were(void **state)
{
	struct world *world = *state;
	makes(world, "/a/", S_IFDIR | 0700, "");
	int64_t then = file(world, "/a/b/c", "1");
	removes_below(world, "/a/");
	restores(world, "/a/b/c", then, "+/a/ +/a/b/c ");
	assert_true(applied(world));
	assert_int_equal(attr_at(world, "/a/").mode, S_IFDIR | 0700);
	removes_below(world, "/a/");
	file(world, "/a", "in the way");
	assert_int_equal(tree_restore(planning(world, "/a/b/c"), then), ERR_CONFLICT);
	assert_int_equal(tree_restore(planning(world, "/x"), then), ERR_NOT_FOUND);
	assert_int_equal(tree_restore(planning(world, "/a"), then + 100), ERR_FUTURE);
}

static int64_t leases(struct world *world, const char *key, int64_t lease)
{
	struct kv_command grant = {.kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {.id = lease, .ttl_s = 1000}};
	kv_result_free(solo_apply_remote(world->replica, &grant));
	return does(world, (struct kv_op){.kind = KV_PUT,
	                                  .put = {.key = bytes_of_string(key), .lease = lease, .keep_attr = true}});
}

static void what_hangs_on_a_lease_is_left_alone(void **state)
{
	struct world *world = *state;
	file(world, "/d/f", "1");
	leases(world, "/d/dead", 7);
	file(world, "/d/held", "plain");
	int64_t then = leases(world, "/d/same", 8);
	struct kv_command revoke = {.kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke.id = 7};
	kv_result_free(solo_apply_remote(world->replica, &revoke));
	leases(world, "/d/new/lock", 9);
	leases(world, "/d/held", 10);
	file(world, "/d/new/x", "2");
	file(world, "/d/f", "2");
	restores(world, "/d", then, "*/d/f -/d/new/x ");
	assert_true(applied(world));
	store_is(world, "/d/f=1 /d/held= /d/new/lock= /d/same= ");
	struct tree_apply nothing = {.remove = true};
	assert_int_equal(tree_apply(planning(world, "/d"), &nothing), ERR_OK);
	planned_is(world, "-/d/f ");
}

/* Each of these changes happens between the plan and its transaction. */
static void who_was_first_is_noticed(void **state)
{
	struct world *world = *state;
	file(world, "/d/changed", "1");
	file(world, "/d/gone", "2");
	int64_t then = file(world, "/d/gone2/x", "3");
	struct {
		int64_t (*does)(struct world *world, const char *key, const char *value);
		const char *key;
		bool disturbs;
	} firsts[] = {
	    {file, "/d/changed", true},    {file, "/d/gone", true},     {file, "/d/gone2", true},
	    {file, "/d/gone2/y", true},    {file, "/d/late", true},     {file, "/d/new/z", true},
	    {client, "/d/gone/sub", true}, {file, "/elsewhere", false}, {file, "/d/quite_other", false},
	};
	for (size_t at = 0; at < sizeof firsts / sizeof *firsts; at++) {
		removes_below(world, "/d/");
		file(world, "/d/changed", "5");
		file(world, "/d/late", "6");
		file(world, "/d/new/x", "7");
		restores(world, "/d", then, "*/d/changed +/d/gone +/d/gone2/x -/d/late -/d/new/ ");
		firsts[at].does(world, firsts[at].key, "first");
		assert_int_equal(applied(world), !firsts[at].disturbs);
	}
}

/* ---- apply ---- */

static const struct tree_want wants[] = {
    {.key = BYTES_LITERAL("/p/q/"), .mode = S_IFDIR | 0711, .value = BYTES_NONE},
    {.key = BYTES_LITERAL("/p/q/a"), .mode = S_IFREG | 0600, .value = BYTES_LITERAL("A")},
    {.key = BYTES_LITERAL("/p/q/d/"), .mode = S_IFDIR | 0750, .value = BYTES_NONE},
    {.key = BYTES_LITERAL("/p/q/d/l"), .mode = S_IFLNK | 0777, .value = BYTES_LITERAL("../a")},
};

static const struct tree_apply asked = {.wants = wants, .count = 4, .uid = 7, .gid = 8};

static void what_is_new_belongs_to_who_applies(void **state)
{
	struct world *world = *state;
	applies(world, "/p/q", asked, "+/p/ +/p/q/ +/p/q/a +/p/q/d/ +/p/q/d/l ");
	assert_true(applied(world));
	store_is(world, "/p/= /p/q/= /p/q/a=A /p/q/d/= /p/q/d/l=../a ");
	assert_int_equal(attr_at(world, "/p/q/").mode, S_IFDIR | 0711);
	assert_int_equal(attr_at(world, "/p/q/a").uid, 7);
	assert_int_equal(attr_at(world, "/p/q/a").mtime_ns, 99);
	applies(world, "/p/q", asked, "");
}

static void what_is_there_keeps_its_owner_and_the_top_its_mode(void **state)
{
	struct world *world = *state;
	makes(world, "/p/q/", S_IFDIR | 0755, "");
	makes(world, "/p/q/a", S_IFREG | 0644, "old");
	file(world, "/p/q/extra", "x");
	applies(world, "/p/q", asked, "*/p/q/a +/p/q/d/ +/p/q/d/l ");
	assert_true(applied(world));
	assert_int_equal(attr_at(world, "/p/q/a").uid, 5);
	assert_int_equal(attr_at(world, "/p/q/a").mode, S_IFREG | 0600);
	assert_int_equal(attr_at(world, "/p/q/").mode, S_IFDIR | 0755);
	struct tree_apply removing = asked;
	removing.remove = true;
	applies(world, "/p/q", removing, "-/p/q/extra ");
}

static void a_set_group_directory_gives_its_group(void **state)
{
	struct world *world = *state;
	makes(world, "/p/", S_IFDIR | S_ISGID | 0775, "");
	applies(world, "/p/q", asked, "+/p/q/ +/p/q/a +/p/q/d/ +/p/q/d/l ");
	assert_true(applied(world));
	static const char *const keys[] = {"/p/q/", "/p/q/a", "/p/q/d/", "/p/q/d/l"};
	static const uint32_t modes[] = {S_IFDIR | S_ISGID | 0711, S_IFREG | 0600, S_IFDIR | S_ISGID | 0750,
	                                 S_IFLNK | 0777};
	for (size_t at = 0; at < sizeof keys / sizeof *keys; at++) {
		struct attr attr = attr_at(world, keys[at]);
		assert_int_equal(attr.uid, 7);
		assert_int_equal(attr.gid, 6);
		assert_int_equal(attr.mode, modes[at]);
	}
	applies(world, "/p/q", asked, "");
	struct tree_want above = {.key = BYTES_LITERAL("/p/new/x/file"), .mode = S_IFREG | 0600, .value = BYTES_NONE};
	applies(world, "/p/new/x/file", (struct tree_apply){.wants = &above, .count = 1, .uid = 7, .gid = 8},
	        "+/p/new/ +/p/new/x/ +/p/new/x/file ");
	assert_true(applied(world));
	assert_int_equal(attr_at(world, "/p/new/x/").mode, S_IFDIR | S_ISGID | 0755);
	assert_int_equal(attr_at(world, "/p/new/x/file").gid, 6);
}

static void what_is_in_the_way_is_refused_unless_it_may_go(void **state)
{
	struct world *world = *state;
	file(world, "/p/q/a/sub", "x");
	assert_int_equal(tree_apply(planning(world, "/p/q"), &asked), ERR_CONFLICT);
	struct tree_apply removing = asked;
	removing.remove = true;
	applies(world, "/p/q", removing, "+/p/q/a -/p/q/a/ +/p/q/d/ +/p/q/d/l ");
	assert_true(applied(world));
	removes_below(world, "/p/");
	file(world, "/p", "x");
	assert_int_equal(tree_apply(planning(world, "/p/q"), &removing), ERR_CONFLICT);
}

/* For a client that has applied the directory before, and applies another change to it. */
static void directories_that_have_gone_can_be_left_out(void **state)
{
	struct world *world = *state;
	struct tree_apply again = asked;
	again.existing = true;
	makes(world, "/p/q/", S_IFDIR | 0755, "");
	applies(world, "/p/q", again, "+/p/q/a +/p/q/d/l ");
	again.count = 1;
	removes(world, "/p/q/");
	applies(world, "/p/q", again, "");
}

static void names_of_one_file_become_files_of_their_own(void **state)
{
	struct world *world = *state;
	file(world, "/d/a", "1");
	int64_t then = file(world, "/d/b", "2");
	removes(world, "/d/b");
	does(world, (struct kv_op){.kind = KV_LINK, .link = {BYTES_LITERAL("/d/a"), BYTES_LITERAL("/d/b")}});
	does(world, (struct kv_op){.kind = KV_LINK, .link = {BYTES_LITERAL("/d/a"), BYTES_LITERAL("/outside")}});
	file(world, "/d/b", "3");
	restores(world, "/d", then, "*/d/a */d/b ");
	assert_true(applied(world));
	store_is(world, "/d/a=1 /d/b=2 /outside=3 ");
	assert_true(record_at(world, "/d/a").id != record_at(world, "/d/b").id);
}

static void more_than_a_transaction_holds_is_refused(void **state)
{
	struct world *world = *state;
	size_t count = TREE_OPS_MAX + 1;
	struct tree_want *many = arena_zero(&world->arena, count, sizeof *many);
	for (size_t at = 0; at < count; at++)
		many[at] = (struct tree_want){.key = bytes_of_string(arena_format(&world->arena, "/m/%05zu", at)),
		                              .mode = S_IFREG | 0644};
	struct tree_apply too_many = {.wants = many, .count = count};
	assert_int_equal(tree_apply(planning(world, "/m"), &too_many), ERR_LIMIT);
	assert_non_null(strstr(world->plan.why, "for one revision"));
	uint8_t *large = arena_zero(&world->arena, TREE_BYTES_MAX, 1);
	many[0].value = many[1].value = bytes_of(large, TREE_BYTES_MAX / 2);
	too_many.count = 2;
	assert_int_equal(tree_apply(planning(world, "/m"), &too_many), ERR_TOO_LARGE);
}

/* ---- parts ---- */

/* Applies all parts, each as large as it can be. Returns their number. */
static size_t applied_in_parts(struct world *world, const char *path, struct tree_apply whole, size_t files_at_once)
{
	const struct tree_want *files = whole.wants;
	size_t count = whole.count, parts = 0;
	struct tree_part part = {.is_full = true};
	while (count != 0 || part.is_full) {
		whole.wants = files;
		whole.count = count < files_at_once ? count : files_at_once;
		part = (struct tree_part){.after = part.done, .is_last = whole.count == count, .seen = part.seen};
		whole.part = &part;
		assert_int_equal(tree_apply(planning(world, path), &whole), ERR_OK);
		assert_true(part.taken != 0 || part.is_full || count == 0);
		if (world->plan.op_count != 0)
			assert_true(applied(world));
		parts += world->plan.op_count != 0;
		files += part.taken;
		count -= part.taken;
	}
	return parts;
}

static void a_large_tree_is_divided_where_a_transaction_is_full(void **state)
{
	struct world *world = *state;
	size_t count = TREE_OPS_MAX + 1;
	struct attr attr = {0};
	struct tree_want *many = arena_zero(&world->arena, count, sizeof *many);
	for (size_t at = 0; at < count; at++)
		many[at] = (struct tree_want){.key = bytes_of_string(arena_format(&world->arena, "/m/%05zu", at)),
		                              .mode = S_IFREG | 0644,
		                              .attr = &attr};
	struct tree_apply whole = {.wants = many, .count = count};
	assert_int_equal(applied_in_parts(world, "/m", whole, count), 2);
	assert_int_equal(applied_in_parts(world, "/m", whole, count), 0);
	whole.count = 2;
	many[0].value = many[1].value = bytes_of(arena_zero(&world->arena, TREE_BYTES_MAX, 1), TREE_BYTES_MAX / 2);
	assert_int_equal(applied_in_parts(world, "/m", whole, count), 2);
	many[0].value = bytes_of(many[0].value.data, LIMIT_VALUE_BYTES);
	assert_int_equal(applied_in_parts(world, "/m", whole, count), 1);
}

static void each_part_removes_only_what_no_part_wants(void **state)
{
	struct world *world = *state;
	static const char *const keys[] = {"/p/", "/p/b", "/p/b-", "/p/d/", "/p/d/b", "/p/d/c", "/p/f/", "/p/f/x"};
	enum { COUNT = sizeof keys / sizeof *keys };
	struct attr attr = {0};
	struct tree_want files[COUNT];
	for (size_t at = 0; at < COUNT; at++)
		files[at] = (struct tree_want){.key = bytes_of_string(keys[at]),
		                               .mode = tree_is_directory(bytes_of_string(keys[at])) ? S_IFDIR | 0755
		                                                                                    : S_IFREG | 0644,
		                               .attr = &attr};
	files[1].is_left = true;
	struct tree_apply whole = {.wants = files, .count = COUNT, .remove = true};
	for (size_t files_at_once = 1; files_at_once <= COUNT; files_at_once++) {
		static const char *const others[] = {"/p/a",   "/p/b",     "/p/c/x",   "/p/d/a", "/p/d/bb", "/p/d/z",
		                                     "/p/e/x", "/p/e/y/z", "/p/f/x/y", "/p/z",   "/q"};
		for (size_t at = 0; at < sizeof others / sizeof *others; at++)
			file(world, others[at], "o");
		applied_in_parts(world, "/p", whole, files_at_once);
		store_is(world, "/p/b=o /p/b-= /p/d/b= /p/d/c= /p/f/x= /q=o ");
	}
}

static void a_key_of_a_client_comes_back_without_attributes(void **state)
{
	struct world *world = *state;
	struct attr attr = {.mtime_ns = 7};
	const struct tree_want key = {.key = BYTES_LITERAL("/p/k"),
	                              .mode = S_IFREG | 0644,
	                              .value = BYTES_LITERAL("v"),
	                              .attr = &attr,
	                              .is_bare = true,
	                              .is_open = true};
	struct tree_part part = {.is_last = true};
	struct tree_apply whole = {.wants = &key, .count = 1, .part = &part};
	client(world, "/p/k", "v");
	assert_int_equal(tree_apply(planning(world, "/p"), &whole), ERR_OK);
	planned_is(world, "");
	file(world, "/p/k", "other");
	assert_int_equal(tree_apply(planning(world, "/p"), &whole), ERR_OK);
	assert_true(applied(world));
	struct kv_record record = record_at(world, "/p/k");
	assert_true(record.attr.size == 0 && record.is_open);
}

static void what_came_after_the_question_is_not_removed(void **state)
{
	struct world *world = *state;
	file(world, "/p/old/x", "1");
	file(world, "/p/shown", "1");
	struct tree_part part = {.is_last = true, .seen = file(world, "/p/old/y", "1")};
	struct tree_apply whole = {.remove = true, .part = &part};
	file(world, "/p/old/new", "2");
	assert_int_equal(tree_apply(planning(world, "/p"), &whole), ERR_OK);
	assert_true(applied(world));
	store_is(world, "/p/old/new=2 ");
}

static bool is_unwanted(void *argument)
{
	size_t *looks = argument;
	return ++*looks == 3;
}

/* A node that stops does not wait until a large directory is read. */
static void a_large_directory_is_read_whole_or_given_up(void **state)
{
	struct world *world = *state;
	enum { FILES = 2500 };
	struct kv_op *ops = arena_zero(&world->arena, FILES, sizeof *ops);
	for (size_t at = 0; at < FILES; at++)
		ops[at] = (struct kv_op){.kind = KV_PUT,
		                         .put.key = bytes_of_string(arena_format(&world->arena, "/l/%05zu", at))};
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = ops, .success_count = FILES}};
	kv_result_free(solo_apply_remote(world->replica, &command));
	int64_t revision = removes_below(world, "/l/") - 1;
	assert_int_equal(tree_restore(planning(world, "/l"), revision), ERR_OK);
	assert_int_equal(world->plan.change_count, FILES);
	size_t looks = 0;
	struct tree_plan *plan = planning(world, "/l");
	plan->give_up = is_unwanted;
	plan->argument = &looks;
	assert_int_equal(tree_restore(plan, revision), ERR_CANCELED);
	assert_int_equal(looks, 3);
}

static void a_point_of_the_history_is_a_revision(void **state)
{
	struct world *world = *state;
	int64_t revision = 0, then = file(world, "/a", "1");
	file(world, "/a", "2");
	struct kv_view *view = planning(world, "/a")->view;
	assert_int_equal(tree_when(view, arena_format(&world->arena, "%d", (int)then), 0, &revision), ERR_OK);
	assert_int_equal(revision, then);
	assert_int_equal(tree_when(view, "2100-01-01", 0, &revision), ERR_OK);
	assert_int_equal(revision, then + 1);
	assert_int_equal(tree_when(view, "1000000", 0, &revision), ERR_FUTURE);
	assert_int_equal(tree_when(view, "soon", 0, &revision), ERR_INVALID);
	struct kv_command compact = {.kind = KV_COMMAND_COMPACT, .compact.revision = then + 1};
	kv_result_free(solo_apply_remote(world->replica, &compact));
	view = planning(world, "/a")->view;
	assert_int_equal(tree_when(view, arena_format(&world->arena, "%d", (int)then), 0, &revision), ERR_COMPACTED);
	assert_int_equal(tree_when(view, "1971-01-01", INT64_MAX / 2, &revision), ERR_COMPACTED);
}

/* ---- one key ---- */

static void refuses_put(struct world *world, const char *key, bool has_content, const char *why)
{
	struct tree_plan *plan = planning(world, "");
	enum err err = tree_check_put(plan, bytes_of_string(key), has_content);
	if (err == ERR_OK || !plan->why || !strstr(plan->why, why))
		fail_msg("%s: %s: %s", key, err_name(err), plan->why ? plan->why : "no reason");
}

static void a_put_that_would_hide_files_is_refused(void **state)
{
	struct world *world = *state;
	file(world, "/motd", "x");
	file(world, "/full/a", "x");
	makes(world, "/link", S_IFLNK | 0777, "motd");
	makes(world, "/pipe", S_IFIFO | 0644, "");
	refuses_put(world, "/motd/", false, "/motd is a file");
	refuses_put(world, "/motd/b/c", true, "/motd is a file");
	refuses_put(world, "/link/b", true, "/link is a symbolic link");
	refuses_put(world, "/full", true, "/full is a directory");
	refuses_put(world, "/full/", true, "/full/ names a directory");
	refuses_put(world, "/link", true, "/link is a symbolic link");
	refuses_put(world, "/pipe", true, "/pipe is a special file");
}

static void a_put_that_hides_nothing_is_guarded_against_who_comes_between(void **state)
{
	struct world *world = *state;
	static const char *const keys[] = {"/new",   "/deep/below/new", "/full/b", "/full/",
	                                   "/made/", "/registry/x",     "no/file"};
	file(world, "/full/a", "x");
	client(world, "/registry/x", "both a value");
	client(world, "/registry/x/y", "and a prefix");
	for (size_t at = 0; at < sizeof keys / sizeof *keys; at++) {
		assert_int_equal(tree_check_put(planning(world, ""), bytes_of_string(keys[at]), at < 3), ERR_OK);
		assert_true(applied(world));
	}
	assert_int_equal(tree_check_put(planning(world, ""), bytes_of_string("/deep/below/new"), true), ERR_OK);
	file(world, "/deep", "x");
	assert_false(applied(world));
	assert_int_equal(tree_check_put(planning(world, ""), bytes_of_string("/new"), true), ERR_OK);
	file(world, "/new/below", "x");
	assert_false(applied(world));
}

static void a_directory_with_files_keeps_its_owner_and_mode(void **state)
{
	struct world *world = *state;
	makes(world, "/private/", S_IFDIR | 0700, "");
	assert_int_equal(tree_check_delete(planning(world, ""), bytes_of_string("/private/")), ERR_OK);
	file(world, "/private/a", "x");
	assert_false(applied(world));
	assert_int_equal(tree_check_delete(planning(world, ""), bytes_of_string("/private/")), ERR_CONFLICT);
	assert_non_null(strstr(world->plan.why, "--recursive"));
	assert_int_equal(tree_check_delete(planning(world, ""), bytes_of_string("/private/a")), ERR_OK);
	assert_int_equal(tree_check_delete(planning(world, ""), bytes_of_string("/never/")), ERR_OK);
}

/* ---- amend ---- */

/* The files of makes() belong to user 5. */
static const struct caller visitor = {.kind = CALLER_PROGRAM, .uid = 7, .gid = 7};

static enum err amends(struct world *world, struct tree_amend request)
{
	struct tree_plan *plan = planning(world, "/d");
	request.user = &visitor;
	if (request.base_revision == 0)
		request.base_revision = kv_view_revision(plan->view);
	return tree_amend(plan, &request);
}

static void a_user_cannot_forge_a_file(void **state)
{
	static const struct attr own = {.uid = 7, .gid = 7}, theirs = {.uid = 5, .gid = 6},
	                         grouped = {.uid = 7, .gid = 6};
	struct world *world = *state;
	makes(world, "/d/", S_IFDIR | 0777, "");
	makes(world, "/d/f", S_IFREG | 04755, "x");
	const struct bytes from = BYTES_LITERAL("/d/f"), key = BYTES_LITERAL("/d/new"), value = BYTES_LITERAL("x");
	const struct {
		struct tree_want want;
		enum err err;
	} cases[] = {
	    {{key, S_IFREG | 0644, value, .attr = &own}, ERR_OK},
	    {{key, S_IFREG | 0644, value, .attr = &theirs}, ERR_PERMISSION},
	    {{key, S_IFREG | 0644, value, .attr = &grouped}, ERR_PERMISSION},
	    {{key, S_IFBLK | 0644, BYTES_NONE, .attr = &own}, ERR_PERMISSION},
	    {{key, S_IFREG | 0644, value, .attr = &own, .link_to = from}, ERR_PERMISSION},
	    {{key, S_IFREG | 04755, value, .attr = &theirs, .moved_from = from}, ERR_INVALID},
	    {{from, S_IFREG | 04755, value, .attr = &own, .is_in_place = true}, ERR_PERMISSION},
	    {{BYTES_LITERAL("/d/f/"), S_IFDIR | 0755, BYTES_NONE, .attr = &own}, ERR_CONFLICT},
	    {{BYTES_LITERAL("/d/no/parent"), S_IFREG | 0644, value, .attr = &own}, ERR_CONFLICT},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++)
		if (amends(world, (struct tree_amend){.wants = &cases[at].want, .count = 1}) != cases[at].err)
			fail_msg("case %zu", at);
	const struct tree_want twice[] = {
	    {BYTES_LITERAL("/d/g"), S_IFREG | 04755, value, .attr = &theirs, .moved_from = from},
	    {key, S_IFREG | 04755, value, .attr = &theirs, .moved_from = from}};
	assert_int_equal(amends(world, (struct tree_amend){twice, 1, &from, .removed_count = 1}), ERR_OK);
	assert_int_equal(amends(world, (struct tree_amend){twice, 2, &from, .removed_count = 1}), ERR_INVALID);
}

static void a_chmod_between_check_and_change_fails_a_guard(void **state)
{
	struct world *world = *state;
	const struct tree_want want = {BYTES_LITERAL("/d/e/new"), S_IFREG | 0644,
	                               .attr = &(struct attr){.uid = 7, .gid = 7}};
	makes(world, "/d/", S_IFDIR | 0755, "");
	makes(world, "/d/e/", S_IFDIR | 0777, "");
	assert_int_equal(amends(world, (struct tree_amend){.wants = &want, .count = 1}), ERR_OK);
	makes(world, "/d/", S_IFDIR | 0700, "");
	assert_false(applied(world));
	assert_int_equal(amends(world, (struct tree_amend){.wants = &want, .count = 1}), ERR_PERMISSION);
}

static void a_conflict_tells_no_name_in_a_closed_directory(void **state)
{
	struct world *world = *state;
	const struct tree_want want = {BYTES_LITERAL("/d/new"), S_IFREG | 0644,
	                               .attr = &(struct attr){.uid = 7, .gid = 7}};
	struct tree_amend request = {.wants = &want, .count = 1, .watched = BYTES_LITERAL("/d/closed/secret")};
	makes(world, "/d/", S_IFDIR | 0777, "");
	request.base_revision = makes(world, "/d/closed/", S_IFDIR | 0700, "");
	file(world, "/d/closed/secret", "");
	assert_int_equal(amends(world, request), ERR_OK);
	request.watched = BYTES_LITERAL("/d");
	assert_int_equal(amends(world, request), ERR_CONFLICT);
	assert_string_equal(world->plan.why, "someone else has changed /d/closed/ in the meantime");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    CASE(what_was_removed_returns_and_what_was_added_goes),
	    CASE(modes_and_owners_return_and_the_change_is_of_now),
	    CASE(what_a_client_had_put_is_without_attr_again),
	    CASE(another_type_is_another_object),
	    CASE(a_directory_that_is_emptied_by_it_stays),
	    CASE(directories_above_come_back_as_closed_as_they_were),
	    CASE(what_hangs_on_a_lease_is_left_alone),
	    CASE(who_was_first_is_noticed),
	    CASE(what_is_new_belongs_to_who_applies),
	    CASE(what_is_there_keeps_its_owner_and_the_top_its_mode),
	    CASE(a_set_group_directory_gives_its_group),
	    CASE(what_is_in_the_way_is_refused_unless_it_may_go),
	    CASE(directories_that_have_gone_can_be_left_out),
	    CASE(names_of_one_file_become_files_of_their_own),
	    CASE(more_than_a_transaction_holds_is_refused),
	    CASE(a_large_tree_is_divided_where_a_transaction_is_full),
	    CASE(each_part_removes_only_what_no_part_wants),
	    CASE(a_key_of_a_client_comes_back_without_attributes),
	    CASE(what_came_after_the_question_is_not_removed),
	    CASE(a_user_cannot_forge_a_file),
	    CASE(a_chmod_between_check_and_change_fails_a_guard),
	    CASE(a_conflict_tells_no_name_in_a_closed_directory),
	    CASE(a_large_directory_is_read_whole_or_given_up),
	    CASE(a_point_of_the_history_is_a_revision),
	    CASE(a_put_that_would_hide_files_is_refused),
	    CASE(a_put_that_hides_nothing_is_guarded_against_who_comes_between),
	    CASE(a_directory_with_files_keeps_its_owner_and_mode),
	};
	return UNIT_RUN(tests);
}
