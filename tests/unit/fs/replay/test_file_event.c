/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#include "fs/replay/file_event.h"
#include "store/object/attr.h"

enum { NOW = 50 };

/* The directories after the change: their keys and create revisions. The last one has no key. */
struct directory {
	const char *key;
	int64_t create_revision;
};

static bool directory_find(void *argument, struct bytes prefix, struct kv_directory *ret_directory)
{
	for (const struct directory *directory = argument; directory->key != NULL; directory++) {
		if (!bytes_equal(bytes_of_string(directory->key), prefix))
			continue;
		*ret_directory = (struct kv_directory){.create_revision = directory->create_revision};
		return true;
	}
	return false;
}

static const char *const kind_names[] = {
    [HELPER_CREATE] = "create",     [HELPER_CREATE_WRITTEN] = "create-written",
    [HELPER_MAKE] = "make",         [HELPER_CONTENT] = "content",
    [HELPER_TRUNCATE] = "truncate", [HELPER_ATTR] = "attr",
    [HELPER_REMOVE] = "remove",     [HELPER_RENAME] = "rename",
    [HELPER_EXCHANGE] = "exchange", [HELPER_LINK] = "link",
    [HELPER_MODIFY] = "modify",
};

/* The file_events, separated by semicolons. Each has a kind and a key, and, if they are set: `to`, the record's
 * id, the other id. */
static const char *events_below(const char *root, const struct directory *directories, const struct kv_event *events,
                                size_t count, const struct note *note)
{
	static char text[1024];
	struct arena arena;
	arena_init(&arena);
	struct kv_change change = {.revision = NOW, .events = events, .event_count = count};
	struct file_event_state state_after = {directory_find, (void *)directories, bytes_of_string(root)};
	struct file_events file_events = {.arena = &arena};
	file_events_of_change(&state_after, &change, note, &file_events);
	size_t size = 0;
	text[0] = 0;
	for (size_t at = 0; at < file_events.count; at++) {
		const struct file_event *one = &file_events.list[at];
		size += (size_t)snprintf(text + size, sizeof text - size, "%s%s %.*s", at != 0 ? "; " : "",
		                         kind_names[one->kind], (int)one->key.size, (const char *)one->key.data);
		if (one->to.size != 0)
			size += (size_t)snprintf(text + size, sizeof text - size, " > %.*s", (int)one->to.size,
			                         (const char *)one->to.data);
		if (one->record_id != 0 || one->other_id != 0)
			size += (size_t)snprintf(text + size, sizeof text - size, " #%d", (int)one->record_id);
		if (one->other_id != 0)
			size += (size_t)snprintf(text + size, sizeof text - size, " #%d", (int)one->other_id);
		if (one->replaced_id != 0)
			size += (size_t)snprintf(text + size, sizeof text - size, " over #%d", (int)one->replaced_id);
	}
	arena_fini(&arena);
	return text;
}

static const char *events_of(const struct directory *directories, const struct kv_event *events, size_t count,
                             const struct note *note)
{
	return events_below("/", directories, events, count, note);
}

static struct kv_event put(const char *key, const char *value, uint64_t id, int64_t create_revision)
{
	return (struct kv_event){
	    .type = KV_EVENT_PUT,
	    .record = {.key = bytes_of_string(key),
	               .value = bytes_of_string(value),
	               .create_revision = create_revision,
	               .mod_revision = NOW,
	               .id = id},
	};
}

static struct kv_event put_over(const char *key, const char *value, uint64_t id, uint64_t prev_id)
{
	struct kv_event event = put(key, value, id, 1);
	event.has_prev = true;
	event.prev = (struct kv_record){.key = event.record.key, .id = prev_id, .create_revision = 1};
	return event;
}

static struct kv_event deleted(const char *key, uint64_t id)
{
	return (struct kv_event){.type = KV_EVENT_DELETE,
	                         .record = {.key = bytes_of_string(key), .mod_revision = NOW, .id = id}};
}

static struct note note(enum note_kind kind, const char *path, const char *to)
{
	return (struct note){.kind = kind, .path = bytes_of_string(path), .to = bytes_of_string(to)};
}

static const struct directory etc[] = {{"/etc/", 1}, {NULL, 0}};

