/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rpc/grant.h"

#include <inttypes.h>

#include "api/service/service.h"
#include "base/idmap.h"
#include "store/object/top.h"

/* Clients choose the name, and root pastes the command into a shell. */
#define GRANT_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-+@"

/* False also if the caller may not learn that, or if roles have refused it. */
static bool grant_is_free(struct rpc_call *call, struct bytes name)
{
	struct kv_directory found;
	struct kv_record file;
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	const struct bytes directory = bytes_of_string(arena_format(&call->arena, "%.*s/", (int)name.size, name.data));
	bool is_free = !kv_obeys_roles(view, call->caller) && kv_may_read(view, call->caller, name, NULL) &&
	               kv_directory(view, directory, &found) == ERR_NOT_FOUND &&
	               kv_look(view, name, &call->arena, &file) == ERR_NOT_FOUND;
	kv_view_close(view);
	return is_free;
}

static const char *grant_owner(struct rpc_call *call)
{
	if (call->caller->kind == CALLER_STRANGER)
		return "nobody";
	uint32_t uid = idmap_author(call->caller->uid);
	const char *name = idmap_name(&idmap_of_cluster, IDMAP_USER, uid, &call->arena);
	return name != NULL && name[strspn(name, GRANT_PLAIN)] == '\0' ? name
	                                                               : arena_format(&call->arena, "%" PRIu32, uid);
}

const char *grant_advise(struct rpc_call *call, struct bytes key)
{
	const char *mount = call->service->mount_point;
	const struct bytes root =
	    bytes_of_string(arena_format(&call->arena, "%s/", mount != NULL ? call->service->mount_key : ""));
	if (!bytes_have_prefix(key, root) || top_is_in_kubernetes(key))
		return NULL;
	const struct bytes below = bytes_from(key, root.size - 1);
	const char *name = arena_dup_string(&call->arena, bytes_from(below, 1));
	size_t size = strspn(name, GRANT_PLAIN);
	bool is_file = size == below.size - 1, is_in_directory = name[size] == '/' && name[size + 1] != '\0';
	if (!(is_file || is_in_directory) || size == 0 || name[0] == '.' || top_is_obeyed(below) ||
	    top_is_reserved(below) || !grant_is_free(call, bytes_of(key.data, root.size + size)))
		return NULL;
	if (is_file)
		return "only root can create top-level names; give this client a directory, and move the key into it "
		       "(see docs/permissions.md)";
	return arena_format(
	    &call->arena,
	    "only root can create top-level names; to give this client its directory, run as root on %s: "
	    "install -d -o %s -m 700 %s/%.*s",
	    mount != NULL ? "this node" : "a node with a mount", grant_owner(call), mount != NULL ? mount : "/etc.d",
	    (int)size, name);
}
