/* SPDX-License-Identifier: Apache-2.0 */
/* Finds objects by their ids. There is no index for this: nothing else would use it, and every put would pay for it. */
#include "store/mvcc/view.h"

#include "base/log.h"
#include "base/map.h"

struct finding {
	struct kv_view *view;
	struct map sought; /* id → struct kv_found */
	size_t left;
	struct arena *arena;
};

static void found_at(struct finding *finding, uint64_t id, struct bytes key)
{
	struct kv_found *found = id != 0 ? map_find(&finding->sought, id) : NULL;
	if (found == NULL || found->key.size != 0)
		return;
	found->key = arena_dup(finding->arena, key);
	finding->left--;
}

static enum err find_at_record(struct finding *finding, const struct walk *walk)
{
	struct kv_record record;
	bool tombstone = false;
	enum err err = row_record_decode(walk_value(walk), &record, &tombstone);
	if (err == ERR_OK && !layout_is_directory(walk_key(walk)))
		found_at(finding, record.id, walk_key(walk));
	return err;
}

static enum err find_at_directory(struct finding *finding, const struct walk *walk)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_directory directory;
	struct bytes prefix;
	enum err err = row_directory_decode(walk_value(walk), &directory);
	if (err == ERR_OK && !layout_tree_split(walk_key(walk), &arena, &prefix))
		err = ERR_CORRUPT;
	if (err == ERR_OK)
		found_at(finding, directory.id, prefix);
	return err;
}

static enum err find_in(struct finding *finding, enum family family)
{
	struct walk walk;
	enum err err = ERR_OK;
	walk_open_once(&walk, finding->view->database, finding->view->snapshot, family, BYTES_NONE);
	for (walk_seek(&walk, BYTES_NONE); err == ERR_OK && finding->left != 0 && walk_at_row(&walk); walk_next(&walk))
		err = family == FAMILY_TREE ? find_at_directory(finding, &walk) : find_at_record(finding, &walk);
	if (err != ERR_OK)
		log_error("row_unreadable",
		          "path=%s remedy=\"empty this node's data directory, and join again with --replace\"",
		          walk.path);
	else if (finding->left != 0)
		err = walk_err(&walk);
	walk_close(&walk);
	return err;
}

static enum err find(struct kv_view *view, enum family family, struct kv_found *found, size_t count,
                     struct arena *arena)
{
	struct finding finding = {.view = view, .left = count, .arena = arena};
	map_init(&finding.sought);
	for (size_t i = 0; i < count; i++) {
		found[i].key = BYTES_NONE;
		map_set(&finding.sought, found[i].id, &found[i]);
	}
	enum err err = find_in(&finding, family);
	map_fini(&finding.sought);
	return err;
}

enum err kv_find_keys(struct kv_view *view, struct kv_found *found, size_t count, struct arena *arena)
{
	return find(view, FAMILY_HEAD, found, count, arena);
}

enum err kv_find_directories(struct kv_view *view, struct kv_found *found, size_t count, struct arena *arena)
{
	return find(view, FAMILY_TREE, found, count, arena);
}
