/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for amend, export and tree that etcfs itself never makes. They show and change no more than the mount. */
#include "tests/unit/unit.h"

#include <linux/posix_acl.h>
#include <string.h>
#include <sys/resource.h>

#include "api/control/rows.h"
#include "base/buffer.h"
#include "base/proto.h"
#include "base/random.h"
#include "store/object/acl.h"
#include "store/object/law.h"
#include "store/object/xattr.h"
#include "store/subtree/match.h"
#include "tests/support/solo.h"
#include "tests/unit/api/fixture.h"

#define B(text) bytes_of_string(text)
#define D(text) proto_data(B(text))

enum { USER = 1000 };

static const struct caller user = {.kind = CALLER_CLIENT, .uid = USER, .gid = USER};
static struct fixture *fixture;
static int64_t revision; /* of the last change by root */

/* The linker puts this in place of the original. */
__typeof__(rpc_call_new) __real_rpc_call_new, __wrap_rpc_call_new;

struct rpc_call *__wrap_rpc_call_new(const struct service *service, struct credentials *credentials,
                                     const struct rpc_method *method, const struct rpc_transport *transport, void *link)
{
	struct rpc_call *call = __real_rpc_call_new(service, credentials, method, transport, link);
	call->caller = &user;
	return call;
}

/* ---- what root does ---- */

static bool commits(struct kv_txn txn)
{
	struct kv_result *result =
	    solo_apply_remote(fixture->replica, &(struct kv_command){.kind = KV_COMMAND_TXN, .txn = txn});
	assert_int_equal(result->err, ERR_OK);
	bool succeeded = result->succeeded;
	revision = result->revision;
	kv_result_free(result);
	return succeeded;
}

static void does(struct kv_op op)
{
	assert_true(commits((struct kv_txn){.success = &op, .success_count = 1}));
}

static void saves(const char *key, struct attr attr, struct bytes value)
{
	does((struct kv_op){.kind = KV_PUT,
	                    .put = {.key = B(key), .value = value, .attr = attr_encode(&attr, &fixture->arena)}});
}

static void makes(const char *key, uint32_t uid, uint32_t permissions)
{
	uint32_t type = tree_is_directory(B(key)) ? S_IFDIR : S_IFREG;
	saves(key, (struct attr){.mode = type | permissions, .uid = uid, .gid = uid}, BYTES_NONE);
}

static void removes(const char *directory)
{
	does((struct kv_op){.kind = KV_DELETE, .del.range = kv_prefix(B(directory), &fixture->arena)});
}

static struct bytes with_xattr(struct bytes xattrs, const char *name)
{
	assert_int_equal(xattr_edit(xattrs, B(name), B("x"), XATTR_SET, &fixture->arena, &xattrs), ERR_OK);
	return xattrs;
}

static struct attr attr_at(const char *key)
{
	struct kv_view *view = kv_view_open(replica_kv(fixture->replica));
	struct kv_record record;
	struct attr attr;
	assert_int_equal(kv_get(view, B(key), &fixture->arena, &record), ERR_OK);
	kv_view_close(view);
	assert_int_equal(tree_attr(&record, &attr), ERR_OK);
	return attr;
}

static int begin_with(void **state, uint32_t newest)
{
	static const uint64_t member = SOLO_MEMBER;
	fixture_law = &object_law;
	int failed = fixture_begin(state);
	fixture = fixture_of(state);
	fixture->timeout_ms = (uint32_t)slow_scaled(60000);
	for (uint32_t version = KV_CLUSTER_RAISED; version <= newest; version++)
		kv_result_free(solo_apply_remote(
		    fixture->replica, &(struct kv_command){.kind = KV_COMMAND_RAISE, .raise = {version, &member, 1}}));
	makes("/home/", USER, 0755);
	makes("/home/closed/", 0, 0700);
	makes("/home/closed/secret", 0, 0644);
	makes("/home/own", USER, 0644);
	return failed;
}

static int begin(void **state)
{
	return begin_with(state, KV_CLUSTER_NEWEST);
}

/* The store judges no client yet. */
static int begin_with_old_members(void **state)
{
	return begin_with(state, KV_CLUSTER_LINKS);
}

