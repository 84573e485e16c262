/* SPDX-License-Identifier: Apache-2.0 */
/* Requests on `.etcfs/` and the files in it. None waits for a quorum. */
#include <errno.h>
#include <fcntl.h>

#include "fs/stage/stage.h"
#include "fs/virtual/content.h"
#include "fs/virtual/op_history.h"
#include "store/object/acl.h"
#include "store/object/xattr.h"

enum { VIRTUAL_MODE_FILE = S_IFREG | 0444, VIRTUAL_MODE_DIRECTORY = S_IFDIR | 0555 };

_Static_assert(OP_VIRTUAL_FILES + VIRTUAL_FILES <= OP_VIRTUAL_AT, "the ids of the virtual files suffice");
_Static_assert((int)NODE_ID_KEYS >= (int)OP_VIRTUAL_END, "the directory of the other keys is a node");

static bool virtual_is_directory(fuse_ino_t id)
{
	return id == OP_VIRTUAL_DIRECTORY || id == OP_VIRTUAL_AT;
}

/* VIRTUAL_NONE: a directory. */
static enum virtual_file virtual_of(fuse_ino_t id)
{
	return virtual_is_directory(id) ? VIRTUAL_NONE : (enum virtual_file)(id - OP_VIRTUAL_FILES);
}

static struct stat virtual_stat(struct fs *fs, fuse_ino_t id)
{
	struct attr attr = {
	    .mode = virtual_is_directory(id) ? VIRTUAL_MODE_DIRECTORY : VIRTUAL_MODE_FILE,
	    .uid = idmap_stored(&idmap_of_cluster, IDMAP_USER, fs->owner_uid),
	    .gid = idmap_stored(&idmap_of_cluster, IDMAP_GROUP, fs->owner_gid),
	    .atime_ns = fs->started_ns,
	    .mtime_ns = fs->started_ns,
	    .ctime_ns = fs->started_ns,
	};
	return attr_stat(&attr, id, 0);
}

bool op_virtual_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	fuse_ino_t id = 0;
	if (history_is(parent) || parent == OP_VIRTUAL_AT) {
		if (parent == OP_VIRTUAL_AT)
			op_history_lookup_when(req, name);
		else
			op_history_lookup(req, parent, name);
		return true;
	}
	if (parent == FUSE_ROOT_ID && strcmp(name, VIRTUAL_DIRECTORY) == 0) {
		id = OP_VIRTUAL_DIRECTORY;
	} else if (parent == OP_VIRTUAL_DIRECTORY && strcmp(name, VIRTUAL_AT) == 0) {
		id = OP_VIRTUAL_AT;
	} else if (parent == OP_VIRTUAL_DIRECTORY) {
		enum virtual_file file = virtual_find(bytes_of_string(name));
		id = file == VIRTUAL_NONE ? 0 : OP_VIRTUAL_FILES + (fuse_ino_t)file;
	} else {
		return false;
	}
	if (id == 0) {
		fuse_reply_err(req, ENOENT);
		return true;
	}
	struct fuse_entry_param param = {.ino = id, .attr = virtual_stat(fs_of(req), id)};
	kernel_reply_entry(req, &param);
	return true;
}

bool op_virtual_getattr(fuse_req_t req, fuse_ino_t id)
{
	if (history_is(id)) {
		op_history_getattr(req, id);
		return true;
	}
	if (!op_is_virtual(id))
		return false;
	struct stat stat = virtual_stat(fs_of(req), id);
	kernel_reply_attr(req, &stat, 0.0);
	return true;
}

void op_virtual_reply_open(fuse_req_t req, struct handle *handle, struct fuse_file_info *info)
{
	struct fs *fs = fs_of(req);
	info->fh = handle->number;
	info->noflush = 1;
	if (!handle_charge(fs, handle, fuse_req_ctx(req)->uid))
		fuse_reply_err(req, ENOMEM);
	else if (fuse_reply_open(req, info) == 0)
		return;
	handle_free(fs, handle);
}

bool op_virtual_open(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (history_is(id)) {
		op_history_open(req, id, info);
		return true;
	}
	if (!op_is_virtual(id))
		return false;
	if ((info->flags & O_ACCMODE) != O_RDONLY) {
		fuse_reply_err(req, EACCES);
		return true;
	}
	struct fs *fs = fs_of(req);
	struct handle *handle = handle_new_virtual(fs);
	struct virtual_reader reader = {.sees = reader_sees, .user = reader_user};
	reader.root_key = bytes_of_string(arena_format(&handle->arena, "%s/", fs->options.root_key));
	/* A caller whose groups are unknown sees what everybody does. */
	if (!fs_caller(req, &handle->arena, &reader.caller))
		reader.caller = (struct caller){.kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .gid = CALLER_NOBODY};
	handle->content = virtual_render(virtual_of(id), fs->replica, &reader, &handle->arena);
	info->direct_io = 1; /* the size is not known before */
	op_virtual_reply_open(req, handle, info);
	return true;
}

bool op_virtual_read(fuse_req_t req, size_t size, off_t offset, struct fuse_file_info *info)
{
	struct handle *handle = handle_of(fs_of(req), info);
	if (handle->kind != HANDLE_VIRTUAL)
		return false;
	size_t all = handle->content.size, start = (size_t)offset < all ? (size_t)offset : all;
	size_t rest = all - start;
	fuse_reply_buf(req, (const char *)handle->content.data + start, rest < size ? rest : size);
	return true;
}

