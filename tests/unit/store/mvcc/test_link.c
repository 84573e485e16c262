/* SPDX-License-Identifier: Apache-2.0 */
/* Objects with several keys (store/mvcc/link.h). test_model has random ones. */
#include "store/mvcc/link.h"

#include "base/buffer.h"
#include "base/limits.h"
#include "tests/unit/store/fixture.h"

/* All keys of the object at `key`, in order. "" if it never had another. */
static const char *names(struct fixture *f, const char *key)
{
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_names found = {0};
	struct kv_record record = fixture_get(f, key);
	enum err err = kv_names(view, record.id, &f->arena, &found);
	kv_view_close(view);
	assert_int_equal(err, record.is_linked ? ERR_OK : ERR_NOT_FOUND);
	const char *text = "";
	for (size_t i = 0; i < found.count; i++)
		text = arena_format(&f->arena, "%s%s%.*s", text, i > 0 ? " " : "", (int)found.keys[i].size,
		                    (const char *)found.keys[i].data);
	return text;
}

static const struct kv_change *newest(const struct fixture *f)
{
	return &f->changes[(f->change_count - 1) % 64];
}

static void a_put_at_one_key_is_a_put_at_all_in_one_revision(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/d/b")), ERR_OK);
	struct kv_record a = fixture_get(f, "/a"), b = fixture_get(f, "/d/b");
	assert_int_equal(a.id, b.id);
	assert_int_equal(a.time_ns, b.time_ns);
	assert_int_equal(a.version, 2);
	assert_int_equal(a.mod_revision, 3);
	assert_int_equal(kv_content_revision(&a), 3);
	assert_int_equal(kv_content_revision(&b), 3);
	assert_int_equal(b.version, 1);
	assert_int_equal(b.create_revision, 4);
	assert_bytes(b.value, "2");
	assert_string_equal(names(f, "/a"), "/a /d/b");
	assert_int_equal(newest(f)->event_count, 1); /* /a has no event */
	assert_bytes(newest(f)->events[0].record.key, "/d/b");
	fixture_reopen(f);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/d/b"), .value = B("3"), .attr = B("x"))), ERR_OK);
	a = fixture_get(f, "/a");
	b = fixture_get(f, "/d/b");
	assert_bytes(a.value, "3");
	assert_bytes(a.attr, "x");
	assert_int_equal(a.mod_revision, 5);
	assert_int_equal(a.version, 3);
	assert_int_equal(a.create_revision, 2);
	assert_int_equal(b.mod_revision, 5);
	assert_int_equal(kv_content_revision(&b), 5);
	assert_int_equal(b.version, 2);
	assert_int_equal(newest(f)->event_count, 2);
	assert_bytes(newest(f)->events[0].record.key, "/d/b");
	assert_bytes(newest(f)->events[1].prev.value, "2");
}

static void a_delete_takes_one_key_and_the_last_takes_the_object(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b"), LINK("/a", "/c")), ERR_OK);
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_int_equal(newest(f)->event_count, 1);
	assert_bytes(newest(f)->events[0].elsewhere, "/b");
	assert_string_equal(names(f, "/c"), "/b /c");
	assert_int_equal(FIXTURE_OPS(f, DELETE(.range = {B("/b"), B("/d")})), ERR_OK);
	assert_int_equal(newest(f)->event_count, 2);
	assert_int_equal(newest(f)->events[1].elsewhere.size, 0);
	struct kv_view *view = kv_view_open(f->kv);
	struct kv_names none;
	assert_int_equal(kv_names(view, newest(f)->events[0].record.id, &f->arena, &none), ERR_NOT_FOUND);
	struct kv_stats stats;
	assert_int_equal(kv_stats(view, &stats), ERR_OK);
	assert_int_equal(stats.value_bytes, 0);
	kv_view_close(view);
}

