/* SPDX-License-Identifier: Apache-2.0 */
/* The node's part of etcfs sync: it lists keys with all that tells who could have made them, and takes the reports. */
#include "api/control/followers.h"
#include "api/control/rows.h"
#include "api/control/scope.h"
#include "api/control/trees.h"
#include "api/rpc/rpc.h"
#include "base/proto.h"
#include "store/subtree/tree.h"

struct sync_page {
	struct rpc_call *call;
	struct kv_view *view;
	Etcfs__Control__SyncListResponse *response;
	struct bytes before; /* the key before the next one */
};

static enum err sync_add(struct sync_page *page, const struct kv_record *record, const struct attr *attr)
{
	struct arena *arena = &page->call->arena;
	Etcfs__Control__SyncListResponse *response = page->response;
	Etcfs__Control__SyncEntry *entry = arena_take(arena, sizeof *entry);
	/* A client with a certificate may write a file that has no attributes: store/object/law.h. */
	*entry =
	    (Etcfs__Control__SyncEntry){.base = PROTO_BASE(etcfs__control__sync_entry),
	                                .key = proto_data(record->key),
	                                .mode = attr->mode,
	                                .uid = attr->uid,
	                                .gid = attr->gid,
	                                .revision = record->mod_revision,
	                                .shared = record->is_open || (record->attr.size == 0 && !S_ISDIR(attr->mode))};
	response->entries = arena_more(arena, response->entries, response->n_entries, sizeof(void *));
	response->entries[response->n_entries++] = entry;
	return tree_shape_xattrs(page->call, page->view, attr->xattrs, &entry->n_xattrs, &entry->xattrs);
}

/* `marker` is NULL if the directory has none. One that has ended since the revision counts as shared. */
static enum err sync_add_directory(struct sync_page *page, struct bytes key, const struct kv_record *marker)
{
	struct kv_directory directory = {.is_open = true};
	struct attr attr;
	enum err err = kv_directory(page->view, key, &directory);
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = attr_of_directory(key, &directory, marker, &attr);
	const struct kv_record bare = {.key = key, .is_open = directory.is_open};
	return err == ERR_OK ? sync_add(page, marker != NULL ? marker : &bare, &attr) : err;
}

static enum err sync_add_record(struct sync_page *page, const struct kv_record *record)
{
	struct attr attr;
	if (record->key.data[record->key.size - 1] == '/')
		return sync_add_directory(page, record->key, record);
	enum err err = tree_attr(record, &attr);
	return err == ERR_OK ? sync_add(page, record, &attr) : err;
}

/* Nothing, if neither a record nor a directory has the key. */
static enum err sync_add_if_there(struct sync_page *page, struct bytes key)
{
	struct kv_record record;
	struct kv_directory directory;
	enum err err = kv_look_at(page->view, key, page->response->revision, &page->call->arena, &record);
	if (err == ERR_OK)
		return sync_add_record(page, &record);
	if (err == ERR_NOT_FOUND && key.data[key.size - 1] == '/')
		err = kv_directory(page->view, key, &directory);
	if (err == ERR_OK)
		return sync_add_directory(page, key, NULL);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* The directories above the path, and files that have their names. */
static enum err sync_add_way(struct sync_page *page, struct bytes path)
{
	enum err err = ERR_OK;
	for (size_t at = 0; at < path.size && err == ERR_OK; at++) {
		if (path.data[at] == '/' && at != 0)
			err = sync_add_if_there(page, bytes_of(path.data, at));
		if (path.data[at] == '/' && err == ERR_OK)
			err = sync_add_if_there(page, bytes_of(path.data, at + 1));
	}
	return err;
}

/* Directories without a marker come before their first key. */
static enum err sync_add_below(struct sync_page *page, struct bytes path, const struct kv_record *record)
{
	enum err err = ERR_OK;
	for (size_t size = path.size + 1; size < record->key.size && err == ERR_OK; size++) {
		struct bytes above = bytes_of(record->key.data, size);
		if (above.data[size - 1] == '/' && !bytes_have_prefix(page->before, above))
			err = sync_add_directory(page, above, NULL);
	}
	page->before = record->key;
	return err == ERR_OK ? sync_add_record(page, record) : err;
}

enum err control_sync_list(struct rpc_call *call, struct kv_view *view, void *answer)
{
	const Etcfs__Control__SyncListRequest *request = (const Etcfs__Control__SyncListRequest *)call->request;
	struct sync_page page = {.call = call, .view = view, .response = answer, .before = proto_bytes(request->after)};
	const struct tree_range range = {.path = scope_trim(proto_bytes(request->path)),
	                                 .after = page.before,
	                                 .revision = request->revision > 0 ? request->revision : kv_view_revision(view),
	                                 .max = CONTROL_PAGE_MAX};
	struct tree_records found = {0};
	if (kv_cluster_version(replica_kv(call->service->replica)) < KV_CLUSTER_USERS)
		return rpc_explain(call, ERR_UNSUPPORTED,
		                   "until all members are upgraded, clients can change every file: see etcfs status");
	page.response->revision = range.revision;
	page.response->file_bytes_max = call->service->value_bytes_max;
	enum err err = tree_check_path(call, request->path);
	if (err == ERR_OK)
		err = control_check_size(call, request->after.len);
	if (err == ERR_OK) /* the machine would take the missing files for removed ones */
		err = control_check_profile(call, view, range.path);
	if (err == ERR_OK)
		err = tree_read(view, &range, &call->arena, &found);
	if (err == ERR_OK && range.after.size == 0)
		err = sync_add_way(&page, range.path);
	for (size_t at = 0; at < found.count && err == ERR_OK; at++)
		err = sync_add_below(&page, range.path, &found.records[at]);
	page.response->more = found.count == range.max;
	return err;
}

/* ---- reports ---- */

/* An older etcfs sync serve does not say which keys it follows, so it counts for all. */
void control_sync_report(struct rpc_call *call)
{
	const Etcfs__Control__SyncReportRequest *request = (const Etcfs__Control__SyncReportRequest *)call->request;
	Etcfs__Control__Followed all = {.base = PROTO_BASE(etcfs__control__followed),
	                                .state = ETCFS__CONTROL__FOLLOWED_STATE__waiting,
	                                .held = request->held};
	const Etcfs__Control__Follower old = {.base = PROTO_BASE(etcfs__control__follower),
	                                      .name = (char *)CONTROL_SYNC_NAME,
	                                      .n_paths = 1,
	                                      .paths = (Etcfs__Control__Followed *[]){&all},
	                                      .is_old = true};
	enum err err = followers_report(call->service->followers, request->follower != NULL ? request->follower : &old);
	if (err == ERR_OK)
		rpc_reply(call, rpc_answer_bare(call));
	else
		rpc_fail(call, err);
}
