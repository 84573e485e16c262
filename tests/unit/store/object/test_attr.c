/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/acl.h"
#include "store/object/attr.h"

#include "base/random.h"
#include "tests/unit/unit.h"

#define B(literal) BYTES_LITERAL(literal)

static const struct attr sample = {
    .mode = S_IFREG | 04755,
    .uid = 1000,
    .gid = UINT32_MAX,
    .rdev = 7,
    .atime_ns = -1,
    .mtime_ns = 2,
    .ctime_ns = 3,
    .tree_revision = 4,
    .xattrs = {(const uint8_t *)"xattrs", 6},
};

static void what_is_encoded_is_decoded(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr again;
	assert_int_equal(attr_decode(attr_encode(&sample, &arena), &again), ERR_OK);
	assert_int_equal(again.mode, sample.mode);
	assert_int_equal(again.uid, 1000);
	assert_true(again.gid == UINT32_MAX);
	assert_int_equal(again.rdev, 7);
	assert_true(again.atime_ns == -1 && again.mtime_ns == 2 && again.ctime_ns == 3);
	assert_int_equal(again.tree_revision, 4);
	assert_true(bytes_equal(again.xattrs, sample.xattrs));
}

static void damaged_bytes_are_refused_and_never_overrun(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr again;
	struct bytes encoded = attr_encode(&sample, &arena);
	for (size_t size = 0; size < encoded.size; size++)
		assert_int_equal(attr_decode(arena_dup(&arena, bytes_of(encoded.data, size)), &again), ERR_CORRUPT);
	uint8_t *changed = arena_take(&arena, encoded.size);
	memcpy(changed, encoded.data, encoded.size);
	changed[0] = 2;
	assert_int_equal(attr_decode(bytes_of(changed, encoded.size), &again), ERR_FORMAT_NEWER);
	struct random random;
	random_init(&random, 3);
	for (int i = 0; i < 20000; i++) {
		memcpy(changed, encoded.data, encoded.size);
		changed[random_below(&random, encoded.size)] ^= (uint8_t)(1 + random_below(&random, 255));
		enum err err = attr_decode(bytes_of(changed, encoded.size), &again);
		assert_true(err == ERR_OK || err == ERR_CORRUPT || err == ERR_FORMAT_NEWER);
	}
}

static void a_key_of_an_etcd_client_has_the_defaults(void **state)
{
	struct kv_record record = {.time_ns = 5};
	struct kv_directory directory = {.create_time_ns = 6, .changed_time_ns = 9, .changed_revision = 3};
	struct attr attr;
	assert_int_equal(attr_of_file(&record, &attr), ERR_OK);
	assert_int_equal(attr.mode, S_IFREG | 0644);
	assert_int_equal(attr.uid, 0);
	assert_int_equal(attr.mtime_ns, 5);
	assert_int_equal(attr_of_directory(B("/a/"), &directory, NULL, &attr), ERR_OK);
	assert_int_equal(attr.mode, S_IFDIR | 0755);
	assert_int_equal(attr.mtime_ns, 9);
	assert_int_equal(attr.ctime_ns, 9);
}

static void what_has_no_owner_belongs_to_its_author(void **state)
{
	const struct kv_author author = {.is_known = true, .uid = 105, .gid = 106};
	const struct kv_record record = {.author = author}, marker = {.author = {.is_known = true, .uid = 7}};
	const struct kv_directory directory = {.author = author};
	struct attr attr;
	assert_int_equal(attr_of_file(&record, &attr), ERR_OK);
	assert_true(attr.uid == 105 && attr.gid == 106);
	assert_int_equal(attr_of_directory(B("/service/"), &directory, NULL, &attr), ERR_OK);
	assert_true(attr.uid == 105 && attr.gid == 106);
	assert_int_equal(attr_of_directory(B("/service/"), &directory, &marker, &attr), ERR_OK);
	assert_true(attr.uid == 105); /* a marker that was put later does not take it over */
	assert_int_equal(attr_of_directory(B("/"), &directory, NULL, &attr), ERR_OK);
	assert_true(attr.uid == 0 && attr.gid == 0 && attr.mode == (S_IFDIR | 0755));
}

static void the_directories_of_kubernetes_are_roots_alone(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const struct kv_directory directory = {.author = {.is_known = true, .uid = 105, .gid = 106}};
	const struct kv_record marker = {.attr = attr_encode(&sample, &arena)};
	struct attr attr;
	assert_int_equal(attr_of_directory(B("/registry/"), &directory, NULL, &attr), ERR_OK);
	assert_true(attr.uid == 0 && attr.gid == 0 && attr.mode == (S_IFDIR | 0700));
	assert_int_equal(attr_of_directory(B("/registry/"), &directory, &marker, &attr), ERR_OK);
	assert_int_equal(attr.uid, 1000);
	assert_int_equal(attr_of_directory(B("/registry/pods/"), &directory, NULL, &attr), ERR_OK);
	assert_int_equal(attr.mode, S_IFDIR | 0755);
}