static void a_noted_operation_has_its_own_event(void **state)
{
	static const struct {
		enum note_kind kind;
		const char *value;
		int64_t create_revision;
		const char *expected;
	} cases[] = {
	    {NOTE_CREATE, "", NOW, "create /etc/f #7"},
	    {NOTE_CREATE, "content", NOW, "create-written /etc/f #7"},
	    {NOTE_CREATE, "content", 3, "content /etc/f #7"}, /* the file existed already */
	    {NOTE_WRITE, "content", 3, "content /etc/f #7"},
	    {NOTE_APPEND, "content", 3, "content /etc/f #7"},
	    {NOTE_TRUNCATE, "", 3, "truncate /etc/f #7"},
	    {NOTE_ATTR, "content", 3, "attr /etc/f #7"},
	    {NOTE_SYMLINK, "target", NOW, "make /etc/f #7"},
	    {NOTE_MKNOD, "", NOW, "make /etc/f #7"},
	    {NOTE_CREATE_OPEN, "", NOW, "make /etc/f #7"},
	    {NOTE_WRITING, "content", 3, "modify /etc/f #7"},
	    {NOTE_CREATE_WRITING, "content", NOW, "make /etc/f #7; modify /etc/f #7"},
	    {NOTE_CREATE_WRITING, "", NOW, "make /etc/f #7"},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		struct kv_event event = put("/etc/f", cases[at].value, 7, cases[at].create_revision);
		struct note said = note(cases[at].kind, "/etc/f", "");
		assert_string_equal(events_of(etc, &event, 1, &said), cases[at].expected);
	}
}

static void a_noted_removal_names_the_object_that_it_took(void **state)
{
	/* The marker keeps the directory. Watchers get no event for it. */
	struct kv_event events[] = {deleted("/etc/f", 7), put("/etc/", "", 8, NOW)};
	struct note said = note(NOTE_UNLINK, "/etc/f", "");
	assert_string_equal(events_of(etc, events, 2, &said), "remove /etc/f #7");
	struct kv_event marker = deleted("/etc/d/", 9);
	said = note(NOTE_RMDIR, "/etc/d/", "");
	assert_string_equal(events_of(etc, &marker, 1, &said), "remove /etc/d/");
}

static void a_rename_names_the_object_that_it_replaced(void **state)
{
	struct note said = note(NOTE_RENAME, "/etc/a", "/etc/b");
	struct kv_event plain[] = {deleted("/etc/a", 7), put("/etc/b", "x", 7, 1)};
	assert_string_equal(events_of(etc, plain, 2, &said), "rename /etc/a > /etc/b #7");
	struct kv_event over[] = {deleted("/etc/a", 7), put_over("/etc/b", "x", 7, 6)};
	assert_string_equal(events_of(etc, over, 2, &said), "rename /etc/a > /etc/b #7 #6");
}

static void a_renamed_directory_is_one_event_whatever_is_in_it(void **state)
{
	struct note said = note(NOTE_RENAME, "/etc/a/", "/etc/b/");
	struct kv_event events[] = {deleted("/etc/a/x", 7), deleted("/etc/a/y", 8), put("/etc/b/x", "", 7, 1),
	                            put("/etc/b/y", "", 8, 1)};
	assert_string_equal(events_of(etc, events, 4, &said), "rename /etc/a/ > /etc/b/");
	struct kv_event over[] = {deleted("/etc/b/", 6), deleted("/etc/a/x", 7), put("/etc/b/x", "", 7, 1)};
	assert_string_equal(events_of(etc, over, 3, &said), "rename /etc/a/ > /etc/b/ #0 #6");
	struct kv_event markers[] = {deleted("/etc/a/", 7), put_over("/etc/b/", "", 7, 6)};
	assert_string_equal(events_of(etc, markers, 2, &said), "rename /etc/a/ > /etc/b/ #0 #6");
}

static void an_exchange_names_both(void **state)
{
	struct note said = note(NOTE_EXCHANGE, "/etc/a", "/etc/b");
	struct kv_event events[] = {put_over("/etc/a", "x", 6, 7), put_over("/etc/b", "x", 7, 6)};
	assert_string_equal(events_of(etc, events, 2, &said), "exchange /etc/a > /etc/b #7 #6");
	/* A directory and a file. The type of each is the one at its new place. */
	const struct kv_event mixed[] = {put("/etc/d", "file", 7, 3), put("/etc/f/", "", 6, 3)};
	said = note(NOTE_EXCHANGE, "/etc/d/", "/etc/f");
	assert_string_equal(events_of(etc, mixed, 2, &said), "exchange /etc/d/ > /etc/f #0 #7");
	said = note(NOTE_EXCHANGE, "/etc/f", "/etc/d/");
	assert_string_equal(events_of(etc, mixed, 2, &said), "exchange /etc/f > /etc/d/ #7");
}

