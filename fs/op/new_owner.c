/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/new_owner.h"

#include "base/process_place.h"
#include "store/object/object.h"

static bool new_owner_is_of_key(struct kv_view *view, struct bytes key, enum idmap_kind kind, uint32_t stored)
{
	AUTO_ARENA struct arena arena = {0};
	struct object object;
	struct attr attr;
	return key.size != 0 && object_read(view, key, &arena, &object) == ERR_OK &&
	       object_attr(&object, &attr) == ERR_OK && (kind == IDMAP_USER ? attr.uid : attr.gid) == stored;
}

static bool new_owner_is_in_use(const struct new_owner *owner, enum idmap_kind kind, uint32_t stored)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes key;
	int64_t revision;
	if (owner->node == NULL || node_key(owner->fs->nodes, owner->node, &arena, &key, &revision) != ERR_OK)
		return false;
	struct kv_view *view = kv_view_open(replica_kv(owner->fs->replica));
	bool is_used = new_owner_is_of_key(view, key, kind, stored) ||
	               new_owner_is_of_key(view, node_parent_key(key), kind, stored);
	kv_view_close(view);
	return is_used;
}

/* A member of an older release would lock a fixed id out. */
uint32_t new_owner_translate(void *argument, enum idmap_kind kind, uint32_t id)
{
	const struct new_owner *owner = argument;
	uint32_t fixed = idmap_fixed(&idmap_of_cluster, kind, id);
	if (!idmap_is_fixed(fixed))
		return fixed;
	bool is_fixed =
	    kv_cluster_version(replica_kv(owner->fs->replica)) >= KV_CLUSTER_FLEET &&
	    (process_has_own_accounts(fuse_req_ctx(owner->req)->pid) || new_owner_is_in_use(owner, kind, fixed));
	return is_fixed ? fixed : idmap_stored(&idmap_of_cluster, kind, id);
}
