/* SPDX-License-Identifier: Apache-2.0 */
/* A store that is made from the rows of another one. */
#include "store/dump/load.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "store/txn/core.h"
#include "tests/unit/store/chance.h"
#include "tests/unit/store/model.h"

enum { MEMORY_BYTES = 8 << 20, ROWS_MAX = 8192, COMMANDS = 400, MORE_COMMANDS = 60 };

static const struct kv_member alone = {.id = 77, .name = "new", .peer_urls = "tcp://new:1", .client_urls = ""};

/* The rows of a dump. */
struct rows {
	struct arena arena;
	struct dump_row list[ROWS_MAX];
	size_t count;
};

static struct rows *rows_of(struct fixture *f, bool with_history)
{
	struct rows *rows = memory_new(sizeof *rows);
	arena_init(&rows->arena);
	struct kv_view *view = kv_view_open(f->kv);
	struct dump *dump = dump_open(view, with_history);
	kv_view_close(view);
	struct dump_row row;
	enum err err = ERR_OK;
	while ((err = dump_next(dump, &row)) == ERR_OK) {
		assert_true(rows->count < ROWS_MAX);
		rows->list[rows->count++] =
		    (struct dump_row){row.part, arena_dup(&rows->arena, row.key), arena_dup(&rows->arena, row.value)};
	}
	assert_int_equal(err, ERR_NOT_FOUND);
	dump_close(dump);
	return rows;
}

static void rows_free(struct rows *rows)
{
	arena_fini(&rows->arena);
	free(rows);
}

/* A name for a store that does not exist yet, in a directory of its own. */
static void take_name(struct fixture *other)
{
	char home[] = "/tmp/etcfs-load-XXXXXX";
	assert_non_null(mkdtemp(home));
	*other = (struct fixture){.term = 1};
	snprintf(other->directory, sizeof other->directory, "%s/store", home);
	arena_init(&other->arena);
}

static size_t left_beside(const struct fixture *other)
{
	AUTO_FREE char *home = memory_dup_string(other->directory);
	*strrchr(home, '/') = '\0';
	DIR *entries = opendir(home);
	assert_non_null(entries);
	size_t count = 0;
	for (const struct dirent *entry; (entry = readdir(entries)) != NULL;)
		count += entry->d_name[0] != '.';
	closedir(entries);
	return count;
}

static void forget(struct fixture *other)
{
	if (other->store != NULL)
		fixture_stop(other);
	*strrchr(other->directory, '/') = '\0';
	fixture_close(other);
}

static enum err load_rows(const struct rows *rows, enum load_revisions revisions, struct fixture *other,
                          struct load_place *ret_place)
{
	struct load *load = NULL;
	const struct load_options options = {.directory = other->directory,
	                                     .memory_bytes = MEMORY_BYTES,
	                                     .revisions = revisions,
	                                     .member = &alone,
	                                     .config_payload = B("config"),
	                                     .now_ns = 1};
	assert_int_equal(load_open(&options, &load), ERR_OK);
	enum err err = ERR_OK;
	for (size_t i = 0; i < rows->count && err == ERR_OK; i++)
		err = load_row(load, &rows->list[i]);
	if (err == ERR_OK)
		return load_finish(load, ret_place);
	load_cancel(load);
	return err;
}

/* Opens a copy of the store. It continues where this one is. */
static struct load_place copy(struct fixture *f, bool with_history, enum load_revisions revisions,
                              struct fixture *other)
{
	struct load_place place = {0};
	struct rows *rows = rows_of(f, with_history);
	take_name(other);
	assert_int_equal(load_rows(rows, revisions, other, &place), ERR_OK);
	assert_int_equal(left_beside(other), 1);
	rows_free(rows);
	fixture_start(other);
	assert_int_equal(other->index, place.index);
	assert_int_equal(store_applied_term(other->store), place.term);
	assert_int_equal(fixture_revision(other), place.revision);
	other->time_ns = f->time_ns;
	return place;
}