static void a_put_of_a_client_creates_or_replaces_a_file(void **state)
{
	struct kv_event event = put("/etc/f", "content", 7, NOW);
	assert_string_equal(events_of(etc, &event, 1, NULL), "create-written /etc/f #7");
	event = put("/etc/f", "", 7, NOW);
	assert_string_equal(events_of(etc, &event, 1, NULL), "create /etc/f #7");
	event = put("/etc/f", "content", 7, 3);
	assert_string_equal(events_of(etc, &event, 1, NULL), "content /etc/f #7");
}

static void a_deep_put_makes_its_topmost_new_directory_once(void **state)
{
	static const struct directory directories[] = {{"/etc/", 1}, {"/etc/a/", NOW}, {"/etc/a/b/", NOW}, {NULL, 0}};
	struct kv_event events[] = {put("/etc/a/b/f", "x", 7, NOW), put("/etc/a/b/g", "x", 8, NOW),
	                            put("/etc/z", "x", 9, NOW)};
	assert_string_equal(events_of(directories, events, 3, NULL), "make /etc/a/; create-written /etc/z #9");
}

static void directories_that_end_with_their_last_key_are_removed_deepest_first(void **state)
{
	struct kv_event events[] = {deleted("/etc/a/b/f", 7), deleted("/etc/a/b/g", 8), deleted("/etc/a/h", 9)};
	assert_string_equal(events_of(etc, events, 3, NULL),
	                    "remove /etc/a/b/f #7; remove /etc/a/b/g #8; remove /etc/a/h #9; remove /etc/a/b/; "
	                    "remove /etc/a/");
	struct kv_event upper_first[] = {deleted("/etc/a/a", 7), deleted("/etc/a/b/f", 8)};
	assert_string_equal(events_of(etc, upper_first, 2, NULL),
	                    "remove /etc/a/a #7; remove /etc/a/b/f #8; remove /etc/a/b/; remove /etc/a/");
	static const struct directory kept[] = {{"/etc/", 1}, {"/etc/a/", 1}, {NULL, 0}};
	assert_string_equal(events_of(kept, events, 1, NULL), "remove /etc/a/b/f #7; remove /etc/a/b/");
}

static void a_marker_of_a_client_is_an_event_only_if_it_makes_the_directory(void **state)
{
	struct kv_event marker = put("/etc/", "", 7, NOW);
	assert_string_equal(events_of(etc, &marker, 1, NULL), "");
	static const struct directory fresh[] = {{"/etc/", NOW}, {NULL, 0}};
	assert_string_equal(events_of(fresh, &marker, 1, NULL), "make /etc/");
	marker.record.attr = BYTES_LITERAL("mode");
	assert_string_equal(events_of(etc, &marker, 1, NULL), "attr /etc/");
}

static void the_root_itself_is_never_made_or_removed(void **state)
{
	static const struct directory none[] = {{NULL, 0}};
	struct kv_event last = deleted("/f", 7);
	assert_string_equal(events_of(none, &last, 1, NULL), "remove /f #7");
	static const struct directory first[] = {{"/", NOW}, {NULL, 0}};
	struct kv_event created = put("/f", "x", 7, NOW);
	assert_string_equal(events_of(first, &created, 1, NULL), "create-written /f #7");
	struct note said = note(NOTE_ATTR, "/", "");
	struct kv_event marker = put("/", "", 8, NOW);
	assert_string_equal(events_of(first, &marker, 1, &said), "attr /");
}

static void a_directory_from_outside_the_root_is_new(void **state)
{
	const struct directory directories[] = {{"/etc/d/", 1}, {"/etc/d/sub/", 1}, {0}};
	const struct kv_event moved[] = {deleted("/out/sub/f", 7), put("/etc/d/sub/f", "", 7, NOW)};
	struct note said = note(NOTE_RENAME, "/out/", "/etc/d/");
	assert_string_equal(events_below("/etc/", directories, moved, 2, &said), "make /etc/d/");
	const struct kv_event swapped[] = {put_over("/out/sub/f", "", 6, 7), put_over("/etc/d/sub/f", "", 7, 6)};
	said = note(NOTE_EXCHANGE, "/etc/d/", "/out/");
	assert_string_equal(events_below("/etc/", directories, swapped, 2, &said),
	                    "remove /etc/d/sub/f #6; remove /etc/d/sub/; remove /etc/d/; make /etc/d/");
}

