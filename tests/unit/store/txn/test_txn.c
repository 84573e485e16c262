/* SPDX-License-Identifier: Apache-2.0 */
#include "base/limits.h"
#include "tests/unit/store/fixture.h"

/* ---- revisions ---- */

static void a_fresh_store_has_revision_1_and_was_never_compacted(void **state)
{
	struct fixture *f = *state;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(kv_view_revision(view), 1);
	assert_int_equal(kv_view_compacted(view), -1);
	assert_int_equal(kv_view_index(view), 0);
	kv_view_close(view);
}

static void the_first_put_has_revision_2(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "one"), ERR_OK);
	struct kv_record record = fixture_get(f, "/a");
	assert_int_equal(record.create_revision, 2);
	assert_int_equal(record.mod_revision, 2);
	assert_int_equal(record.version, 1);
	assert_bytes(record.key, "/a");
	assert_bytes(record.value, "one");
	assert_int_equal(record.time_ns, f->time_ns);
}

static void a_put_of_the_same_value_is_a_change(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "one"), ERR_OK);
	uint64_t id = fixture_get(f, "/a").id;
	assert_int_equal(fixture_put(f, "/a", "one"), ERR_OK);
	struct kv_record record = fixture_get(f, "/a");
	assert_int_equal(record.create_revision, 2);
	assert_int_equal(record.mod_revision, 3);
	assert_int_equal(record.version, 2);
	assert_int_equal(record.id, id);
}

static void a_delete_of_nothing_is_no_change(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_int_equal(fixture_revision(f), 1);
}

static void a_key_that_comes_back_begins_anew(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "one"), ERR_OK);
	uint64_t id = fixture_get(f, "/a").id;
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_false(fixture_has(f, "/a"));
	assert_int_equal(fixture_put(f, "/a", "two"), ERR_OK);
	struct kv_record record = fixture_get(f, "/a");
	assert_int_equal(record.create_revision, 4);
	assert_int_equal(record.version, 1);
	assert_true(record.id != id && record.id < KV_ID_OWN);
}

static void all_changes_of_a_transaction_have_one_revision(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("1")), PUT(.key = B("/b"), .value = B("2"))),
	                 ERR_OK);
	assert_int_equal(fixture_revision(f), 2);
	assert_int_equal(fixture_get(f, "/a").mod_revision, 2);
	assert_int_equal(fixture_get(f, "/b").mod_revision, 2);
}

/* ---- compares ---- */

static void compares_are_of_the_state_before_the_transaction_nested_ones_too(void **state)
{
	struct fixture *f = *state;
	struct kv_txn nested = {
	    .compares =
	        (const struct kv_compare[]){{.target = KV_VERSION, .result = KV_EQUAL, .range = {.start = B("/a")}}},
	    .compare_count = 1,
	    .success = (const struct kv_op[]){PUT(.key = B("/was-absent"))},
	    .success_count = 1,
	    .failure = (const struct kv_op[]){PUT(.key = B("/was-present"))},
	    .failure_count = 1,
	};
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a")), {.kind = KV_TXN, .txn = &nested}), ERR_OK);
	assert_true(fixture_has(f, "/was-absent"));
	assert_false(fixture_has(f, "/was-present"));
}

static bool holds(struct fixture *f, struct kv_compare compare)
{
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.compares = &compare, .compare_count = 1});
	assert_int_equal(result->err, ERR_OK);
	bool succeeded = result->succeeded;
	kv_result_free(result);
	return succeeded;
}

static void an_absent_key_compares_as_zero_but_has_no_value(void **state)
{
	struct fixture *f = *state;
	struct kv_range absent = {.start = B("/absent")};
	assert_true(holds(f, (struct kv_compare){.target = KV_CREATE, .result = KV_EQUAL, .range = absent}));
	assert_true(holds(f, (struct kv_compare){.target = KV_LEASE, .result = KV_EQUAL, .range = absent}));
	assert_true(holds(f, (struct kv_compare){.target = KV_ID, .result = KV_EQUAL, .range = absent}));
	assert_false(holds(f, (struct kv_compare){.target = KV_MOD, .result = KV_GREATER, .range = absent}));
	assert_false(holds(f, (struct kv_compare){.target = KV_VALUE, .result = KV_EQUAL, .range = absent}));
	assert_false(holds(
	    f, (struct kv_compare){.target = KV_VALUE, .result = KV_NOT_EQUAL, .range = absent, .value = B("x")}));
}

