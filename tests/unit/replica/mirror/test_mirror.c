/* SPDX-License-Identifier: Apache-2.0 */
/* Transfers from a member's store to a relay's and an observer's, without a network. */
#include "replica/mirror/mirror.h"

#include <stdio.h>

#include "store/mirror.h"
#include "store/object/acl.h"
#include "store/object/law.h"
#include "store/object/note.h"
#include "store/object/object.h"
#include "store/object/profile.h"
#include "store/object/xattr.h"
#include "tests/unit/store/chance.h"

enum { CLUSTER = 77, SEEDS = 12, STEPS = 400, WIRE_BYTES_MAX = 256 << 20, LARGE_BYTES = 3 * FEED_PIECE_BYTES };

struct end {
	struct fixture fixture;
	struct mirror *mirror;
	struct feed_subject subject;
	struct buffer wire; /* all that it has received */
};

static struct fixture member;
static struct end relay, web;
static uint64_t cluster;
static int64_t to_revision;

static void end_open(struct end *end, const char *profile)
{
	*end = (struct end){.subject.is_relay = end == &relay};
	snprintf(end->subject.profile, sizeof end->subject.profile, "%s", profile);
	fixture_open(&end->fixture);
	end->fixture.is_mirror = true;
	fixture_reopen(&end->fixture);
	end->mirror = mirror_open(end->fixture.store);
	buffer_init(&end->wire, WIRE_BYTES_MAX);
}

static void end_restart(struct end *end)
{
	mirror_close(end->mirror);
	fixture_reopen(&end->fixture);
	end->mirror = mirror_open(end->fixture.store);
}

static void end_close(struct end *end)
{
	mirror_close(end->mirror);
	fixture_close(&end->fixture);
	buffer_fini(&end->wire);
}

static bool end_has_received(const struct end *end, const char *text)
{
	return end->wire.size != 0 && memmem(end->wire.data, end->wire.size, text, strlen(text)) != NULL;
}

static struct profile profile_of(struct fixture *fixture, const char *name)
{
	struct profile profile = {.name = name};
	struct kv_view *view = kv_view_open(fixture->kv);
	enum err err = profile_find(view, name, &fixture->arena, &profile);
	assert_true(err == ERR_OK || err == ERR_NOT_FOUND);
	kv_view_close(view);
	return profile;
}

/* `paths` are separated by spaces. */
static void profile_set(const char *name, const char *paths)
{
	struct bytes list[8];
	struct profile profile = profile_of(&member, name);
	profile.paths = list;
	profile.path_count = 0;
	for (size_t size; (size = strcspn(paths, " ")) != 0; paths += size + (paths[size] != '\0'))
		list[profile.path_count++] = bytes_of(paths, size);
	assert_int_equal(profile_normalize(&profile, &member.arena), ERR_OK);
	const struct kv_txn txn = profile_plan_put(&profile, &member.arena);
	kv_result_free(fixture_txn(&member, &txn));
}

static int setup(void **state)
{
	fixture_version = KV_CLUSTER_NEWEST;
	cluster = CLUSTER;
	to_revision = INT64_MAX;
	fixture_open(&member);
	end_open(&relay, "site");
	end_open(&web, "web");
	profile_set("site", "/a /b/b /c");
	profile_set("web", "/a /b/b/c");
	return 0;
}

static int teardown(void **state)
{
	end_close(&web);
	end_close(&relay);
	fixture_close(&member);
	return 0;
}

static enum err transfer_to(struct end *end, struct fixture *from, void **ret_transfer)
{
	return transfer_open(&(struct transfer_request){.kv = from->kv,
	                                                .cluster = cluster,
	                                                .subject = end->subject,
	                                                .from = mirror_position(end->mirror),
	                                                .to_revision = to_revision},
	                     ret_transfer);
}

static struct feed_piece pass_piece(struct end *end, void *transfer)
{
	struct feed_piece piece;
	size_t start = end->wire.size;
	assert_int_equal(transfer_read(transfer, &end->wire, &piece), ERR_OK);
	assert_int_equal(mirror_take(end->mirror, bytes_from(buffer_bytes(&end->wire), start)), ERR_OK);
	const struct feed_position now = mirror_position(end->mirror);
	if (piece.is_last)
		assert_memory_equal(&now, &piece.reached, sizeof now);
	return piece;
}

