/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the helper's requests. Names are shown as they were before the step, until the request that makes the change
 * has come; then as after the step. Attributes are shown as applied. Nothing is changed. Nodes are found by their ids
 * again, because a step may end while its request is still being answered (if the helper is killed). */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "fs/replay/route.h"

/* The handle of a file that the helper opened: no pointer and no counter has this value. */
#define REPLAY_HANDLE UINT64_MAX

struct answer {
	enum { ANSWER_ORDINARY, ANSWER_NOTHING, ANSWER_OBJECT } what;
	struct step_object object;
};

static bool place_is(const struct step_place *place, fuse_ino_t parent, const char *name)
{
	return place->name != NULL && place->directory_id == parent && strcmp(place->name, name) == 0;
}

static struct answer answer_of(const struct step_object *object)
{
	if (object->id == 0)
		return (struct answer){.what = ANSWER_NOTHING};
	return (struct answer){.what = ANSWER_OBJECT, .object = *object};
}

/* The object that the helper must find at one of the step's names. */
static struct answer step_shows(const struct step *step, const struct step_place *place, bool is_requested)
{
	static const struct step_object nothing;
	bool first = place == &step->at;
	switch (step->kind) {
	case HELPER_CREATE:
	case HELPER_CREATE_WRITTEN:
	case HELPER_MAKE:
		return answer_of(is_requested ? &step->object : &nothing);
	case HELPER_LINK:
		return answer_of(is_requested || !first ? &step->object : &nothing);
	case HELPER_REMOVE:
		return answer_of(is_requested ? &nothing : &step->object);
	case HELPER_RENAME:
		if (is_requested)
			return answer_of(first ? &nothing : &step->object);
		return answer_of(first ? &step->object : &step->other);
	case HELPER_EXCHANGE:
		return answer_of(first != is_requested ? &step->object : &step->other);
	case HELPER_CONTENT:
	case HELPER_MODIFY:
	case HELPER_CLOSE:
	case HELPER_TRUNCATE:
	case HELPER_ATTR:
		return answer_of(&step->object);
	case HELPER_REVALIDATE:
	case HELPER_STAT:
	case HELPER_PAGES:
		return (struct answer){.what = ANSWER_ORDINARY};
	case HELPER_READY:
	case HELPER_EXPIRE:
	case HELPER_SHRINK:
		break;
	}
	check(!"a step of an unknown kind");
}

static struct answer answer_at(struct replay *replay, fuse_ino_t parent, const char *name)
{
	struct answer answer = {.what = ANSWER_ORDINARY};
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	const struct step *step = replay->running;
	if (step != NULL && place_is(&step->at, parent, name))
		answer = step_shows(step, &step->at, replay->is_requested);
	else if (step != NULL && place_is(&step->to, parent, name))
		answer = step_shows(step, &step->to, replay->is_requested);
	return answer;
}

void step_set_moved(const struct step *step, uint64_t moved_ns)
{
	if (step->object.node != NULL && (step->kind == HELPER_RENAME || step->kind == HELPER_EXCHANGE))
		atomic_store(&node_cached(step->object.node)->moved_ns, moved_ns);
	if (step->other.node != NULL && step->kind == HELPER_EXCHANGE)
		atomic_store(&node_cached(step->other.node)->moved_ns, moved_ns);
}

/* The request that makes the change. True: it belongs to the running step, and *ret_object is the object for the
 * answer. */
static bool step_requested(struct replay *replay, fuse_ino_t parent, const char *name, struct step_object *ret_object)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	struct step *step = replay->running;
	bool mine = step != NULL && step->kind != HELPER_REVALIDATE && place_is(&step->at, parent, name);
	if (mine) {
		replay->is_requested = true;
		*ret_object = step->object;
		step_set_moved(step, UINT64_MAX);
		step_queue_unlinked(&replay->queue, step);
	}
	return mine;
}

static void object_requested(struct replay *replay, fuse_ino_t node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	if (replay->running != NULL && replay->running->object.id == node)
		replay->is_requested = true;
}

