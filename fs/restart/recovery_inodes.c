/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers the inodes, their places, and the names that the kernel has cached. No other thread uses the table yet. */
#include "base/bug.h"
#include "fs/follow/follow.h"
#include "fs/node/node_table.h"
#include "fs/restart/recovery.h"

bool recover_inode(struct recovery *recovery, const Ledger__Record *record)
{
	struct node_table *table = recovery->fs->nodes;
	const Ledger__Inode *recorded = record->inode;
	struct node *inode = recovery_inode(recovery, recorded->id);
	if (recorded->id > NODE_ID_KEYS && inode == NULL) {
		inode = node_new_locked(table, recorded->id, recorded->is_directory);
		inode->pins = 1;
		map_set(&recovery->inodes, inode->id, inode);
	} else if (inode != &table->keys) {
		return false;
	}
	inode->lookups = recorded->lookups;
	node_record_lookups_locked(table, inode);
	return true;
}

/* An inode that was freed during the interrupted change can have left its place behind, and its children without a
 * parent. recover_verify_places() finds those in the store. */
static bool place_enter(struct recovery *recovery, struct node *inode, const Ledger__Place *place)
{
	struct node_table *table = recovery->fs->nodes;
	struct node *parent = recovery_inode(recovery, place->parent);
	struct bytes segment = place->segment.len != 0 ? proto_bytes(place->segment) : BYTES_LITERAL("");
	if (parent == NULL)
		return true;
	if (!parent->is_directory || folder_is(parent->id))
		return false;
	struct node *occupant = node_find_child(table, parent, segment, inode->is_directory);
	if (occupant == NULL)
		node_put_locked(table, inode, parent, segment);
	node_unpin(table, occupant);
	return true;
}

bool recover_place(struct recovery *recovery, const Ledger__Record *record)
{
	struct node_table *table = recovery->fs->nodes;
	const Ledger__Place *place = record->place;
	struct node *inode = recovery_inode(recovery, place->inode);
	if (inode == NULL)
		return true;
	bool is_local_file = !inode->is_directory && inode->id & KV_ID_OWN; /* only these begin without a record */
	if (node_is_top(table, inode) || place->state > NODE_GONE ||
	    (!is_local_file && (place->state == NODE_STAGED || place->record_id != 0)))
		return false;
	if (place->record_id != 0)
		node_commit(table, inode, place->record_id, 0);
	if (place->state == NODE_GONE || folder_is(inode->id)) {
		node_mark_gone(table, inode);
		return true;
	}
	node_state_set_locked(table, inode, place->state);
	return place_enter(recovery, inode, place);
}

/* The kernel needs at least the type of each inode that it holds. */
static void inode_drop_unsaved(struct fs *fs, struct node *inode)
{
	struct stage *buffer = stage_of(fs, inode);
	if (buffer->attr.mode == 0)
		stage_set_attributes(buffer, &(struct attr){.mode = S_IFREG | S_IRUSR | S_IWUSR});
	stage_orphan(buffer, NULL);
	node_mark_gone(fs->nodes, inode);
}

void recover_verify_places(struct recovery *recovery)
{
	struct fs *fs = recovery->fs;
	uint64_t id;
	void *value;
	for (size_t at = 0; map_next(&recovery->inodes, &at, &id, &value);) {
		struct node *inode = value;
		bool is_unsaved = inode->state == NODE_STAGED || map_find(&recovery->unsaved, id) != NULL;
		if (is_unsaved)
			recover_report_loss(recovery, inode);
		if (is_unsaved && inode->state != NODE_LINKED)
			inode_drop_unsaved(fs, inode);
	}
	node_follow_replaced(fs->nodes, &(struct node_states){recovery->view, recovery->view}, follow_deletion, fs);
	for (size_t at = 0; map_next(&recovery->inodes, &at, &id, &value);) {
		struct node *inode = value;
		if (inode->parent == NULL && !node_is_top(fs->nodes, inode))
			node_mark_gone(fs->nodes, inode);
	}
}

/* The store does not know the folders of long names, so they return after the other places were verified. */
bool recover_folder(struct recovery *recovery, const Ledger__Record *record)
{
	const Ledger__Place *place = record->place;
	struct node *inode = recovery_inode(recovery, place->inode);
	if (inode == NULL || !folder_is(inode->id) || place->state != NODE_LINKED)
		return true;
	if (!inode->is_directory || place->segment.len == 0 || !place_enter(recovery, inode, place))
		return false;
	if (inode->parent != NULL)
		node_state_set_locked(recovery->fs->nodes, inode, NODE_LINKED);
	return true;
}

/* The name is compared with the store when its directory is next used, and expires if it differs. Without read leases,
 * nothing would do that. */
bool recover_dentry(struct recovery *recovery, const Ledger__Record *record)
{
	AUTO_ARENA struct arena arena = {0};
	const Ledger__Dentry *dentry = record->dentry;
	if (dentry->directory == 0 || dentry->inode == 0 || dentry->name.len == 0 || !fs_has_leases(recovery->fs))
		return false;
	const struct cached_name name = {.directory = dentry->directory,
	                                 .node = dentry->inode,
	                                 .name = arena_dup_string(&arena, proto_bytes(dentry->name)),
	                                 .type = dentry->type,
	                                 .permissions = dentry->permissions,
	                                 .was_doubted = dentry->was_doubted,
	                                 .is_brief = dentry->is_brief};
	/* A confirmed name is not looked up again, but its file's attributes are cached only if the kernel is known to
	 * have its permissions (rule 7 of fs/cache/cache.h). */
	struct node *inode = recovery_inode(recovery, dentry->inode);
	if (inode != NULL && !inode->is_directory && !dentry->was_doubted)
		atomic_store(&node_cached(inode)->permissions, dentry->permissions);
	/* A listing of the crashed daemon can bring attributes even after recovery_drop_attributes(). */
	if (inode != NULL && !inode->is_directory && !HAS_BUG(ATTRIBUTES_OUTLIVE_CRASH))
		atomic_store(&node_cached(inode)->is_long, true);
	if (!HAS_BUG(NAMES_OUTLIVE_CRASH))
		cached_names_recover(recovery->fs->names, &name, cached_names_now_ms());
	return true;
}