static enum err follow(struct end *end, struct fixture *from)
{
	for (void *transfer;; transfer_close(transfer)) {
		TRY(transfer_to(end, from, &transfer));
		if (transfer == NULL)
			return ERR_OK;
		while (!pass_piece(end, transfer).is_last)
			continue;
	}
}

#define FOLLOW(end, from) assert_int_equal(follow(end, from), ERR_OK)

/* As the mount does it. */
static void apply_noted(struct kv_op op, const char *message)
{
	AUTO_BUFFER struct buffer note;
	buffer_init(&note, LIMIT_NOTE_BYTES);
	enum note_kind kind = op.kind == KV_MOVE ? NOTE_RENAME : op.kind == KV_LINK ? NOTE_LINK : NOTE_EXCHANGE;
	if (op.kind >= KV_MOVE)
		assert_int_equal(note_encode(&(struct note){kind, 1, 1, op.move.from, op.move.to, false}, &note),
		                 ERR_OK);
	struct kv_command command = {.kind = KV_COMMAND_TXN,
	                             .message = bytes_of_string(message),
	                             .txn = {.success = &op, .success_count = 1, .note = buffer_bytes(&note)}};
	kv_result_free(fixture_apply(&member, &command));
}

static const struct kv_change *last_change(const struct fixture *fixture)
{
	return &fixture->changes[(fixture->change_count - 1) % (sizeof fixture->changes / sizeof *fixture->changes)];
}

static struct bytes large_value(void)
{
	return bytes_of(arena_zero(&member.arena, 1, LARGE_BYTES), LARGE_BYTES);
}

/* ---- by chance ---- */

static struct kv_response records_at(struct kv_view *view, int64_t revision, struct arena *arena)
{
	struct kv_response found;
	const struct kv_range_request request = {.range = kv_prefix(B("/"), arena), .revision = revision};
	assert_int_equal(kv_range(view, &request, arena, &found), ERR_OK);
	return found;
}

static void assert_same_record(const struct kv_record *got, const struct kv_record *wanted)
{
	assert_true(bytes_equal(got->key, wanted->key));
	assert_true(bytes_equal(got->value, wanted->value) && bytes_equal(got->attr, wanted->attr));
	assert_int_equal(got->create_revision, wanted->create_revision);
	assert_int_equal(got->mod_revision, wanted->mod_revision);
	assert_int_equal(got->version, wanted->version);
	assert_int_equal(got->lease, wanted->lease);
	assert_int_equal(got->time_ns, wanted->time_ns);
	assert_true(got->is_open == wanted->is_open && got->is_hidden == wanted->is_hidden);
	assert_true(object_key_is_directory(got->key) || got->id == wanted->id);
}

static void assert_same_at(struct kv_view *own, struct kv_view *full, const struct profile *profile, int64_t revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_response got = records_at(own, revision, &arena), all = records_at(full, revision, &arena);
	size_t count = 0, matched = 0;
	for (size_t at = 0; at < got.record_count; at++) {
		if (profile_is_below(profile, got.records[at].key))
			assert_int_equal(got.records[at].value.size, 0);
		else
			got.records[count++] = got.records[at];
	}
	for (size_t at = 0; at < all.record_count; at++) {
		if (!profile_includes(profile, all.records[at].key))
			continue;
		assert_true(matched < count);
		assert_same_record(&got.records[matched++], &all.records[at]);
	}
	assert_int_equal(matched, count);
}

/* Records with one id are linked, and their row of names lists just them. */
static void assert_linked(struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	const struct kv_response all = records_at(view, 0, &arena);
	for (size_t at = 0; at < all.record_count; at++) {
		const struct kv_record *record = &all.records[at];
		struct kv_names names = {.count = 1};
		size_t count = 0;
		for (size_t other = 0; other < all.record_count; other++)
			count += all.records[other].id == record->id;
		if (!object_key_is_directory(record->key))
			assert_int_equal(kv_names(view, record->id, &arena, &names), ERR_OK);
		assert_int_equal(names.count, count);
		assert_true(count == 1 || record->is_linked);
	}
}