static void a_compare_of_a_range_is_of_every_key_in_it(void **state)
{
	struct fixture *f = *state;
	struct kv_range range = {B("/d/"), B("/d0")};
	assert_true(holds(f, (struct kv_compare){.target = KV_CREATE, .result = KV_EQUAL, .range = range}));
	assert_int_equal(fixture_put(f, "/d/a", "x"), ERR_OK);
	assert_int_equal(fixture_put(f, "/d/b", "y"), ERR_OK);
	assert_false(holds(f, (struct kv_compare){.target = KV_CREATE, .result = KV_EQUAL, .range = range}));
	assert_true(
	    holds(f, (struct kv_compare){.target = KV_VERSION, .result = KV_EQUAL, .range = range, .number = 1}));
	assert_false(
	    holds(f, (struct kv_compare){.target = KV_VALUE, .result = KV_EQUAL, .range = range, .value = B("x")}));
}

static void the_id_of_a_directory_compares_with_or_without_its_marker(void **state)
{
	struct fixture *f = *state;
	struct kv_compare same = {.target = KV_ID, .result = KV_EQUAL, .range = {.start = B("/d/")}};
	assert_true(holds(f, same));
	assert_int_equal(fixture_put(f, "/d/x", ""), ERR_OK);
	assert_false(holds(f, same));
	same.number = (int64_t)fixture_directory(f, "/d/").id;
	assert_true(holds(f, same));
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/d/"), .id = (uint64_t)same.number)), ERR_OK);
	assert_true(holds(f, same));
	same.target = KV_CREATE;
	same.number = 3;
	assert_true(holds(f, same)); /* that of its marker */
}

static void a_failed_compare_takes_the_other_branch_and_changes_nothing_else(void **state)
{
	struct fixture *f = *state;
	struct kv_compare never = {.target = KV_VERSION, .result = KV_GREATER, .range = {.start = B("/a")}};
	struct kv_op put = PUT(.key = B("/a")), get = RANGE(.range = {.start = B("/a")});
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.compares = &never,
	                                                           .compare_count = 1,
	                                                           .success = &put,
	                                                           .success_count = 1,
	                                                           .failure = &get,
	                                                           .failure_count = 1});
	assert_int_equal(result->err, ERR_OK);
	assert_false(result->succeeded);
	assert_int_equal(result->revision, 1);
	assert_int_equal(result->response_count, 1);
	assert_int_equal(result->responses[0].kind, KV_RANGE);
	assert_int_equal(result->responses[0].record_count, 0);
	kv_result_free(result);
}

/* ---- reads in a transaction ---- */

static void a_read_sees_what_the_transaction_wrote_before_it(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "old"), ERR_OK);
	assert_int_equal(fixture_put(f, "/c", "old"), ERR_OK);
	const struct kv_op ops[] = {PUT(.key = B("/b"), .value = B("new")), DELETE(.range = {.start = B("/c")}),
	                            RANGE(.range = {B("/"), B("0")}), RANGE(.range = {.start = B("/b")}),
	                            RANGE(.range = {B("/"), B("0")}, .revision = 3)};
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = 5});
	assert_int_equal(result->err, ERR_OK);
	const struct kv_response *now = &result->responses[2], *one = &result->responses[3],
	                         *before = &result->responses[4];
	assert_int_equal(now->record_count, 2);
	assert_bytes(now->records[0].key, "/a");
	assert_bytes(now->records[1].key, "/b");
	assert_int_equal(now->records[1].mod_revision, 4);
	assert_int_equal(one->record_count, 1);
	assert_bytes(one->records[0].value, "new");
	assert_int_equal(before->record_count, 2);
	assert_bytes(before->records[1].key, "/c");
	kv_result_free(result);
}

static void a_read_of_a_future_or_compacted_revision_refuses_the_whole(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_compact(f, 3), ERR_OK);
	struct kv_op put = PUT(.key = B("/b"));
	assert_int_equal(FIXTURE_OPS(f, put, RANGE(.range = {.start = B("/a")}, .revision = 9)), ERR_FUTURE);
	assert_int_equal(FIXTURE_OPS(f, put, RANGE(.range = {.start = B("/a")}, .revision = 2)), ERR_COMPACTED);
	assert_int_equal(FIXTURE_OPS(f, put, RANGE(.range = {.start = B("/a")}, .revision = 3)), ERR_OK);
}

/* ---- puts ---- */

static void a_put_can_keep_value_lease_and_attr(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("v"), .attr = B("mode"))), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("w"), .keep_attr = true)), ERR_OK);
	assert_bytes(fixture_get(f, "/a").attr, "mode");
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .keep_value = true, .attr = B("other"))), ERR_OK);
	assert_bytes(fixture_get(f, "/a").value, "w");
	assert_bytes(fixture_get(f, "/a").attr, "other");
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"))), ERR_OK);
	assert_bytes(fixture_get(f, "/a").attr, "");
}

