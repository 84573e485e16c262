/* SPDX-License-Identifier: Apache-2.0 */
/*
 * With linearizable reads, the kernel looks each name up again. The answer has the attributes, and the kernel would ask
 * for them once more in the same system call. So a lookup lends them for the shortest time that the kernel can count:
 * one or two of its ticks, at most 20 ms.
 *
 * A later call must not get them after they have changed:
 *
 *  1. A call by name looks the name up. But the kernel drops that answer if it has taken another one meanwhile, which
 *     may be older (Linux: attr_version in fuse_change_attributes()). So a lookup that finds other attributes than the
 *     lent ones recalls these first.
 *  2. A call on a descriptor looks nothing up. So open(2) recalls them, and an open file has no loan.
 *  3. The mount is not told of a working directory, or of a descriptor with O_PATH. So the attributes of directories
 *     are lent only on request (fs_options.lends_directories).
 */
#pragma once

#include "fs/call/call.h"

/* True: the kernel may keep the attributes that a lookup has found in this view, see REPLY_LOAN_S. */
bool loan_give(struct fs *fs, struct kv_view *view, const struct call_found *found);
/* Call this after the file has got its handle, and before the kernel gets the answer. Does not wait. */
void loan_recall(struct fs *fs, struct node *node);
