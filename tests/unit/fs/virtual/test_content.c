/* SPDX-License-Identifier: Apache-2.0 */
/* The pages of .etcfs/, with a replica and a store that return what each test sets. */
#include "fs/virtual/content.h"

#include <string.h>

#include "base/buffer.h"
#include "store/object/lock_record.h"
#include "store/object/note.h"
#include "tests/unit/unit.h"

static struct replica_member_status members[2];
static struct replica_status status_now;
static const struct kv_change *changes;
static size_t change_count;

void replica_status(struct replica *replica, struct arena *arena, struct replica_status *ret_status)
{
	*ret_status = status_now;
}

struct kv *replica_kv(struct replica *replica)
{
	return NULL;
}

enum err replica_metrics(struct replica *replica, struct buffer *buffer)
{
	return buffer_append(buffer, BYTES_LITERAL("etcfs_up 1\n"));
}

struct kv_view *kv_view_open(struct kv *kv)
{
	return NULL;
}

void kv_view_close(struct kv_view *view)
{
}

int64_t kv_view_revision(const struct kv_view *view)
{
	return change_count != 0 ? changes[change_count - 1].revision : 1;
}

static const struct kv_change *change_looked_at;
static size_t events_looked_at;

struct kv_changes *kv_changes_open(struct kv_view *view)
{
	return NULL;
}

void kv_changes_close(struct kv_changes *log)
{
}

enum err kv_changes_until(struct kv_changes *log, int64_t revision, struct kv_change *ret_change)
{
	for (size_t i = change_count; i > 0; i--) {
		if (changes[i - 1].revision <= revision) {
			change_looked_at = &changes[i - 1];
			events_looked_at = 0;
			*ret_change = changes[i - 1];
			ret_change->events = NULL;
			return ERR_OK;
		}
	}
	return ERR_NOT_FOUND;
}

enum err kv_changes_event(struct kv_changes *log, struct kv_event *ret_event)
{
	if (events_looked_at == change_looked_at->event_count)
		return ERR_NOT_FOUND;
	*ret_event = change_looked_at->events[events_looked_at++];
	return ERR_OK;
}

static struct kv_response locks;

enum err kv_range(struct kv_view *view, const struct kv_range_request *request, struct arena *arena,
                  struct kv_response *ret_response)
{
	*ret_response = locks;
	return ERR_OK;
}

struct kv_range kv_prefix(struct bytes prefix, struct arena *arena)
{
	return (struct kv_range){.start = prefix};
}

static const char *hidden; /* keys below it */

static bool sees(const struct virtual_reader *reader, struct kv_view *view, struct bytes key, int64_t revision)
{
	return !hidden || !bytes_have_prefix(key, bytes_of_string(hidden));
}

static const char *user(const struct virtual_reader *reader, struct kv_view *view, uint32_t uid, int64_t revision,
                        struct arena *arena)
{
	return uid == 0 ? "root" : NULL;
}

static const struct virtual_reader reader = {.sees = sees, .user = user};

static int setup(void **state)
{
	hidden = NULL;
	memset(members, 0, sizeof members);
	members[0] =
	    (struct replica_member_status){.id = 1, .name = "n1", .role = "leader", .peer_urls = "tcp://h1:2380"};
	members[1] = (struct replica_member_status){.id = 2, .name = "n2", .role = "unreachable", .peer_urls = ""};
	status_now = (struct replica_status){.member_id = 1,
	                                     .leader_id = 1,
	                                     .revision = 7,
	                                     .name = "n1",
	                                     .has_quorum = true,
	                                     .members = members,
	                                     .member_count = 2};
	changes = NULL;
	change_count = 0;
	return 0;
}

static void page_is(enum virtual_file file, const char *expected)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	assert_string_equal(arena_dup_string(&arena, virtual_render(file, NULL, &reader, &arena)), expected);
}

static void page_has(enum virtual_file file, const char *expected)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const char *page = arena_dup_string(&arena, virtual_render(file, NULL, &reader, &arena));
	if (strstr(page, expected) == NULL)
		fail_msg("no \"%s\" in \"%s\"", expected, page);
}

static void each_file_is_found_by_its_name(void **state)
{
	for (int file = VIRTUAL_NONE + 1; file < VIRTUAL_FILES; file++)
		assert_int_equal(virtual_find(bytes_of_string(virtual_name((enum virtual_file)file))), file);
	assert_int_equal(virtual_find(BYTES_LITERAL("statu")), VIRTUAL_NONE);
	assert_int_equal(virtual_find(BYTES_LITERAL("")), VIRTUAL_NONE);
}

static void health_names_each_problem(void **state)
{
	page_is(VIRTUAL_HEALTH, "healthy\n");
	status_now.trouble = &(struct replica_trouble){.reason = "the reason", .remedy = "the remedy"};
	page_is(VIRTUAL_HEALTH, "unhealthy: the reason; the remedy\n");
}

static void warnings_leave_the_node_healthy(void **state)
{
	status_now.warnings = "one; its remedy\nanother";
	page_is(VIRTUAL_HEALTH, "healthy\nwarning: one; its remedy\nwarning: another\n");
	page_has(VIRTUAL_STATUS, "\nhealth     healthy\nwarning    one; its remedy\nwarning    another\n");
}