/* The entry at a position: ".", "..", `at`, the files, `keys`. NULL: the end. `at` itself lists nothing. */
static const char *virtual_entry(const struct fs *fs, fuse_ino_t directory, off_t at, fuse_ino_t *ret_id)
{
	static const char *const first[] = {".", "..", VIRTUAL_AT};
	bool is_at = directory == OP_VIRTUAL_AT;
	const fuse_ino_t ids[] = {directory, is_at ? OP_VIRTUAL_DIRECTORY : FUSE_ROOT_ID, OP_VIRTUAL_AT};
	if (at < (is_at ? 2 : 3)) {
		*ret_id = ids[at];
		return first[at];
	}
	if (!is_at && at - 2 == VIRTUAL_FILES && fs->options.root_key[0] == '\0') {
		*ret_id = NODE_ID_KEYS;
		return NODE_KEYS_NAME;
	}
	*ret_id = OP_VIRTUAL_FILES + (fuse_ino_t)(at - 2);
	return is_at || at - 2 >= VIRTUAL_FILES ? NULL : virtual_name((enum virtual_file)(at - 2));
}

struct op_entries op_entries_new(fuse_req_t req, const struct op_readdir *asked, struct arena *arena)
{
	return (struct op_entries){.req = req,
	                           .kind = asked->kind,
	                           .data = arena_take(arena, asked->size),
	                           .size = asked->size,
	                           .position = asked->offset};
}

bool op_entries_add(struct op_entries *entries, const char *name, const struct fuse_entry_param *param, off_t next)
{
	char *at = entries->data + entries->used;
	size_t room = entries->size - entries->used;
	size_t size = entries->kind == OP_READDIR_PLUS
	                  ? kernel_add_direntry_plus(entries->req, at, room, name, param, next)
	                  : fuse_add_direntry(entries->req, at, room, name, &param->attr, next);
	if (size > room)
		return false;
	entries->used += size;
	entries->position = next;
	return true;
}

/* READDIRPLUS gets names without nodes: the kernel looks them up when it needs them. */
bool op_virtual_readdir(fuse_req_t req, const struct op_readdir *asked, struct fuse_file_info *info)
{
	if (history_is(asked->id)) {
		op_history_readdir(req, asked, info);
		return true;
	}
	if (!op_is_virtual(asked->id))
		return false;
	AUTO_ARENA struct arena arena = {0};
	struct op_entries entries = op_entries_new(req, asked, &arena);
	const char *name;
	fuse_ino_t id;
	while ((name = virtual_entry(fs_of(req), asked->id, entries.position, &id)) != NULL) {
		mode_t type = !op_is_virtual(id) || virtual_is_directory(id) ? S_IFDIR : S_IFREG;
		struct fuse_entry_param param = {.attr = {.st_ino = id, .st_mode = type}};
		if (!op_entries_add(&entries, name, &param, entries.position + 1))
			break;
	}
	fuse_reply_buf(req, entries.data, entries.used);
	return true;
}

bool op_virtual_refuse_name(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (parent != FUSE_ROOT_ID || strcmp(name, VIRTUAL_DIRECTORY) != 0)
		return op_virtual_refuse(req, parent);
	fuse_reply_err(req, EPERM);
	return true;
}

bool op_virtual_refuse(fuse_req_t req, fuse_ino_t id)
{
	bool history = history_is(id) || id == OP_VIRTUAL_AT;
	if (!history && !op_is_virtual(id))
		return false;
	fuse_reply_err(req, history ? EROFS : EPERM);
	return true;
}

bool op_virtual_readlink(fuse_req_t req, fuse_ino_t id)
{
	if (history_is(id))
		op_history_readlink(req, id);
	return history_is(id);
}

bool op_virtual_opendir(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (!op_is_virtual(id) && !history_is(id))
		return false;
	struct fs *fs = fs_of(req);
	int error = history_is(id) ? op_history_may_list(req, id) : 0;
	if (error != 0) {
		fuse_reply_err(req, error);
		return true;
	}
	struct handle *handle = handle_new_directory(fs, NULL);
	handle_claim(fs, handle, fuse_req_ctx(req)->uid);
	info->fh = handle->number;
	if (fuse_reply_open(req, info) != 0)
		handle_free(fs, handle);
	return true;
}

bool op_virtual_getxattr(fuse_req_t req, fuse_ino_t id, const char *name, size_t size)
{
	if (!op_is_virtual(id) && !history_is(id))
		return false;
	bool is_list = acl_is_name(name),
	     security = bytes_have_prefix(bytes_of_string(name), BYTES_LITERAL("security."));
	if (history_is(id) && (is_list || xattr_is_kept(name) || xattr_is_etcfs(name)))
		op_history_getxattr(req, id, name, size);
	else
		fuse_reply_err(req, is_list || security ? ENODATA : EOPNOTSUPP);
	return true;
}

bool op_virtual_listxattr(fuse_req_t req, fuse_ino_t id, size_t size)
{
	if (history_is(id))
		op_history_listxattr(req, id, size);
	else if (op_is_virtual(id))
		fuse_reply_xattr(req, 0);
	return history_is(id) || op_is_virtual(id);
}

bool op_virtual_getlk(fuse_req_t req, fuse_ino_t id)
{
	if (!history_is(id) && !op_is_virtual(id))
		return false;
	fuse_reply_lock(req, &(struct flock){.l_type = F_UNLCK});
	return true;
}

bool op_virtual_lock(fuse_req_t req, fuse_ino_t id, bool exclusive)
{
	if (!history_is(id) && !op_is_virtual(id))
		return false;
	fuse_reply_err(req, exclusive ? ENOLCK : 0);
	return true;
}
