/* SPDX-License-Identifier: Apache-2.0 */
/* Applies each change of the store to the mount's tables. Some tables read others, so the order matters. */
#pragma once

#include "fs/state/state.h"

/* From now on, the mount follows its replica on the apply role. Call it before replica_start(). */
void follow_subscribe(struct fs *fs);
/* Before that, after a crash: follows the changes that the store has and the inode table lacks, from the history.
 * ERR_COMPACTED, ERR_TOO_LARGE (it would keep programs waiting for too long), and the errors of the store. */
enum err follow_missed(struct fs *fs, struct kv_view *view);

/* As kv_observer.changed, with the struct fs as its argument. */
void follow_change(void *argument, const struct kv_change *change);
/* As node_deleted, with the same argument. */
void follow_deletion(void *argument, struct node *node, const struct kv_record *prev);