static void an_attr_that_a_newer_value_was_put_beside_is_older(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "v"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "w"), ERR_OK);
	assert_false(fixture_get(f, "/a").attr_is_older); /* there is no attr */
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .keep_value = true, .attr = B("m"))), ERR_OK);
	assert_false(fixture_get(f, "/a").attr_is_older);
	assert_int_equal(fixture_put(f, "/a", "x"), ERR_OK);
	assert_true(fixture_get(f, "/a").attr_is_older);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .keep_value = true, .keep_attr = true)), ERR_OK);
	assert_true(fixture_get(f, "/a").attr_is_older);
	assert_int_equal(FIXTURE_OPS(f, MOVE("/a", "/b")), ERR_OK);
	fixture_reopen(f);
	assert_true(fixture_get(f, "/b").attr_is_older);
	struct kv_op move = {.kind = KV_MOVE,
	                     .move = {.from = B("/b"), .to = B("/c"), .set_attr = true, .attr = B("n")}};
	assert_int_equal(fixture_op(f, move), ERR_OK);
	assert_false(fixture_get(f, "/c").attr_is_older);
	assert_int_equal(fixture_put(f, "/c", "y"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/c"), .value = B("z"), .attr = B("o"))), ERR_OK);
	assert_false(fixture_get(f, "/c").attr_is_older);
}

static void keeping_what_is_not_there_refuses_the_whole(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/b")), PUT(.key = B("/a"), .keep_value = true)), ERR_NOT_FOUND);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/b")), PUT(.key = B("/a"), .keep_lease = true)), ERR_NOT_FOUND);
	assert_false(fixture_has(f, "/b"));
	assert_int_equal(fixture_revision(f), 1);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("x"), .keep_value = true)), ERR_INVALID);
}

static void a_put_with_an_unknown_lease_refuses_the_whole(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/b")), PUT(.key = B("/a"), .lease = 5)), ERR_LEASE_NOT_FOUND);
	assert_false(fixture_has(f, "/b"));
}

static void a_caller_may_name_an_id_of_its_own_or_one_that_was_given(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .id = KV_ID_OWN | 77)), ERR_OK);
	assert_int_equal(fixture_get(f, "/a").id, KV_ID_OWN | 77);
	assert_int_equal(fixture_put(f, "/b", ""), ERR_OK);
	uint64_t given = fixture_get(f, "/b").id;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/c"), .id = given)), ERR_OK);
	assert_int_equal(fixture_get(f, "/c").id, given);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/d"), .id = given + 1000)), ERR_INVALID);
}

static enum err faults_as_etcd(struct fixture *f, struct kv_op first, struct kv_op second)
{
	const struct kv_txn nested = {.success = &first, .success_count = 1};
	const struct kv_op ops[] = {{.kind = KV_TXN, .txn = &nested}, second};
	struct kv_result *result =
	    fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = 2, .as_etcd = true});
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

/* Older members check all ranges first, and a put's key before its lease. All members must store the same outcome. */
static void of_several_faults_a_client_gets_the_first(void **state)
{
	struct fixture *f = *state;
	const struct kv_op no_key = PUT(.key = B("/a"), .keep_value = true), no_lease = PUT(.key = B("/b"), .lease = 5);
	const struct kv_op neither = PUT(.key = B("/c"), .keep_value = true, .lease = 5), good = PUT(.key = B("/d"));
	const struct kv_op future = RANGE(.range = {B("/a")}, .revision = 9);
	bool is_new = fixture_version >= KV_CLUSTER_USERS;
	if (!is_new)
		fixture_raise(f, KV_CLUSTER_FOLDERS);
	assert_int_equal(faults_as_etcd(f, no_key, future), is_new ? ERR_NOT_FOUND : ERR_FUTURE);
	assert_int_equal(faults_as_etcd(f, no_lease, future), is_new ? ERR_LEASE_NOT_FOUND : ERR_FUTURE);
	assert_int_equal(faults_as_etcd(f, good, neither), is_new ? ERR_LEASE_NOT_FOUND : ERR_NOT_FOUND);
	assert_int_equal(faults_as_etcd(f, future, no_lease), ERR_FUTURE);
	assert_int_equal(faults_as_etcd(f, no_key, no_lease), ERR_NOT_FOUND);
	assert_int_equal(faults_as_etcd(f, no_lease, no_key), ERR_LEASE_NOT_FOUND);
	assert_int_equal(fixture_revision(f), 1);
}

