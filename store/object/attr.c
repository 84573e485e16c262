/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/attr.h"

#include <sys/sysmacros.h>

#include "base/buffer.h"
#include "base/calendar.h"
#include "base/cursor.h"
#include "base/limits.h"
#include "base/problem.h"
#include "store/object/acl.h"
#include "store/object/concealed.h"
#include "store/object/top.h"
#include "store/object/xattr.h"
#include "store/object/sync_attr.h"

enum {
	ATTR_VERSION = 1,
	ATTR_FIXED_BYTES_MAX = 1 + 4 * 10 + 3 * 8 + 10 + 10,
	SECTOR_BYTES = 512, /* the unit of st_blocks */
};

struct bytes attr_encode(const struct attr *attr, struct arena *arena)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, ATTR_FIXED_BYTES_MAX + attr->xattrs.size);
	buffer_put_u8(&buffer, ATTR_VERSION);
	buffer_put_varint(&buffer, (uint64_t)attr->swap_stamp << 32 | attr->mode);
	buffer_put_varint(&buffer, attr->uid);
	buffer_put_varint(&buffer, sync_attr_stored_gid(attr));
	buffer_put_varint(&buffer, attr->rdev);
	buffer_put_u64(&buffer, (uint64_t)attr->atime_ns);
	buffer_put_u64(&buffer, (uint64_t)attr->mtime_ns);
	buffer_put_u64(&buffer, (uint64_t)attr->ctime_ns);
	buffer_put_varint(&buffer, (uint64_t)attr->tree_revision);
	buffer_put_sized(&buffer, attr->xattrs);
	return arena_dup(arena, buffer_bytes(&buffer));
}

static enum err attr_parse(struct bytes encoded, struct attr *ret_attr)
{
	struct cursor cursor = cursor_over(encoded);
	uint8_t version = cursor_u8(&cursor);
	if (version > ATTR_VERSION)
		return ERR_FORMAT_NEWER;
	uint64_t mode = cursor_varint(&cursor);
	struct attr attr = {.mode = (uint32_t)mode, .swap_stamp = (uint32_t)(mode >> 32)};
	attr.uid = (uint32_t)cursor_varint(&cursor);
	attr.gid = (uint32_t)cursor_varint(&cursor);
	attr.rdev = cursor_varint(&cursor);
	attr.atime_ns = (int64_t)cursor_u64(&cursor);
	attr.mtime_ns = (int64_t)cursor_u64(&cursor);
	attr.ctime_ns = (int64_t)cursor_u64(&cursor);
	attr.tree_revision = (int64_t)cursor_varint(&cursor);
	attr.xattrs = cursor_sized(&cursor);
	if (version == 0 || !cursor_is_done(&cursor))
		return ERR_CORRUPT;
	*ret_attr = attr;
	return ERR_OK;
}

enum err attr_decode(struct bytes encoded, struct attr *ret_attr)
{
	enum err err = attr_parse(encoded, ret_attr);
	if (err == ERR_OK)
		ret_attr->gid = sync_attr_shown_gid(ret_attr);
	return err;
}

bool attr_is_set(struct bytes encoded)
{
	struct attr attr;
	return encoded.size != 0 && (attr_parse(encoded, &attr) != ERR_OK || attr.ctime_ns != ATTR_INHERITED_NS);
}

uint32_t attr_encoded_gid(struct bytes encoded)
{
	struct attr attr;
	return attr_parse(encoded, &attr) == ERR_OK ? attr.gid : 0;
}

uint32_t attr_encoded_swap_stamp(struct bytes encoded)
{
	struct attr attr;
	return attr_parse(encoded, &attr) == ERR_OK ? attr.swap_stamp : 0;
}

bool attr_shows_swap(struct bytes before, struct bytes now)
{
	uint32_t stamp = attr_encoded_swap_stamp(now);
	return stamp != 0 && stamp != attr_encoded_swap_stamp(before);
}

static void attr_set_times(struct attr *attr, int64_t time_ns)
{
	attr->atime_ns = attr->mtime_ns = attr->ctime_ns = time_ns;
}

/* Without an owner, a file belongs to its author. */
static struct attr attr_of_author(uint32_t mode, const struct kv_author *author)
{
	return (struct attr){
	    .mode = mode, .uid = author->is_known ? author->uid : 0, .gid = author->is_known ? author->gid : 0};
}

/* The top directory is root's, whoever put the first key. */
static struct attr attr_of_bare_directory(struct bytes prefix, const struct kv_author *author)
{
	if (top_is_of_kubernetes(prefix))
		return (struct attr){.mode = ATTR_MODE_PRIVATE};
	return attr_of_author(ATTR_MODE_DIRECTORY, prefix.size <= 1 ? &(struct kv_author){0} : author);
}

enum err attr_of_file_plain(const struct kv_record *record, struct attr *ret_attr)
{
	struct attr attr = attr_of_author(ATTR_MODE_FILE, &record->author);
	if (record->attr.size != 0) {
		enum err err = attr_decode(record->attr, &attr);
		if (err != ERR_OK)
			return err;
	}
	if (record->attr.size == 0 || record->attr_is_older || attr.ctime_ns == ATTR_INHERITED_NS)
		attr_set_times(&attr, record->time_ns);
	if (record->attr_is_older)
		attr.mtime_ns = attr.ctime_ns = record->time_ns;
	*ret_attr = attr;
	return ERR_OK;
}

