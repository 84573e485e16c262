/* SPDX-License-Identifier: Apache-2.0 */
/* Functions for requests on files that may be locked. */
#pragma once

#include "fs/call/call.h"

/* FLUSH by a process with byte-range locks on the file: saves the file, releases the locks, and answers. False:
 * there are no such locks. */
bool op_lock_flush(fuse_req_t req, const struct fuse_file_info *info);
/* Saves the staged content, then releases the locks that were taken through the handle. No caller waits for it. */
void op_lock_release(struct fs *fs, const struct handle *handle);
/* EIO: a lock that was taken through this handle is lost. Otherwise 0. */
int op_lock_failure(struct fs *fs, const struct handle *handle);

/* Finds the answer of an xattr_call: the fencing token; or for how many milliseconds the lock will surely last,
 * counted from the start of the call. GO, NO_ATTRIBUTE, LOST, WAIT, UNREADABLE. */
[[nodiscard]] enum verdict op_lock_token(struct call *call, struct kv_view *view);
[[nodiscard]] enum verdict op_lock_left(struct call *call, struct kv_view *view);
/* True if the call would read the last state through a locked descriptor. The lock may have passed to a program on
 * another machine, which may have changed the file. */
bool op_lock_needs_quorum(const struct call *call);
