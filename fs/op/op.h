/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers of the kernel's requests, see fuse_lowlevel.h. They run on a FUSE thread, and none waits for the
 * cluster. */
#pragma once

#include "base/caller.h"
#include "fs/replay/replay.h"
#include "fs/call/call.h"
#include "fs/virtual/virtual.h"

/* The entry points for the kernel: op.c decides who answers. */
extern const struct fuse_lowlevel_ops op_table;

/* ---- for op.c: the handlers for files and directories. Names in folders (folder.h) are already resolved ---- */

/* op_lookup.c */
void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
bool op_lookup_keys(fuse_req_t req, fuse_ino_t parent,
                    const char *name); /* true: it was .etcfs/keys, and is answered */
void op_getattr(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_readlink(fuse_req_t req, fuse_ino_t id);
void op_statfs(fuse_req_t req, fuse_ino_t id);
/* op_setattr.c */
void op_setattr(fuse_req_t req, fuse_ino_t id, struct stat *asked, int to_set, struct fuse_file_info *info);
/* op_make.c */
void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev);
void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode);
void op_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name);
void op_link(fuse_req_t req, fuse_ino_t id, fuse_ino_t new_parent, const char *new_name);
/* op_create.c */
void op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *info);
/* op_names.c */
void op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t new_parent, const char *new_name,
               unsigned flags);
/* op_file.c */
void op_open(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_read(fuse_req_t req, fuse_ino_t id, size_t size, off_t offset, struct fuse_file_info *info);
void op_write(fuse_req_t req, fuse_ino_t id, const char *data, size_t size, off_t offset, struct fuse_file_info *info);
void op_flush(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_fsync(fuse_req_t req, fuse_ino_t id, int only_data, struct fuse_file_info *info);
void op_release(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_fallocate(fuse_req_t req, fuse_ino_t id, int mode, off_t offset, off_t length, struct fuse_file_info *info);
/* op_lock.c */
void op_getlk(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, struct flock *asked);
void op_setlk(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, struct flock *asked, int sleeps);
void op_flock(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, int asked);
/* op_directory.c */
void op_opendir(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_readdir(fuse_req_t req, const struct op_readdir *asked, struct fuse_file_info *info);
void op_releasedir(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_fsyncdir(fuse_req_t req, fuse_ino_t id, int only_data, struct fuse_file_info *info);
/* op_xattr.c */
void op_setxattr(fuse_req_t req, fuse_ino_t id, const char *name, const char *value, size_t size, int flags);
void op_getxattr(fuse_req_t req, fuse_ino_t id, const char *name, size_t size);
void op_listxattr(fuse_req_t req, fuse_ino_t id, size_t size);
void op_removexattr(fuse_req_t req, fuse_ino_t id, const char *name);
/* op_acl.c. True: the request was about an access control list, and is answered. An empty list removes it. */
bool op_acl_get(fuse_req_t req, fuse_ino_t id, const char *name, size_t size);
bool op_acl_set(fuse_req_t req, fuse_ino_t id, const char *name, struct bytes list);

/* Other folders use these, too. */
#include "fs/op/entry.h"
#include "fs/op/lock_call.h"
#include "fs/op/pages.h"
#include "fs/op/process.h"
