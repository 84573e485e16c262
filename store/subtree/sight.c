/* SPDX-License-Identifier: Apache-2.0 */
/* Hides from a reader what the mount hides. */
#include "store/object/access.h"
#include "store/object/xattr.h"
#include "store/subtree/match.h"

/* A certificate can open a directory that clients made: see store/object/law.h. */
static enum err sight_passes(const struct tree_sight *sight, struct bytes directory, bool *ret_passes)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	unsigned want = directory.size > sight->path.size ? ACCESS_LIST : ACCESS_SEARCH;
	struct kv_record marker = {0};
	struct attr attr;
	enum err err = kv_look_at(sight->view, directory, sight->revision, &arena, &marker);
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = attr_of_directory(directory, &(struct kv_directory){0}, &marker, &attr);
	*ret_passes = err == ERR_OK && access_owns_or_may(&attr, want, sight->user);
	if (err == ERR_OK && !*ret_passes && sight->user->is_certified && !attr_is_set(marker.attr))
		*ret_passes = kv_may_list(sight->view, sight->user, directory, tree_with(directory, '\0', &arena));
	return err;
}

enum err tree_find_hiding(struct tree_sight *sight, struct bytes key, struct bytes *ret_directory)
{
	*ret_directory = BYTES_NONE;
	for (size_t size = 1; size <= key.size && sight->user != NULL; size++) {
		struct bytes directory = bytes_of(key.data, size);
		bool passes = false;
		if (!tree_is_directory(directory) || bytes_have_prefix(sight->passed, directory))
			continue;
		enum err err = sight_passes(sight, directory, &passes);
		if (err != ERR_OK || !passes) {
			*ret_directory = directory;
			return err;
		}
		sight->passed = directory;
	}
	return ERR_OK;
}

bool tree_xattr_is_secret(struct bytes name)
{
	return xattr_is_trusted(name);
}