static void an_object_that_is_left_with_one_key_is_an_ordinary_one_once_it_is_put(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_string_equal(names(f, "/b"), "/b");
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	assert_string_equal(names(f, "/b"), "");
	assert_int_equal(FIXTURE_OPS(f, LINK("/b", "/a")), ERR_OK);
	assert_string_equal(names(f, "/b"), "/b /a");
}

static void moves_take_the_key_along(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/d/a"), .value = B("1")), PUT(.key = B("/x"), .value = B("x"))),
	                 ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/d/a", "/d/b"), LINK("/d/a", "/c")), ERR_OK);
	int64_t time_ns = fixture_get(f, "/c").time_ns;
	assert_int_equal(FIXTURE_OPS(f, MOVE("/d/", "/e/")), ERR_OK);
	assert_string_equal(names(f, "/c"), "/c /e/a /e/b");
	assert_int_equal(fixture_get(f, "/e/a").time_ns, time_ns);
	assert_int_equal(FIXTURE_OPS(f, MOVE("/x", "/e/a")), ERR_OK); /* replaces one of the keys */
	assert_string_equal(names(f, "/c"), "/c /e/b");
	assert_bytes(newest(f)->events[0].elsewhere, "/c");
	assert_int_equal(FIXTURE_OPS(f, EXCHANGE("/e/a", "/c")), ERR_OK);
	assert_string_equal(names(f, "/e/a"), "/e/b /e/a");
	assert_string_equal(names(f, "/c"), "");
	const struct kv_op op = {.kind = KV_MOVE,
	                         .move = {.from = B("/e/a"), .to = B("/f"), .set_attr = true, .attr = B("new")}};
	assert_int_equal(fixture_op(f, op), ERR_OK);
	assert_bytes(fixture_get(f, "/e/b").attr, "new");
	assert_string_equal(names(f, "/f"), "/e/b /f");
}

static void a_put_with_another_id_is_another_object(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/b"), .value = B("2"), .id = KV_ID_OWN | 5)), ERR_OK);
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=1 /b=2");
	assert_string_equal(names(f, "/a"), "/a");
	assert_string_equal(names(f, "/b"), "");
}

static void a_lease_holds_and_ends_all_keys(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_grant(f, 5, 10), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/b"), .lease = 5)), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/b", "/c")), ERR_OK);
	assert_int_equal(fixture_get(f, "/a").lease, 5);
	assert_int_equal(fixture_revoke(f, 5), ERR_OK);
	assert_string_equal(fixture_range(f, "/", "0", 0), "");
}

static void several_in_one_transaction_see_each_other(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("1")), LINK("/a", "/b"), LINK("/b", "/c")),
	                 ERR_OK);
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=1 /b=1 /c=1");
	const struct kv_op ops[] = {PUT(.key = B("/a"), .value = B("2")), PUT(.key = B("/c"), .value = B("3")),
	                            RANGE(.range = {.start = B("/b")})};
	struct kv_result *result = fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = 3});
	assert_bytes(result->responses[2].records[0].value, "3");
	kv_result_free(result);
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=3 /b=3 /c=3");
	assert_int_equal(fixture_get(f, "/a").version, 2);
	assert_int_equal(fixture_get(f, "/b").version, 2);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("4")), MOVE("/b", "/d")), ERR_OK);
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=4 /c=4 /d=4");
}

static void what_is_refused_leaves_no_trace(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b"), PUT(.key = B("/none"), .keep_value = true)), ERR_NOT_FOUND);
	assert_string_equal(names(f, "/a"), "");
	assert_int_equal(FIXTURE_OPS(f, LINK("/none", "/b")), ERR_NOT_FOUND);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/a")), ERR_INVALID);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b/")), ERR_INVALID);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b"), PUT(.key = B("/b"))), ERR_DUPLICATE_KEY);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	assert_int_equal(
	    FIXTURE_OPS(f, DELETE(.range = {.start = B("/b")}), PUT(.key = B("/none"), .keep_value = true)),
	    ERR_NOT_FOUND);
	assert_string_equal(names(f, "/a"), "/a /b");
}

