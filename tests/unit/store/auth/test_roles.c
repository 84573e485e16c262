/* SPDX-License-Identifier: Apache-2.0 */
/* Callers are judged by the roles of their users. The scenarios and their answers are those of etcd 3.7.4. */
#include "base/buffer.h"
#include "base/limits.h"
#include "store/auth/roles.h"
#include "store/db/database.h"
#include "tests/unit/store/fixture.h"

#define SECRET B("0123456789abcdef0123456789abcdef")
#define ROOT B(KV_ROOT)
#define POINT(key)                                                                                                     \
	{                                                                                                              \
		KV_RIGHT_BOTH, B(key), BYTES_NONE                                                                      \
	}

enum { MANY = 1000 };

static size_t steps, rights_reads;

/* The linker puts this in place of the original. */
void __real_walk_next(struct walk *walk);
void __wrap_walk_next(struct walk *walk);
void __wrap_walk_next(struct walk *walk)
{
	steps++;
	__real_walk_next(walk);
}

enum err __real_rights_read(struct kv_view *view, const struct caller *caller, struct arena *arena,
                            struct rights *ret_rights);
enum err __wrap_rights_read(struct kv_view *view, const struct caller *caller, struct arena *arena,
                            struct rights *ret_rights);
enum err __wrap_rights_read(struct kv_view *view, const struct caller *caller, struct arena *arena,
                            struct rights *ret_rights)
{
	rights_reads++;
	return __real_rights_read(view, caller, arena, ret_rights);
}

static const struct caller root = {.kind = CALLER_STRANGER, .name = ROOT, .obeys_roles = true},
                           u = {.kind = CALLER_STRANGER, .name = B("u"), .obeys_roles = true},
                           t = {.kind = CALLER_CLIENT, .uid = 1000, .name = B("t"), .obeys_roles = true},
                           deleted = {.kind = CALLER_STRANGER, .name = B("gone"), .obeys_roles = true},
                           nobody = {.kind = CALLER_STRANGER, .obeys_roles = true},
                           unnamed = {.kind = CALLER_STRANGER, .is_certified = true, .obeys_roles = true},
                           mount = {.kind = CALLER_PROGRAM, .uid = 1000};

static enum err apply(struct fixture *f, const struct caller *caller, struct kv_command command)
{
	int64_t revision = fixture_revision(f);
	command.caller = *caller;
	struct kv_result *result = fixture_apply(f, &command);
	enum err err = result->err;
	kv_result_free(result);
	assert_true(err == ERR_OK || fixture_revision(f) == revision);
	return err;
}
#define APPLY(caller, ...) apply(f, caller, (struct kv_command){__VA_ARGS__})
#define CHANGE(what, ...) APPLY(&root, .kind = KV_COMMAND_USERS, .users = {.change = what, __VA_ARGS__})

static enum err txn(struct fixture *f, const struct caller *caller, const struct kv_txn *txn)
{
	return APPLY(caller, .kind = KV_COMMAND_TXN, .txn = *txn);
}

static enum err op(struct fixture *f, const struct caller *caller, struct kv_op op)
{
	return txn(f, caller, &(struct kv_txn){.success = &op, .success_count = 1, .as_etcd = true});
}
#define OP(caller, ...) op(f, caller, (struct kv_op)__VA_ARGS__)

static enum err put(struct fixture *f, const struct caller *caller, const char *key)
{
	return OP(caller, PUT(.key = bytes_of_string(key), .keep_attr = true));
}