static void assert_mirrors(struct end *end)
{
	struct kv_view *own = kv_view_open(end->fixture.kv), *full = kv_view_open(member.kv);
	const struct profile profile = profile_of(&member, end->subject.profile);
	int64_t first = kv_view_compacted(own), last = kv_view_revision(own), time_ns;
	int64_t whole = first > kv_view_forgotten(full) ? first : kv_view_forgotten(full);
	int64_t some = whole + (int64_t)random_below(&chance, (uint64_t)(last - whole + 1));
	struct store_marks got = {0}, wanted = {0};
	assert_int_equal(last, kv_view_revision(full));
	assert_true(first >= kv_view_compacted(full));
	assert_same_at(own, full, &profile, last);
	assert_same_at(own, full, &profile, some);
	assert_int_equal(kv_revision_time(own, some, &time_ns), ERR_OK);
	assert_linked(own);
	assert_true(store_marks(own, 0, &got) == ERR_OK && store_marks(full, 0, &wanted) == ERR_OK);
	assert_int_equal(got.users, wanted.users);
	assert_int_equal(got.erase_index, wanted.erase_index);
	kv_view_close(own);
	kv_view_close(full);
}

static bool is_of_the_client(const struct kv_record *record)
{
	return bytes_equal(record->key, B("/a/a/client"));
}

static void forget_a_change(void)
{
	const struct kv_op op = PUT(.key = B("/a/a/client"), .value = B("value"));
	kv_result_free(fixture_txn(&member, &(struct kv_txn){.success = &op, .success_count = 1, .as_etcd = true}));
	(void)fixture_put(&member, "/after", "");
	kv_result_free(fixture_apply(
	    &member, &(struct kv_command){.kind = KV_COMMAND_COMPACT,
	                                  .caller.kind = CALLER_CLIENT,
	                                  .compact = {.revision = fixture_revision(&member), .forgets = true}}));
}

static void step_by_chance(void)
{
	static const char *const profiles[] = {"/a /b/b/c", "/a/a /a/b /a/b. /c/c/c", "/c /b/b", "/a/b/c", ""};
	struct kv_command command = chance_command(member.index, &member.arena);
	command.session = 0;
	kv_result_free(fixture_apply(&member, &command));
	apply_noted(chance_op(&member.arena), "");
	if (random_below(&chance, 80) == 0)
		forget_a_change();
	if (random_below(&chance, 100) == 0)
		profile_set("web", profiles[random_below(&chance, sizeof profiles / sizeof *profiles)]);
	if (random_below(&chance, 200) == 0)
		profile_set("site", random_below(&chance, 2) == 0 ? "/" : "/a /b/b /c");
	if (random_below(&chance, 150) == 0)
		end_restart(random_below(&chance, 2) == 0 ? &web : &relay);
	if (random_below(&chance, 3) != 0)
		return;
	FOLLOW(&relay, &member);
	assert_mirrors(&relay);
	FOLLOW(&web, random_below(&chance, 3) == 0 ? &member : &relay.fixture);
	assert_mirrors(&web);
}

static void a_mirror_has_the_files_and_the_history_of_its_profile(void **state)
{
	static struct kv_law law;
	law = object_law;
	law.is_transient = is_of_the_client;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		random_init(&chance, seed);
		member.law = &law;
		fixture_reopen(&member);
		for (int step = 0; step < STEPS; step++)
			step_by_chance();
		teardown(state);
		setup(state);
	}
}

/* ---- secrets ---- */