static struct store_entry entry_of(struct fixture *f, const struct kv_op *ops, size_t count)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = ops, .success_count = count}};
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	assert_int_equal(kv_command_encode(&command, &buffer), ERR_OK);
	return (struct store_entry){
	    .index = ++f->index, .term = f->term, .payload = arena_dup(&f->arena, buffer_bytes(&buffer))};
}

static void a_refusal_leaves_no_trace_in_its_batch(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	const struct kv_op refused[] = {DELETE(.range = {.start = B("/b")}),
	                                PUT(.key = B("/none"), .keep_value = true)},
	                   put = PUT(.key = B("/a"), .value = B("2"));
	const struct store_entry entries[] = {entry_of(f, refused, 2), entry_of(f, &put, 1)};
	store_apply(f->store, entries, 2, NULL, NULL);
	assert_string_equal(fixture_range(f, "/", "0", 0), "/a=2 /b=2");
	assert_string_equal(names(f, "/a"), "/a /b");
}

static void there_is_a_most(void **state)
{
	struct fixture *f = *state;
	struct kv_op *ops = arena_zero(&f->arena, LIMIT_NAMES, sizeof *ops);
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	for (int i = 0; i < LIMIT_NAMES; i++)
		ops[i] = (struct kv_op){
		    .kind = KV_LINK,
		    .link = {B("/a"), bytes_of_string(arena_format(&f->arena, "/%d", i))},
		};
	assert_int_equal(fixture_ops(f, ops, LIMIT_NAMES), ERR_LIMIT);
	assert_int_equal(fixture_ops(f, ops, LIMIT_NAMES - 1), ERR_OK);
	assert_int_equal(fixture_op(f, ops[LIMIT_NAMES - 1]), ERR_LIMIT);
	assert_int_equal(fixture_put(f, "/7", "2"), ERR_OK);
	assert_int_equal(newest(f)->event_count, LIMIT_NAMES);
	assert_bytes(fixture_get(f, "/a").value, "2");
}

static uint32_t digest(struct fixture *f, int64_t revision)
{
	struct kv_digest *digest;
	bool done = false;
	assert_int_equal(kv_digest_new(kv_view_open(f->kv), revision, &digest), ERR_OK);
	assert_int_equal(kv_digest_step(digest, SIZE_MAX, &done), ERR_OK);
	uint32_t value = kv_digest_value(digest);
	kv_digest_free(digest);
	return value;
}

static void what_was_is_the_same_after_a_link(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	int64_t revision = fixture_revision(f);
	uint32_t before = digest(f, revision);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	assert_int_equal(digest(f, revision), before);
	assert_true(digest(f, revision + 1) != before);
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	assert_int_equal(digest(f, revision), before);
	assert_string_equal(fixture_range(f, "/", "0", revision), "/a=1");
	assert_string_equal(fixture_range(f, "/", "0", revision + 1), "/a=1 /b=1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_put_at_one_key_is_a_put_at_all_in_one_revision),
	    FIXTURE_TEST(a_delete_takes_one_key_and_the_last_takes_the_object),
	    FIXTURE_TEST(an_object_that_is_left_with_one_key_is_an_ordinary_one_once_it_is_put),
	    FIXTURE_TEST(moves_take_the_key_along),
	    FIXTURE_TEST(a_put_with_another_id_is_another_object),
	    FIXTURE_TEST(a_lease_holds_and_ends_all_keys),
	    FIXTURE_TEST(several_in_one_transaction_see_each_other),
	    FIXTURE_TEST(what_is_refused_leaves_no_trace),
	    FIXTURE_TEST(a_refusal_leaves_no_trace_in_its_batch),
	    FIXTURE_TEST(there_is_a_most),
	    FIXTURE_TEST(what_was_is_the_same_after_a_link),
	};
	return FIXTURE_RUN(tests);
}
