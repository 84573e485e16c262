/* SPDX-License-Identifier: Apache-2.0 */
/*
 * With --reads=open, the kernel walks paths by the names and permissions in its caches, and OPEN names only the node
 * at their end. If another node has just changed that node or a directory above it, the path may lead elsewhere by
 * now, or be closed. Then the request gets ESTALE, and the kernel walks the path again without its caches (Linux:
 * LOOKUP_REVAL in do_filp_open()).
 *
 * A path may also lead through the directories above a symbolic link. The kernel caches neither the name nor the target
 * of a link, so READLINK checks those.
 *
 * Call these functions after the read barrier, each once for a request. In the other read modes no path is outdated.
 */
#pragma once

#include "fs/call/call.h"

/* OPEN of call->nodes[0], or CREATE in it. True: answer ESTALE. */
bool cached_path_is_outdated(struct call *call);
/* OPENDIR of call->nodes[0]. True: answer ESTALE. */
bool cached_path_of_directory_is_outdated(struct call *call);
/* One of these three is about to be answered with this error, or 0. */
void cached_path_opened(struct call *call, int error);
/* LOOKUP in call->nodes[0] has ended with this error, or has set call->found. Returns the error for the answer: a name
 * that is missing there may exist at the path. */
int cached_path_looked_up(struct call *call, int error);
/* READLINK of call->nodes[0] has ended with this error, or 0. Returns the error for the answer. */
int cached_path_followed(struct call *call, int error);