static void nothing_from_outside_is_sent(void **state)
{
	struct attr attr = {.mode = ATTR_MODE_PRIVATE};
	assert_int_equal(xattr_edit(attr.xattrs, B("user.x"), B("SECRET"), XATTR_SET, &member.arena, &attr.xattrs), 0);
	assert_int_equal(xattr_edit(attr.xattrs, B(ACL_ACCESS), B("list"), XATTR_SET, &member.arena, &attr.xattrs), 0);
	FOLLOW(&web, &member);
	FOLLOW(&relay, &member);
	profile_set("SECRET", "/a /SECRET");
	(void)FIXTURE_OPS(&member, PUT(.key = kv_top_key(B("/SECRET/"), &member.arena)));
	(void)FIXTURE_OPS(&member,
	                  PUT(.key = B("/b/"), .value = B("SECRET"), .attr = attr_encode(&attr, &member.arena)));
	(void)fixture_put(&member, "/aSECRET", "SECRET");
	(void)fixture_put(&member, "/aSECRET", "public");
	apply_noted((struct kv_op)MOVE("/aSECRET", "/a/in"), "SECRET");
	apply_noted((struct kv_op)LINK("/a/in", "/b/SECRET"), "SECRET");
	apply_noted((struct kv_op)LINK("/b/SECRET", "/a/two"), "");
	apply_noted((struct kv_op)PUT(.key = B("/b/SECRET"), .value = B("shared")), "SECRET");
	apply_noted((struct kv_op)MOVE("/a/two", "/b/SECRET2"), "SECRET");
	apply_noted((struct kv_op)PUT(.key = B("/a/x")), "because");
	for (int round = 0; round < 2; round++, cluster++) { /* by changes, and by a snapshot */
		FOLLOW(&web, &member);
		FOLLOW(&relay, &member);
		assert_false(end_has_received(&web, "SECRET") || end_has_received(&relay, "SECRET"));
		assert_false(end_has_received(&web, "site"));
		assert_bytes(fixture_get(&web.fixture, "/a/in").value, "shared");
		assert_true(end_has_received(&web, "because") && end_has_received(&web, "list"));
		assert_int_equal(attr_decode(fixture_get(&web.fixture, "/b/").attr, &attr), ERR_OK);
		assert_int_equal(attr.mode, ATTR_MODE_PRIVATE);
		assert_int_equal(web.fixture.replaced_count, 1 + round);
	}
}

static void the_history_from_before_a_profile_had_the_path_is_not_sent(void **state)
{
	FOLLOW(&web, &member);
	(void)fixture_put(&member, "/d/f", "SECRET");
	(void)fixture_put(&member, "/d/f", "public");
	profile_set("web", "/d");
	FOLLOW(&web, &member);
	assert_bytes(fixture_get(&web.fixture, "/d/f").value, "public");
	assert_false(end_has_received(&web, "SECRET"));
}

static void a_transfer_ends_when_the_profile_changes(void **state)
{
	void *transfer;
	struct feed_piece piece;
	(void)FIXTURE_OPS(&member, PUT(.key = B("/a/1"), .value = large_value()),
	                  PUT(.key = B("/a/2"), .value = B("SECRET")));
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_false(pass_piece(&web, transfer).is_last);
	profile_set("web", "/c");
	assert_int_equal(transfer_read(transfer, &web.wire, &piece), ERR_CONFLICT);
	transfer_close(transfer);
	FOLLOW(&web, &member);
	assert_false(end_has_received(&web, "SECRET") || fixture_has(&web.fixture, "/a/1"));
}

static void a_relay_serves_only_the_profiles_that_it_covers(void **state)
{
	FOLLOW(&relay, &member);
	FOLLOW(&web, &relay.fixture);
	profile_set("web", "/a /SECRET");
	FOLLOW(&relay, &member);
	assert_int_equal(follow(&web, &relay.fixture), ERR_NOT_FOUND);
	assert_false(end_has_received(&relay, "SECRET"));
	profile_set("web", "/a");
	FOLLOW(&relay, &member);
	FOLLOW(&web, &relay.fixture);
}

static void another_certificate_brings_other_files(void **state)
{
	(void)fixture_put(&member, "/c/f", "");
	FOLLOW(&web, &member);
	snprintf(web.subject.profile, sizeof web.subject.profile, "site");
	FOLLOW(&web, &member);
	assert_true(fixture_has(&web.fixture, "/c/f"));
}

/* ---- order ---- */

static void a_change_in_several_pieces_is_shown_whole_or_not_at_all(void **state)
{
	void *transfer;
	FOLLOW(&web, &member);
	(void)FIXTURE_OPS(&member, PUT(.key = B("/a/1"), .value = large_value()), PUT(.key = B("/a/2")));
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_false(pass_piece(&web, transfer).is_last);
	assert_false(fixture_has(&web.fixture, "/a/1"));
	transfer_close(transfer);
	mirror_forget_transfer(web.mirror);
	FOLLOW(&web, &member);
	assert_int_equal(web.fixture.change_count, 1);
	assert_int_equal(last_change(&web.fixture)->event_count, 2);
}