/* ---- comparison ---- */

static void leases_agree(struct fixture *f, struct fixture *other)
{
	struct kv_view *views[] = {kv_view_open(f->kv), kv_view_open(other->kv)};
	struct kv_lease_list leases[2];
	for (int i = 0; i < 2; i++)
		assert_int_equal(kv_leases(views[i], 0, 100, &f->arena, &leases[i]), ERR_OK);
	assert_int_equal(leases[0].count, leases[1].count);
	for (size_t at = 0; at < leases[0].count; at++) {
		struct kv_key_list keys[2];
		assert_memory_equal(&leases[0].leases[at], &leases[1].leases[at], sizeof(struct kv_lease));
		for (int i = 0; i < 2; i++)
			assert_int_equal(kv_lease_keys(views[i], leases[0].leases[at].id, &f->arena, &keys[i]), ERR_OK);
		assert_int_equal(keys[0].count, keys[1].count);
		for (size_t i = 0; i < keys[0].count; i++)
			assert_true(bytes_equal(keys[0].keys[i], keys[1].keys[i]));
	}
	kv_view_close(views[0]);
	kv_view_close(views[1]);
}

static void stats_agree(struct fixture *f, struct fixture *other)
{
	struct kv_view *views[] = {kv_view_open(f->kv), kv_view_open(other->kv)};
	struct kv_stats stats[2];
	for (int i = 0; i < 2; i++) {
		assert_int_equal(kv_stats(views[i], &stats[i]), ERR_OK);
		kv_view_close(views[i]);
	}
	assert_int_equal(stats[0].keys, stats[1].keys);
	assert_int_equal(stats[0].value_bytes, stats[1].value_bytes);
}

/* Each change is read with its events, and the records before and after it. */
static void changes_agree(struct fixture *f, struct fixture *other, int64_t from)
{
	struct kv_view *views[] = {kv_view_open(f->kv), kv_view_open(other->kv)};
	for (int64_t revision = from; revision <= kv_view_revision(views[0]); revision++) {
		struct kv_change changes[2];
		for (int i = 0; i < 2; i++)
			assert_int_equal(fixture_change_from(views[i], revision, &f->arena, &changes[i]), ERR_OK);
		assert_int_equal(changes[0].revision, changes[1].revision);
		assert_int_equal(changes[0].time_ns, changes[1].time_ns);
		assert_int_equal(changes[0].event_count, changes[1].event_count);
		for (size_t i = 0; i < changes[0].event_count; i++) {
			const struct kv_event *one = &changes[0].events[i], *two = &changes[1].events[i];
			assert_true(bytes_equal(one->record.key, two->record.key));
			assert_true(bytes_equal(one->record.value, two->record.value));
			assert_int_equal(one->has_prev, two->has_prev);
			assert_true(!one->has_prev || bytes_equal(one->prev.value, two->prev.value));
		}
	}
	kv_view_close(views[0]);
	kv_view_close(views[1]);
}

static void stores_agree(struct fixture *f, struct fixture *other)
{
	struct kv_view *view = kv_view_open(f->kv);
	int64_t compacted = kv_view_compacted(view), newest = kv_view_revision(view);
	kv_view_close(view);
	assert_int_equal(fixture_sum(f, SIZE_MAX), fixture_sum(other, SIZE_MAX));
	for (int64_t revision = compacted > 0 ? compacted : 1; revision <= newest; revision += 1 + newest / 20)
		assert_string_equal(fixture_range(f, "/", "0", revision), fixture_range(other, "/", "0", revision));
	changes_agree(f, other, compacted > 1 ? compacted : 2);
	leases_agree(f, other);
	stats_agree(f, other);
	arena_reset(&f->arena);
	arena_reset(&other->arena);
}

/* ---- random histories ---- */