static void previous_records_come_when_they_are_wanted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	const struct kv_op ops[] = {PUT(.key = B("/a"), .value = B("2"), .want_prev = true),
	                            PUT(.key = B("/b"), .want_prev = true)};
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = 2});
	assert_int_equal(result->responses[0].record_count, 1);
	assert_bytes(result->responses[0].records[0].value, "1");
	assert_int_equal(result->responses[1].record_count, 0);
	kv_result_free(result);
	struct kv_op all = DELETE(.range = {B("/"), B("0")}, .want_prev = true);
	result = fixture_txn(f, &(struct kv_txn){.success = &all, .success_count = 1});
	assert_int_equal(result->responses[0].count, 2);
	assert_int_equal(result->responses[0].record_count, 2);
	assert_bytes(result->responses[0].records[0].value, "2");
	kv_result_free(result);
}

/* ---- events ---- */

static void the_observer_sees_each_revision_with_what_was_before(void **state)
{
	struct fixture *f = *state;
	struct kv_op put = PUT(.key = B("/a"), .value = B("1"));
	kv_result_free(fixture_txn(f, &(struct kv_txn){.success = &put, .success_count = 1, .note = B("its note")}));
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_int_equal(f->change_count, 2);
	assert_int_equal(f->changes[0].revision, 2);
	assert_int_equal(f->changes[0].index, 1);
	assert_int_equal(f->changes[0].proposer, 7);
	assert_bytes(f->changes[0].note, "its note");
	assert_int_equal(f->changes[0].events[0].type, KV_EVENT_PUT);
	assert_false(f->changes[0].events[0].has_prev);
	const struct kv_event *gone = &f->changes[1].events[0];
	assert_int_equal(gone->type, KV_EVENT_DELETE);
	assert_bytes(gone->record.key, "/a");
	assert_int_equal(gone->record.mod_revision, 3);
	assert_int_equal(gone->record.create_revision, 0);
	assert_true(gone->has_prev);
	assert_bytes(gone->prev.value, "1");
	assert_int_equal(gone->record.id, gone->prev.id);
}

static void the_change_log_tells_the_same_later(void **state)
{
	struct fixture *f = *state;
	struct kv_op put = PUT(.key = B("/a"), .value = B("1"));
	kv_result_free(fixture_txn(f, &(struct kv_txn){.success = &put, .success_count = 1, .note = B("note")}));
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_change change;
	assert_int_equal(fixture_change_from(view, 0, &f->arena, &change), ERR_OK);
	assert_int_equal(change.revision, 2);
	assert_bytes(change.note, "note");
	assert_bytes(change.events[0].record.value, "1");
	assert_int_equal(change.events[0].record.version, 1);
	assert_int_equal(fixture_change_from(view, 3, &f->arena, &change), ERR_OK);
	assert_bytes(change.events[0].record.value, "2");
	assert_true(change.events[0].has_prev);
	assert_bytes(change.events[0].prev.value, "1");
	assert_int_equal(fixture_change_until(view, 99, &f->arena, &change), ERR_OK);
	assert_int_equal(change.revision, 4);
	assert_int_equal(change.events[0].type, KV_EVENT_DELETE);
	assert_bytes(change.events[0].prev.value, "2");
	assert_int_equal(fixture_change_from(view, 5, &f->arena, &change), ERR_NOT_FOUND);
	assert_int_equal(fixture_change_until(view, 1, &f->arena, &change), ERR_NOT_FOUND);
	kv_view_close(view);
}

/* ---- views ---- */

/* Older members ignore both, and must write the same row. */
static void a_change_has_login_user_and_message_from_their_version_on(void **state)
{
	static const uint8_t text[LIMIT_MESSAGE_BYTES + 1] = "why";
	struct fixture *f = *state;
	const struct kv_op op = PUT(.key = B("a"));
	struct kv_command command = {.kind = KV_COMMAND_TXN,
	                             .txn = {.success = &op, .success_count = 1},
	                             .caller = {.kind = CALLER_CLIENT, .login = {1000, "alice"}},
	                             .message = bytes_of(text, sizeof text)};
	struct kv_change change;
	fixture_raise(f, KV_CLUSTER_KEPT);
	kv_result_free(fixture_apply(f, &command));
	fixture_reopen(f);
	bool has_both = kv_cluster_version(f->kv) >= KV_CLUSTER_WHY;
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_changes *log = kv_changes_open(view);
	assert_int_equal(kv_changes_from(log, 2, &change), ERR_OK);
	assert_int_equal(change.login.uid, has_both ? 1000 : 0);
	assert_string_equal(change.login.name, has_both ? "alice" : "");
	assert_true(bytes_equal(change.message, bytes_of(text, has_both ? LIMIT_MESSAGE_BYTES : 0)));
	kv_changes_close(log);
	kv_view_close(view);
}