static void a_mirror_never_goes_back(void **state)
{
	FOLLOW(&relay, &member);
	FOLLOW(&web, &member);
	struct bytes snapshot = arena_dup(&member.arena, buffer_bytes(&web.wire));
	(void)fixture_put(&member, "/a/f", "new");
	FOLLOW(&web, &member);
	assert_int_equal(follow(&web, &relay.fixture), ERR_FUTURE);
	assert_int_equal(mirror_take(web.mirror, snapshot), ERR_PROTOCOL);
	assert_int_equal(mirror_take(web.mirror, bytes_from(buffer_bytes(&web.wire), snapshot.size)), ERR_PROTOCOL);
	assert_bytes(fixture_get(&web.fixture, "/a/f").value, "new");
}

static void changes_elsewhere_only_move_the_revision(void **state)
{
	void *transfer;
	FOLLOW(&web, &member);
	(void)fixture_put(&member, "/d", "");
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_true(pass_piece(&web, transfer).is_empty);
	transfer_close(transfer);
	assert_int_equal(last_change(&web.fixture)->revision, fixture_revision(&member));
	assert_int_equal(last_change(&web.fixture)->event_count, 0);
}

static void a_watch_can_begin_at_the_revision_of_a_snapshot(void **state)
{
	struct kv_change change;
	(void)fixture_put(&member, "/a/f", "one");
	FOLLOW(&web, &member);
	struct kv_view *view = kv_view_open(web.fixture.kv);
	assert_int_equal(fixture_change_from(view, kv_view_compacted(view), &member.arena, &change), ERR_OK);
	assert_bytes(change.events[0].record.value, "one");
	kv_view_close(view);
}

static void a_value_that_a_client_has_compacted_causes_a_snapshot(void **state)
{
	member.law = &object_law;
	fixture_reopen(&member);
	profile_set("web", "/registry");
	FOLLOW(&web, &member);
	(void)fixture_put(&member, "/registry/k", "one");
	(void)fixture_put(&member, "/registry/k", "two");
	kv_result_free(fixture_apply(&member, &(struct kv_command){.kind = KV_COMMAND_COMPACT,
	                                                           .caller = {.kind = CALLER_STRANGER},
	                                                           .compact.revision = fixture_revision(&member)}));
	FOLLOW(&web, &member);
	assert_int_equal(web.fixture.replaced_count, 2);
	assert_bytes(fixture_get(&web.fixture, "/registry/k").value, "two");
}

static void a_forgotten_change_causes_a_snapshot(void **state)
{
	static const struct kv_law law = {.is_transient = is_of_the_client};
	member.law = &law;
	fixture_reopen(&member);
	FOLLOW(&web, &member);
	forget_a_change();
	FOLLOW(&web, &member);
	assert_int_equal(web.fixture.replaced_count, 2);
	assert_bytes(fixture_get(&web.fixture, "/a/a/client").value, "value");
}

static void a_directory_keeps_its_id_over_renames_and_snapshots(void **state)
{
	FOLLOW(&web, &member);
	(void)FIXTURE_OPS(&member, PUT(.key = B("/a/d/")), PUT(.key = B("/a/d/e/f")));
	FOLLOW(&web, &member);
	uint64_t made = fixture_directory(&web.fixture, "/a/d/").id,
	         bare = fixture_directory(&web.fixture, "/a/d/e/").id;
	apply_noted((struct kv_op)MOVE("/a/d/", "/a/x/"), "");
	(void)fixture_put(&member, "/a/x/e/a", "");
	(void)fixture_delete(&member, "/a/x/e/a");
	for (int round = 0; round < 2; round++, cluster++) {
		FOLLOW(&web, &member);
		assert_int_equal(fixture_directory(&web.fixture, "/a/x/").id, made);
		assert_int_equal(fixture_directory(&web.fixture, "/a/x/e/").id, bare);
		assert_int_equal(fixture_directory(&web.fixture, "/a/x/e/").changed_revision,
		                 fixture_revision(&member));
	}
}

static void a_store_that_has_lost_a_row_is_replaced(void **state)
{
	void *transfer;
	struct feed_piece piece;
	(void)fixture_put(&member, "/a/f", "");
	FOLLOW(&web, &member);
	fixture_stop(&web.fixture);
	fixture_lose_row(arena_format(&member.arena, "%s/db-2", web.fixture.directory), "/a/f");
	fixture_start(&web.fixture);
	end_restart(&web);
	(void)fixture_delete(&member, "/a/f");
	buffer_clear(&web.wire);
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_int_equal(transfer_read(transfer, &web.wire, &piece), ERR_OK);
	transfer_close(transfer);
	assert_int_equal(mirror_take(web.mirror, buffer_bytes(&web.wire)), ERR_PROTOCOL);
	FOLLOW(&web, &member);
	assert_false(fixture_has_directory(&web.fixture, "/a/"));
}