static struct stat phantom_stat(uint64_t id, bool is_directory)
{
	return (struct stat){
	    .st_ino = kv_id_inode(id),
	    .st_mode = is_directory ? S_IFDIR | 0700 : S_IFREG | 0600,
	    .st_nlink = is_directory ? 2 : 1,
	};
}

/* The kernel still asks for a directory that is gone while something in it is to be removed. A file that has a buffer
 * but no remains is a regular one: a new file whose save has failed, or its stand-in (fs/op/stand_in.h). */
static bool node_is_gone_with_known_type(struct replay *replay, struct node *node, bool *ret_is_directory)
{
	struct node_look look = node_look(replay->options.nodes, node, NULL);
	*ret_is_directory = look.is_directory;
	return look.state == NODE_GONE && (look.is_directory || node_get_stage(replay->options.nodes, node) != NULL);
}

/* False: nothing is known of the node. Not even its type is known, and with a wrong type the kernel would take it for
 * another object. */
static bool node_stat_of(struct replay *replay, struct node *node, struct stat *ret_stat)
{
	if (replay->options.attributes(replay->options.argument, node, ret_stat) == ERR_OK) {
		ret_stat->st_nlink += replay_links(replay, node_id(node));
		return true;
	}
	bool is_directory;
	if (!node_is_gone_with_known_type(replay, node, &is_directory))
		return false;
	*ret_stat = phantom_stat(node_id(node), is_directory);
	return true;
}

static void reply_node(struct replay *replay, fuse_req_t req, struct step_object object, struct fuse_file_info *info)
{
	struct node *node = node_find(replay->options.nodes, object.id);
	struct fuse_entry_param entry = {.ino = object.id};
	if (node == NULL) {
		entry.attr = phantom_stat(object.id, object.is_directory);
	} else if (!node_stat_of(replay, node, &entry.attr)) {
		fuse_reply_err(req, ESTALE);
		node_unpin(replay->options.nodes, node);
		return;
	}
	if (node != NULL)
		node_count_lookup(replay->options.nodes, node);
	int error = info != NULL ? kernel_reply_create(req, &entry, info) : kernel_reply_entry(req, &entry);
	if (error != 0 && node != NULL)
		node_forget(replay->options.nodes, object.id, 1);
	node_unpin(replay->options.nodes, node);
}

static void handle_give(struct fuse_file_info *info)
{
	info->fh = REPLAY_HANDLE;
	info->direct_io = 1;
	info->keep_cache = 0; /* the open drops the pages of the old content, even if mtime and size are unchanged */
	info->noflush = 1;
}

void replay_reply_open(fuse_req_t req, struct fuse_file_info *info)
{
	handle_give(info);
	fuse_reply_open(req, info);
}

/* Names on the helper's way to a directory: answered from the applied state. */
static void lookup_ordinary(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct node *directory = node_find(replay->options.nodes, parent);
	struct node *node = NULL;
	if (directory == NULL || replay->options.child(replay->options.argument, directory, name, &node) != ERR_OK)
		fuse_reply_err(req, ENOENT);
	else
		reply_node(replay, req, (struct step_object){.id = node_id(node)}, NULL);
	node_unpin(replay->options.nodes, node);
	node_unpin(replay->options.nodes, directory);
}

bool replay_lookup(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	struct answer answer = answer_at(replay, parent, name);
	switch (answer.what) {
	case ANSWER_ORDINARY:
		lookup_ordinary(replay, req, parent, name);
		break;
	case ANSWER_NOTHING:
		fuse_reply_err(req, ENOENT);
		break;
	case ANSWER_OBJECT:
		reply_node(replay, req, answer.object, NULL);
		break;
	}
	return true;
}

/* The helper is looking up `name` in .etcfs/. If that is one of the temporary names of route.h, returns the id of the
 * directory that it stands for in the running step. Otherwise returns 0. */
