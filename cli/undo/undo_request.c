/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/undo_request.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "base/map.h"
#include "base/proto.h"
#include "cli/change/plan.h"
#include "cli/history/content.h"
#include "cli/local/local.h"
#include "cli/undo/exposure.h"

struct building {
	const struct revert *revert;
	Etcfs__Control__ImportRequest request;
	struct map written; /* The first revert_file for each id, so that hard links stay linked. */
	size_t bytes;
};

static void keys_add(ProtobufCBinaryData **keys, size_t *count, struct bytes key, struct arena *arena)
{
	*keys = arena_more(arena, *keys, *count, sizeof **keys);
	(*keys)[(*count)++] = proto_data(key);
}

static ProtobufCBinaryData building_name(const struct building *building, struct bytes key)
{
	return proto_data(plan_name_of(building->revert->top, key));
}

static ProtobufCBinaryData building_find_link(struct building *building, struct revert_file *file)
{
	uint64_t id = file->wanted.entry->details->id;
	if (id == 0 || S_ISDIR(file->wanted.entry->mode))
		return proto_data(BYTES_NONE);
	const struct revert_file *first = map_find(&building->written, id);
	if (first == NULL)
		map_set(&building->written, id, file);
	return first != NULL && file_is_same(&first->wanted, &file->wanted) ? building_name(building, first->key)
	                                                                    : proto_data(BYTES_NONE);
}

static enum cli_exit building_add_file(struct building *building, struct revert_file *file)
{
	struct arena *arena = building->revert->arena;
	Etcfs__Control__ImportRequest *request = &building->request;
	const Etcfs__Control__TreeEntry *entry = file->wanted.entry;
	struct bytes content;
	TRY_EXIT(content_read(building->revert->invocation, &file->wanted, arena, &content));
	/* Programs that poll a file often reload it only if its modification time has advanced. */
	bool is_rewritten = file_exists(&file->now) && !file_has_same_content(&file->now, &file->wanted);
	Etcfs__Control__ApplyFile *sent = arena_take(arena, sizeof *sent);
	*sent = (Etcfs__Control__ApplyFile){.base = PROTO_BASE(etcfs__control__apply_file),
	                                    .name = building_name(building, file->key),
	                                    .mode = entry->mode,
	                                    .value = proto_data(content),
	                                    .uid = entry->uid,
	                                    .gid = entry->gid,
	                                    .accessed_ns = clock_wall_ns(),
	                                    .modified_ns = is_rewritten ? clock_wall_ns() : entry->details->modified_ns,
	                                    .device = entry->details->device,
	                                    .xattrs = entry->xattrs,
	                                    .n_xattrs = entry->n_xattrs,
	                                    .link_to = building_find_link(building, file),
	                                    .bare = entry->details->bare,
	                                    .open = entry->details->open};
	request->files = arena_more(arena, request->files, request->n_files, sizeof(void *));
	request->files[request->n_files++] = sent;
	building->bytes += local_size(sent);
	if (building->bytes > CHANGE_BYTES_MAX)
		return command_fail(EXIT_FAILED,
		                    "too much data for one revision (the limit is %d MiB); undo the edit in parts, "
		                    "with --edit and a smaller directory",
		                    LIMIT_VALUE_BYTES >> 20);
	return EXIT_OK;
}

/* The daemon checks the keys that it changes by itself. It cannot know of the other keys that the plan relies on. */
static void building_add_conditions(struct building *building, const struct revert_file *file)
{
	struct arena *arena = building->revert->arena;
	Etcfs__Control__Shown *shown = building->request.shown;
	bool is_removed = file_exists(&file->now) && !file_exists(&file->wanted);
	if (is_removed && file->parent != NULL && !file_exists(&file->parent->wanted))
		return;
	if (S_ISDIR(file->now.entry->mode) && (is_removed || exposure_opens(file)))
		keys_add(&shown->directories, &shown->n_directories, file->key, arena);
	else if (file->is_moved_away || (file->is_required && !revert_changes(file)))
		keys_add(&shown->keys, &shown->n_keys, file->key, arena);
}

enum cli_exit undo_request_build(const struct revert *revert, Etcfs__Control__ImportRequest *ret_request)
{
	struct building building = {.revert = revert,
	                            .request = {.base = PROTO_BASE(etcfs__control__import_request),
	                                        .path = proto_data(revert->top),
	                                        .whole = true,
	                                        .shown = change_unless_changed_since(revert->revision, revert->arena)}};
	enum cli_exit status = EXIT_OK;
	for (size_t at = 0; at < revert->count && status == EXIT_OK; at++) {
		struct revert_file *file = &revert->files[at];
		building_add_conditions(&building, file);
		if (revert_changes(file) && file_exists(&file->wanted))
			status = building_add_file(&building, file);
		else if (revert_changes(file))
			keys_add(&building.request.removed, &building.request.n_removed, file->key, revert->arena);
	}
	map_fini(&building.written);
	*ret_request = building.request;
	return status;
}
