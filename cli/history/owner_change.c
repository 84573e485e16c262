/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/owner_change.h"

#include <grp.h>
#include <pwd.h>

#include "base/idmap.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/history/file_version.h"
#include "store/object/sync_attr.h"

struct owned_file {
	Etcfs__Control__TreeEntry entry; /* without the attribute that names the owner */
	struct bytes synced_owner;       /* empty if the entry's ids apply */
	bool is_template;
};

static struct owned_file owned_file_of(const Etcfs__Control__TreeEntry *entry, struct arena *arena)
{
	struct owned_file file = {.entry = *entry};
	uint32_t synced_gid = idmap_local(&idmap_of_cluster, IDMAP_GROUP, SYNC_ATTR_GID);
	bool may_be_synced = entry->uid == 0 && (entry->gid == 0 || entry->gid == synced_gid);
	file.entry.xattrs = arena_zero(arena, entry->n_xattrs + 1, sizeof(void *));
	file.entry.n_xattrs = 0;
	for (size_t at = 0; at < entry->n_xattrs; at++) {
		if (may_be_synced && bytes_equal(proto_bytes(entry->xattrs[at]->name), BYTES_LITERAL(SYNC_ATTR_OWNER)))
			file.synced_owner = proto_bytes(entry->xattrs[at]->value);
		else
			file.entry.xattrs[file.entry.n_xattrs++] = entry->xattrs[at];
	}
	file.is_template = bytes_have_prefix(file.synced_owner, BYTES_LITERAL(SYNC_ATTR_TEMPLATE));
	if (file.is_template)
		file.synced_owner = bytes_from(file.synced_owner, strlen(SYNC_ATTR_TEMPLATE));
	return file;
}

static const char *owned_file_owner(const struct owned_file *file, struct arena *arena)
{
	if (file->synced_owner.size != 0)
		return visible_line(file->synced_owner, arena);
	const struct passwd *user = getpwuid(file->entry.uid);
	const struct group *group = getgrgid(file->entry.gid);
	const char *user_name = user != NULL ? user->pw_name : arena_format(arena, "%u", file->entry.uid);
	const char *group_name = group != NULL ? group->gr_name : arena_format(arena, "%u", file->entry.gid);
	return visible_string(arena_format(arena, "%s:%s", user_name, group_name), arena);
}

struct owner_change owner_change_of(const Etcfs__Control__TreeEntry *before, const Etcfs__Control__TreeEntry *after,
                                    struct arena *arena)
{
	const struct owned_file left = owned_file_of(before, arena), right = owned_file_of(after, arena);
	const struct file_version versions[] = {{.entry = &left.entry}, {.entry = &right.entry}};
	struct owner_change change = {.text = ""};
	change.has_other_xattrs =
	    left.is_template != right.is_template || !file_has_same_xattrs(&versions[0], &versions[1]);
	if (before->uid == after->uid && before->gid == after->gid &&
	    bytes_equal(left.synced_owner, right.synced_owner))
		return change;
	const char *from = owned_file_owner(&left, arena), *to = owned_file_owner(&right, arena);
	if (strcmp(from, to) != 0)
		change.text = arena_format(arena, "%s -> %s", from, to);
	return change;
}