static uint64_t detour_find(struct replay *replay, const char *name)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	const struct step *step = replay->running;
	if (step != NULL && strcmp(name, ROUTE_DETOUR_AT) == 0)
		return step->at.directory_id;
	return step != NULL && strcmp(name, ROUTE_DETOUR_TO) == 0 ? step->to.directory_id : 0;
}

bool replay_lookup_detour(struct replay *replay, fuse_req_t req, const char *name)
{
	uint64_t directory = helper_process_sent(&replay->helper, req) ? detour_find(replay, name) : 0;
	if (directory == 0)
		return false;
	atomic_store(&replay->is_on_detour, true);
	reply_node(replay, req, (struct step_object){.id = directory, .is_directory = true}, NULL);
	return true;
}

/* Only the step that shows a phantom knows it. */
static bool phantom_find(struct replay *replay, fuse_ino_t id, struct stat *ret_stat)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	const struct step *step = replay->running;
	bool found = step != NULL && (step->object.id == id || step->other.id == id);
	if (found)
		*ret_stat = phantom_stat(id, (step->object.id == id ? &step->object : &step->other)->is_directory);
	return found;
}

static void reply_attributes(struct replay *replay, fuse_req_t req, fuse_ino_t id)
{
	struct stat status;
	struct node *node = node_find(replay->options.nodes, id);
	if (node != NULL ? node_stat_of(replay, node, &status) : phantom_find(replay, id, &status))
		kernel_reply_attr(req, &status, 0);
	else
		fuse_reply_err(req, ESTALE);
	node_unpin(replay->options.nodes, node);
}

bool replay_getattr(struct replay *replay, fuse_req_t req, fuse_ino_t node)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	if (node == NODE_ID_ROOT) {
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
		replay->root_seen = true;
	}
	reply_attributes(replay, req, node);
	return true;
}

bool replay_getxattr(struct replay *replay, fuse_req_t req, fuse_ino_t id)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	struct node *node = node_find(replay->options.nodes, id);
	bool is_there = node != NULL && node_look(replay->options.nodes, node, NULL).state != NODE_GONE;
	node_unpin(replay->options.nodes, node);
	if (!is_there)
		fuse_reply_err(req, ENODATA);
	return !is_there;
}

bool replay_setattr(struct replay *replay, fuse_req_t req, fuse_ino_t node)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	object_requested(replay, node);
	reply_attributes(replay, req, node);
	return true;
}

bool replay_make(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	struct step_object object;
	if (step_requested(replay, parent, name, &object))
		reply_node(replay, req, object, NULL);
	else
		fuse_reply_err(req, EEXIST); /* HELPER_REVALIDATE is done when this request comes */
	return true;
}

bool replay_create(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name,
                   struct fuse_file_info *info)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	struct step_object object;
	if (step_requested(replay, parent, name, &object)) {
		handle_give(info);
		reply_node(replay, req, object, info);
	} else {
		fuse_reply_err(req, EIO);
	}
	return true;
}

bool replay_remove(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	struct step_object object;
	fuse_reply_err(req, step_requested(replay, parent, name, &object) ? 0 : EIO);
	return true;
}

bool replay_open(struct replay *replay, fuse_req_t req, fuse_ino_t node, struct fuse_file_info *info)
{
	if (!helper_process_sent(&replay->helper, req))
		return false;
	object_requested(replay, node);
	replay_reply_open(req, info);
	return true;
}

/* The helper reads nothing. But a security module may read a file in the name of the process that opens it. */
bool replay_read(fuse_req_t req, const struct fuse_file_info *info)
{
	if (info == NULL || info->fh != REPLAY_HANDLE)
		return false;
	fuse_reply_err(req, EIO);
	return true;
}

bool replay_write(fuse_req_t req, size_t size, const struct fuse_file_info *info)
{
	if (info == NULL || info->fh != REPLAY_HANDLE)
		return false;
	fuse_reply_write(req, size);
	return true;
}

bool replay_close(fuse_req_t req, const struct fuse_file_info *info)
{
	if (info == NULL || info->fh != REPLAY_HANDLE)
		return false;
	fuse_reply_err(req, 0);
	return true;
}