static enum err range(struct fixture *f, const struct caller *caller, struct bytes start, struct bytes end)
{
	const struct kv_op read = RANGE(.range = {start, end});
	const struct kv_txn reads = {.success = &read, .success_count = 1, .as_etcd = true};
	const struct kv_range_request request = {.range = {start, end}, .as_etcd = true, .caller = caller};
	struct kv_response response = {0};
	struct kv_result result = {0};
	struct kv_reading *reading;
	bool done = false;
	struct kv_view *view = kv_view_open(f->kv);
	enum err err = kv_range(view, &request, &f->arena, &response);
	assert_true(err != ERR_PERMISSION || bytes_equal(response.refused, start));
	assert_int_equal(fixture_txn_read(view, &reads, caller, &f->arena, &result), err);
	assert_int_equal(kv_may_use(view, caller, &(struct kv_grant){KV_RIGHT_READ, start, end}), err);
	if (end.size == 0) {
		assert_int_equal(kv_may_read(view, caller, start, NULL), err == ERR_OK);
		assert_int_equal(kv_may_list(view, caller, BYTES_NONE, start), err == ERR_OK);
	}
	assert_int_equal(kv_reading_new(view, &request, &reading), ERR_OK); /* takes the view */
	response = (struct kv_response){0};
	assert_int_equal(kv_reading_step(reading, SIZE_MAX, &f->arena, &response, &done), err);
	kv_reading_free(reading);
	assert_int_equal(txn(f, caller, &reads), err); /* the entry is judged like the view */
	return err;
}

static enum err get(struct fixture *f, const struct caller *caller, const char *key)
{
	return range(f, caller, bytes_of_string(key), BYTES_NONE);
}

static void grant(struct fixture *f, const char *role, struct kv_grant grant)
{
	assert_int_equal(CHANGE(KV_ROLE_GRANT, .role = bytes_of_string(role), .grant = grant), ERR_OK);
}

static void add(struct fixture *f, const char *user, const char *role)
{
	struct bytes name = bytes_of_string(user);
	assert_int_equal(CHANGE(KV_USER_ADD, .user = name), ERR_OK);
	assert_int_equal(CHANGE(KV_ROLE_ADD, .role = bytes_of_string(role)), ERR_OK);
	assert_int_equal(CHANGE(KV_USER_GRANT, .user = name, .role = bytes_of_string(role)), ERR_OK);
}

/* Key foo; root; u with foo; t with c2, s2, f2, and for writing wo; users are enabled. */
static void begin(struct fixture *f)
{
	assert_int_equal(fixture_put(f, "foo", "bar"), ERR_OK);
	add(f, KV_ROOT, KV_ROOT);
	add(f, "u", "r");
	add(f, "t", "s");
	grant(f, "r", (struct kv_grant)POINT("foo"));
	grant(f, "s", (struct kv_grant)POINT("c2"));
	grant(f, "s", (struct kv_grant)POINT("s2"));
	grant(f, "s", (struct kv_grant)POINT("f2"));
	grant(f, "s", (struct kv_grant){KV_RIGHT_WRITE, B("wo"), BYTES_NONE});
	assert_int_equal(put(f, &nobody, "/before"), ERR_OK);
	assert_int_equal(CHANGE(KV_USERS_ENABLE, .secret = SECRET), ERR_OK);
}

/* ---- who ---- */

static void keys_need_a_user_with_a_role(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(put(f, &u, "foo"), ERR_OK);
	assert_int_equal(get(f, &u, "foo"), ERR_OK);
	assert_int_equal(put(f, &u, "hoo"), ERR_PERMISSION);
	assert_int_equal(get(f, &u, "hoo"), ERR_PERMISSION);
	assert_int_equal(put(f, &root, "hoo"), ERR_OK);
	assert_int_equal(range(f, &root, B("\0"), B("\0")), ERR_OK);
	assert_int_equal(put(f, &nobody, "foo"), ERR_NO_USER);
	assert_int_equal(get(f, &nobody, "foo"), ERR_NO_USER);
	assert_int_equal(put(f, &deleted, "foo"), ERR_PERMISSION);
	assert_int_equal(get(f, &deleted, "foo"), ERR_PERMISSION);
	assert_int_equal(put(f, &unnamed, "foo"), ERR_PERMISSION);
	assert_int_equal(get(f, &unnamed, "foo"), ERR_PERMISSION);
	assert_int_equal(txn(f, &nobody, &(struct kv_txn){.as_etcd = true}), ERR_OK); /* it asks for nothing */
	assert_int_equal(put(f, &mount, "hoo"), ERR_OK);                              /* the kernel has judged it */
}