static void a_view_stays_as_it_was(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	struct kv_record record;
	assert_int_equal(kv_get(view, B("/a"), &f->arena, &record), ERR_OK);
	assert_bytes(record.value, "1");
	assert_int_equal(kv_view_revision(view), 2);
	assert_int_equal(kv_get_at(view, B("/a"), 3, &f->arena, &record), ERR_FUTURE);
	kv_view_close(view);
}

static void a_key_can_be_read_as_it_was_at_each_revision(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "3"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "5"), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_record record;
	assert_int_equal(kv_get_at(view, B("/a"), 1, &f->arena, &record), ERR_NOT_FOUND);
	assert_int_equal(kv_get_at(view, B("/a"), 2, &f->arena, &record), ERR_OK);
	assert_bytes(record.value, "2");
	assert_int_equal(kv_get_at(view, B("/a"), 3, &f->arena, &record), ERR_OK);
	assert_bytes(record.value, "3");
	assert_int_equal(kv_get_at(view, B("/a"), 4, &f->arena, &record), ERR_NOT_FOUND);
	assert_int_equal(kv_get_at(view, B("/a"), 5, &f->arena, &record), ERR_OK);
	assert_bytes(record.value, "5");
	kv_view_close(view);
}

static void the_state_is_there_after_a_restart(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a/b", "1"), ERR_OK);
	uint64_t id = fixture_get(f, "/a/b").id;
	fixture_reopen(f);
	assert_int_equal(store_applied(f->store), 1);
	assert_int_equal(store_applied_term(f->store), 1);
	assert_int_equal(store_flushed(f->store), 1);
	assert_int_equal(fixture_revision(f), 2);
	assert_int_equal(fixture_get(f, "/a/b").id, id);
	assert_int_equal(fixture_put(f, "/a/c", "1"), ERR_OK);
	assert_int_equal(fixture_directory(f, "/a/").children, 2);
	assert_true(fixture_get(f, "/a/c").id > id);
}

/* ---- reads without a log entry ---- */

static void a_transaction_that_changes_nothing_is_read_from_a_view(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	struct kv_compare is_two = {KV_VALUE, KV_EQUAL, {.start = B("/b")}, 0, B("2")},
	                  none_is_newer = {KV_MOD, KV_LESS, {B("/"), B("0")}, 3, BYTES_NONE},
	                  absent = {KV_VERSION, KV_EQUAL, {.start = B("/c")}, 0, BYTES_NONE};
	struct kv_op one = RANGE(.range = {.start = B("/a")}), all = RANGE(.range = {B("/"), B("0")}, .limit = 1);
	struct kv_txn inner = {.compares = &none_is_newer,
	                       .compare_count = 1,
	                       .success = &one,
	                       .success_count = 1,
	                       .failure = &all,
	                       .failure_count = 1};
	const struct kv_op ops[] = {RANGE(.range = {.start = B("/b")}, .revision = 3), {.kind = KV_TXN, .txn = &inner}};
	const struct kv_compare both[] = {is_two, absent};
	struct kv_txn txn = {.compares = both, .compare_count = 2, .success = ops, .success_count = 2};
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_result read = {0};
	assert_int_equal(fixture_txn_read(view, &txn, NULL, &f->arena, &read), ERR_OK);
	struct kv_result *applied = fixture_txn(f, &txn); /* the same from the log */
	assert_true(read.succeeded && applied->succeeded);
	assert_int_equal(read.revision, applied->revision);
	assert_int_equal(read.response_count, 2);
	assert_bytes(read.responses[0].records[0].value, "2");
	assert_int_equal(read.responses[0].revision, applied->responses[0].revision);
	const struct kv_result *nested = read.responses[1].txn, *other = applied->responses[1].txn;
	assert_false(nested->succeeded || other->succeeded);
	assert_int_equal(nested->responses[0].count, 2);
	assert_true(nested->responses[0].more);
	kv_result_free(applied);
	struct kv_op put = PUT(.key = B("/c"));
	assert_int_equal(
	    fixture_txn_read(view, &(struct kv_txn){.failure = &put, .failure_count = 1}, NULL, &f->arena, &read),
	    ERR_INVALID);
	one.range.revision = 4;
	assert_int_equal(
	    fixture_txn_read(view, &(struct kv_txn){.success = &one, .success_count = 1}, NULL, &f->arena, &read),
	    ERR_FUTURE);
	assert_int_equal(
	    fixture_txn_read(view, &(struct kv_txn){.compares = &is_two, .compare_count = 1}, NULL, &f->arena, &read),
	    ERR_OK);
	assert_true(read.succeeded);
	struct kv_compare is_root = {
	    KV_ID, KV_EQUAL, {.start = B("/")}, (int64_t)fixture_directory(f, "/").id, BYTES_NONE};
	assert_int_equal(
	    fixture_txn_read(view, &(struct kv_txn){.compares = &is_root, .compare_count = 1}, NULL, &f->arena, &read),
	    ERR_OK);
	assert_true(read.succeeded); /* although it has no marker */
	kv_view_close(view);
}

