/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/cached_path.h"

#include <errno.h>

#include "base/clock.h"
#include "fs/op/process.h"

/* After a change: the kernel may keep a name for FS_CACHE_MS, and a thread can be held up between walk and request. */
enum { CACHED_PATH_DOUBT_MS = 2 * FS_CACHE_MS };

/* A thread of another namespace of processes has no number here, so its second walk could not be recognised. */
static bool cached_path_applies(const struct call *call)
{
	return call->fs->options.reads == FS_READS_OPEN && call->thread > 0;
}

static bool cached_path_has_changed(struct call *call)
{
	uint64_t changed_ns = node_path_changed_ns(call->fs->nodes, call->nodes[0]);
	return changed_ns != 0 && call->begun_ns < changed_ns + CACHED_PATH_DOUBT_MS * CLOCK_NS_PER_MS;
}

/* A second walk can end without a request, so the thread's entry may be from an earlier system call. */
static struct rewalk cached_path_take(struct call *call)
{
	struct rewalk rewalk = rewalks_take(&call->fs->rewalks, call->thread);
	uint64_t now = rewalk.system_call != 0 ? process_call(call->thread).hash : 0;
	return now == 0 || now == rewalk.system_call ? rewalk : (struct rewalk){0};
}

static void cached_path_note(struct call *call, enum rewalk_state state, const struct node *node, uint64_t system_call)
{
	struct rewalk rewalk = {state, node_id(node), clock_steady_ns(), system_call};
	rewalks_put(&call->fs->rewalks, call->thread, rewalk);
}

/* The second walk does not look up the object at which it begins: the top of a mount, or a working directory. */
static void cached_path_forget_attributes(struct fs *fs, uint64_t id)
{
	for (struct node *node; id != 0 && (node = node_find(fs->nodes, id)); node_unpin(fs->nodes, node)) {
		reply_forget_attr(fs, node);
		id = node_look(fs->nodes, node, NULL).parent_id;
	}
}

/* The kernel has one second try, whatever the reason for ESTALE was: call_gone() has to know of it, too. */
static void cached_path_walk_again(struct call *call)
{
	cached_path_forget_attributes(call->fs, node_id(call->nodes[0]));
	cached_path_note(call, REWALK_WALKS, call->nodes[0], process_call(call->thread).hash);
	last_nodes_set(&call->fs->last_stale, call->thread, node_id(call->nodes[0]));
}

/* Other calls need not be exact, and mkdir(2) and its like do not try again. */
static bool cached_path_misleads_open(struct call *call)
{
	return cached_path_has_changed(call) && process_call(call->thread).does == PROCESS_OPENS;
}

bool cached_path_is_outdated(struct call *call)
{
	if (!cached_path_applies(call))
		return false;
	struct rewalk rewalk = cached_path_take(call);
	if (rewalk.node == node_id(call->nodes[0])) {
		rewalks_put(&call->fs->rewalks, call->thread, rewalk); /* the next daemon may get this request again */
		return false;
	}
	if (!cached_path_has_changed(call))
		return false;
	/* fanotify opens the file of an event while a program reads the event. There is no path, and no second try. */
	return process_call(call->thread).does != PROCESS_READS;
}

/* A second walk that ends in ".." has looked up another directory last. */
bool cached_path_of_directory_is_outdated(struct call *call)
{
	return cached_path_applies(call) && cached_path_take(call).state != REWALK_WALKS &&
	       cached_path_misleads_open(call);
}

void cached_path_opened(struct call *call, int error)
{
	if (!cached_path_applies(call))
		return;
	if (error == ESTALE) {
		cached_path_walk_again(call);
		return;
	}
	rewalks_take(&call->fs->rewalks, call->thread);
	last_nodes_forget(&call->fs->last_stale, call->thread);
}

/* If a name that the kernel knew is missing, it looks the name up once more. That may also be the thread's next system
 * call, so the path to the directory must not have changed since. */
static bool cached_path_goes_on(struct call *call, struct rewalk rewalk)
{
	if (rewalk.state != REWALK_CREATES)
		return rewalk.state == REWALK_WALKS;
	return rewalk.node == node_id(call->nodes[0]) &&
	       node_path_changed_ns(call->fs->nodes, call->nodes[0]) < rewalk.answered_ns;
}

int cached_path_looked_up(struct call *call, int error)
{
	if (!cached_path_applies(call))
		return error;
	struct rewalk rewalk = cached_path_take(call);
	bool walks_again = cached_path_goes_on(call, rewalk);
	if (walks_again && error == 0)
		cached_path_note(call, REWALK_WALKS, call->found.node, rewalk.system_call);
	else if (walks_again && error == ENOENT)
		cached_path_note(call, REWALK_CREATES, call->nodes[0], rewalk.system_call);
	if (walks_again || (error != ENOENT && error != ESTALE) || !cached_path_misleads_open(call))
		return error;
	cached_path_walk_again(call);
	return ESTALE;
}

int cached_path_followed(struct call *call, int error)
{
	if (!cached_path_applies(call))
		return error;
	struct rewalk rewalk = cached_path_take(call);
	if (rewalk.state == REWALK_WALKS) {
		rewalks_put(&call->fs->rewalks, call->thread, rewalk);
		return error;
	}
	if (!cached_path_misleads_open(call))
		return error;
	cached_path_walk_again(call);
	return ESTALE;
}