static void apply_random(struct fixture *f, struct fixture *other, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct kv_command command = chance_command(f->index, &f->arena);
		struct kv_command same = command;
		struct kv_result *result = fixture_apply(f, &command);
		if (other != NULL) {
			struct kv_result *theirs = fixture_apply(other, &same);
			assert_int_equal(result->err, theirs->err);
			assert_int_equal(result->revision, theirs->revision);
			kv_result_free(theirs);
		}
		kv_result_free(result);
	}
}

static void sweep(struct fixture *f)
{
	size_t events;
	struct kv_view *view = kv_view_open(f->kv);
	while (sweep_step(view, &events) == SWEEP_MORE)
		;
	kv_view_close(view);
}

static void run_seed(uint64_t seed)
{
	struct fixture f, other;
	random_init(&chance, seed);
	fixture_open(&f);
	apply_random(&f, NULL, COMMANDS);
	if (fixture_version == 0 && seed % 2 == 0) {
		fixture_raise(&f, KV_CLUSTER_NEWEST);
		apply_random(&f, NULL, MORE_COMMANDS);
	}
	copy(&f, true, LOAD_REVISIONS_KEPT, &other);
	stores_agree(&f, &other);
	apply_random(&f, &other, MORE_COMMANDS);
	sweep(&other);
	stores_agree(&f, &other);
	forget(&other);
	fixture_close(&f);
}

static void a_copy_with_history_is_the_same_and_stays_so(void **state)
{
	(void)state;
	const char *count = getenv("SEEDS"); /* for a long run by hand */
	for (uint64_t seed = 1; seed <= (count != NULL ? strtoull(count, NULL, 10) : 2); seed++)
		run_seed(seed);
}

/* ---- without history ---- */

static void without_history_the_past_is_compacted(void **state)
{
	struct fixture *f = *state, other;
	random_init(&chance, 7);
	apply_random(f, NULL, COMMANDS);
	copy(f, false, LOAD_REVISIONS_KEPT, &other);
	assert_int_equal(fixture_compact(f, fixture_revision(f)), ERR_OK);
	other.index++; /* the store has an entry less */
	fixture_stop(&other);
	fixture_start(&other);
	stores_agree(f, &other);
	forget(&other);
}

static size_t count_of(struct fixture *f, bool with_history)
{
	struct rows *rows = rows_of(f, with_history);
	size_t count = rows->count;
	rows_free(rows);
	return count;
}

static void after_a_loss_revisions_begin_above(void **state)
{
	struct fixture *f = *state, other;
	random_init(&chance, 8);
	apply_random(f, NULL, COMMANDS);
	int64_t before = fixture_revision(f);
	/* With a history, an older version cannot have the gap. tests/unit/store/test_forget.c has the other case. */
	for (int with_history = 0; with_history < (fixture_version < KV_CLUSTER_SAFE ? 2 : 1); with_history++) {
		copy(f, with_history != 0, LOAD_REVISIONS_ABOVE, &other);
		struct kv_view *view = kv_view_open(other.kv);
		int64_t now = kv_view_revision(view), found = 0;
		assert_int_equal(now, before + LOAD_REVISION_GAP);
		assert_int_equal(kv_view_compacted(view), now);
		assert_int_equal(kv_revision_at(view, f->time_ns, &found), ERR_OK);
		assert_int_equal(found, now);
		assert_int_equal(kv_revision_at(view, f->time_ns - 1, &found), ERR_NOT_FOUND);
		struct kv_change change;
		assert_int_equal(fixture_change_from(view, before, &f->arena, &change), ERR_COMPACTED);
		assert_int_equal(fixture_change_from(view, now + 1, &f->arena, &change), ERR_NOT_FOUND);
		assert_int_equal(fixture_change_from(view, now, &f->arena, &change), ERR_OK);
		assert_true(change.event_count > 0); /* readers may rely on it */
		kv_view_close(view);
		assert_string_equal(fixture_range(f, "/", "0", 0), fixture_range(&other, "/", "0", 0));
		leases_agree(f, &other);
		stats_agree(f, &other);
		size_t names = fixture_version >= KV_CLUSTER_SAFE;                    /* of the new member */
		assert_int_equal(count_of(&other, true), count_of(f, false) + names); /* nothing is left of the past */
		sweep(&other);
		assert_int_equal(fixture_put(&other, "/next", "1"), ERR_OK);
		assert_int_equal(fixture_get(&other, "/next").mod_revision, now + 1);
		forget(&other);
	}
}