/* The number of steps. The result must be the same as from a single read. */
static size_t read_in_steps(struct fixture *f, const struct kv_txn *txn, size_t bytes)
{
	struct kv_txn_reading *reading = NULL;
	struct kv_result once = {0};
	struct kv_view *view = kv_view_open(f->kv);
	size_t steps = 0;
	assert_int_equal(fixture_txn_read(view, txn, NULL, &f->arena, &once), ERR_OK);
	assert_int_equal(kv_txn_reading_new(view, txn, NULL, &f->arena, &reading), ERR_OK);
	assert_int_equal(fixture_put(f, "/later", "it does not see"), ERR_OK);
	for (bool done = false; !done; steps++)
		assert_int_equal(kv_txn_reading_step(reading, bytes, &done), ERR_OK);
	const struct kv_result *result = kv_txn_reading_result(reading);
	assert_int_equal(result->succeeded, once.succeeded);
	assert_int_equal(result->revision, once.revision);
	assert_int_equal(result->response_count, once.response_count);
	for (size_t at = 0; at < once.response_count; at++) {
		const struct kv_response *one = &once.responses[at], *other = &result->responses[at];
		if (one->kind == KV_TXN) { /* with one operation */
			one = &one->txn->responses[0];
			other = &other->txn->responses[0];
		}
		assert_int_equal(other->kind, KV_RANGE);
		assert_int_equal(other->revision, one->revision);
		assert_int_equal(other->count, one->count);
		assert_int_equal(other->more, one->more);
		assert_int_equal(other->record_count, one->record_count);
		for (size_t record = 0; record < one->record_count; record++)
			assert_true(bytes_equal(other->records[record].key, one->records[record].key));
	}
	kv_txn_reading_free(reading);
	return steps;
}

static void a_transaction_that_changes_nothing_can_be_read_in_pieces(void **state)
{
	struct fixture *f = *state;
	for (int at = 0; at < 20; at++)
		assert_int_equal(fixture_put(f, arena_format(&f->arena, "/%02d", at), "some value"), ERR_OK);
	struct kv_op all = RANGE(.range = {B("/"), B("0")}, .order = KV_DESCEND),
	             one = RANGE(.range = {.start = B("/07")});
	struct kv_txn inner = {.success = &all, .success_count = 1};
	const struct kv_op ops[] = {
	    all, {.kind = KV_TXN, .txn = &inner}, one, RANGE(.range = {B("/"), B("0")}, .limit = 3)};
	const struct kv_txn txn = {.success = ops, .success_count = 4};
	assert_true(read_in_steps(f, &txn, 1) > 60);
	assert_true(read_in_steps(f, &txn, 1000) > 3);
	assert_int_equal(read_in_steps(f, &txn, SIZE_MAX), 1);
	assert_int_equal(read_in_steps(f, &(struct kv_txn){0}, 1), 1);
	const struct kv_compare compares[] = {
	    {.target = KV_VERSION, .result = KV_EQUAL, .range = {B("/"), B("0")}, .number = 1},
	    {.target = KV_VALUE, .result = KV_EQUAL, .range = {B("/"), B("0")}, .value = B("some value")},
	    {.target = KV_VERSION, .result = KV_EQUAL, .range = {B("/"), B("0")}, .number = 2}};
	const struct kv_txn chosen = {.compares = compares,
	                              .compare_count = 3,
	                              .success = ops,
	                              .success_count = 4,
	                              .failure = &one,
	                              .failure_count = 1};
	assert_true(read_in_steps(f, &chosen, 1) > 20);
	assert_int_equal(read_in_steps(f, &chosen, SIZE_MAX), 1);
	struct kv_txn_reading *reading = NULL;
	struct kv_view *view = kv_view_open(f->kv);
	bool done = false;
	assert_int_equal(kv_txn_reading_new(view, &txn, NULL, &f->arena, &reading), ERR_OK);
	assert_int_equal(kv_txn_reading_step(reading, 1, &done), ERR_OK);
	assert_false(done);
	kv_txn_reading_free(reading); /* allowed after any step */
}