static void changes_end_at_the_revision_asked_for(void **state)
{
	to_revision = 1;
	FOLLOW(&relay, &member);
	FOLLOW(&web, &relay.fixture);
	assert_int_equal(mirror_position(web.mirror).revision, fixture_revision(&member));
	(void)fixture_put(&member, "/a/first", "");
	(void)fixture_put(&member, "/elsewhere", "");
	(void)fixture_put(&member, "/a/second", "");
	to_revision = fixture_revision(&member);
	FOLLOW(&relay, &member);
	for (to_revision -= 2; to_revision <= fixture_revision(&member); to_revision++) {
		assert_false(end_has_received(&web, "second"));
		FOLLOW(&web, &relay.fixture);
		assert_int_equal(mirror_position(web.mirror).revision, to_revision);
	}
	assert_true(end_has_received(&web, "second"));
}

static void small_changes_come_in_transfers_of_one_piece(void **state)
{
	void *transfer;
	FOLLOW(&web, &member);
	for (int count = 0; count < 1600; count++)
		(void)fixture_put(&member, count < 200 ? "/a/f" : "/elsewhere",
		                  arena_format(&member.arena, "%1000d", count));
	for (; transfer_to(&web, &member, &transfer) == ERR_OK && transfer != NULL; transfer_close(transfer))
		assert_true(pass_piece(&web, transfer).is_last);
	assert_int_equal(mirror_position(web.mirror).revision, fixture_revision(&member));
}

static uint64_t end_writes(const struct end *end)
{
	struct kv_view *view = kv_view_open(end->fixture.kv);
	uint64_t index = kv_view_index(view);
	kv_view_close(view);
	return index;
}

/* Each key makes 16 MB of directory rows, and a piece has room for dozens of them. */
static void deep_keys_of_one_piece_are_written_one_by_one(void **state)
{
	enum { KEYS = 2, LEVELS = 4000 };
	void *transfer;
	char tail[2 * LEVELS + 1] = "";
	for (size_t at = 0; at + 1 < sizeof tail; at++)
		tail[at] = at % 2 == 0 ? '/' : 'd';
	FOLLOW(&web, &member);
	for (int count = 0; count < KEYS; count++)
		assert_int_equal(fixture_put(&member, arena_format(&member.arena, "/a/%d%s", count, tail), ""), ERR_OK);
	uint64_t before = end_writes(&web);
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_true(pass_piece(&web, transfer).is_last);
	transfer_close(transfer);
	assert_int_equal(mirror_position(web.mirror).revision, fixture_revision(&member));
	assert_true(end_writes(&web) - before >= KEYS);
}

/* ---- runs ---- */

static void put_old_files(void)
{
	for (int count = 0; count < 60; count++)
		(void)fixture_put(&member, arena_format(&member.arena, "/a/%d/%d", count % 3, count), "OLD");
	(void)fixture_put(&member, "/d/f", "added");
	FOLLOW(&relay, &member);
	FOLLOW(&web, &member);
	buffer_clear(&relay.wire);
	buffer_clear(&web.wire);
}

static void adding_a_path_transfers_only_that_path(void **state)
{
	put_old_files();
	profile_set("site", "/a /b/b /c /d");
	profile_set("web", "/a /b/b/c /d");
	profile_set("web", "/a /b/b/c /c /d"); /* the relay has no history of these changes */
	FOLLOW(&relay, &member);
	FOLLOW(&web, &relay.fixture);
	assert_mirrors(&relay);
	assert_mirrors(&web);
	assert_in_range(relay.wire.size, 1, 1500);
	assert_in_range(web.wire.size, 1, 1500);
}

static void a_run_does_not_bring_back_a_deleted_file(void **state)
{
	put_old_files();
	(void)fixture_delete(&member, "/a/0/30");
	(void)fixture_put(&member, "/a/1/31", "changed");
	profile_set("web", "/a /d");
	FOLLOW(&web, &member);
	assert_mirrors(&web);
	assert_false(end_has_received(&web, "OLD"));
}