/* ---- reading ---- */

static const char *said(const Etcfs__Control__Answer *answer)
{
	return arena_format(&fixture->arena, "%s %s", answer->error, answer->detail);
}

static const char *listed(const char *all, ProtobufCBinaryData name, size_t count, Etcfs__Control__Xattr **xattrs)
{
	all = arena_format(&fixture->arena, "%s%.*s ", all, (int)name.len, (const char *)name.data);
	for (size_t at = 0; at < count; at++)
		all = listed(all, xattrs[at]->name, 0, NULL);
	return all;
}

enum reading { TREE, EXPORT, CONCEALING };

/* The names of the files and of their extended attributes, or the error. */
static const char *reads(enum reading how, const char *path, const char *after, int64_t at_revision)
{
	Etcfs__Control__ExportRequest export = ETCFS__CONTROL__EXPORT_REQUEST__INIT;
	Etcfs__Control__TreeRequest tree = ETCFS__CONTROL__TREE_REQUEST__INIT;
	const char *all = "";
	tree.path = export.path = D(path);
	tree.after = export.after = D(after);
	tree.when = export.when = (char *)arena_format(&fixture->arena, "%lld", (long long)at_revision);
	export.conceals = how == CONCEALING;
	const Etcfs__Control__Answer *answer =
	    how == TREE ? fixture_ask(fixture, "tree", false, &tree) : fixture_ask(fixture, "export", false, &export);
	if (answer->error[0] != '\0')
		return said(answer);
	if (how == TREE) {
		const Etcfs__Control__TreeResponse *page =
		    fixture_response(fixture, answer, &etcfs__control__tree_response__descriptor);
		for (size_t at = 0; at < page->n_entries; at++)
			all =
			    listed(all, page->entries[at]->key, page->entries[at]->n_xattrs, page->entries[at]->xattrs);
		return all;
	}
	const Etcfs__Control__ExportResponse *page =
	    fixture_response(fixture, answer, &etcfs__control__export_response__descriptor);
	for (size_t at = 0; at < page->n_files; at++)
		all = listed(all, page->files[at]->name, page->files[at]->n_xattrs, page->files[at]->xattrs);
	return page->more ? listed(all, D("..."), 0, NULL) : all;
}

static void lacks(const char *text, const char *word)
{
	if (strstr(text, word) != NULL)
		fail_msg("'%s' tells of '%s'", text, word);
}

static void no_page_begins_in_a_closed_directory(void **state)
{
	static const uint32_t modes[] = {0700, 0711, 0744};
	for (size_t at = 0; at < sizeof modes / sizeof *modes; at++) {
		makes("/home/closed/", 0, modes[at]);
		assert_string_equal(reads(CONCEALING, "/home", "", revision), "/ closed/ own ");
		assert_string_equal(reads(CONCEALING, "/home", "/home/closed/", revision), "own ");
		for (enum reading how = TREE; how <= CONCEALING; how++) {
			lacks(reads(how, "/home", "", revision), "secret");
			assert_string_equal(reads(how, "/home", "/home/closed/a", revision),
			                    reads(how, "/home", "/home/closed/z", revision));
		}
	}
}

static void a_removed_directory_stays_closed(void **state)
{
	makes("/home/closed/bare/secret", 0, 0644);
	int64_t then = revision;
	removes("/home/closed/");
	for (enum reading how = TREE; how <= CONCEALING; how++) {
		lacks(reads(how, "/home/closed/bare", "", then), "secret");
		lacks(reads(how, "/home/closed", "/home/closed/", then), "secret");
		lacks(reads(how, "/home", "/home/closed/", then), "secret");
	}
}

/* Otherwise the end of a page tells their size, and the node reads any amount of them. */
static void concealed_contents_fill_no_page(void **state)
{
	const struct bytes large = bytes_of(arena_zero(&fixture->arena, 1 << 20, 1), 1 << 20);
	const struct attr attr = {.mode = S_IFREG | 0644};
	for (int at = 0; at < 3; at++)
		saves(arena_format(&fixture->arena, "/home/%d", at), attr, large);
	saves("/home/closed/secret", attr, large);
	saves("/home/private", (struct attr){.mode = S_IFREG | 0600}, large);
	assert_string_equal(reads(CONCEALING, "/home", "", revision), "/ 0 1 2 closed/ own private ");
}

