/* SPDX-License-Identifier: Apache-2.0 */
/* Answers to the kernel, with the times for which it may cache them. */
#pragma once

#include "fs/call/call.h"

/* For attributes that never change, and with --reads=local, where the replay corrects them. */
#define REPLY_CACHE_S 3600.0

/* Call this before a thread gets attributes (0: for the helper). The kernel must not learn the link count of a file
 * that is losing a name, see unlinking.h. Returns true if the kernel will therefore ignore the answer. */
bool reply_invalidate_attr(struct fs *fs, const struct node *node, int32_t thread);
struct fuse_entry_param reply_param(struct call *call, fuse_ino_t parent, const char *name,
                                    const struct call_found *found);
/* A listing under a read lease that brings inodes along. */
struct reply_listing {
	uint64_t number;          /* The result of cache_begin_listing(). */
	struct cache_cover cover; /* The directory, in the view that the listing shows. */
};
/* As reply_param(), for an entry of that listing, and counts a lookup. False: the entry goes without its inode. */
bool reply_param_listed(struct call *call, const struct reply_listing *listing, const char *name,
                        const struct call_found *found, struct fuse_entry_param *ret_param);
/* Answers with call->found, and counts a lookup of the kernel. */
void reply_entry(struct call *call, fuse_ino_t parent, const char *name);
/* The same for LOOKUP. */
void reply_lookup(struct call *call);
void reply_attr(struct call *call, const struct stat *stat);
/* The same for GETATTR. */
void reply_getattr(struct call *call, const struct stat *stat, enum cache_file file);
/* Answers getxattr(2) and listxattr(2). `size` is the caller's room; 0 asks for the size. */
void reply_xattr(fuse_req_t req, struct bytes data, size_t size, int error);
/* A call whose `finish` is reply_found_xattr(). */
struct xattr_call {
	struct call call;
	struct bytes answer;
	size_t size; /* the caller's room */
};
void reply_found_xattr(struct call *call, int error);
