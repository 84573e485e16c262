/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/places.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/mount_table.h"
#include "client/node/client.h"

enum { PLACES_LIST_BYTES_MAX = 256 << 10 };

/* The node's files and mounts that overlap with the path of the present round. */
static struct setting_list places_found;
static struct arena places_arena;

static void places_add(const char *top, const char *place)
{
	if (place[0] != '/' || (synced_rest(top, place) == NULL && synced_rest(place, top) == NULL))
		return;
	struct setting_list *places = &places_found;
	places->words = arena_more(&places_arena, places->words, places->count, sizeof *places->words);
	places->words[places->count++] = arena_format(&places_arena, "%s", place);
}

/* An etcfs mount may hang, so mounts are found in the mount table, without touching them. */
static void places_add_mounts(const char *top)
{
	AUTO_ARENA struct arena arena = {0};
	struct mount_table mounts = mount_table_own(&arena);
	for (size_t at = 0; at < mounts.count; at++)
		if (strcmp(mounts.all[at].type, MOUNT_TYPE_ETCFS) == 0)
			places_add(top, mounts.all[at].mount_point);
}

/* The daemon lists its files in its data directory: mountd/config/secret_files.h. */
static void places_add_node(const struct synced *synced, const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	char real[PATH_MAX];
	struct bytes list;
	if (realpath(data_directory, real) == NULL ||
	    file_read(arena_format(&arena, "%s/own.files", real), PLACES_LIST_BYTES_MAX, &arena, &list) != ERR_OK)
		return;
	places_add(synced->path, real);
	char *rest = arena_dup_string(&arena, list);
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *kind = strsep(&line, " ");
		if (line != NULL && (strcmp(kind, "node") == 0 || synced_is_outside_etc(synced)))
			places_add(synced->path, line);
	}
}

enum err places_find(const struct invocation *invocation, const struct synced *synced, struct problem *ret_problem)
{
	const char *top = synced->path;
	arena_fini(&places_arena);
	places_found = (struct setting_list){0};
	places_add_mounts(top);
	places_add_node(synced, client_data_directory(invocation, &places_arena));
	for (size_t at = 0; at < places_found.count; at++)
		if (synced_rest(places_found.words[at], top) != NULL)
			return problem_set(ret_problem,
			                   "it cannot be synced, because %s belongs to this machine's etcfsd",
			                   places_found.words[at]);
	return ERR_OK;
}

bool places_have(const char *path)
{
	for (size_t at = 0; at < places_found.count; at++)
		if (strcmp(places_found.words[at], path) == 0)
			return true;
	return false;
}
