/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of clients in an invented tree. One case compares all answers with those of the kernel. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/posix_acl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"
#include "store/object/acl.h"
#include "store/object/law.h"
#include "store/object/top.h"
#include "store/object/sync_attr.h"
#include "store/object/xattr.h"

enum { ALICE = 1000, BOB = 1001, CAROL = 1002, STAFF = 50, POSTGRES = 105 };

static const uint32_t staff[] = {7, STAFF};
#define CLIENT(id) .kind = CALLER_CLIENT, .uid = (id), .gid = (id)
#define STRANGER .kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .gid = CALLER_NOBODY
static const struct caller alice = {CLIENT(ALICE)}, bob = {CLIENT(BOB), .groups = staff, .group_count = 2},
                           carol = {CLIENT(CAROL)}, stranger = {STRANGER},
                           certified = {STRANGER, .is_certified = true, .opens_kubernetes = true};
static const struct caller *const callers[] = {&alice, &bob, &carol, &stranger, &certified};
enum { CALLERS = sizeof callers / sizeof *callers };

/* ---- the tree ---- */

struct item {
	const char *key;
	uint32_t mode; /* 0: without attr */
	uint32_t uid, gid;
	enum { CLOSED, OPEN, FOR_CAROL /* closed, and an access list gives her everything */ } kind;
};

struct tree {
	const struct item *items;
	size_t count;
};

static struct bytes list_for_carol(uint32_t mode, struct arena *arena)
{
	const uint32_t entries[][3] = {{ACL_USER_OBJ, mode >> 6 & 7, 0},
	                               {ACL_USER, 7, CAROL},
	                               {ACL_GROUP_OBJ, mode >> 3 & 7, 0},
	                               {ACL_MASK, 7, 0},
	                               {ACL_OTHER, mode & 7, 0}};
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 64);
	buffer_put_u32(&buffer, 2);
	for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
		buffer_put_u32(&buffer, entries[i][0] | entries[i][1] << 16);
		buffer_put_u32(&buffer, entries[i][2]);
	}
	return arena_dup(arena, buffer_bytes(&buffer));
}

/* Without an attr, the owner is the author. */
static struct kv_record record_of(const struct item *item, struct arena *arena)
{
	struct kv_record record = {.key = bytes_of_string(item->key),
	                           .is_open = item->kind == OPEN,
	                           .author = {.is_known = true, .uid = item->uid, .gid = item->gid}};
	if (item->mode == 0)
		return record;
	struct attr attr = {.mode = item->mode, .uid = item->uid, .gid = item->gid};
	if (item->kind == FOR_CAROL)
		assert_int_equal(acl_set_access(&attr, list_for_carol(item->mode, arena), arena), ERR_OK);
	record.attr = attr_encode(&attr, arena);
	return record;
}

