/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/loan.h"

#include "fs/stage/stage.h"

/* Never 0. */
static uint64_t loan_hash(const struct stat *stat)
{
	const int64_t facts[] = {
	    stat->st_mode,         stat->st_uid,         stat->st_gid,          (int64_t)stat->st_nlink,
	    stat->st_size,         stat->st_atim.tv_sec, stat->st_atim.tv_nsec, stat->st_mtim.tv_sec,
	    stat->st_mtim.tv_nsec, stat->st_ctim.tv_sec, stat->st_ctim.tv_nsec,
	};
	return hash_bytes(HASH_START, bytes_of(facts, sizeof facts)) | 1;
}

/* Lookups of several names of one file do not wait for each other while the kernel makes its inode, and until then
 * there is nothing to recall. */
static bool loan_is_allowed(struct fs *fs, const struct call_found *found)
{
	if (fs_caches(fs))
		return false;
	if (S_ISDIR(found->stat.st_mode))
		return fs->options.lends_directories && !folder_is(node_id(found->node));
	struct stage *stage = node_get_stage(fs->nodes, found->node);
	return found->stat.st_nlink == 1 && !(stage && stage_is_open(stage));
}

/* The loan stays in the node until the kernel was told, so that no other thread answers in between. */
static void loan_end(struct fs *fs, struct node *node, uint64_t hash)
{
	reply_forget_attr(fs, node);
	node_replace_loan(node, hash, 0);
}

bool loan_give(struct fs *fs, struct kv_view *view, const struct call_found *found)
{
	uint64_t hash = loan_hash(&found->stat), lent = node_loan(found->node);
	if (lent != 0 && lent != hash) {
		loan_end(fs, found->node, lent);
		return false;
	}
	if (!loan_is_allowed(fs, found) || !node_replace_loan(found->node, lent, hash))
		return false;
	/* From now on, an open or a lookup in a newer view finds the loan. One that came earlier has not. */
	return loan_is_allowed(fs, found) && node_table_revision(fs->nodes) <= kv_view_revision(view);
}

void loan_recall(struct fs *fs, struct node *node)
{
	uint64_t lent = node_loan(node);
	if (lent != 0)
		loan_end(fs, node, lent);
}
