/* SPDX-License-Identifier: Apache-2.0 */
/* Requests on objects below `.etcfs/at/`: history_is() is true for their ids. */
#pragma once

#include "fs/virtual/virtual.h"

void op_history_lookup_when(fuse_req_t req, const char *name); /* in `.etcfs/at` itself */
void op_history_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
void op_history_getattr(fuse_req_t req, fuse_ino_t id);
void op_history_readlink(fuse_req_t req, fuse_ino_t id);
void op_history_getxattr(fuse_req_t req, fuse_ino_t id, const char *name, size_t size);
void op_history_listxattr(fuse_req_t req, fuse_ino_t id, size_t size);
void op_history_open(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info);
void op_history_readdir(fuse_req_t req, const struct op_readdir *asked, struct fuse_file_info *info);
/* 0, or an errno. */
int op_history_may_list(fuse_req_t req, fuse_ino_t id);

struct handle;
/* Answers the OPEN of a file below `.etcfs/` whose content is in the handle. The handle is taken. */
void op_virtual_reply_open(fuse_req_t req, struct handle *handle, struct fuse_file_info *info);
