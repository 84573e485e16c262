/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/former.h"

#include "api/control/scope.h"
#include "base/metadata.h"
#include "base/proto.h"
#include "cli/change/plan.h"
#include "cli/common/tree_client.h"
#include "client/terminal/table.h"
#include "store/object/attr.h"

bool former_has_planned(const struct change *change)
{
	for (size_t at = 0; at < change->result.count; at++)
		if (change->result.changes[at]->kind != ETCFS__CONTROL__PLANNED_KIND__removed)
			return change->result.changes[at]->result == NULL;
	return false;
}

static bool former_has_acl(const Etcfs__Control__TreeEntry *entry, const char *name)
{
	const Etcfs__Control__ApplyFile file = {.xattrs = entry->xattrs, .n_xattrs = entry->n_xattrs};
	return plan_find_xattr(&file, bytes_of_string(name)).size != 0;
}

static enum cli_exit former_refuse(const Etcfs__Control__TreeEntry *entry, struct arena *arena)
{
	return command_fail(
	    EXIT_FAILED,
	    "nothing was changed, because etcfsd 0.8.0 would ignore the ACL of %s; upgrade the node, or "
	    "use 'etcfs together'",
	    table_escape(proto_bytes(entry->key), 0, arena));
}

/* Looks for a default ACL on the nearest directory with attributes above a new file. `below` lists the path. */
static enum cli_exit former_check_new(const struct change *change, const struct tree_listing *below, struct bytes key)
{
	for (key.size--; key.size != 0; key.size--) {
		struct tree_listing listing = *below;
		if (key.data[key.size - 1] != '/')
			continue;
		if (key.size <= scope_trim(change->path).size) {
			const struct tree_keys above = {arena_dup_string(change->arena, key), &key, 1};
			TRY_EXIT(tree_list_some(change->invocation, &above, NULL, change->arena, &listing));
		}
		const Etcfs__Control__TreeEntry *parent = tree_find(&listing, key);
		if (parent != NULL)
			return former_has_acl(parent, METADATA_ACL_DEFAULT) ? former_refuse(parent, change->arena)
			                                                    : EXIT_OK;
	}
	return EXIT_OK;
}

enum cli_exit former_limit_modes(const struct change *change, Etcfs__Control__ApplyRequest *request)
{
	struct tree_listing present;
	TRY_EXIT(tree_list(change->invocation, arena_dup_string(change->arena, change->path), NULL, change->arena,
	                   &present));
	for (size_t at = 0; at < change->result.count; at++) {
		const Etcfs__Control__PlannedChange *one = change->result.changes[at];
		struct bytes key = proto_bytes(one->key);
		if (one->kind == ETCFS__CONTROL__PLANNED_KIND__removed || !scope_holds(change->path, key))
			continue;
		Etcfs__Control__ApplyFile *file = plan_find_file(change->files, plan_name_of(change->path, key));
		const Etcfs__Control__TreeEntry *now = tree_find(&present, key);
		if (file == NULL)
			continue;
		bool exists = now != NULL && (now->mode & S_IFMT) == (file->mode & S_IFMT);
		file->mode = attr_mode_of_copy(exists ? &(struct attr){.mode = now->mode} : NULL, file->mode);
		if (!exists)
			TRY_EXIT(former_check_new(change, &present, key));
		else if (file->mode != now->mode && former_has_acl(now, METADATA_ACL_ACCESS))
			return former_refuse(now, change->arena);
	}
	/* The modes of the other files are right only as long as nobody has changed those since the plan. */
	if (request->shown == NULL)
		request->shown = change_unless_changed_since(change->planned_at, change->arena);
	return EXIT_OK;
}

void former_predict(const struct change *change, const Etcfs__Control__ApplyFile *now,
                    Etcfs__Control__ApplyFile *wanted)
{
	bool keeps_all = wanted->bare && change->keeps_unknown;
	if (now != NULL && keeps_all)
		wanted->mode = now->mode;
	if (now != NULL && (keeps_all || change->keeps_owners)) {
		wanted->uid = now->uid;
		wanted->gid = now->gid;
		wanted->xattrs = now->xattrs;
		wanted->n_xattrs = now->n_xattrs;
	}
}