enum err attr_of_directory_plain(struct bytes prefix, const struct kv_directory *directory,
                                 const struct kv_record *marker, struct attr *ret_attr)
{
	struct attr attr = attr_of_bare_directory(prefix, &directory->author);
	bool has = marker && marker->attr.size != 0;
	if (has) {
		enum err err = attr_decode(marker->attr, &attr);
		if (err != ERR_OK)
			return err;
	}
	if (!has || attr.ctime_ns == ATTR_INHERITED_NS)
		attr_set_times(&attr, directory->changed_time_ns);
	int64_t since = attr.tree_revision != 0 ? attr.tree_revision : directory->create_revision;
	if (has && since < directory->changed_revision) {
		attr.mtime_ns = directory->changed_time_ns;
		if (attr.ctime_ns < directory->changed_time_ns)
			attr.ctime_ns = directory->changed_time_ns;
	}
	if (directory->moved_time_ns != 0 && attr.ctime_ns < directory->moved_time_ns)
		attr.ctime_ns = directory->moved_time_ns;
	*ret_attr = attr;
	return ERR_OK;
}

enum err attr_of_file(const struct kv_record *record, struct attr *ret_attr)
{
	TRY(attr_of_file_plain(record, ret_attr));
	concealed_apply(record->key, record, ret_attr);
	return ERR_OK;
}

enum err attr_of_directory(struct bytes prefix, const struct kv_directory *directory, const struct kv_record *marker,
                           struct attr *ret_attr)
{
	TRY(attr_of_directory_plain(prefix, directory, marker, ret_attr));
	concealed_apply(prefix, marker, ret_attr);
	return ERR_OK;
}

static struct bytes attr_list(const struct attr *attr)
{
	struct bytes list;
	return xattr_find(attr->xattrs, bytes_of_string(ACL_ACCESS), &list) == ERR_OK ? list : BYTES_NONE;
}

struct attr attr_of_new(const struct attr_new *new, const struct attr *parent, struct arena *arena)
{
	struct attr attr = {.mode = new->mode, .uid = new->uid, .gid = new->gid, .rdev = new->rdev};
	attr_set_times(&attr, new->now_ns);
	if (parent->mode & S_ISGID) {
		attr.gid = parent->gid;
		if (S_ISDIR(attr.mode))
			attr.mode |= S_ISGID;
	}
	acl_inherit(&attr, parent, new->umask, arena);
	return attr;
}

struct bytes attr_of_new_key(struct bytes key, struct attr_new new, const struct attr *parent, struct arena *arena)
{
	new.mode = key.data[key.size - 1] == '/' ? ATTR_MODE_DIRECTORY : ATTR_MODE_FILE;
	const struct attr attr = attr_of_new(&new, parent, arena);
	bool is_plain = attr.mode == new.mode &&attr.gid == new.gid &&attr.xattrs.size == 0;
	return is_plain ? BYTES_NONE : attr_encode(&attr, arena);
}

void attr_set_mode(struct attr *attr, uint32_t mode, struct arena *arena)
{
	attr->mode = (attr->mode & S_IFMT) | (mode & ALLPERMS);
	acl_follow_mode(attr, arena);
}

/* Up to 0.8.0, `etcfs apply` could open a mode without its ACL, which then still keeps users out. */
static uint32_t attr_effective_mode(const struct attr *attr)
{
	AUTO_ARENA struct arena arena = {0};
	struct attr listed = *attr;
	return acl_set_access(&listed, attr_list(attr), &arena) == ERR_OK ? attr->mode & listed.mode : attr->mode;
}

uint32_t attr_mode_of_copy(const struct attr *now, uint32_t source)
{
	if (S_ISLNK(source))
		return source;
	if (now == NULL)
		return source & ~(uint32_t)(S_IWGRP | S_IWOTH);
	uint32_t present = attr_effective_mode(now), mode = present & source;
	if (S_ISDIR(source)) /* Without the sticky bit, users could replace each other's files. */
		mode |= (present | source) & (S_ISGID | S_ISVTX);
	else /* Those who may read it may also execute it. */
		mode |= source & (S_IXUSR | (mode & (S_IRGRP | S_IROTH)) >> 2);
	/* Linux ignores an ACL whose mask is empty, so the users that it excludes would count as others. */
	if (attr_list(now).size != 0 && (present & S_IRWXG) != 0 && (mode & S_IRWXG) == 0)
		mode &= ~(uint32_t)S_IRWXO;
	return mode;
}

bool attr_permits_same(const struct attr *left, const struct attr *right)
{
	return ((left->mode ^ right->mode) & ATTR_PERMISSIONS) == 0 && left->uid == right->uid &&
	       left->gid == right->gid && bytes_equal(attr_list(left), attr_list(right));
}

struct stat attr_stat(const struct attr *attr, uint64_t id, uint64_t size_bytes)
{
	uint64_t size = S_ISDIR(attr->mode) ? ATTR_DIRECTORY_BYTES : size_bytes;
	return (struct stat){
	    .st_ino = kv_id_inode(id),
	    .st_mode = attr->mode,
	    .st_nlink = 1,
	    .st_uid = attr->uid,
	    .st_gid = attr->gid,
	    .st_rdev = attr->rdev,
	    .st_size = (off_t)size,
	    .st_blksize = ATTR_READ_BYTES,
	    .st_blocks = (blkcnt_t)((size + SECTOR_BYTES - 1) / SECTOR_BYTES),
	    .st_atim = calendar_timespec(attr->atime_ns),
	    .st_mtim = calendar_timespec(attr->mtime_ns),
	    .st_ctim = calendar_timespec(attr->ctime_ns),
	};
}