static void leader_and_revision_are_one_line(void **state)
{
	page_is(VIRTUAL_LEADER, "n1\n");
	page_is(VIRTUAL_REVISION, "7\n");
	status_now.leader_id = 0;
	page_is(VIRTUAL_LEADER, "");
}

static void every_member_has_its_line(void **state)
{
	page_has(VIRTUAL_MEMBERS, "n1               leader");
	page_has(VIRTUAL_MEMBERS, "n2               unreachable");
	page_has(VIRTUAL_STATUS, "leader     n1\n");
	page_has(VIRTUAL_METRICS, "etcfs_up 1\n");
}

static void the_log_reads_oldest_first_and_shows_a_rename_as_one(void **state)
{
	AUTO_BUFFER struct buffer encoded;
	buffer_init(&encoded, 1000);
	struct note note = {
	    .kind = NOTE_RENAME, .mount = 1, .op = 1, .path = BYTES_LITERAL("/a"), .to = BYTES_LITERAL("/b")};
	assert_int_equal(note_encode(&note, &encoded), ERR_OK);
	const struct kv_event put = {.type = KV_EVENT_PUT, .record = {.key = BYTES_LITERAL("/a")}};
	const struct kv_event moved[] = {{.type = KV_EVENT_DELETE, .record = {.key = BYTES_LITERAL("/a")}},
	                                 {.type = KV_EVENT_PUT, .record = {.key = BYTES_LITERAL("/b")}}};
	const struct kv_change both[] = {
	    {.revision = 6, .time_ns = 1500000000, .proposer = 2, .events = &put, .event_count = 1},
	    {.revision = 7,
	     .time_ns = 2000000000,
	     .proposer = 1,
	     .note = buffer_bytes(&encoded),
	     .events = moved,
	     .event_count = 2},
	};
	changes = both;
	change_count = 2;
	page_is(VIRTUAL_LOG, "6 1970-01-01T00:00:01.500Z n2 put /a\n"
	                     "7 1970-01-01T00:00:02.000Z n1 rename /a -> /b\n");
}

static void the_log_names_authors_and_hides_what_the_reader_may_not_see(void **state)
{
	const struct kv_event events[] = {{.type = KV_EVENT_PUT, .record = {.key = BYTES_LITERAL("/a")}},
	                                  {.type = KV_EVENT_PUT, .record = {.key = BYTES_LITERAL("/secret/b")}}};
	const struct kv_change three[] = {
	    {.revision = 6, .proposer = 1, .author = {.is_known = true}, .events = events, .event_count = 2},
	    {.revision = 7, .proposer = 1, .author = {.is_known = true}, .events = events + 1, .event_count = 1},
	    {.revision = 8, .proposer = 1, .author = {.is_known = true, .uid = 7}, .events = events, .event_count = 1},
	};
	changes = three;
	change_count = 3;
	page_is(VIRTUAL_LOG, "6 - n1 put /a by root (0)\n6 - n1 put /secret/b by root (0)\n"
	                     "7 - n1 put /secret/b by root (0)\n8 - n1 put /a by 7\n");
	hidden = "/secret/";
	page_is(VIRTUAL_LOG, "6 - n1 put /a by root (0)\n8 - n1 put /a by 7\n");
}

static void locks_are_in_their_own_file_and_not_in_the_log(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct lock_record record = {.member = 2, .path = BYTES_LITERAL("/a")};
	struct lock lock = {.owner = {.kind = LOCK_RANGE}, .mode = LOCK_EXCLUSIVE, .start = 5, .last = 9, .pid = 42};
	lock_set_add(&record.set, &lock, &arena);
	struct kv_record kept = {
	    .key = lock_key(7, 1, &arena), .value = lock_record_encode(&record, &arena), .mod_revision = 8, .lease = 1};
	locks = (struct kv_response){.records = &kept, .record_count = 1};
	page_is(VIRTUAL_LOCKS, "8 n2 42 - fcntl exclusive 5-9 held /a\n");
	hidden = "/a";
	page_is(VIRTUAL_LOCKS, "8 n2 42 - fcntl exclusive 5-9 held -\n");
	const struct kv_event put = {.type = KV_EVENT_PUT, .record = kept};
	const struct kv_change change = {.revision = 8, .events = &put, .event_count = 1};
	changes = &change;
	change_count = 1;
	page_is(VIRTUAL_LOG, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(each_file_is_found_by_its_name, setup),
	    cmocka_unit_test_setup(health_names_each_problem, setup),
	    cmocka_unit_test_setup(warnings_leave_the_node_healthy, setup),
	    cmocka_unit_test_setup(leader_and_revision_are_one_line, setup),
	    cmocka_unit_test_setup(every_member_has_its_line, setup),
	    cmocka_unit_test_setup(the_log_reads_oldest_first_and_shows_a_rename_as_one, setup),
	    cmocka_unit_test_setup(the_log_names_authors_and_hides_what_the_reader_may_not_see, setup),
	    cmocka_unit_test_setup(locks_are_in_their_own_file_and_not_in_the_log, setup),
	};
	return UNIT_RUN(tests);
}