static void ranges_are_judged_as_a_whole(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(range(f, &u, B("foo"), B("fop")), ERR_PERMISSION);
	assert_int_equal(range(f, &u, B("foo"), B("foo\0")), ERR_OK);
	assert_int_equal(range(f, &u, B("foo"), B("fon")), ERR_OK); /* it has no keys */
	grant(f, "r", (struct kv_grant){KV_RIGHT_BOTH, B("/p/"), B("/p0")});
	assert_int_equal(put(f, &u, "/p/1"), ERR_OK);
	assert_int_equal(put(f, &u, "/p0"), ERR_PERMISSION);
	assert_int_equal(put(f, &u, "/p"), ERR_PERMISSION);
	grant(f, "r", (struct kv_grant){KV_RIGHT_BOTH, B("z"), B("\0")});
	assert_int_equal(put(f, &u, "\xff\xff\xff\xff"), ERR_OK);
	assert_int_equal(put(f, &u, "x"), ERR_PERMISSION);
	assert_int_equal(range(f, &u, B("y"), B("\0")), ERR_PERMISSION);
	assert_int_equal(range(f, &u, B("z1"), B("\0")), ERR_OK);
	assert_int_equal(OP(&u, DELETE(.range = {B("y"), B("\0")})), ERR_PERMISSION);
	assert_int_equal(OP(&u, DELETE(.range = {B("z"), B("\0")})), ERR_OK);
	assert_int_equal(CHANGE(KV_ROLE_REVOKE, .role = B("r"), .grant = {.start = B("z"), .end = B("\0")}), ERR_OK);
	assert_int_equal(put(f, &u, "z1"), ERR_PERMISSION);
	grant(f, "r", (struct kv_grant){KV_RIGHT_BOTH, B("\0"), B("\0")});
	assert_int_equal(put(f, &u, "anything"), ERR_OK);
}

/* A watch of etcfs asks for each event. */
static void a_reader_reads_the_roles_once(void **state)
{
	struct fixture *f = *state;
	begin(f);
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_reader *reader = kv_reader_new(view, &u);
	rights_reads = 0;
	for (size_t at = 0; at < MANY; at++) {
		assert_true(kv_reader_reads(reader, B("foo"), NULL) && kv_reader_lists(reader, B("f"), B("foo")));
		assert_false(kv_reader_reads(reader, B("hoo"), NULL) || kv_reader_lists(reader, B("f"), B("hoo")));
	}
	assert_int_equal(rights_reads, 0);
	kv_reader_free(reader);
	kv_view_close(view);
}

static void several_roles_count_together(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(CHANGE(KV_ROLE_ADD, .role = B("more")), ERR_OK);
	grant(f, "more", (struct kv_grant){KV_RIGHT_READ, B("foo\0"), B("g")});
	assert_int_equal(range(f, &u, B("foo"), B("g")), ERR_PERMISSION);
	assert_int_equal(CHANGE(KV_USER_GRANT, .user = B("u"), .role = B("more")), ERR_OK);
	assert_int_equal(range(f, &u, B("foo"), B("g")), ERR_OK);
	assert_int_equal(put(f, &u, "fop"), ERR_PERMISSION);
	assert_int_equal(CHANGE(KV_USER_REVOKE, .user = B("u"), .role = B("r")), ERR_OK);
	assert_int_equal(put(f, &u, "foo"), ERR_PERMISSION);
	assert_int_equal(CHANGE(KV_USER_GRANT, .user = B("u"), .role = ROOT), ERR_OK);
	assert_int_equal(put(f, &u, "hoo"), ERR_OK);
}

/* ---- transactions ---- */

