/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/folder.h"

#include "base/filename.h"
#include "base/random.h"
#include "fs/state/state.h"

#define FOLDER_ID (UINT64_C(1) << 60)

enum { FOLDER_PAGE = 128 /* children per read of the store */ };

uint64_t folder_id(uint64_t directory, struct bytes beginning)
{
	struct random hash;
	random_init(&hash, directory);
	for (size_t at = 0; at < beginning.size; at++)
		random_init(&hash, random_next(&hash) ^ beginning.data[at]);
	return FOLDER_ID | random_next(&hash) >> 4;
}

/* ---- nodes ---- */

static struct bytes folder_segment(struct bytes beginning, struct arena *arena)
{
	return object_key_in(beginning, BYTES_NONE, true, arena); /* the beginning with a '/' */
}

struct node *folder_directory(struct fs *fs, struct node *folder, struct arena *arena, struct bytes *ret_beginning)
{
	struct node_look look = node_look(fs->nodes, folder, arena);
	if (look.parent_id == 0)
		return NULL;
	*ret_beginning = bytes_of(look.segment.data, look.segment.size - 1);
	return node_find(fs->nodes, look.parent_id);
}

void folder_resolve(struct fs *fs, fuse_ino_t *parent, const char **name, struct arena *arena)
{
	struct node *folder = folder_is(*parent) ? node_find(fs->nodes, *parent) : NULL;
	struct bytes beginning;
	struct node *directory = folder ? folder_directory(fs, folder, arena, &beginning) : NULL;
	if (directory) {
		*name = arena_format(arena, "%s%s", filename_of_beginning(beginning, arena), *name);
		*parent = node_id(directory);
	}
	node_unpin(fs->nodes, directory);
	node_unpin(fs->nodes, folder);
}

struct node *folder_make(struct fs *fs, const struct folder_place *place)
{
	AUTO_ARENA struct arena arena = {0};
	return node_bind_anyway(fs->nodes, &(struct node_place){
	                                       .parent = place->directory,
	                                       .segment = folder_segment(place->beginning, &arena),
	                                       .is_directory = true,
	                                       .record_id = folder_id(node_id(place->directory), place->beginning),
	                                   });
}

/* ---- contents ---- */

static bool child_is_in(struct kv_view *view, struct bytes directory_key, const struct kv_child *child,
                        const char *folder, struct arena *arena)
{
	struct kv_directory beside;
	struct bytes key = object_key_in(directory_key, child->name, true, arena);
	bool shadowed = !child->is_directory && kv_directory(view, key, &beside) == ERR_OK;
	enum filename_role role = child->is_directory ? FILENAME_OF_DIRECTORY
	                          : shadowed          ? FILENAME_OF_SHADOWED_FILE
	                                              : FILENAME_OF_FILE;
	return strncmp(filename_of_segment(child->name, role, arena), folder, strlen(folder)) == 0;
}

bool folder_holds(struct kv_view *view, struct bytes directory_key, struct bytes beginning, struct bytes until)
{
	AUTO_ARENA struct arena arena = {0};
	const char *folder = filename_of_beginning(beginning, &arena);
	struct kv_list_request request = {
	    .prefix = directory_key, .after_name = beginning, .after_is_directory = true, .max = FOLDER_PAGE};
	for (;;) {
		struct kv_child *children;
		size_t count;
		if (kv_list(view, &request, &arena, &children, &count) != ERR_OK)
			return false;
		for (size_t at = 0; at < count; at++) {
			struct bytes name = children[at].name;
			if (!bytes_have_prefix(name, beginning) || (until.size != 0 && bytes_compare(name, until) > 0))
				return false;
			if (child_is_in(view, directory_key, &children[at], folder, &arena))
				return true;
		}
		if (count < FOLDER_PAGE)
			return false;
		request.after_name = children[count - 1].name;
		request.after_is_directory = children[count - 1].is_directory;
	}
}

enum verdict folder_find(struct fs *fs, struct kv_view *view, const struct folder_place *place, struct arena *arena,
                         struct node **ret_node)
{
	struct object directory;
	enum verdict verdict = fs_object(fs, view, place->directory, arena, &directory);
	if (verdict != VERDICT_GO)
		return verdict;
	struct node *node = node_find_child(fs->nodes, place->directory, folder_segment(place->beginning, arena), true);
	if (!node && !folder_holds(view, directory.key, place->beginning, BYTES_NONE))
		return VERDICT_ABSENT;
	*ret_node = node ? node : folder_make(fs, place);
	return VERDICT_GO;
}

enum verdict folder_remove(struct fs *fs, struct kv_view *view, const struct folder_place *place, struct arena *arena)
{
	struct node *node;
	struct object directory;
	enum verdict verdict = folder_find(fs, view, place, arena, &node);
	if (verdict != VERDICT_GO)
		return verdict;
	verdict = fs_object(fs, view, place->directory, arena, &directory);
	if (verdict == VERDICT_GO && folder_holds(view, directory.key, place->beginning, BYTES_NONE))
		verdict = VERDICT_NOT_EMPTY;
	if (verdict == VERDICT_GO)
		node_mark_gone(fs->nodes, node);
	node_unpin(fs->nodes, node);
	return verdict == VERDICT_GO ? VERDICT_DONE : verdict;
}
