/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/commit_first.h"

#include <errno.h>

#include "fs/call/call.h"
#include "base/filename.h"
#include "fs/stage/stage.h"

static void commit_first_resume(struct call *call, int error)
{
	if (error == EROFS && call_postpone(call, ERR_STOPPED))
		return;
	if (error != 0)
		call_finish(call, error);
	else
		call_run(call);
}

/* A file was to be saved in the directory, but a directory has its name now: the directory is not empty. */
static void commit_first_resume_parent(struct call *call, int error)
{
	commit_first_resume(call, error == EISDIR ? ENOTEMPTY : error);
}

bool commit_first_stage(struct call *call, struct stage *stage)
{
	call->resume = commit_first_resume;
	return stage_commit(stage, call);
}

typedef void (*commit_resume)(struct call *call, int error);

static bool commit_first_stage_of(struct call *call, struct node *node, commit_resume resume)
{
	struct stage *stage = node_get_stage(call->fs->nodes, node);
	call->resume = resume;
	return stage && stage_commit(stage, call);
}

static bool commit_first_name(struct call *call, struct node *parent, const char *name, commit_resume resume)
{
	if (!parent || !name)
		return false;
	struct filename_meaning meaning = filename_parse(name, &call->arena);
	if (meaning.kind != FILENAME_ORDINARY && meaning.kind != FILENAME_SHADOWED)
		return false;
	struct node_table *nodes = call->fs->nodes;
	struct node *child = node_find_child(nodes, parent, meaning.segment, false);
	bool waits = child && commit_first_stage_of(call, child, resume);
	node_unpin(nodes, child);
	if (waits || child)
		return waits;
	/* The name belongs to a directory. A directory with a staged file in it is not empty. */
	struct node *directory = node_find_child(nodes, parent, meaning.segment, true), *staged;
	if (directory && node_staged_in(nodes, directory, &staged, 1) == 1) {
		waits = commit_first_stage_of(call, staged, commit_first_resume_parent);
		node_unpin(nodes, staged);
	}
	node_unpin(nodes, directory);
	return waits;
}

bool commit_first_node(struct call *call)
{
	struct stage *stage = node_get_stage(call->fs->nodes, call->nodes[0]);
	if (!stage || stage_admit(stage, call))
		return stage && commit_first_stage(call, stage);
	call_finish(call, EACCES);
	return true;
}

bool commit_first_node_to_read(struct call *call)
{
	struct stage *stage = node_get_stage(call->fs->nodes, call->nodes[0]);
	return stage && !stage_look(stage).awaits_content && commit_first_node(call);
}

bool commit_first_names(struct call *call)
{
	struct node *new_parent = call->nodes[1] ? call->nodes[1] : call->nodes[0];
	return commit_first_name(call, call->nodes[0], call->name, commit_first_resume) ||
	       commit_first_name(call, new_parent, call->new_name, commit_first_resume);
}

/* The file is removed before it was ever committed: its open files keep the content. False: the store may have a file
 * with its name. */
static bool stage_remove_new(struct stage *stage)
{
	bool is_new = node_look(stage->fs->nodes, stage->node, NULL).state == NODE_STAGED;
	pthread_mutex_lock(&stage->mutex);
	bool removes = is_new && stage->state == STAGE_DIRTY;
	bool has_stand_in = stage->unsaved.stand_in != 0;
	if (removes)
		stage_move(stage, STAGE_ORPHAN);
	pthread_mutex_unlock(&stage->mutex);
	if (removes)
		node_mark_gone(stage->fs->nodes, stage->node);
	return removes && !has_stand_in;
}

static void commit_first_resume_unlinked(struct call *call, int error)
{
	if (call_is_canceled(call) || (error != ENOSPC && error != EFBIG)) {
		commit_first_resume(call, error);
		return;
	}
	struct node_table *nodes = call->fs->nodes;
	struct filename_meaning meaning = filename_parse(call->name, &call->arena);
	struct node *file = node_find_child(nodes, call->nodes[0], meaning.segment, false);
	struct stage *stage = file ? node_get_stage(nodes, file) : NULL;
	bool was_new = stage && stage_remove_new(stage);
	node_unpin(nodes, file);
	if (was_new)
		call_finish(call, 0);
	else
		call_work(call);
}

bool commit_first_unlinked(struct call *call)
{
	return commit_first_name(call, call->nodes[0], call->name, commit_first_resume_unlinked);
}

bool commit_first_node_and_names(struct call *call)
{
	return commit_first_node(call) || commit_first_names(call);
}
