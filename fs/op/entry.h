/* SPDX-License-Identifier: Apache-2.0 */
/* Names and nodes as the kernel sees them: the committed state, with the staged content of this mount on top. */
#pragma once

#include "fs/call/call.h"

/* Finds `name` in the directory. ret_found->node is pinned. */
[[nodiscard]] enum verdict entry_find(struct fs *fs, struct kv_view *view, struct node *parent, const char *name,
                                      struct arena *arena, struct call_found *ret_found);
/* The same for a child that a listing returned. */
[[nodiscard]] enum verdict entry_of_object(struct fs *fs, struct kv_view *view, struct node *parent,
                                           struct bytes segment, const struct object *object,
                                           struct call_found *ret_found);
[[nodiscard]] enum verdict entry_stat(struct fs *fs, struct kv_view *view, struct node *node, struct arena *arena,
                                      struct stat *ret_stat);
/* The same with a new view. */
[[nodiscard]] enum verdict entry_stat_now(struct fs *fs, struct node *node, struct arena *arena, struct stat *ret_stat);
/* As entry_find(), with a new view. */
[[nodiscard]] enum verdict entry_find_now(struct fs *fs, struct node *parent, const char *name, struct arena *arena,
                                          struct call_found *ret_found);
/* Finds the name that the call has just made in call->nodes[at], for the reply. `made` (may be NULL) is the node of
 * the object: it is the answer even if others have moved or removed it since. Returns 0 or an errno. */
int entry_find_made(struct call *call, size_t at, const char *name, struct node *made);
/* For a directory that is gone. True: one transaction may have put another directory at its place, together with the
 * name. Otherwise the path named nothing at some time, so ENOENT is a true answer. */
bool entry_is_in_successor(struct fs *fs, struct kv_view *view, struct node *gone, const char *name,
                           struct arena *arena);