/* A value can have any size. All its bytes count for the size of a step. */
static void large_values_are_read_in_pieces(void **state)
{
	struct fixture *f = *state;
	char value[5000];
	memset(value, 'x', sizeof value);
	assert_int_equal(fixture_put(f, "/a", arena_dup_string(&f->arena, bytes_of(value, sizeof value))), ERR_OK);
	const struct kv_op one = RANGE(.range = {.start = B("/a")});
	struct kv_op ops[10];
	struct kv_compare compares[10];
	for (size_t at = 0; at < 10; at++) {
		ops[at] = one;
		compares[at] = (struct kv_compare){
		    .target = KV_VERSION, .result = KV_EQUAL, .range = {.start = B("/a")}, .number = 1};
	}
	const struct kv_txn reads = {.success = ops, .success_count = 10};
	const struct kv_txn looks = {.compares = compares, .compare_count = 10, .success = ops, .success_count = 1};
	assert_true(read_in_steps(f, &reads, sizeof value) >= 10);
	assert_true(read_in_steps(f, &looks, sizeof value) >= 10);
}

/* ---- keys that a transaction puts and deletes ---- */

/* The events as "put /a=1, delete /a". In the arena. */
static const char *told(struct fixture *f, const struct kv_change *change)
{
	const char *text = "";
	for (size_t i = 0; i < change->event_count; i++) {
		const struct kv_event *event = &change->events[i];
		const char *key = arena_dup_string(&f->arena, event->record.key);
		bool put = event->type == KV_EVENT_PUT;
		text = arena_format(&f->arena, "%s%s%s %s%s%s", text, i > 0 ? ", " : "", put ? "put" : "delete", key,
		                    put ? "=" : "", put ? arena_dup_string(&f->arena, event->record.value) : "");
		assert_int_equal(event->record.mod_revision, change->revision);
	}
	return text;
}

/* The newest revision in the change log, which must be what the observer was told. */
static const char *newest_change(struct fixture *f)
{
	struct kv_change change;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(fixture_change_from(view, kv_view_revision(view), &f->arena, &change), ERR_OK);
	kv_view_close(view);
	const char *text = told(f, &change);
	assert_string_equal(told(f, &f->changes[f->change_count - 1]), text);
	return text;
}

/* The first nested transaction puts /a, /b and /c, which existed before. The second deletes from /b on. The third puts
 * /d. */
static struct kv_result *put_and_delete(struct fixture *f)
{
	const struct kv_op puts[] = {PUT(.key = B("/a"), .value = B("1")), PUT(.key = B("/b"), .value = B("2")),
	                             PUT(.key = B("/c"), .value = B("3"))},
	                   deletes[] = {DELETE(.range = {.start = B("/b"), .end = B("/d")})},
	                   more[] = {PUT(.key = B("/d"), .value = B("4"))};
	const struct kv_txn first = {.success = puts, .success_count = 3},
	                    next = {.success = deletes, .success_count = 1},
	                    last = {.success = more, .success_count = 1};
	const struct kv_op ops[] = {
	    {.kind = KV_TXN, .txn = &first}, {.kind = KV_TXN, .txn = &next}, {.kind = KV_TXN, .txn = &last}};
	assert_int_equal(fixture_put(f, "/c", "old"), ERR_OK);
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = 3});
	assert_int_equal(result->responses[1].txn->responses[0].count, 2);
	return result;
}

static void what_a_transaction_puts_and_deletes_has_both_events(void **state)
{
	struct fixture *f = *state;
	fixture_raise(f, KV_CLUSTER_BRIEF);
	kv_result_free(put_and_delete(f));
	assert_string_equal(newest_change(f), "put /a=1, put /b=2, put /c=3, delete /b, delete /c, put /d=4");
	const struct kv_event *events = f->changes[f->change_count - 1].events;
	struct kv_change change;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(fixture_change_from(view, kv_view_revision(view), &f->arena, &change), ERR_OK);
	kv_view_close(view);
	for (size_t i = 0; i < change.event_count; i++)
		assert_int_equal(change.events[i].has_prev, events[i].has_prev);
	assert_bytes(change.events[2].prev.value, "old");
	assert_false(events[1].has_prev || events[3].has_prev); /* no record before the revision */
	assert_bytes(events[2].prev.value, "old");
	assert_bytes(events[4].prev.value, "old");
	assert_true(events[1].is_brief && events[2].is_brief && events[3].is_brief && !events[4].is_brief);
	assert_false(fixture_has(f, "/b") || fixture_has(f, "/c"));
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=1 /d=4");
}