static void only_root_sees_trusted_attributes(void **state)
{
	saves(
	    "/d/f",
	    (struct attr){.mode = S_IFREG | 0644, .xattrs = with_xattr(with_xattr(BYTES_NONE, "trusted.a"), "user.a")},
	    BYTES_NONE);
	assert_string_equal(reads(TREE, "/d", "", revision), "/d/f user.a ");
	assert_string_equal(reads(EXPORT, "/d", "", revision), "/ f user.a ");
	assert_string_equal(reads(CONCEALING, "/d", "", revision), "/ f user.a ");
}

/* ---- changing ---- */

static Etcfs__Control__ApplyFile *file_of(const char *name, uint32_t mode)
{
	Etcfs__Control__ApplyFile *file = arena_take(&fixture->arena, sizeof *file);
	etcfs__control__apply_file__init(file);
	file->name = D(name);
	file->mode = mode;
	file->uid = file->gid = USER;
	file->value = D(S_ISREG(mode) || S_ISLNK(mode) ? "new" : "");
	return file;
}

static Etcfs__Control__ApplyFile *having(Etcfs__Control__ApplyFile *file, const char *name, struct bytes value)
{
	Etcfs__Control__Xattr *xattr = arena_take(&fixture->arena, sizeof *xattr);
	etcfs__control__xattr__init(xattr);
	xattr->name = D(name);
	xattr->value = proto_data(value);
	file->xattrs = arena_more(&fixture->arena, file->xattrs, file->n_xattrs, sizeof xattr);
	file->xattrs[file->n_xattrs++] = xattr;
	return file;
}

static Etcfs__Control__AmendRequest request_of(const char *watched, int64_t base)
{
	Etcfs__Control__AmendRequest request = ETCFS__CONTROL__AMEND_REQUEST__INIT;
	request.path = D("/home");
	request.watched = D(watched);
	request.base_revision = base;
	return request;
}

static const Etcfs__Control__Answer *amends(Etcfs__Control__AmendRequest request, Etcfs__Control__ApplyFile *file)
{
	request.files = &file;
	request.n_files = 1;
	return fixture_ask(fixture, "amend", false, &request);
}

static const char *writes(Etcfs__Control__ApplyFile *file)
{
	Etcfs__Control__AmendRequest request = request_of("/home/none", revision);
	return amends(request, file)->error;
}

static const char *watches(const char *watched, int64_t base, const char *name)
{
	Etcfs__Control__AmendRequest request = request_of(watched, base);
	request.dry_run = true;
	return said(amends(request, file_of(name, S_IFREG | 0644)));
}

static void a_conflict_tells_no_hidden_name(void **state)
{
	int64_t base = revision;
	makes("/home/closed/secret", 0, 0600);
	assert_string_equal(watches("/home/closed/secret", base, "new"), watches("/home/closed/other", base, "new"));
	assert_string_equal(watches("/none", base, "closed/secret"), watches("/none", base, "closed/other"));
	removes("/home/closed/");
	assert_string_equal(watches("/home/closed/secret", base, "new"), watches("/home/closed/other", base, "new"));
	assert_non_null(strstr(watches("/home", base, "new"), " /home/closed/ "));
}

static void a_conflict_tells_no_name_that_was_out_of_reach(void **state)
{
	makes("/", 0, 0700);
	int64_t base = revision;
	removes("/home/own");
	makes("/", 0, 0755);
	lacks(watches("/home", base, "new"), "own");
}

/* Each further name could be moved again, and so become a file of its own. */
static void a_moved_file_of_another_user_gets_no_second_name(void **state)
{
	makes("/home/roots", 0, 0644);
	Etcfs__Control__AmendRequest request = request_of("/home", revision);
	Etcfs__Control__ApplyFile *files[] = {file_of("moved", S_IFREG | 0644), file_of("second", S_IFREG)};
	ProtobufCBinaryData old = D("roots");
	files[0]->uid = files[0]->gid = 0;
	files[0]->value = D("");
	files[0]->moved_from = old;
	files[1]->link_to = D("moved");
	request.removed = &old;
	request.n_removed = 1;
	request.files = files;
	request.n_files = 2;
	assert_non_null(strstr(said(fixture_ask(fixture, "amend", false, &request)), "may not link to /home/moved"));
	assert_string_equal(amends(request, files[0])->error, "");
}

