/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which owner a synced file has after root has saved it on the mount. Many editors save by replacing the file with a
 * new one, and do not copy the attribute that names its owner and marks a template (store/object/sync_attr.h).
 *
 * Root's new file inherits that attribute only from the file that it takes the place of:
 *  - the one that root's rename replaces, as with sed -i and rsync;
 *  - the one that root has just renamed to a backup name, as with vim, Emacs and sed -i.bak;
 *  - the one that root has removed right after the probe file with which vim begins a save.
 * Any other new file is root's, whoever had a file with that name before.
 */
#pragma once

#include "store/object/plan.h"

/* Call this after plan_rename() by root. */
void sync_owner_pass_on_rename(struct kv_view *view, struct plan *plan, const struct dentry *to);
/* Call this with the attributes of a file that is about to be created. */
void sync_owner_pass_on_create(struct kv_view *view, struct bytes key, struct attr *attr, struct arena *arena);

/* Release 0.4.0 and older ones did not pass the attribute on, and a restore can bring such a version back. This applies
 * the same rule to the history of a regular file, and returns the value that the attribute would have. ERR_NOT_FOUND:
 * the history is too short to tell, or the answer is too many versions away. */
enum err sync_owner_trace(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                          struct bytes *ret_owner) MUST_USE;
