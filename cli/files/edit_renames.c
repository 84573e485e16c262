/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/files/edit_renames.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/metadata.h"
#include "base/proto.h"
#include "cli/change/plan.h"
#include "client/terminal/table.h"

static bool entry_has_xattr(const Etcfs__Control__TreeEntry *entry, const char *name)
{
	const Etcfs__Control__ApplyFile file = {.xattrs = entry->xattrs, .n_xattrs = entry->n_xattrs};
	return plan_find_xattr(&file, bytes_of_string(name)).size != 0;
}

/* The bits that let the group and others read a file, or enter a directory. */
static uint32_t mode_readers(uint32_t mode)
{
	return mode & (S_ISDIR(mode) ? S_IXGRP | S_IXOTH : S_IRGRP | S_IROTH);
}

/* Whether its mode alone does not say who can read it. */
static bool entry_is_selective(const Etcfs__Control__TreeEntry *entry)
{
	uint32_t readers = mode_readers(entry->mode);
	bool singles_out_group = ((readers & S_IRWXG) != 0) != ((readers & S_IRWXO) != 0);
	return readers != 0 && (singles_out_group || entry_has_xattr(entry, METADATA_ACL_ACCESS));
}

/* Whether a new file with the old one's mode has the same readers. `parent` is NULL if it is new, or has no attributes.
 */
static bool entry_is_reproduced(const Etcfs__Control__TreeEntry *old, const Etcfs__Control__TreeEntry *parent)
{
	return parent != NULL && !entry_has_xattr(old, METADATA_ACL_ACCESS) &&
	       !entry_has_xattr(parent, METADATA_ACL_DEFAULT) &&
	       old->gid == ((parent->mode & S_ISGID) != 0 ? parent->gid : getegid());
}

/* Editors replace a file when they save it, so neither its inode nor its content shows what it was called before. */
static void edit_close_successors(const struct tree_listing *listing, const Etcfs__Control__TreeEntry *old,
                                  Etcfs__Control__ApplyRequest *request, struct arena *arena)
{
	for (size_t at = 1; at < request->n_files; at++) {
		Etcfs__Control__ApplyFile *file = request->files[at];
		if ((file->mode & S_IFMT) != (old->mode & S_IFMT) ||
		    mode_readers(file->mode) != mode_readers(old->mode))
			continue;
		AUTO_ARENA struct arena scratch = {0};
		struct bytes key = bytes_of_string(arena_format(&scratch, "%s/%s",
		                                                arena_dup_string(&scratch, proto_bytes(request->path)),
		                                                arena_dup_string(&scratch, proto_bytes(file->name))));
		struct bytes parent = scope_trim(key);
		while (parent.data[parent.size - 1] != '/')
			parent.size--;
		size_t next = 0; /* A directory may exist only through its keys. */
		while (S_ISDIR(file->mode) && next < listing->count &&
		       !bytes_have_prefix(proto_bytes(listing->entries[next]->key), key))
			next++;
		bool exists = S_ISDIR(file->mode) ? next < listing->count : tree_find(listing, key) != NULL;
		if (exists || entry_is_reproduced(old, tree_find(listing, parent)))
			continue;
		file->mode &= ~(uint32_t)(S_IRWXG | S_IRWXO);
		command_warn(
		    "%s is saved with mode %03o, because it may be the renamed %s, whose group and ACL it does "
		    "not get; to keep those, rename files on the mount or with 'etcfs together'",
		    table_escape(key, 0, arena), file->mode & ALLPERMS, table_escape(proto_bytes(old->key), 0, arena));
	}
}

void edit_close_renamed(const struct tree_listing *listing, Etcfs__Control__ApplyRequest *request, struct arena *arena)
{
	const struct change_files files = {request->files, request->n_files};
	for (size_t at = 0; at < listing->count; at++) {
		const Etcfs__Control__TreeEntry *old = listing->entries[at];
		if (entry_is_selective(old) &&
		    plan_find_file(files, plan_name_of(proto_bytes(request->path), proto_bytes(old->key))) == NULL)
			edit_close_successors(listing, old, request, arena);
	}
}