/* Each entry is a tag and an id. */
static struct bytes list_of(const uint32_t *entries)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 1024);
	buffer_put_u32(&buffer, 2);
	for (; entries[0] != 0; entries += 2) {
		buffer_put_u32(&buffer, entries[0] | ACL_READ << 16);
		buffer_put_u32(&buffer, entries[1]);
	}
	return arena_dup(&fixture->arena, buffer_bytes(&buffer));
}

/* With such a list, the kernel would let nobody but the owner at the file, not even root. */
static void a_list_must_be_one_that_the_kernel_takes(void **state)
{
	static const uint32_t lists[][14] = {
	    {ACL_USER_OBJ, 0, ACL_USER, 7, ACL_GROUP_OBJ, 0, ACL_GROUP, 8, ACL_MASK, 0, ACL_OTHER, 0},
	    {ACL_USER_OBJ, 0, ACL_GROUP_OBJ, 0, ACL_OTHER, 0, 0x40, 0},
	    {ACL_USER_OBJ, 0, 3, 0, ACL_GROUP_OBJ, 0, ACL_OTHER, 0},
	    {ACL_USER_OBJ, 0, ACL_USER, UINT32_MAX, ACL_GROUP_OBJ, 0, ACL_MASK, 0, ACL_OTHER, 0},
	    {ACL_USER_OBJ, 0, ACL_USER, 7, ACL_GROUP_OBJ, 0, ACL_OTHER, 0},
	    {ACL_USER_OBJ, 0, ACL_GROUP_OBJ, 0, ACL_USER, 7, ACL_MASK, 0, ACL_OTHER, 0},
	    {ACL_USER_OBJ, 0, ACL_GROUP_OBJ, 0, ACL_OTHER, 0, ACL_OTHER, 0},
	};
	for (size_t at = 0; at < sizeof lists / sizeof *lists; at++) {
		const char *error = at == 0 ? "" : "INVALID", *name = arena_format(&fixture->arena, "%zu/", at);
		assert_string_equal(writes(having(file_of(name, S_IFDIR), ACL_DEFAULT, list_of(lists[at]))), error);
		name = arena_format(&fixture->arena, "file%zu", at);
		assert_string_equal(writes(having(file_of(name, S_IFREG), ACL_ACCESS, list_of(lists[at]))), error);
	}
	assert_string_equal(writes(having(file_of("link", S_IFLNK), ACL_ACCESS, list_of(lists[0]))), "PERMISSION");
}

static void attributes_must_be_those_that_the_kernel_gives(void **state)
{
	assert_string_equal(writes(having(file_of("f", S_IFREG), "user.", B("x"))), "INVALID");
	assert_string_equal(
	    writes(having(file_of("f", S_IFREG), arena_format(&fixture->arena, "user.%251d", 1), B("x"))), "INVALID");
	assert_string_equal(writes(having(file_of("f", S_IFIFO), "user.a", B("x"))), "PERMISSION");
	assert_string_equal(writes(having(file_of("f", S_IFREG), "security.capability", B("x"))), "PERMISSION");
	assert_string_equal(writes(file_of("f", S_IFCHR)), "PERMISSION");
	Etcfs__Control__ApplyFile *link = file_of("link", S_IFLNK | 04000);
	link->device = 7;
	assert_string_equal(writes(having(link, "trusted.a", B("x"))), "");
	struct attr attr = attr_at("/home/link");
	assert_true(attr.mode == (S_IFLNK | 0777) && attr.rdev == 0 && attr.xattrs.size == 0);
}

