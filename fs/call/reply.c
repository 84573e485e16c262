/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/reply.h"

#include <errno.h>

#include "base/check.h"
#include "fs/call/folder.h"

enum { ONLY_ATTRIBUTES = -1 /* fuse_lowlevel.h: a negative offset */ };

void reply_forget_attr(struct fs *fs, const struct node *node)
{
	fuse_lowlevel_notify_inval_inode(fs->session, node_id(node), ONLY_ATTRIBUTES, 0);
}

void reply_invalidate_attr(struct fs *fs, const struct node *node, int32_t thread)
{
	if (unlinking_has(&fs->unlinking, node_id(node), thread))
		reply_forget_attr(fs, node);
}

/* A folder has the attributes of its directory, and nothing tells the kernel when they change. */
static double reply_cache_s(struct fs *fs, const struct node *node)
{
	return folder_is(node_id(node)) ? 0.0 : (double)fs_cache_ms(fs) / 1000;
}

static bool reply_keeps_name(const struct fs *fs, const struct stat *stat)
{
	/* The table knows only one of a file's names, so after a snapshot the kernel could be made to ask only for that
	 * one. */
	if (!S_ISDIR(stat->st_mode) && stat->st_nlink > 1)
		return false;
	return !S_ISLNK(stat->st_mode) || fs_is_local(fs); /* see fs/op/cached_path.h */
}

struct fuse_entry_param reply_param(struct call *call, fuse_ino_t parent, const char *name,
                                    const struct call_found *found)
{
	struct fs *fs = call->fs;
	reply_invalidate_attr(fs, found->node, call->thread);
	watchers_tell(fs->watchers, found->node, call->thread);
	double cache_s = reply_cache_s(fs, found->node);
	if (cache_s > 0 && replay_is_pending(fs->replay, parent, name))
		cache_s = 0;
	return (struct fuse_entry_param){
	    .ino = node_id(found->node),
	    .attr = found->stat,
	    .attr_timeout = found->is_lent ? REPLY_LOAN_S : cache_s,
	    .entry_timeout = reply_keeps_name(fs, &found->stat) ? cache_s : 0.0,
	};
}

void reply_entry(struct call *call, fuse_ino_t parent, const char *name)
{
	struct fs *fs = call->fs;
	struct fuse_entry_param param = reply_param(call, parent, name, &call->found);
	node_count_lookup(fs->nodes, call->found.node);
	if (fuse_reply_entry(call->req, &param) != 0)
		node_forget(fs->nodes, param.ino, 1);
}

void reply_attr(struct call *call, const struct stat *stat)
{
	reply_invalidate_attr(call->fs, call->nodes[0], call->thread);
	watchers_tell(call->fs->watchers, call->nodes[0], call->thread);
	fuse_reply_attr(call->req, stat, reply_cache_s(call->fs, call->nodes[0]));
}

void reply_status(struct call *call, int error)
{
	fuse_reply_err(call->req, error);
}

void reply_xattr(fuse_req_t req, struct bytes data, size_t size, int error)
{
	if (error == 0 && size != 0 && data.size > size)
		error = ERANGE;
	if (error != 0)
		fuse_reply_err(req, error);
	else if (size == 0)
		fuse_reply_xattr(req, data.size);
	else
		fuse_reply_buf(req, (const char *)data.data, data.size);
}

struct xattr_call *xattr_call_of(struct call *call)
{
	check(call->kind->finish == reply_found_xattr);
	check(call->kind->size == sizeof(struct xattr_call));
	return (struct xattr_call *)call;
}

void reply_found_xattr(struct call *call, int error)
{
	const struct xattr_call *xattr = xattr_call_of(call);
	reply_xattr(call->req, xattr->answer, xattr->size, error);
}