/* ---- what belongs to the old cluster ---- */

static uint64_t open_session(struct fixture *f, uint64_t member)
{
	struct kv_command command = {.kind = KV_COMMAND_SESSION, .session_open = {member, 9}};
	struct kv_result *result = fixture_apply(f, &command);
	uint64_t session = result->session;
	kv_result_free(result);
	return session;
}

static void numbers_in_ids_are_not_used_again(void **state)
{
	struct fixture *f = *state, other;
	for (uint64_t member = 1; member <= 3; member++)
		open_session(f, member);
	assert_int_equal(fixture_put(f, "/d/a", "1"), ERR_OK);
	for (int revisions = LOAD_REVISIONS_ABOVE; revisions <= LOAD_REVISIONS_KEPT; revisions++) {
		copy(f, true, (enum load_revisions)revisions, &other);
		assert_true(open_session(&other, alone.id) > 3);
		assert_true(open_session(&other, 5) > 4);
		assert_int_equal(fixture_put(&other, "/e/b", "1"), ERR_OK);
		uint64_t newest = fixture_directory(f, "/d/").id;
		assert_true(fixture_get(&other, "/e/b").id > newest && fixture_directory(&other, "/e/").id > newest);
		forget(&other);
	}
}

static void the_new_member_is_alone(void **state)
{
	struct fixture *f = *state, other;
	struct kv_member_list members, removed;
	copy(f, true, LOAD_REVISIONS_KEPT, &other);
	struct kv_view *view = kv_view_open(other.kv);
	assert_int_equal(kv_members(view, &f->arena, &members), ERR_OK);
	assert_int_equal(kv_members_removed(view, &f->arena, &removed), ERR_OK);
	kv_view_close(view);
	assert_true(members.count == 1 && removed.count == 0);
	assert_int_equal(members.members[0].id, alone.id);
	assert_string_equal(members.members[0].peer_urls, alone.peer_urls);
	struct bytes config;
	assert_int_equal(store_config(other.store, &f->arena, &config), ERR_OK);
	assert_bytes(config, "config");
	forget(&other);
}

static void locks_of_its_nodes_are_free(void **state)
{
	struct fixture *f = *state, other;
	static const char lock[] = "\0etcfs.lock.0000000000001000.0000000000000005";
	const struct bytes key = bytes_of(lock, sizeof lock - 1);
	assert_int_equal(fixture_grant(f, 5, 10), ERR_OK);
	assert_int_equal(fixture_grant(f, 6, 10), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = key, .value = B("1"), .lease = 5)), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/service"), .value = B("1"), .lease = 6)), ERR_OK);
	int64_t before = fixture_revision(f);
	copy(f, true, LOAD_REVISIONS_KEPT, &other);
	struct kv_view *view = kv_view_open(other.kv);
	struct kv_lease lease;
	struct kv_record record;
	struct kv_change change;
	assert_int_equal(kv_lease(view, 5, &lease), ERR_LEASE_NOT_FOUND);
	assert_int_equal(kv_lease(view, 6, &lease), ERR_OK);
	assert_int_equal(kv_get(view, key, &f->arena, &record), ERR_NOT_FOUND);
	assert_int_equal(kv_get_at(view, key, before, &f->arena, &record), ERR_OK);
	assert_int_equal(fixture_change_from(view, before + 1, &f->arena, &change), ERR_OK); /* watchers are told */
	assert_int_equal(change.events[0].type, KV_EVENT_DELETE);
	kv_view_close(view);
	assert_true(fixture_has(&other, "/service"));
	forget(&other);
}