/* The user cannot send them back, and must not be able to guess them. A write ends the capabilities of a program. */
static void attributes_of_root_stay(void **state)
{
	const struct bytes kept = with_xattr(with_xattr(BYTES_NONE, "security.selinux"), "trusted.a");
	for (uint32_t uid = 0; uid <= USER; uid += USER) {
		saves("/home/f",
		      (struct attr){.mode = S_IFREG | 0666,
		                    .uid = uid,
		                    .gid = uid,
		                    .xattrs = with_xattr(kept, "security.capability")},
		      BYTES_NONE);
		Etcfs__Control__ApplyFile *file = file_of("f", S_IFREG | 0666);
		file->uid = file->gid = uid;
		file->in_place = true;
		assert_string_equal(writes(having(file, "security.capability", B("x"))), "");
		assert_true(bytes_equal(attr_at("/home/f").xattrs, kept));
	}
}

static void a_file_and_a_directory_cannot_get_one_name(void **state)
{
	Etcfs__Control__AmendRequest request = request_of("/home", revision);
	Etcfs__Control__ApplyFile *files[] = {file_of("twin", S_IFREG), file_of("twin/", S_IFDIR)};
	request.files = files;
	request.n_files = 2;
	assert_string_equal(fixture_ask(fixture, "amend", false, &request)->error, "CONFLICT");
}

/* ---- random requests ---- */

/* In the order of their keys. */
static const char *const names[] = {"/",         "a",   "a/",     "a/x",     "closed",    "closed/", "closed/secret",
                                    "hard",      "own", "roots/", "roots/f", "roots/new", "sticky/", "sticky/f",
                                    "sticky/new"};
enum { NAME_COUNT = sizeof names / sizeof *names };

static Etcfs__Control__ApplyFile *random_file(struct random *random, const char *name)
{
	static const uint32_t permissions[] = {0644, 0755, 01777, 06755};
	uint32_t type = tree_is_directory(B(name)) ? S_IFDIR : random_below(random, 4) ? S_IFREG : S_IFLNK;
	Etcfs__Control__ApplyFile *file = file_of(name, type | permissions[random_below(random, 4)]);
	file->uid = random_below(random, 5) ? USER : 0;
	file->gid = random_below(random, 5) ? USER : 0;
	file->in_place = random_below(random, 2);
	if (random_below(random, 4) == 0)
		file->link_to = D(names[random_below(random, NAME_COUNT)]);
	if (random_below(random, 4) == 0)
		file->moved_from = D(names[random_below(random, NAME_COUNT)]);
	return file;
}

/* The keys that are not wholly the user's, with their revisions. */
static const char *foreign_keys(void)
{
	struct kv_view *view = kv_view_open(replica_kv(fixture->replica));
	struct tree_records all;
	const char *text = "";
	const struct tree_range range = {.revision = kv_view_revision(view), .max = 100};
	assert_int_equal(tree_read(view, &range, &fixture->arena, &all), ERR_OK);
	revision = range.revision;
	kv_view_close(view);
	for (size_t at = 0; at < all.count; at++) {
		const struct kv_record *record = &all.records[at];
		struct attr attr;
		assert_int_equal(tree_attr(record, &attr), ERR_OK);
		if (attr.uid != USER || attr.gid != USER || bytes_have_prefix(record->key, B("/home/roots/")) ||
		    bytes_have_prefix(record->key, B("/home/closed/")))
			text = listed(arena_format(&fixture->arena, "%s%lld", text, (long long)record->mod_revision),
			              proto_data(record->key), 0, NULL);
	}
	return text;
}

static void no_request_changes_the_files_of_root(void **state)
{
	struct random random;
	size_t done = 0;
	random_init(&random, 1);
	makes("/home/roots/", 0, 0755);
	makes("/home/roots/f", 0, 0644);
	makes("/home/sticky/", 0, 01777);
	makes("/home/sticky/f", 0, 0644);
	const char *before = foreign_keys();
	for (int round = 0; round < 1500; round++) {
		Etcfs__Control__AmendRequest request = request_of("/home", revision);
		Etcfs__Control__ApplyFile *files[NAME_COUNT];
		ProtobufCBinaryData removed[NAME_COUNT];
		request.files = files;
		request.removed = removed;
		for (size_t at = 0; at < NAME_COUNT; at++) {
			uint64_t choice = random_below(&random, 20);
			if (choice == 0)
				removed[request.n_removed++] = D(names[at]);
			else if (choice < 3 && strcmp(names[at], "sticky/") != 0) /* everybody may touch it */
				files[request.n_files++] = random_file(&random, names[at]);
		}
		const Etcfs__Control__Answer *answer = fixture_ask(fixture, "amend", false, &request);
		lacks(said(answer), "changed concurrently"); /* the guards of a plan hold */
		done += answer->error[0] == '\0' && request.n_files + request.n_removed != 0;
		assert_string_equal(foreign_keys(), before);
	}
	assert_true(done > 50);
}