static enum err compare_get_else(struct fixture *f, const char *compared, const char *then, const char *otherwise)
{
	const struct kv_compare compare = {.target = KV_VERSION, .range = {.start = bytes_of_string(compared)}};
	const struct kv_op success = RANGE(.range = {.start = bytes_of_string(then)}),
	                   failure = RANGE(.range = {.start = bytes_of_string(otherwise)});
	const struct kv_txn one = {.compares = &compare,
	                           .compare_count = 1,
	                           .success = &success,
	                           .success_count = 1,
	                           .failure = &failure,
	                           .failure_count = 1,
	                           .as_etcd = true};
	const struct kv_op inner = {.kind = KV_TXN, .txn = &one};
	const struct kv_txn two = {.failure = &inner, .failure_count = 1, .as_etcd = true}; /* not taken */
	enum err err = txn(f, &t, &one);
	struct kv_result result;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(fixture_txn_read(view, &one, &t, &f->arena, &result), err);
	kv_view_close(view);
	assert_int_equal(txn(f, &t, &two), err);
	return err;
}

static void both_branches_are_judged(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(compare_get_else(f, "c2", "s2", "f2"), ERR_OK);
	assert_int_equal(compare_get_else(f, "c1", "s2", "f2"), ERR_PERMISSION);
	assert_int_equal(compare_get_else(f, "c2", "s1", "f2"), ERR_PERMISSION);
	assert_int_equal(compare_get_else(f, "c2", "s2", "f1"), ERR_PERMISSION);
}

static void the_previous_value_needs_the_right_to_read(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(put(f, &t, "wo"), ERR_OK);
	assert_int_equal(OP(&t, PUT(.key = B("wo"), .keep_value = true, .keep_attr = true)), ERR_OK);
	assert_int_equal(OP(&t, PUT(.key = B("wo"), .want_prev = true, .keep_attr = true)), ERR_PERMISSION);
	assert_int_equal(OP(&t, DELETE(.range = {.start = B("wo")}, .want_prev = true)), ERR_PERMISSION);
	assert_int_equal(OP(&t, DELETE(.range = {.start = B("wo")})), ERR_OK);
}

static void names_of_one_file_change_together(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(fixture_op(f, (struct kv_op)LINK("foo", "other")), ERR_OK);
	assert_int_equal(put(f, &u, "foo"), ERR_PERMISSION);
	grant(f, "r", (struct kv_grant)POINT("other"));
	assert_int_equal(put(f, &u, "foo"), ERR_OK);
	assert_int_equal(OP(&u, MOVE("foo", "hoo")), ERR_PERMISSION);
	grant(f, "r", (struct kv_grant)POINT("moved"));
	assert_int_equal(OP(&u, MOVE("foo", "moved")), ERR_OK);
	assert_int_equal(OP(&u, LINK("moved", "hoo")), ERR_PERMISSION);
}

/* ---- leases ---- */

static enum err put_with(struct fixture *f, const struct caller *caller, const char *key, int64_t lease)
{
	return OP(caller, PUT(.key = bytes_of_string(key), .lease = lease, .keep_attr = true));
}

static void a_lease_needs_the_right_to_write_its_keys(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(fixture_grant(f, 1, 100), ERR_OK);
	assert_int_equal(fixture_grant(f, 2, 100), ERR_OK);
	assert_int_equal(put_with(f, &u, "foo", 1), ERR_OK);
	assert_int_equal(put_with(f, &u, "foo", 1), ERR_OK);
	assert_int_equal(put_with(f, &root, "hoo", 1), ERR_OK);
	assert_int_equal(put_with(f, &u, "foo", 1), ERR_PERMISSION);
	assert_int_equal(put_with(f, &u, "foo", 3), ERR_LEASE_NOT_FOUND);
	assert_int_equal(APPLY(&u, .kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {1}), ERR_PERMISSION);
	assert_int_equal(APPLY(&nobody, .kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {2}), ERR_NO_USER);
	assert_int_equal(APPLY(&u, .kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {2}), ERR_OK); /* without keys */
	assert_int_equal(APPLY(&root, .kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {1}), ERR_OK);
	assert_false(fixture_has(f, "hoo"));
}

