/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/entry.h"

#include <errno.h>

#include "fs/call/call.h"
#include "fs/stage/stage.h"

/* A directory has the time of its newest staged file, until the store has a newer change of it. */
static void entry_overlay_directory(struct fs *fs, struct node *node, const struct object *directory, struct stat *stat)
{
	struct node_staging staging = node_staging(fs->nodes, node);
	if (staging.revision == 0 || staging.revision < directory->directory.changed_revision ||
	    staging.revision < directory->record.mod_revision || node_staged_in(fs->nodes, node, NULL, 1) == 0)
		return;
	stat->st_mtim = stat->st_ctim = attr_stat(&(struct attr){.mtime_ns = staging.time_ns}, 0, 0).st_mtim;
}

/* Adds the changes that only this mount knows. */
static void entry_overlay(struct fs *fs, struct node *node, const struct object *object, struct stat *stat)
{
	if (object->is_directory)
		entry_overlay_directory(fs, node, object, stat);
	struct stage *stage = node_get_stage(fs->nodes, node);
	if (stage && !stage_stat(stage, stat) && !object->is_directory)
		paged_stat(&stage->paged, kv_content_revision(&object->record), stat);
}

enum verdict entry_of_object(struct fs *fs, struct kv_view *view, struct node *parent, struct bytes segment,
                             const struct object *object, struct call_found *ret_found)
{
	struct node_place place = {
	    .parent = parent,
	    .segment = segment,
	    .is_directory = object->is_directory,
	    .record_id = object_id(object),
	    .revision = object->is_directory ? 0 : kv_content_revision(&object->record),
	    .view_revision = kv_view_revision(view),
	};
	struct call_found found = {.key = object->key,
	                           .revision = place.revision,
	                           .permissions = fs_has_leases(fs) ? cache_permissions(object) : 0};
	if (object_stat(object, &found.stat) != ERR_OK)
		return VERDICT_UNREADABLE;
	if (node_bind(fs->nodes, &place, &found.node) != ERR_OK)
		return VERDICT_AGAIN;
	struct stage *stage = node_get_stage(fs->nodes, found.node);
	if (stage && !object->is_directory)
		stage_revive_if_linked(stage); /* it may have been deleted since it was bound */
	remains_remember(fs, view, found.node, object);
	entry_overlay(fs, found.node, object, &found.stat);
	*ret_found = found;
	return VERDICT_GO;
}

static bool entry_find_staged(struct fs *fs, struct node *parent, const struct filename_meaning *meaning,
                              struct arena *arena, struct call_found *ret_found)
{
	if (meaning->kind != FILENAME_ORDINARY && meaning->kind != FILENAME_SHADOWED)
		return false;
	struct node *node = node_find_child(fs->nodes, parent, meaning->segment, false);
	struct node_look look = {.state = NODE_GONE};
	if (node)
		look = node_look(fs->nodes, node, arena);
	struct call_found found = {.node = node, .stat.st_ino = kv_id_inode(look.record_id), .stat.st_nlink = 1};
	if (look.state == NODE_STAGED && stage_stat(node_get_stage(fs->nodes, node), &found.stat)) {
		*ret_found = found;
		return true;
	}
	node_unpin(fs->nodes, node);
	return false;
}

/* A file that was staged at this name when the view was opened may have been committed since. Then neither the view
 * nor the stages show it. */
static bool entry_was_committed_since(struct fs *fs, struct kv_view *view, struct node *parent, struct bytes segment)
{
	struct node *node = node_find_child(fs->nodes, parent, segment, false);
	node_unpin(fs->nodes, node);
	return node && node_table_revision(fs->nodes) > kv_view_revision(view);
}

static enum verdict entry_find_folder(struct fs *fs, struct kv_view *view, const struct folder_place *place,
                                      struct arena *arena, struct call_found *ret_found)
{
	struct call_found found = {0};
	enum verdict verdict = folder_find(fs, view, place, arena, &found.node);
	if (verdict == VERDICT_GO)
		verdict = entry_stat(fs, view, found.node, arena, &found.stat);
	if (verdict == VERDICT_GO)
		*ret_found = found;
	else
		node_unpin(fs->nodes, found.node);
	return verdict;
}

enum verdict entry_find(struct fs *fs, struct kv_view *view, struct node *parent, const char *name, struct arena *arena,
                        struct call_found *ret_found)
{
	struct object directory;
	struct dentry dentry;
	struct filename_meaning meaning = filename_parse(name, arena);
	if (meaning.kind == FILENAME_FOLDER)
		return entry_find_folder(fs, view, &(struct folder_place){parent, meaning.segment}, arena, ret_found);
	if (entry_find_staged(fs, parent, &meaning, arena, ret_found))
		return VERDICT_GO;
	enum verdict verdict = fs_object(fs, view, parent, arena, &directory);
	if (verdict == VERDICT_GO)
		verdict = dentry_of(view, &directory, &meaning, arena, &dentry);
	if (verdict != VERDICT_GO)
		return verdict;
	if (dentry.kind == DENTRY_NEGATIVE)
		return entry_was_committed_since(fs, view, parent, dentry.segment) ? VERDICT_AGAIN : VERDICT_ABSENT;
	return entry_of_object(fs, view, parent, dentry.segment, &dentry.object, ret_found);
}