static void a_key_that_comes_and_goes_is_a_revision(void **state)
{
	struct fixture *f = *state;
	const struct kv_op put = PUT(.key = B("/a"), .value = B("1")), gone = DELETE(.range = {.start = B("/a")});
	const struct kv_txn first = {.success = &put, .success_count = 1},
	                    next = {.success = &gone, .success_count = 1};
	const struct kv_op ops[] = {{.kind = KV_TXN, .txn = &first}, {.kind = KV_TXN, .txn = &next}};
	const struct kv_txn txn = {.success = ops, .success_count = 2};
	if (fixture_version < KV_CLUSTER_BRIEF) {
		assert_int_equal(FIXTURE_OPS(f, ops[0], ops[1]), ERR_OK);
		assert_int_equal(fixture_revision(f), 1);
		fixture_raise(f, KV_CLUSTER_BRIEF);
	}
	struct kv_result *result = fixture_txn(f, &txn);
	assert_int_equal(result->revision, 2);
	assert_int_equal(result->responses[0].txn->responses[0].revision, 2);
	kv_result_free(result);
	assert_string_equal(newest_change(f), "put /a=1, delete /a");
	fixture_reopen(f);
	assert_int_equal(fixture_revision(f), 2);
	assert_false(fixture_has_directory(f, "/"));
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_get(f, "/a").create_revision, 3);
	assert_int_equal(fixture_compact(f, 3), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_fresh_store_has_revision_1_and_was_never_compacted),
	    FIXTURE_TEST(the_first_put_has_revision_2),
	    FIXTURE_TEST(a_put_of_the_same_value_is_a_change),
	    FIXTURE_TEST(a_delete_of_nothing_is_no_change),
	    FIXTURE_TEST(a_key_that_comes_back_begins_anew),
	    FIXTURE_TEST(all_changes_of_a_transaction_have_one_revision),
	    FIXTURE_TEST(compares_are_of_the_state_before_the_transaction_nested_ones_too),
	    FIXTURE_TEST(an_absent_key_compares_as_zero_but_has_no_value),
	    FIXTURE_TEST(a_compare_of_a_range_is_of_every_key_in_it),
	    FIXTURE_TEST(the_id_of_a_directory_compares_with_or_without_its_marker),
	    FIXTURE_TEST(a_failed_compare_takes_the_other_branch_and_changes_nothing_else),
	    FIXTURE_TEST(a_read_sees_what_the_transaction_wrote_before_it),
	    FIXTURE_TEST(a_read_of_a_future_or_compacted_revision_refuses_the_whole),
	    FIXTURE_TEST(a_put_can_keep_value_lease_and_attr),
	    FIXTURE_TEST(an_attr_that_a_newer_value_was_put_beside_is_older),
	    FIXTURE_TEST(keeping_what_is_not_there_refuses_the_whole),
	    FIXTURE_TEST(a_put_with_an_unknown_lease_refuses_the_whole),
	    FIXTURE_TEST(a_caller_may_name_an_id_of_its_own_or_one_that_was_given),
	    FIXTURE_TEST(of_several_faults_a_client_gets_the_first),
	    FIXTURE_TEST(previous_records_come_when_they_are_wanted),
	    FIXTURE_TEST(the_observer_sees_each_revision_with_what_was_before),
	    FIXTURE_TEST(the_change_log_tells_the_same_later),
	    FIXTURE_TEST(a_change_has_login_user_and_message_from_their_version_on),
	    FIXTURE_TEST(a_view_stays_as_it_was),
	    FIXTURE_TEST(a_key_can_be_read_as_it_was_at_each_revision),
	    FIXTURE_TEST(the_state_is_there_after_a_restart),
	    FIXTURE_TEST(what_a_transaction_puts_and_deletes_has_both_events),
	    FIXTURE_TEST(a_key_that_comes_and_goes_is_a_revision),
	    FIXTURE_TEST(a_transaction_that_changes_nothing_is_read_from_a_view),
	    FIXTURE_TEST(a_transaction_that_changes_nothing_can_be_read_in_pieces),
	    FIXTURE_TEST(large_values_are_read_in_pieces),
	};
	return FIXTURE_RUN(tests);
}