static void a_path_that_was_removed_and_added_again_is_sent_again(void **state)
{
	put_old_files();
	profile_set("web", "/d");
	FOLLOW(&web, &member);
	profile_set("web", "/a /d");
	FOLLOW(&web, &member);
	assert_mirrors(&web);
}

static void a_crash_among_the_runs_leaves_the_old_files(void **state)
{
	void *transfer;
	put_old_files();
	int64_t before = mirror_position(web.mirror).revision;
	(void)FIXTURE_OPS(&member, PUT(.key = B("/d/e"), .value = large_value()));
	profile_set("web", "/a /d");
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_false(pass_piece(&web, transfer).is_last);
	transfer_close(transfer);
	end_restart(&web);
	assert_int_equal(mirror_position(web.mirror).revision, before);
	assert_true(fixture_has(&web.fixture, "/a/0/0") && !fixture_has(&web.fixture, "/d/e"));
	FOLLOW(&web, &member);
	assert_mirrors(&web);
	assert_false(end_has_received(&web, "OLD"));
}

static void a_run_that_does_not_match_causes_a_full_snapshot(void **state)
{
	void *transfer;
	struct feed_piece piece;
	put_old_files();
	fixture_stop(&web.fixture);
	fixture_lose_row(arena_format(&member.arena, "%s/db-2", web.fixture.directory), "/a/0/30");
	fixture_start(&web.fixture);
	end_restart(&web);
	profile_set("web", "/a /d");
	assert_int_equal(transfer_to(&web, &member, &transfer), ERR_OK);
	assert_int_equal(transfer_read(transfer, &web.wire, &piece), ERR_OK);
	transfer_close(transfer);
	assert_int_equal(mirror_take(web.mirror, buffer_bytes(&web.wire)), ERR_PROTOCOL);
	FOLLOW(&web, &member);
	assert_mirrors(&web);
}

static void an_older_observer_gets_no_runs(void **state)
{
	void *transfer;
	struct feed_piece piece;
	put_old_files();
	profile_set("web", "/a /d");
	struct transfer_request request = {
	    .kv = member.kv, .cluster = cluster, .subject = web.subject, .from = mirror_position(web.mirror)};
	request.from.features = 0;
	assert_int_equal(transfer_open(&request, &transfer), ERR_OK);
	assert_int_equal(transfer_read(transfer, &web.wire, &piece), ERR_OK);
	transfer_close(transfer);
	assert_true(end_has_received(&web, "OLD") && piece.reached.features == 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_mirror_has_the_files_and_the_history_of_its_profile),
	    CASE(nothing_from_outside_is_sent),
	    CASE(the_history_from_before_a_profile_had_the_path_is_not_sent),
	    CASE(a_transfer_ends_when_the_profile_changes),
	    CASE(a_relay_serves_only_the_profiles_that_it_covers),
	    CASE(another_certificate_brings_other_files),
	    CASE(a_change_in_several_pieces_is_shown_whole_or_not_at_all),
	    CASE(a_mirror_never_goes_back),
	    CASE(changes_elsewhere_only_move_the_revision),
	    CASE(a_watch_can_begin_at_the_revision_of_a_snapshot),
	    CASE(a_value_that_a_client_has_compacted_causes_a_snapshot),
	    CASE(a_forgotten_change_causes_a_snapshot),
	    CASE(a_directory_keeps_its_id_over_renames_and_snapshots),
	    CASE(a_store_that_has_lost_a_row_is_replaced),
	    CASE(changes_end_at_the_revision_asked_for),
	    CASE(small_changes_come_in_transfers_of_one_piece),
	    CASE(deep_keys_of_one_piece_are_written_one_by_one),
	    CASE(adding_a_path_transfers_only_that_path),
	    CASE(a_run_does_not_bring_back_a_deleted_file),
	    CASE(a_path_that_was_removed_and_added_again_is_sent_again),
	    CASE(a_crash_among_the_runs_leaves_the_old_files),
	    CASE(a_run_that_does_not_match_causes_a_full_snapshot),
	    CASE(an_older_observer_gets_no_runs),
	};
	return UNIT_RUN(tests);
}