/* Attributes of objects that only this mount has: a staged file, or the remains of a deleted object. */
static bool entry_stat_here(struct fs *fs, struct node *node, struct arena *arena, struct stat *ret_stat)
{
	struct node_look look = node_look(fs->nodes, node, arena);
	struct stage *stage = look.state == NODE_GONE ? remains_find(fs, node) : NULL;
	if (!stage && look.state != NODE_LINKED)
		stage = node_get_stage(fs->nodes, node);
	struct stat stat = {.st_ino = kv_id_inode(look.record_id)};
	if (!stage || !stage_stat(stage, &stat))
		return false;
	if (look.state == NODE_GONE)
		stat.st_nlink = 0; /* also while a running commit has not noticed it yet */
	*ret_stat = stat;
	return true;
}

/* The view does not show the object. The table may not know yet that a directory has ended. */
static bool entry_stat_remains(struct fs *fs, struct node *node, struct arena *arena, struct stat *ret_stat)
{
	struct stage *stage = remains_find(fs, node);
	if (!stage)
		return entry_stat_here(fs, node, arena, ret_stat);
	ret_stat->st_ino = kv_id_inode(node_record_id(fs->nodes, node));
	ret_stat->st_nlink = 0;
	return stage_stat(stage, ret_stat);
}

static enum verdict entry_stat_folder(struct fs *fs, struct kv_view *view, struct node *node, struct arena *arena,
                                      struct stat *ret_stat)
{
	struct bytes beginning;
	struct stat stat;
	struct node *directory = folder_directory(fs, node, arena, &beginning);
	enum verdict verdict = directory ? entry_stat(fs, view, directory, arena, &stat) : VERDICT_STALE;
	node_unpin(fs->nodes, directory);
	if (verdict != VERDICT_GO)
		return verdict;
	stat.st_ino = kv_id_inode(node_id(node));
	*ret_stat = stat;
	return VERDICT_GO;
}

enum verdict entry_stat(struct fs *fs, struct kv_view *view, struct node *node, struct arena *arena,
                        struct stat *ret_stat)
{
	struct object object;
	struct stat stat;
	if (entry_stat_here(fs, node, arena, ret_stat))
		return VERDICT_GO;
	if (folder_is(node_id(node)))
		return entry_stat_folder(fs, view, node, arena, ret_stat);
	enum verdict verdict = fs_object(fs, view, node, arena, &object);
	if (verdict == VERDICT_STALE && entry_stat_remains(fs, node, arena, ret_stat))
		return VERDICT_GO; /* it was deleted just now */
	if (verdict != VERDICT_GO)
		return verdict;
	if (object_stat(&object, &stat) != ERR_OK)
		return VERDICT_UNREADABLE;
	if (object.is_root)
		stat.st_ino = node_id(node);
	remains_remember(fs, view, node, &object);
	entry_overlay(fs, node, &object, &stat);
	*ret_stat = stat;
	/* The stage shows a save only until it ends. That may have been after the view was opened. */
	return node_look(fs->nodes, node, NULL).revision > kv_view_revision(view) ? VERDICT_AGAIN : VERDICT_GO;
}

enum verdict entry_stat_now(struct fs *fs, struct node *node, struct arena *arena, struct stat *ret_stat)
{
	enum verdict verdict = VERDICT_AGAIN;
	for (unsigned looks = 0; looks < CALL_LOOKS_MAX && verdict == VERDICT_AGAIN; looks++) {
		struct kv_view *view = fs_view(fs);
		verdict = entry_stat(fs, view, node, arena, ret_stat);
		kv_view_close(view);
	}
	return verdict;
}

enum verdict entry_find_now(struct fs *fs, struct node *parent, const char *name, struct arena *arena,
                            struct call_found *ret_found)
{
	enum verdict verdict = VERDICT_AGAIN;
	for (unsigned looks = 0; looks < CALL_LOOKS_MAX && verdict == VERDICT_AGAIN; looks++) {
		struct kv_view *view = fs_view(fs);
		verdict = entry_find(fs, view, parent, name, arena, ret_found);
		kv_view_close(view);
	}
	return verdict;
}

int entry_find_made(struct call *call, size_t at, const char *name, struct node *made)
{
	struct fs *fs = call->fs;
	struct stat stat;
	enum verdict verdict = entry_find_now(fs, call->nodes[at], name, &call->scratch, &call->found);
	bool is_there = verdict == VERDICT_GO && call->found.node == made;
	if (made && !is_there && entry_stat_now(fs, made, &call->scratch, &stat) == VERDICT_GO) {
		if (verdict == VERDICT_GO)
			node_unpin(fs->nodes, call->found.node);
		call->found = (struct call_found){.node = node_pin(fs->nodes, made), .stat = stat};
		verdict = VERDICT_GO;
	}
	if (verdict == VERDICT_GO)
		call->nodes[CALL_NODES_MAX - 1] = call->found.node;
	return verdict_errno(verdict);
}

bool entry_is_in_successor(struct fs *fs, struct kv_view *view, struct node *gone, const char *name,
                           struct arena *arena)
{
	struct object successor;
	struct dentry dentry;
	struct bytes key = remains_key(fs, gone, arena);
	if (key.size == 0)
		return true;
	if (object_read(view, key, arena, &successor) != ERR_OK)
		return false;
	if (filename_parse(name, arena).kind == FILENAME_FOLDER)
		return true;
	if (dentry_read(view, &successor, name, arena, &dentry) != VERDICT_GO || dentry.kind == DENTRY_NEGATIVE)
		return false;
	const struct object *child = &dentry.object;
	int64_t since = child->is_directory ? child->directory.create_revision : child->record.create_revision;
	return since <= successor.directory.create_revision;
}
