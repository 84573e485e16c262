/* SPDX-License-Identifier: Apache-2.0 */
#include "store/txn/inherit.h"

#include "base/problem.h"
#include "store/mvcc/fleeting.h"

/* Each folder weighs as much as all its prefixes, so without a limit one deep key could fill the store. */
enum { INHERIT_FOLDERS_MAX = 64 };

/* A key without attributes belongs to its author. Root would take it from the client whose directory it is in, with a
 * put or an undo. So root writes such keys on behalf of the owner of the nearest directory that has attributes of its
 * own. */
struct kv_author inherit_author(const struct edit *edit, struct bytes key, const struct kv_record *record)
{
	struct batch *batch = edit->batch;
	const struct kv_law *law = batch->base->law;
	struct kv_author author = edit->author;
	if (!author.is_known || author.uid != 0 || record->attr.size != 0 || record->is_open ||
	    batch->state.version < KV_CLUSTER_SAFE || law == NULL || law->find_owner == NULL)
		return author;
	for (struct bytes prefix = layout_home(key); prefix.size > 1; prefix = layout_parent(prefix)) {
		const struct branch *branch = batch_branch(batch, prefix);
		const struct slot *slot = branch->exists && branch->directory.marker ? batch_slot(batch, prefix) : NULL;
		if (slot != NULL && record_has_own_attr(batch, &slot->record) && !bytes_equal(prefix, key)) {
			law->find_owner(&slot->record, &author);
			break;
		}
	}
	return author;
}

/* Returns the nearest directory above the key that exists, and its attributes. The branches are updated only when the
 * edit is settled, so they lack the folders that this transaction has created. */
static struct bytes inherit_find_directory(struct batch *batch, struct bytes key, struct bytes *ret_attr)
{
	for (struct bytes prefix = layout_home(key); prefix.size != 0; prefix = layout_parent(prefix)) {
		const struct branch *branch = batch_branch(batch, prefix);
		const struct slot *slot =
		    branch->exists && !branch->directory.marker ? NULL : batch_slot(batch, prefix);
		if (slot != NULL && slot->live)
			*ret_attr = slot->record.attr;
		if (branch->exists || (slot != NULL && slot->live))
			return prefix;
	}
	return BYTES_NONE;
}

static enum err inherit_add_folder(struct edit *edit, struct bytes prefix, const struct kv_record *first,
                                   struct kv_inherited inherited)
{
	const struct kv_record folder = {.attr = inherited.attr,
	                                 .create_revision = edit->revision,
	                                 .mod_revision = edit->revision,
	                                 .put_revision = edit->revision,
	                                 .version = 1,
	                                 .time_ns = edit->time_ns,
	                                 .id = edit->batch->state.next_id++,
	                                 .author = first->author,
	                                 .is_open = first->is_open && !inherited.is_private,
	                                 .is_folder = true,
	                                 .is_hidden = true};
	return edit_put(edit, batch_slot(edit->batch, prefix), &folder);
}

enum err inherit_attributes(struct edit *edit, struct bytes key, struct kv_record *record)
{
	struct batch *batch = edit->batch;
	const struct kv_law *law = batch->base->law;
	struct bytes attr = BYTES_NONE;
	if (batch->state.version < KV_CLUSTER_FLEET || law == NULL || law->inherit == NULL)
		return ERR_OK;
	struct bytes directory = inherit_find_directory(batch, key, &attr);
	if (attr.size == 0 || directory.size == key.size)
		return ERR_OK;
	for (size_t size = directory.size + 1, count = 0; size < key.size; size++) {
		struct bytes prefix = bytes_of(key.data, size);
		if (!layout_is_directory(prefix))
			continue;
		struct kv_inherited folder = law->inherit(prefix, attr, &record->author, &batch->arena);
		if (folder.attr.size == 0)
			return ERR_OK;
		if (++count > INHERIT_FOLDERS_MAX)
			return ERR_TOO_LARGE;
		TRY(inherit_add_folder(edit, prefix, record, folder));
		attr = folder.attr;
	}
	struct kv_inherited inherited = law->inherit(key, attr, &record->author, &batch->arena);
	record->attr = inherited.attr;
	record->is_open = record->is_open && !inherited.is_private;
	/* A directory must keep its default ACL if a client deletes the key with its name. */
	record->is_folder |= inherited.attr.size != 0 && layout_is_directory(key);
	return ERR_OK;
}