static enum err tree_record(void *state, struct bytes key, struct arena *arena, struct kv_record *ret_record)
{
	const struct tree *tree = state;
	for (size_t i = 0; i < tree->count; i++) {
		if (!bytes_equal(bytes_of_string(tree->items[i].key), key))
			continue;
		*ret_record = record_of(&tree->items[i], arena);
		return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

/* As in the store: without a marker, the first key counts. */
static enum err tree_directory(void *state, struct bytes prefix, struct kv_directory *ret_directory)
{
	const struct tree *tree = state;
	bool exists = false;
	struct kv_directory directory = {0};
	for (size_t i = 0; i < tree->count; i++) {
		const struct item *item = &tree->items[i];
		struct bytes key = bytes_of_string(item->key);
		if (!bytes_have_prefix(key, prefix))
			continue;
		directory.marker |= bytes_equal(key, prefix);
		if (exists)
			continue;
		exists = true;
		directory.is_open = item->kind == OPEN;
		directory.author = (struct kv_author){.is_known = true, .uid = item->uid, .gid = item->gid};
	}
	*ret_directory = directory;
	return exists ? ERR_OK : ERR_NOT_FOUND;
}

/* ---- questions ---- */

static struct bytes home_of(const char *key)
{
	const char *slash = strrchr(key, '/');
	return slash != NULL ? bytes_of(key, (size_t)(slash - key) + 1) : BYTES_NONE;
}

/* As the store asks: read, put, delete. */
static void ask(const struct tree *tree, const struct caller *caller, const char *key, char answers[4])
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const struct kv_sight sight = {tree_record, tree_directory, (void *)tree, KV_CLUSTER_NEWEST, false};
	struct kv_record record;
	struct bytes name = bytes_of_string(key);
	bool exists = tree_record((void *)tree, name, &arena, &record) == ERR_OK;
	bool searches = home_of(key).size == 0 || object_law.search(&sight, caller, home_of(key));
	bool reads = searches && (!exists || object_law.use(&sight, caller, &record, KV_WANT_READ));
	bool puts = searches && (exists ? object_law.use(&sight, caller, &record, KV_WANT_WRITE)
	                                : object_law.change(&sight, caller, name, NULL));
	bool deletes = searches && exists && object_law.change(&sight, caller, name, &record);
	snprintf(answers, 4, "%c%c%c", reads ? 'r' : '-', puts ? 'w' : '-', deletes ? 'd' : '-');
}

struct expected {
	const char *key;
	const char *answers[CALLERS]; /* of Alice, Bob, Carol, a stranger, and one with a certificate */
};

static void check_all(const struct tree *tree, const struct expected *rows, size_t count)
{
	char answers[4];
	for (size_t i = 0; i < count; i++) {
		for (size_t who = 0; who < CALLERS; who++) {
			ask(tree, callers[who], rows[i].key, answers);
			if (strcmp(answers, rows[i].answers[who]) != 0)
				fail_msg("%s: caller %zu may %s, expected %s", rows[i].key, who, answers,
				         rows[i].answers[who]);
		}
	}
}

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define FILE_(bits) (S_IFREG | (bits))
#define FOLDER(bits) (S_IFDIR | (bits))

/* ---- cases ---- */

static void files_of_the_mount_have_their_permissions(void **state)
{
	const struct item items[] = {
	    {"/", FOLDER(0755), 0, 0, CLOSED},
	    {"/app/", FOLDER(0775), ALICE, STAFF, CLOSED},
	    {"/app/all", FILE_(0666), 0, 0, CLOSED},
	    {"/app/conf", FILE_(0640), ALICE, STAFF, CLOSED},
	    {"/app/link", S_IFLNK | 0777, ALICE, STAFF, CLOSED},
	    {"/app/list", FILE_(0600), 0, 0, FOR_CAROL},
	    {"/etcd", FILE_(0644), ALICE, ALICE, CLOSED},
	    {"/private/", FOLDER(0700), ALICE, ALICE, CLOSED},
	    {"/private/key", FILE_(0666), ALICE, ALICE, CLOSED},
	    {"/root", FILE_(0600), 0, 0, CLOSED},
	    {"/tmp/", FOLDER(01777), 0, 0, CLOSED},
	    {"/tmp/mine", FILE_(0644), ALICE, ALICE, CLOSED},
	};
	const struct expected rows[] = {
	    {"/app/all", {"rwd", "rwd", "rw-", "rw-", "rw-"}},
	    {"/app/conf", {"rwd", "r-d", "---", "---", "---"}},
	    {"/app/link", {"r-d", "r-d", "r--", "r--", "r--"}},
	    {"/app/list", {"--d", "--d", "rw-", "---", "---"}},
	    {"/app/new", {"rw-", "rw-", "r--", "r--", "r--"}},
	    {"/app/new/deep", {"rw-", "rw-", "r--", "r--", "r--"}},
	    {"/etcd", {"rw-", "r--", "r--", "r--", "r--"}},
	    {"/private/key", {"rwd", "---", "---", "---", "---"}},
	    {"/private/new", {"rw-", "---", "---", "---", "---"}},
	    {"/root", {"---", "---", "---", "---", "---"}},
	    {"/tmp/mine", {"rwd", "r--", "r--", "r--", "r--"}},
	    {"/tmp/new", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	};
	check_all(&(struct tree){items, COUNT(items)}, rows, COUNT(rows));
}

static void nobody_writes_into_a_program_with_privileges(void **state)
{
	const struct item items[] = {
	    {"/a/", FOLDER(0755), 0, 0, CLOSED},
	    {"/a/group", FILE_(02777), 0, STAFF, CLOSED},
	    {"/a/lock", FILE_(02666), 0, STAFF, CLOSED}, /* no program: mandatory locking, in older kernels */
	    {"/a/user", FILE_(04777), 0, 0, CLOSED},
	};
	const struct expected rows[] = {
	    {"/a/group", {"r--", "r--", "r--", "r--", "r--"}},
	    {"/a/lock", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	    {"/a/user", {"r--", "r--", "r--", "r--", "r--"}},
	};
	check_all(&(struct tree){items, COUNT(items)}, rows, COUNT(rows));
}

static void clients_share_what_is_open(void **state)
{
	const struct item items[] = {
	    {"/nginx/nginx.conf", 0, 0, 0, CLOSED}, /* root's, by the API */
	    {"/own/", FOLDER(0700), ALICE, ALICE, CLOSED},
	    {"/own/open", 0, ALICE, ALICE, OPEN},
	    {"/service/demo/leader", 0, POSTGRES, POSTGRES, OPEN},
	    {"/service/demo/saved", FILE_(0600), POSTGRES, POSTGRES, OPEN},
	    {"/service/demo/secret", FILE_(0600), ALICE, ALICE, CLOSED},
	    {"/top", 0, ALICE, ALICE, OPEN},
	    {"key", 0, ALICE, ALICE, OPEN},
	    {"some/key", 0, ALICE, ALICE, OPEN},
	};
	const struct expected rows[] = {
	    {"/nginx/nginx.conf", {"r--", "r--", "r--", "r--", "rwd"}}, /* as long as nobody set permissions */
	    {"/nginx/new", {"r--", "r--", "r--", "r--", "rw-"}},
	    {"/own/open", {"rwd", "---", "---", "---", "---"}},
	    {"/service/demo/leader", {"rwd", "rwd", "rwd", "rwd", "rwd"}},
	    {"/service/demo/new/key", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	    {"/service/demo/saved", {"rwd", "rwd", "rwd", "rwd", "rwd"}},
	    {"/service/demo/secret", {"rw-", "---", "---", "---", "---"}},
	    {"/top", {"rwd", "rwd", "rwd", "rwd", "rwd"}},
	    {"/new/key", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	    {"key", {"rwd", "rwd", "rwd", "rwd", "rwd"}},
	    {"some/key", {"rwd", "rwd", "rwd", "rwd", "rwd"}},
	    {"new/key", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	};
	check_all(&(struct tree){items, COUNT(items)}, rows, COUNT(rows));
}

static void the_top_takes_new_names_unless_somebody_closed_it(void **state)
{
	struct item items[] = {{"/", FOLDER(0755), 0, 0, CLOSED}, {"/nginx.conf", FILE_(0644), 0, 0, CLOSED}};
	const struct expected fresh[] = {
	    {"/service/demo/leader", {"rw-", "rw-", "rw-", "rw-", "rw-"}},
	    {"/nginx.conf", {"r--", "r--", "r--", "r--", "r--"}},
	    {"/nginx.conf/below", {"r--", "r--", "r--", "r--", "r--"}}, /* it would hide the file */
	};
	const struct expected closed = {"/service/demo/leader", {"r--", "r--", "r--", "r--", "r--"}};
	check_all(&(struct tree){items, COUNT(items)}, fresh, COUNT(fresh));
	items[0].mode = FOLDER(01755);
	check_all(&(struct tree){items, COUNT(items)}, &closed, 1);
}

static void names_that_root_obeys_are_never_open(void **state)
{
	const struct item items[] = {
	    {"/cron.d/old", 0, 0, 0, OPEN}, /* from before there were authors */
	    {"/ssh/", FOLDER(0775), 0, STAFF, CLOSED},
	};
	const struct expected rows[] = {
	    {"/cron.d/new", {"r--", "r--", "r--", "r--", "r--"}},
	    {"/cron.d/old", {"r--", "r--", "r--", "r--", "r--"}},
	    {"/ssh/sshd_config", {"r--", "rw-", "r--", "r--", "r--"}}, /* its permissions say so */
	    {"/sudoers", {"r--", "r--", "r--", "r--", "r--"}},
	    {"/sudoers.d/x", {"r--", "r--", "r--", "r--", "r--"}},
	    {"sudoers.d/x", {"rw-", "rw-", "rw-", "rw-", "rw-"}}, /* not on the mount */
	};
	check_all(&(struct tree){items, COUNT(items)}, rows, COUNT(rows));
	static const char *const obeyed[] = {"/NetworkManager/x", "/cron.d", "/crontab", "/group",
	                                     "/ld.so.preload",    "/passwd", "/passwd-", "/profile.d/",
	                                     "/rc0.d/x",          "/zshrc"};
	static const char *const others[] = {"/",   "/A",       "/cro",  "/groups", "/service/cron.d",
	                                     "/zz", "//passwd", "passwd"};
	for (size_t i = 0; i < COUNT(obeyed); i++)
		assert_true(top_is_obeyed(bytes_of_string(obeyed[i])));
	for (size_t i = 0; i < COUNT(others); i++)
		assert_false(top_is_obeyed(bytes_of_string(others[i])));
}

static void only_root_and_certified_clients_get_to_kubernetes(void **state)
{
	struct item items[] = {{"/registry/", 0, 0, 0, OPEN}, {"/registry/secrets/a", 0, 0, 0, OPEN}};
	const struct expected rows[] = {
	    {"/registry/secrets/a", {"---", "---", "---", "---", "rwd"}},
	    {"/registry/secrets/new", {"---", "---", "---", "---", "rw-"}},
	    {"/kubernetes.io/new", {"---", "---", "---", "---", "rw-"}}, /* nor make one */
	};
	const struct expected shared = {"/registry/secrets/a", {"---", "rwd", "---", "---", "rwd"}};
	check_all(&(struct tree){items, COUNT(items)}, rows, COUNT(rows));
	items[0].mode = FOLDER(0750);
	items[0].gid = STAFF;
	check_all(&(struct tree){items, COUNT(items)}, &shared, 1);
}

/* A client could lock any file. */
static void the_records_of_etcfs_are_for_nobody(void **state)
{
	const struct tree tree = {0};
	const struct kv_sight sight = {tree_record, tree_directory, (void *)&tree, KV_CLUSTER_NEWEST, false};
	const struct kv_record locks = {.key = BYTES_LITERAL("\0etcfs.lock.1.2"), .is_open = true};
	for (size_t at = 0; at < 3; at++) {
		const struct caller *caller = at == 0 ? &alice : at == 1 ? &stranger : &certified;
		assert_false(object_law.change(&sight, caller, locks.key, NULL));
		assert_false(object_law.change(&sight, caller, locks.key, &locks));
		assert_false(object_law.use(&sight, caller, &locks, KV_WANT_READ));
		assert_false(object_law.use(&sight, caller, &locks, KV_WANT_WRITE));
	}
}

static void a_synced_key_has_group_zero_only_where_older_members_must_agree(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	const struct caller user = {.kind = CALLER_CLIENT, .uid = ALICE, .gid = 0};
	struct kv_sight sight = {tree_record, tree_directory, &(struct tree){0}, KV_CLUSTER_NEWEST, false};
	struct attr attr = {.mode = FILE_(0640)};
	assert_int_equal(xattr_edit(BYTES_NONE, BYTES_LITERAL(SYNC_ATTR_OWNER), BYTES_LITERAL("root:redis"), XATTR_SET,
	                            &arena, &attr.xattrs),
	                 ERR_OK);
	const struct kv_record file = {.key = BYTES_LITERAL("/a"), .attr = attr_encode(&attr, &arena)};
	assert_false(object_law.use(&sight, &user, &file, KV_WANT_READ));
	sight.is_replicated = true;
	assert_false(object_law.use(&sight, &user, &file, KV_WANT_READ));
	sight.version = KV_CLUSTER_WHY;
	assert_true(object_law.use(&sight, &user, &file, KV_WANT_READ));
	assert_int_equal(attr_decode(file.attr, &attr), ERR_OK);
	assert_true(bytes_equal(attr_encode(&attr, &arena), file.attr));
}

static enum err mounted_directory(void *state, struct bytes prefix, struct kv_directory *ret_directory)
{
	*ret_directory = (struct kv_directory){.marker = true};
	return bytes_equal(prefix, KV_MOUNTED_KEY) ? ERR_OK : tree_directory(state, prefix, ret_directory);
}

/* The mark can be in the log before the version is raised, and 0.8.0 does not know it. */
static void entries_of_older_versions_keep_their_rules(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	const struct item items[] = {{"/sites/shop", 0, 0, 0, CLOSED}, {"/top", 0, ALICE, ALICE, OPEN}};
	const struct caller reader = {STRANGER, .is_certified = true};
	const struct kv_record file = record_of(&items[0], &arena);
	struct tree tree = {items, COUNT(items)};
	for (enum kv_cluster_version version = KV_CLUSTER_WHY; version <= KV_CLUSTER_SAFE; version++) {
		const struct kv_sight sight = {tree_record, mounted_directory, &tree, version, true};
		bool is_old = version < KV_CLUSTER_SAFE;
		assert_int_equal(object_law.change(&sight, &alice, BYTES_LITERAL("/new/key"), NULL), is_old);
		assert_int_equal(object_law.use(&sight, &reader, &file, KV_WANT_WRITE), is_old);
		assert_int_equal(object_law.search(&sight, &reader, BYTES_LITERAL("/registry/")), is_old);
		assert_true(object_law.change(&sight, &certified, BYTES_LITERAL("/registry/key"), NULL));
		assert_true(object_law.change(&sight, &alice, BYTES_LITERAL("new/key"), NULL));
	}
}

static void only_the_owner_recalls_a_removed_file(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const struct kv_sight sight = {tree_record, tree_directory, &(struct tree){0}, KV_CLUSTER_NEWEST, false};
	const struct kv_record file = record_of(&(struct item){"/a", FILE_(0644), ALICE, ALICE, CLOSED}, &arena),
	                       key = record_of(&(struct item){"/a", 0, ALICE, ALICE, OPEN}, &arena),
	                       damaged = {.key = BYTES_LITERAL("/a"), .attr = BYTES_LITERAL("?")};
	assert_true(object_law.use(&sight, &alice, &file, KV_WANT_RECALL) &&
	            object_law.use(&sight, &bob, &file, KV_WANT_READ));
	assert_false(object_law.use(&sight, &bob, &file, KV_WANT_RECALL));
	assert_true(object_law.use(&sight, &bob, &key, KV_WANT_RECALL));
	assert_false(object_law.use(&sight, &alice, &damaged, KV_WANT_READ));
}

/* ---- the kernel's answers ---- */

static void become(const struct caller *caller)
{
	assert_int_equal(setgroups(caller->group_count, caller->groups), 0);
	assert_int_equal(setegid(caller->gid), 0);
	assert_int_equal(seteuid(caller->uid), 0);
}

static void become_root(void)
{
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(setegid(0), 0);
	assert_int_equal(setgroups(0, NULL), 0);
}

static bool opens(const char *path, int flags)
{
	int fd = open(path, flags, 0600);
	assert_true(fd >= 0 || errno == EACCES || errno == EPERM);
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

static void make_file(const char *path, const struct item *item)
{
	assert_true(opens(path, O_CREAT | O_WRONLY));
	assert_int_equal(chown(path, item->uid, item->gid), 0);
	assert_int_equal(chmod(path, item->mode & 07777), 0);
}

/* Deletes the file, if the caller may. */
static void ask_kernel(const struct caller *caller, const char *file, const char *new, char answers[8])
{
	become(caller);
	bool reads = opens(file, O_RDONLY), writes = opens(file, O_WRONLY);
	bool adds = opens(new, O_CREAT | O_EXCL | O_WRONLY), deletes = unlink(file) == 0;
	become_root();
	assert_true(!adds || unlink(new) == 0);
	snprintf(answers, 8, "%c%c%c%c", reads ? 'r' : '-', writes ? 'w' : '-', deletes ? 'd' : '-', adds ? 'n' : '-');
}

static void compare_with_kernel(const struct item items[2], const char *folder)
{
	char file[64], new[64], here[8], there[8];
	snprintf(file, sizeof file, "%s/file", folder);
	snprintf(new, sizeof new, "%s/new", folder);
	assert_int_equal(chown(folder, items[0].uid, items[0].gid), 0);
	assert_int_equal(chmod(folder, items[0].mode & 07777), 0);
	for (size_t who = 0; who < CALLERS; who++) {
		make_file(file, &items[1]);
		ask_kernel(callers[who], file, new, there);
		unlink(file);
		ask(&(struct tree){items, 2}, callers[who], "/d/file", here);
		char added[4];
		ask(&(struct tree){items, 2}, callers[who], "/d/new", added);
		here[3] = added[1] == 'w' ? 'n' : '-';
		here[4] = '\0';
		if (strcmp(here, there) != 0)
			fail_msg("directory %o of %u, file %o of %u, caller %zu: %s, and on a local filesystem %s",
			         items[0].mode, items[0].uid, items[1].mode, items[1].uid, who, here, there);
	}
}

static void the_answers_are_those_of_the_kernel(void **state)
{
	static const uint32_t folders[] = {0700, 0711, 0733, 0750, 0755, 0770, 0775, 0077, 0777, 01770, 01777, 02775},
	                      files[] = {0600, 0640, 0644, 0660, 0604, 0066, 0006, 0666, 0444, 0222, 0};
	static const uint32_t owners[][2] = {{0, 0}, {ALICE, ALICE}, {ALICE, STAFF}, {0, STAFF}};
	char folder[] = "/tmp/etcfs-law-XXXXXX";
	if (geteuid() != 0)
		unit_skip("needs root");
	assert_non_null(mkdtemp(folder));
	for (size_t i = 0; i < COUNT(folders) * COUNT(owners); i++) {
		for (size_t j = 0; j < COUNT(files) * COUNT(owners); j++) {
			const uint32_t *above = owners[i % COUNT(owners)], *owner = owners[j % COUNT(owners)];
			const struct item items[2] = {
			    {"/d/", FOLDER(folders[i / COUNT(owners)]), above[0], above[1], CLOSED},
			    {"/d/file", FILE_(files[j / COUNT(owners)]), owner[0], owner[1], CLOSED},
			};
			compare_with_kernel(items, folder);
		}
	}
	assert_int_equal(file_remove_tree(folder), ERR_OK);
}

static void the_reserve_tells_roots_files_from_those_of_users(void **state)
{
	static const struct {
		const char *key, *owner;
		uint32_t mode;
		bool is_for_users, may_revoke;
	} cases[] = {
	    {"/keys/a", "root:redis", S_IFREG | 0640, false, true},
	    {"/keys/a", SYNC_ATTR_TEMPLATE "root:root", S_IFREG | 0644, false, true},
	    {"/keys/a", "root:redis", S_IFREG | 0660, true, true},
	    {"/keys/a", "rooter:root", S_IFREG | 0600, true, true},
	    {"/keys/", "root:root", S_IFDIR | 0755, false, true},
	    {"/keys/", "redis:redis", S_IFDIR | 0755, true, false},
	    {"/registry/a", "root:root", S_IFREG | 0600, false, false},
	};
	AUTO_ARENA struct arena arena = {0};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		struct attr attr = {.mode = cases[at].mode};
		assert_int_equal(xattr_edit(BYTES_NONE, BYTES_LITERAL(SYNC_ATTR_OWNER),
		                            bytes_of_string(cases[at].owner), XATTR_SET, &arena, &attr.xattrs),
		                 ERR_OK);
		const struct kv_op op = {
		    .kind = KV_PUT, .put = {.key = bytes_of_string(cases[at].key), .attr = attr_encode(&attr, &arena)}};
		struct kv_txn txn = {.success = &op, .success_count = 1};
		assert_int_equal(top_writes_for_users(&txn), cases[at].is_for_users);
		assert_int_equal(top_may_revoke(&txn), cases[at].may_revoke);
		txn.as_etcd = true;
		assert_false(top_may_revoke(&txn));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_synced_key_has_group_zero_only_where_older_members_must_agree),
	    cmocka_unit_test(files_of_the_mount_have_their_permissions),
	    cmocka_unit_test(nobody_writes_into_a_program_with_privileges),
	    cmocka_unit_test(clients_share_what_is_open),
	    cmocka_unit_test(the_top_takes_new_names_unless_somebody_closed_it),
	    cmocka_unit_test(the_reserve_tells_roots_files_from_those_of_users),
	    cmocka_unit_test(names_that_root_obeys_are_never_open),
	    cmocka_unit_test(only_root_and_certified_clients_get_to_kubernetes),
	    cmocka_unit_test(the_records_of_etcfs_are_for_nobody),
	    cmocka_unit_test(entries_of_older_versions_keep_their_rules),
	    cmocka_unit_test(only_the_owner_recalls_a_removed_file),
	    cmocka_unit_test(the_answers_are_those_of_the_kernel),
	};
	return UNIT_RUN(tests);
}