static void a_put_by_an_etcd_client_shows_as_the_time_of_change(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr attr;
	struct kv_record record = {.time_ns = 50, .attr_is_older = true, .attr = attr_encode(&sample, &arena)};
	assert_int_equal(attr_of_file(&record, &attr), ERR_OK);
	assert_int_equal(attr.mtime_ns, 50);
	assert_int_equal(attr.ctime_ns, 50);
	assert_int_equal(attr.uid, 1000);
	record.attr_is_older = false;
	assert_int_equal(attr_of_file(&record, &attr), ERR_OK);
	assert_int_equal(attr.mtime_ns, 2);
}

static void a_directory_shows_a_later_change_of_its_membership_and_keeps_set_times(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr set = {.mode = S_IFDIR | 0700, .mtime_ns = 1, .ctime_ns = 100, .tree_revision = 10}, attr;
	struct kv_record marker = {.attr = attr_encode(&set, &arena)};
	struct kv_directory directory = {.create_revision = 5, .changed_revision = 10, .changed_time_ns = 90};
	assert_int_equal(attr_of_directory(B("/a/"), &directory, &marker, &attr), ERR_OK);
	assert_int_equal(attr.mtime_ns, 1);
	directory.changed_revision = 11;
	assert_int_equal(attr_of_directory(B("/a/"), &directory, &marker, &attr), ERR_OK);
	assert_int_equal(attr.mtime_ns, 90);
	assert_int_equal(attr.ctime_ns, 100);
	assert_int_equal(attr.mode, S_IFDIR | 0700);
}

static void times_before_1970_keep_their_nanoseconds(void **state)
{
	struct stat status = attr_stat(&sample, 42, 1000);
	assert_int_equal(status.st_atim.tv_sec, -1);
	assert_int_equal(status.st_atim.tv_nsec, 999999999);
	assert_int_equal(status.st_ino, 42);
	assert_int_equal(status.st_size, 1000);
	assert_int_equal(status.st_blocks, 2);
}

static uint32_t copied(uint32_t type, uint32_t now, uint32_t source)
{
	return attr_mode_of_copy(&(struct attr){.mode = type | now}, type | source) & ALLPERMS;
}

static void a_copy_gives_no_reader_writer_or_privilege(void **state)
{
	assert_int_equal(attr_mode_of_copy(NULL, S_IFDIR | 0777), S_IFDIR | 0755);
	assert_int_equal(attr_mode_of_copy(NULL, S_IFLNK | 0777), S_IFLNK | 0777);
	assert_int_equal(copied(S_IFREG, 0640, 0777), 0750);
	assert_int_equal(copied(S_IFREG, 0755, 0644), 0644);
	assert_int_equal(copied(S_IFREG, 0440, 0644), 0440);
	assert_int_equal(copied(S_IFREG, 0755, 06755), 0755);
	assert_int_equal(copied(S_IFREG, 04755, 0755), 0755);
	assert_int_equal(copied(S_IFDIR, 0744, 0777), 0744);
	assert_int_equal(copied(S_IFDIR, 03777, 0777), 03777);
	for (uint32_t mode = 0; mode <= ALLPERMS; mode++)
		assert_int_equal(copied(S_IFREG, mode, mode), mode);
}

static void a_copy_does_not_open_an_acl(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	/* user::rw-, user:7:---, group::r--, mask::r--, other::r-- */
	const struct bytes acl = B("\2\0\0\0\1\0\6\0\0\0\0\0\2\0\0\0\7\0\0\0\4\0\4\0\0\0\0\0"
	                           "\20\0\4\0\0\0\0\0\40\0\4\0\0\0\0\0");
	struct attr attr = {.mode = S_IFREG};
	assert_int_equal(acl_set_access(&attr, acl, &arena), ERR_OK);
	assert_int_equal(attr_mode_of_copy(&attr, S_IFREG | 0604), S_IFREG | 0600);
	attr.mode |= 0666; /* as an older release has left it */
	assert_int_equal(attr_mode_of_copy(&attr, S_IFREG | 0666), S_IFREG | 0644);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_is_encoded_is_decoded),
	    cmocka_unit_test(damaged_bytes_are_refused_and_never_overrun),
	    cmocka_unit_test(a_key_of_an_etcd_client_has_the_defaults),
	    cmocka_unit_test(what_has_no_owner_belongs_to_its_author),
	    cmocka_unit_test(the_directories_of_kubernetes_are_roots_alone),
	    cmocka_unit_test(a_put_by_an_etcd_client_shows_as_the_time_of_change),
	    cmocka_unit_test(a_directory_shows_a_later_change_of_its_membership_and_keeps_set_times),
	    cmocka_unit_test(times_before_1970_keep_their_nanoseconds),
	    cmocka_unit_test(a_copy_gives_no_reader_writer_or_privilege),
	    cmocka_unit_test(a_copy_does_not_open_an_acl),
	};
	return UNIT_RUN(tests);
}