static struct store_entry entry_of(struct fixture *f, struct kv_command command)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	assert_int_equal(kv_command_encode(&command, &buffer), ERR_OK);
	return (struct store_entry){
	    .index = ++f->index, .term = 1, .payload = arena_dup(&f->arena, buffer_bytes(&buffer))};
}

static enum err use_lease(struct fixture *f, const struct caller *caller, enum kv_right right)
{
	struct kv_lease lease = {.id = 3};
	struct kv_view *view = kv_view_open(f->kv);
	enum err err = kv_may_use_leases(view, caller, &(struct kv_lease_list){&lease, 1}, right);
	kv_view_close(view);
	return err;
}

/* Each of its keys is attached after the others were judged. That must not take longer and longer. */
static void a_lease_may_have_many_keys(void **state)
{
	struct fixture *f = *state;
	begin(f);
	grant(f, "r", (struct kv_grant){KV_RIGHT_WRITE, B("/a/"), B("/a0")});
	grant(f, "r", (struct kv_grant){KV_RIGHT_WRITE, B("/c/"), B("/c0")});
	assert_int_equal(APPLY(&u, .kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {3, 60}), ERR_OK);
	for (unsigned at = 0; at < MANY; at++)
		assert_int_equal(put_with(f, &root, arena_format(&f->arena, "/%c/%u", at % 2 ? 'a' : 'c', at), 3),
		                 ERR_OK);
	steps = 0;
	assert_int_equal(put_with(f, &u, "foo", 3), ERR_OK);
	assert_int_equal(use_lease(f, &u, KV_RIGHT_WRITE), ERR_OK);
	assert_true(steps < MANY / 10);
	assert_int_equal(use_lease(f, &u, KV_RIGHT_READ), ERR_PERMISSION);
	assert_int_equal(use_lease(f, &nobody, KV_RIGHT_READ), ERR_NO_USER);
	assert_int_equal(use_lease(f, &root, KV_RIGHT_BOTH), ERR_OK);
	assert_int_equal(put_with(f, &root, "/b", 3), ERR_OK);
	assert_int_equal(put_with(f, &u, "foo", 3), ERR_PERMISSION);
	assert_int_equal(OP(&root, {.kind = KV_DELETE, .del.range.start = B("/b")}), ERR_OK);
	assert_int_equal(put_with(f, &root, "/d", 3), ERR_OK);
	assert_int_equal(put_with(f, &u, "foo", 3), ERR_PERMISSION);
}

/* The entries before it in the same batch have attached the foreign key, and then revoked the role. */
static void an_entry_sees_what_its_batch_has_changed(void **state)
{
	struct fixture *f = *state;
	begin(f);
	assert_int_equal(fixture_grant(f, 1, 100), ERR_OK);
	const struct kv_op foreign = PUT(.key = B("hoo"), .lease = 1, .keep_attr = true),
	                   own = PUT(.key = B("foo"), .lease = 1, .keep_attr = true),
	                   plain = PUT(.key = B("foo"), .value = B("late"), .keep_attr = true);
	const struct store_entry entries[] = {
	    entry_of(f, (struct kv_command){.kind = KV_COMMAND_TXN,
	                                    .caller = root,
	                                    .txn = {.success = &foreign, .success_count = 1}}),
	    entry_of(
	        f,
	        (struct kv_command){.kind = KV_COMMAND_TXN, .caller = u, .txn = {.success = &own, .success_count = 1}}),
	    entry_of(f, (struct kv_command){.kind = KV_COMMAND_USERS,
	                                    .caller = root,
	                                    .users = {.change = KV_USER_REVOKE, .user = B("u"), .role = B("r")}}),
	    entry_of(f, (struct kv_command){.kind = KV_COMMAND_TXN,
	                                    .caller = u,
	                                    .txn = {.success = &plain, .success_count = 1}}),
	};
	struct kv_result *results[4];
	const enum err expected[] = {ERR_OK, ERR_PERMISSION, ERR_OK, ERR_PERMISSION};
	assert_int_equal(store_apply(f->store, entries, 4, (const bool[]){true, true, true, true}, results), 4);
	for (size_t i = 0; i < 4; i++) {
		assert_int_equal(results[i]->err, expected[i]);
		kv_result_free(results[i]);
	}
}

