/* SPDX-License-Identifier: Apache-2.0 */
/* Serializes and loads the sections of the state that takeover.h describes. Loading fails with ERR_CORRUPT. */
#pragma once

#include "base/buffer.h"
#include "base/cursor.h"
#include "fs/stage/stage.h"

/* Saves all nodes, parents first. */
void node_table_save(struct node_table *table, struct buffer *buffer);
/* Loads the nodes into a new table. They are pinned, because their holders are loaded later: then unpin them, and free
 * the array. */
enum err node_table_load(struct node_table *table, struct cursor *cursor, struct node ***ret_nodes, size_t *ret_count);
/* The caller frees the array. The stages exist as long as their nodes. */
size_t node_list_stages(struct node_table *table, struct stage ***ret_stages);

/* The stages of all nodes: uncommitted content, and content that only open files still have. */
void stage_save_all(struct fs *fs, struct buffer *buffer);
enum err stage_load_all(struct fs *fs, struct cursor *cursor);
/* Commits without an answer. They end with the state, or with a u64 0. */
void stage_save_doubts(struct fs *fs, struct buffer *buffer);
enum err stage_load_doubts(struct fs *fs, struct cursor *cursor);

/* Opens again what was open in the earlier daemon. NULL: the kind or the inode is wrong. */
struct handle *handle_reopen(struct fs *fs, enum handle_kind kind, struct node *node, int flags);
void handle_save_all(struct fs *fs, struct buffer *buffer);
enum err handle_load_all(struct fs *fs, struct cursor *cursor);

/* Saves the holders and the lease. */
void lock_table_save(struct lock_table *table, struct buffer *buffer);
enum err lock_table_load(struct lock_table *table, struct cursor *cursor);

void replay_save(struct replay *replay, struct buffer *buffer);
enum err replay_load(struct replay *replay, struct cursor *cursor);
