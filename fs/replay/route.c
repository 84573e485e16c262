/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/replay/route.h"

#include <string.h>

#include "base/filename.h"

const char *route_path(struct replay *replay, struct node *directory, struct arena *arena)
{
	struct bytes key;
	if (directory == NULL || node_key(replay->options.nodes, directory, arena, &key, NULL) != ERR_OK)
		return NULL;
	char *path = arena_take(arena, HELPER_PATH_BYTES + 1);
	bool is_in_root = bytes_have_prefix(key, bytes_of_string(replay->root));
	size_t size = (size_t)(stpcpy(path, is_in_root ? "" : ".etcfs/" NODE_KEYS_NAME "/") - path);
	for (struct bytes rest = bytes_from(key, is_in_root ? strlen(replay->root) : 0); rest.size != 0;) {
		size_t length = (size_t)((const uint8_t *)memchr(rest.data, '/', rest.size) - rest.data);
		const char *name = filename_of_segment(bytes_of(rest.data, length), FILENAME_OF_DIRECTORY, arena);
		size_t name_size = strlen(name);
		if (size + name_size + 1 > HELPER_PATH_BYTES)
			return NULL;
		memcpy(path + size, name, name_size);
		path[size + name_size] = '/';
		size += name_size + 1;
		rest = bytes_from(rest, length + 1);
	}
	path[size] = 0;
	return path;
}

bool route_is_deleted(struct replay *replay, struct node *directory)
{
	struct stat status;
	return directory != NULL &&
	       (replay->options.attributes(replay->options.argument, directory, &status) != ERR_OK ||
	        status.st_nlink == 0);
}

/* Returns the path that the helper tries if the directory's handle fails, "" for none, or NULL for the detour. A
 * directory has only one dentry, and the detour moves it into .etcfs/, which disturbs programs that are using it. If a
 * handle has failed, there is no dentry to move. A helper that may not use handles cannot know that, so it prefers the
 * real path. */
static const char *route_choose(struct replay *replay, struct node *directory, enum route route, struct arena *arena)
{
	if (node_look(replay->options.nodes, directory, NULL).state == NODE_GONE ||
	    (route != ROUTE_HANDLE && route_is_deleted(replay, directory)))
		return NULL;
	if (route == ROUTE_PATH || replay_lacks_handles(replay))
		return route_path(replay, directory, arena);
	return route == ROUTE_HANDLE ? "" : NULL;
}

struct helper_place route_find(struct replay *replay, const struct step *step, const struct step_place *place,
                               enum route route, struct arena *arena)
{
	const char *path = place->directory != NULL ? route_choose(replay, place->directory, route, arena) : "";
	if (path == NULL)
		path = place->directory == step->at.directory ? ROUTE_DETOUR_DIRECTORY ROUTE_DETOUR_AT
		                                              : ROUTE_DETOUR_DIRECTORY ROUTE_DETOUR_TO;
	return (struct helper_place){
	    .directory = place->directory_id, .path = path, .name = place->name != NULL ? place->name : ""};
}