/* ---- administration ---- */

static void some_commands_need_the_role_root(void **state)
{
	struct fixture *f = *state;
	begin(f);
	const struct kv_command commands[] = {
	    {.kind = KV_COMMAND_COMPACT, .compact = {2}},
	    {.kind = KV_COMMAND_ALARM, .alarm = {KV_ALARM_CLEAR, KV_ALARM_NOSPACE, 1, false}},
	    {.kind = KV_COMMAND_USERS, .users = {.change = KV_USER_ADD, .user = B("new")}},
	};
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(apply(f, &nobody, commands[i]), ERR_NO_USER);
		assert_int_equal(apply(f, &unnamed, commands[i]), ERR_NO_USER);
		assert_int_equal(apply(f, &deleted, commands[i]), ERR_USER_NOT_FOUND);
		assert_int_equal(apply(f, &u, commands[i]), ERR_PERMISSION);
		assert_int_equal(apply(f, &root, commands[i]), ERR_OK);
	}
	const struct kv_command compact = {.kind = KV_COMMAND_COMPACT, .compact = {3}};
	assert_int_equal(apply(f, &mount, compact), ERR_OK);
	assert_int_equal(CHANGE(KV_USERS_DISABLE), ERR_OK);
	assert_int_equal(put(f, &nobody, "anything"), ERR_OK);
	assert_int_equal(apply(f, &nobody, commands[2]), ERR_USER_EXISTS);
}

static void a_change_says_who_made_it(void **state)
{
	struct fixture *f = *state;
	struct kv_change logged;
	begin(f);
	assert_int_equal(put(f, &u, "foo"), ERR_OK);
	const struct kv_change *seen = &f->changes[(f->change_count - 1) % 64];
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(fixture_change_until(view, kv_view_revision(view), &f->arena, &logged), ERR_OK);
	kv_view_close(view);
	assert_bytes(seen->author.name, "u");
	assert_bytes(logged.author.name, "u");
	char name[KV_AUTHOR_NAME_BYTES_MAX + 1];
	memset(name, 'x', sizeof name);
	struct caller certified = mount;
	certified.name = bytes_of(name, sizeof name);
	assert_int_equal(put(f, &certified, "foo"), ERR_OK);
	seen = &f->changes[(f->change_count - 1) % 64];
	assert_int_equal(seen->author.name.size, KV_AUTHOR_NAME_BYTES_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(keys_need_a_user_with_a_role),      FIXTURE_TEST(ranges_are_judged_as_a_whole),
	    FIXTURE_TEST(a_reader_reads_the_roles_once),     FIXTURE_TEST(several_roles_count_together),
	    FIXTURE_TEST(both_branches_are_judged),          FIXTURE_TEST(the_previous_value_needs_the_right_to_read),
	    FIXTURE_TEST(names_of_one_file_change_together), FIXTURE_TEST(a_lease_needs_the_right_to_write_its_keys),
	    FIXTURE_TEST(a_lease_may_have_many_keys),        FIXTURE_TEST(an_entry_sees_what_its_batch_has_changed),
	    FIXTURE_TEST(some_commands_need_the_role_root),  FIXTURE_TEST(a_change_says_who_made_it),
	};
	fixture_version = KV_CLUSTER_USERS;
	return UNIT_RUN(tests);
}