/* ---- damaged and hand-made files ---- */

static struct bytes spoil_bytes(struct rows *rows, struct bytes bytes)
{
	if (bytes.size == 0)
		return B("?");
	uint8_t *copy = arena_take(&rows->arena, bytes.size);
	memcpy(copy, bytes.data, bytes.size);
	size_t at = random_below(&chance, bytes.size);
	if (random_below(&chance, 4) == 0)
		return bytes_of(copy, at); /* the rest is missing */
	copy[at] ^= (uint8_t)(1u << random_below(&chance, 8));
	return bytes_of(copy, bytes.size);
}

static void rows_remove(struct rows *rows, size_t at)
{
	rows->count--;
	memmove(&rows->list[at], &rows->list[at + 1], (rows->count - at) * sizeof *rows->list);
}

static void spoil(struct rows *rows)
{
	size_t at = random_below(&chance, rows->count);
	struct dump_row *row = &rows->list[at];
	switch (random_below(&chance, 6)) {
	case 0:
		rows_remove(rows, at);
		break;
	case 1:
		rows->list[random_below(&chance, rows->count)] = *row;
		break;
	case 2:
		row->part = (enum dump_part)random_below(&chance, DUMP_PARTS + 1);
		break;
	case 3:
		row->key = spoil_bytes(rows, row->key);
		break;
	default:
		row->value = spoil_bytes(rows, row->value);
		break;
	}
}

/* If it was loaded, then the program can work with it. */
static void use(struct fixture *f)
{
	fixture_start(f);
	fixture_sum(f, SIZE_MAX);
	apply_random(f, NULL, MORE_COMMANDS);
	fixture_sum(f, SIZE_MAX);
	assert_true(fixture_compact(f, fixture_revision(f)) != ERR_CORRUPT);
	sweep(f);
	assert_false(f->store->batch.unreadable || f->store->batch.lacks);
}