static void keys_outside_the_root_have_no_events(void **state)
{
	struct kv_event events[] = {put("elsewhere", "x", 7, NOW), deleted("elsewhere/f", 8)};
	assert_string_equal(events_below("/etc/", etc, events, 2, NULL), "");
	struct note said = note(NOTE_UNLINK, "elsewhere/f", "");
	assert_string_equal(events_below("/etc/", etc, events + 1, 1, &said), "");
	/* The root of another mount may be above this one. */
	struct kv_event moved[] = {deleted("elsewhere/f", 8), put("/etc/f", "x", 8, NOW)};
	said = note(NOTE_RENAME, "elsewhere/f", "/etc/f");
	assert_string_equal(events_below("/etc/", etc, moved, 2, &said), "create-written /etc/f #8");
	/* Without --root-key, all keys are files but our own. */
	assert_string_equal(events_of(etc, events, 1, NULL), "create-written elsewhere #7");
	events[0].record.key = BYTES_LITERAL("\0etcfs.lock.1");
	assert_string_equal(events_of(etc, events, 1, NULL), "");
}

static struct kv_event put_with_mode(const char *key, uint32_t mode, struct arena *arena)
{
	struct kv_event event = put(key, "x", 7, NOW);
	event.record.attr = attr_encode(&(struct attr){.mode = mode}, arena);
	return event;
}

static void a_put_without_a_note_has_the_event_of_its_difference(void **state)
{
	const struct directory none[] = {{0}};
	struct arena arena;
	arena_init(&arena);
	struct kv_event link = put_with_mode("/l", S_IFLNK | 0777, &arena);
	assert_string_equal(events_of(none, &link, 1, NULL), "make /l #7");
	struct kv_event closed = put_with_mode("/f", S_IFREG | 0600, &arena),
	                open = put_with_mode("/f", S_IFREG | 0644, &arena);
	closed.record.create_revision = 1;
	closed.has_prev = true;
	closed.prev = open.record;
	assert_string_equal(events_of(none, &closed, 1, NULL), "attr /f #7");
	closed.prev.value = BYTES_LITERAL("y");
	assert_string_equal(events_of(none, &closed, 1, NULL), "content /f #7");
	closed.prev.id = 6;
	assert_string_equal(events_of(none, &closed, 1, NULL), "make /f #7 over #6; content /f #7");
	arena_fini(&arena);
}

static void removals_come_before_new_objects(void **state)
{
	const struct directory none[] = {{0}};
	const struct kv_event both[] = {put("/a", "x", 7, NOW),
	                                {.type = KV_EVENT_DELETE, .record = {.key = BYTES_LITERAL("/a/b"), .id = 3}}};
	assert_string_equal(events_of(none, both, 2, NULL), "remove /a/b #3; remove /a/; create-written /a #7");
}

static void a_write_to_a_file_with_several_names_has_an_event_for_each(void **state)
{
	struct kv_event events[] = {put("/etc/f", "content", 7, 3), put("/etc/g", "content", 7, 3)};
	assert_string_equal(events_of(etc, events, 2, NULL), "content /etc/f #7; content /etc/g #7");
	struct note said = note(NOTE_LINK, "/etc/f", "/etc/new");
	struct kv_event new = put("/etc/new", "content", 7, NOW);
	assert_string_equal(events_of(etc, &new, 1, &said), "link /etc/new > /etc/f #7");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_write_to_a_file_with_several_names_has_an_event_for_each),
	    cmocka_unit_test(a_noted_operation_has_its_own_event),
	    cmocka_unit_test(a_noted_removal_names_the_object_that_it_took),
	    cmocka_unit_test(a_rename_names_the_object_that_it_replaced),
	    cmocka_unit_test(a_renamed_directory_is_one_event_whatever_is_in_it),
	    cmocka_unit_test(an_exchange_names_both),
	    cmocka_unit_test(a_put_of_a_client_creates_or_replaces_a_file),
	    cmocka_unit_test(a_deep_put_makes_its_topmost_new_directory_once),
	    cmocka_unit_test(directories_that_end_with_their_last_key_are_removed_deepest_first),
	    cmocka_unit_test(a_marker_of_a_client_is_an_event_only_if_it_makes_the_directory),
	    cmocka_unit_test(the_root_itself_is_never_made_or_removed),
	    cmocka_unit_test(a_directory_from_outside_the_root_is_new),
	    cmocka_unit_test(keys_outside_the_root_have_no_events),
	    cmocka_unit_test(a_put_without_a_note_has_the_event_of_its_difference),
	    cmocka_unit_test(removals_come_before_new_objects),
	};
	return UNIT_RUN(tests);
}