static void no_request_changes_the_files_of_root_among_old_members(void **state)
{
	no_request_changes_the_files_of_root(state);
}

/* ---- plans ---- */

static uint64_t new_id(void *argument)
{
	return replica_new_id(fixture->replica);
}

static struct tree_plan plans(struct tree_want want, struct arena *arena)
{
	struct tree_plan plan;
	tree_plan_init(&plan, kv_view_open(replica_kv(fixture->replica)), B("/home"), arena);
	plan.new_id = new_id;
	const struct tree_amend asked = {.wants = &want, .count = 1, .base_revision = revision, .user = &user};
	assert_int_equal(tree_amend(&plan, &asked), ERR_OK);
	kv_view_close(plan.view);
	return plan;
}

static void a_change_of_permissions_stops_a_plan(void **state)
{
	const struct attr attr = {.uid = USER, .gid = USER};
	const struct tree_want link = {
	    .key = B("/home/link"), .mode = S_IFREG, .attr = &attr, .link_to = B("/home/own")};
	static const char *const changed[] = {"/home/own", "/home/", "/"};
	for (size_t at = 0; at < sizeof changed / sizeof *changed; at++) {
		struct tree_plan plan = plans(link, &fixture->arena);
		makes(changed[at], 0, 0700);
		assert_false(commits(tree_plan_txn(&plan)));
		makes(changed[at], USER, 0755);
	}
	struct tree_plan plan = plans(link, &fixture->arena);
	assert_true(commits(tree_plan_txn(&plan)));
}

static size_t peak_bytes(void)
{
	struct rusage usage;
	assert_int_equal(getrusage(RUSAGE_SELF, &usage), 0);
	return (size_t)usage.ru_maxrss << 10;
}

static void a_small_request_takes_little_memory(void **state)
{
	enum { XATTRS = 9000, NAMES = 50000, BYTES_MAX = 128 << 20 };
	size_t before = peak_bytes();
	Etcfs__Control__ApplyFile *file = file_of("f", S_IFREG);
	for (int at = 0; at < XATTRS; at++)
		having(file, arena_format(&fixture->arena, "user.%04d", at), BYTES_NONE);
	assert_string_equal(writes(file), "");
	assert_in_range(peak_bytes() - before, 0, BYTES_MAX);
	Etcfs__Control__AmendRequest request = request_of("/home", revision);
	request.path = D(arena_format(&fixture->arena, "/%8000d", 1));
	request.removed = arena_zero(&fixture->arena, NAMES, sizeof *request.removed);
	request.n_removed = NAMES;
	assert_string_equal(fixture_ask(fixture, "amend", false, &request)->error, "LIMIT");
	assert_in_range(peak_bytes() - before, 0, BYTES_MAX);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, fixture_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_small_request_takes_little_memory),
	    CASE(no_page_begins_in_a_closed_directory),
	    CASE(a_removed_directory_stays_closed),
	    CASE(concealed_contents_fill_no_page),
	    CASE(only_root_sees_trusted_attributes),
	    CASE(a_conflict_tells_no_hidden_name),
	    CASE(a_conflict_tells_no_name_that_was_out_of_reach),
	    CASE(a_moved_file_of_another_user_gets_no_second_name),
	    CASE(a_list_must_be_one_that_the_kernel_takes),
	    CASE(attributes_must_be_those_that_the_kernel_gives),
	    CASE(attributes_of_root_stay),
	    CASE(a_file_and_a_directory_cannot_get_one_name),
	    CASE(no_request_changes_the_files_of_root),
	    cmocka_unit_test_setup_teardown(no_request_changes_the_files_of_root_among_old_members,
	                                    begin_with_old_members, fixture_end),
	    CASE(a_change_of_permissions_stops_a_plan),
	};
	return UNIT_RUN(tests);
}
