/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a template of etcfs sync marked when an editor replaces it with a new file. */
#include "store/object/plan.h"
#include "store/object/sync_attr.h"

void plan_keep_template(struct plan *plan, const struct dentry *to)
{
	struct kv_move *move = &plan->ops[0].move;
	struct attr replaced, attr;
	if (plan->ops[0].kind == KV_MOVE && move->set_attr && to->kind == DENTRY_FILE &&
	    object_attr(&to->object, &replaced) == ERR_OK && attr_decode(move->attr, &attr) == ERR_OK &&
	    sync_attr_inherit_template(&replaced, &attr, plan->arena))
		move->attr = attr_encode(&attr, plan->arena);
}

void plan_find_template(struct kv_view *view, const struct dentry *dentry, struct attr *attr, struct arena *arena)
{
	struct object backup;
	struct attr replaced;
	if (attr->uid == 0 &&
	    object_read(view, object_key_in(dentry->file_key, BYTES_LITERAL("~"), false, arena), arena, &backup) ==
	        ERR_OK &&
	    object_attr(&backup, &replaced) == ERR_OK)
		sync_attr_inherit_template(&replaced, attr, arena);
}
