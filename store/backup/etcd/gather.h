/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects what a snapshot has from a view: each value goes to a temporary file, and its place to the layout.
 *
 * The records are those that were live at the compacted revision, and then every change, so that watches can continue.
 * A watch may begin at the compacted revision, so its deletions are there, too.
 * Locks of programs and their leases are left out, because the programs do not move.
 */
#pragma once

#include "store/backup/etcd/heap.h"
#include "store/backup/etcd/layout.h"
#include "store/backup/types.h"
#include "store/kv.h"

struct gather;
/* Takes a reference to the view. The others are lent. */
struct gather *gather_new(struct kv_view *view, const struct backup_wish *wish, struct heap *heap,
                          struct layout *layout);
void gather_free(struct gather *gather); /* may be NULL */
/* Works for some milliseconds. *ret_done: the layout is finished. ERR_CORRUPT, ERR_IO, ERR_NO_SPACE. */
enum err gather_step(struct gather *gather, bool *ret_done);