static enum err users(struct fixture *f, struct kv_users_command users)
{
	struct kv_command command = {.kind = KV_COMMAND_USERS, .users = users};
	struct kv_result *result = fixture_apply(f, &command);
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

/* Rows of each kind, none of which can be missing. */
static void write_all_kinds(struct fixture *f)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	assert_int_equal(fixture_grant(f, 5, 60), ERR_OK);
	for (int i = 0; i < 2; i++)
		assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/d/a"), .value = model_value("L1", &arena), .lease = 5)),
		                 ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/d/a", "/b")), ERR_OK);
	assert_int_equal(fixture_put(f, "/c", "1"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/c"), ERR_OK);
	if (fixture_version < KV_CLUSTER_USERS)
		return;
	assert_int_equal(users(f, (struct kv_users_command){.change = KV_USER_ADD, .user = B("u")}), ERR_OK);
	assert_int_equal(users(f, (struct kv_users_command){.change = KV_ROLE_ADD, .role = B("r")}), ERR_OK);
}

static void a_row_that_is_missing_is_noticed(void **state)
{
	struct fixture *f = *state;
	write_all_kinds(f);
	struct rows *rows = rows_of(f, true);
	uint8_t letter = 0;
	for (size_t at = 0; at < rows->count; at++) {
		struct fixture other;
		struct load_place place;
		const struct dump_row row = rows->list[at];
		bool is_seen = at > 0 && row.part == rows->list[at - 1].part && row.key.data[0] == letter;
		letter = row.key.data[0];
		if (is_seen && row.part <= DUMP_RECORDS) /* one of a kind is enough */
			continue;
		rows_remove(rows, at);
		take_name(&other);
		assert_int_equal(load_rows(rows, LOAD_REVISIONS_KEPT, &other, &place), ERR_CORRUPT);
		assert_int_equal(left_beside(&other), 0);
		forget(&other);
		memmove(&rows->list[at + 1], &rows->list[at], (rows->count++ - at) * sizeof row);
		rows->list[at] = row;
	}
	rows_free(rows);
}

static size_t load_spoiled(struct fixture *f, size_t tries)
{
	size_t loaded = 0;
	for (size_t i = 0; i < tries; i++) {
		struct fixture other;
		struct load_place place;
		struct rows *rows = rows_of(f, random_below(&chance, 4) != 0);
		spoil(rows);
		take_name(&other);
		enum err err = load_rows(rows, (enum load_revisions)random_below(&chance, 2), &other, &place);
		assert_true(err == ERR_OK || err == ERR_CORRUPT || err == ERR_FORMAT_NEWER);
		assert_int_equal(left_beside(&other), err == ERR_OK);
		if (err == ERR_OK) {
			other.time_ns = f->time_ns;
			use(&other);
			loaded++;
		}
		rows_free(rows);
		forget(&other);
	}
	return loaded;
}

static void rows_that_do_not_fit_together_are_refused(void **state)
{
	struct fixture *f = *state;
	const char *count = getenv("TRIES"); /* for a long run by hand */
	size_t tries = count != NULL ? strtoul(count, NULL, 10) : 12;
	random_init(&chance, count != NULL ? random_from_system() : 3);
	printf("seed %llu\n", (unsigned long long)chance.state);
	apply_random(f, NULL, COMMANDS / 4);
	size_t loaded = load_spoiled(f, tries);
	printf("%zu of %zu loaded\n", loaded, tries);
	assert_true(loaded < tries / 2); /* a bit of a value or a time can be any */
}

static int64_t clock_ns(int64_t revision)
{
	return (LOAD_EPOCH_MS + revision) * 1000000;
}

static void a_later_restore_gets_a_higher_revision(void **state)
{
	const int64_t day = INT64_C(86400000), now = 700 * day, gap = LOAD_REVISION_GAP;
	assert_int_equal(load_first_revision(500, clock_ns(now - day), clock_ns(now)), now);
	assert_int_equal(load_first_revision(500, 0, clock_ns(now)), now);
	/* a backup of the cluster that was restored a minute ago */
	assert_int_equal(load_first_revision(now + 50, clock_ns(now + 1), clock_ns(now + 60000)), now + 60000);
	/* that cluster is faster than the clock */
	assert_int_equal(load_first_revision(now + 2 * day, clock_ns(now + day), clock_ns(now + 3 * day)),
	                 now + 4 * day + gap);
	assert_int_equal(load_first_revision(2 * now, 0, clock_ns(now)), 2 * now + gap);
	/* one of the clocks is wrong */
	assert_int_equal(load_first_revision(now - 1, clock_ns(now + day), clock_ns(now)), now - 1 + gap);
	assert_int_equal(load_first_revision(500, clock_ns(now + day), clock_ns(now)), now);
	assert_int_equal(load_first_revision(500, clock_ns(now), 1), 500 + gap);
	assert_int_equal(load_first_revision(500, clock_ns(now), clock_ns(50 * now)), 500 + gap);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_copy_with_history_is_the_same_and_stays_so),
	    FIXTURE_TEST(without_history_the_past_is_compacted),
	    FIXTURE_TEST(after_a_loss_revisions_begin_above),
	    cmocka_unit_test(a_later_restore_gets_a_higher_revision),
	    FIXTURE_TEST(numbers_in_ids_are_not_used_again),
	    FIXTURE_TEST(the_new_member_is_alone),
	    FIXTURE_TEST(locks_of_its_nodes_are_free),
	    FIXTURE_TEST(a_row_that_is_missing_is_noticed),
	    FIXTURE_TEST(rows_that_do_not_fit_together_are_refused),
	};
	return FIXTURE_RUN(tests);
}
