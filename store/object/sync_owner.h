/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which owner a synced file has after root has saved it on the mount. Many editors save by replacing the file with a
 * new one, and do not copy the attribute that names its owner and marks a template (store/object/sync_attr.h).
 *
 * Root's new file inherits that attribute only from the file that it takes the place of. That is the file that root's
 * rename replaces, or the one that the same thread has just moved away from this name (fs/op/moved.h).
 *
 * Any other new file names no owner, and is root's. But if a service's file had the name before, the new one may just
 * as well be its next version as a secret of root. Its owner is then unknown, and sync asks the administrator.
 */
#pragma once

#include "store/object/plan.h"

/* Call this with the attributes of a file that is about to be created. `moved_id`: of the file that its creator has
 * just moved away, or 0. False: the attributes are unchanged. */
bool sync_owner_pass_on(struct kv_view *view, struct bytes key, uint64_t moved_id, struct arena *arena,
                        struct attr *attr);
/* Call this after plan_rename() by root. */
void sync_owner_pass_on_rename(struct kv_view *view, struct plan *plan, const struct dentry *to, uint64_t moved_id);

/* Finds the owner of a regular file that names none, by following it back through edits, renames onto its name, and
 * restores. This also finds what release 0.4.0 and older ones did not pass on. ERR_NOT_FOUND: the owner is unknown, the
 * history is too short to tell, or the answer is too many versions away.
 *
 * If the caller already knows that the version of some revision is root's, `roots_revision` ends the search there. */
enum err sync_owner_trace(struct kv_view *view, struct bytes key, int64_t revision, int64_t roots_revision,
                          struct arena *arena, struct bytes *ret_owner);
