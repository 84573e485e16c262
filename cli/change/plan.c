/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/plan.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "api/control/scope.h"
#include "base/proto.h"
#include "cli/common/tree_client.h"
#include "cli/local/local.h"

enum { PLAN_BARE_DIRECTORY_MODE = S_IFDIR | 0755 };

struct bytes plan_name_of(struct bytes path, struct bytes key)
{
	size_t top = scope_trim(path).size;
	return bytes_from(key, key.size <= top + 1 ? top : top + 1);
}

Etcfs__Control__ApplyFile *plan_find_file(struct change_files files, struct bytes name)
{
	const Etcfs__Control__ApplyFile *sought = &(Etcfs__Control__ApplyFile){.name = proto_data(name)};
	for (; files.count != 0 && scope_trim(proto_bytes(files.all[0]->name)).size == 0; files.all++, files.count--)
		if (bytes_equal(proto_bytes(files.all[0]->name), name))
			return files.all[0];
	Etcfs__Control__ApplyFile *const *found =
	    files.count != 0 ? bsearch(&sought, files.all, files.count, sizeof(void *), local_order) : NULL;
	return found != NULL ? *found : NULL;
}

struct bytes plan_find_xattr(const Etcfs__Control__ApplyFile *file, struct bytes name)
{
	for (size_t at = 0; file != NULL && at < file->n_xattrs; at++)
		if (bytes_equal(proto_bytes(file->xattrs[at]->name), name))
			return proto_bytes(file->xattrs[at]->value);
	return BYTES_NONE;
}

static int plan_order_keys(const void *left, const void *right)
{
	return bytes_compare(*(const struct bytes *)left, *(const struct bytes *)right);
}

static Etcfs__Control__ApplyFile *plan_copy(const Etcfs__Control__ApplyFile *file, struct arena *arena)
{
	return memcpy(arena_take(arena, sizeof *file), file, sizeof *file);
}

/* Fetches the present attributes of the files that the change writes. */
static enum cli_exit plan_fetch(const struct plan *plan, struct change_files *ret_files)
{
	const struct change *change = plan->change;
	struct tree_keys keys = {.path = plan->top,
	                         .all = arena_zero(change->arena, change->result.count + 1, sizeof *keys.all)};
	struct tree_listing listing;
	for (size_t at = 0; at < change->result.count; at++) {
		const Etcfs__Control__PlannedChange *one = change->result.changes[at];
		bool is_absent = one->kind == ETCFS__CONTROL__PLANNED_KIND__removed ||
		                 one->kind == ETCFS__CONTROL__PLANNED_KIND__added;
		if (!is_absent && scope_holds(change->path, proto_bytes(one->key)))
			keys.all[keys.count++] = proto_bytes(one->key);
	}
	qsort(keys.all, keys.count, sizeof *keys.all, plan_order_keys);
	TRY_EXIT(tree_list_some(change->invocation, &keys, NULL, change->arena, &listing));
	Etcfs__Control__ApplyFile **files = arena_zero(change->arena, listing.count + 1, sizeof(void *));
	for (size_t at = 0; at < listing.count; at++) {
		const Etcfs__Control__TreeEntry *entry = listing.entries[at];
		files[at] = plan_copy(&(Etcfs__Control__ApplyFile){.base = PROTO_BASE(etcfs__control__apply_file),
		                                                   .name = proto_data(plan_name_of(
		                                                       change->path, proto_bytes(entry->key))),
		                                                   .mode = entry->mode,
		                                                   .uid = entry->uid,
		                                                   .gid = entry->gid,
		                                                   .xattrs = entry->xattrs,
		                                                   .n_xattrs = entry->n_xattrs},
		                      change->arena);
	}
	*ret_files = (struct change_files){files, listing.count};
	return EXIT_OK;
}

/* Returns the file as it will be stored, or NULL if that is unknown. A directory that exists only through its keys has
 * no attributes, so a listing lacks it. */
static Etcfs__Control__ApplyFile *plan_find_wanted(const struct change *change,
                                                   const Etcfs__Control__PlannedChange *one)
{
	const Etcfs__Control__ApplyFile bare = {.base = PROTO_BASE(etcfs__control__apply_file),
	                                        .mode = PLAN_BARE_DIRECTORY_MODE};
	struct bytes name = plan_name_of(change->path, proto_bytes(one->key));
	const Etcfs__Control__ApplyFile *found = plan_find_file(change->files, name), *result = one->result;
	if (found == NULL && result == NULL && scope_trim(name).size == name.size)
		return NULL;
	Etcfs__Control__ApplyFile *wanted = plan_copy(found ?: &bare, change->arena);
	if (result == NULL)
		return wanted;
	wanted->mode = result->mode;
	wanted->uid = result->uid;
	wanted->gid = result->gid;
	wanted->xattrs = result->xattrs;
	wanted->n_xattrs = result->n_xattrs;
	return wanted;
}

enum cli_exit plan_read(const struct change *change, struct plan *ret_plan)
{
	struct arena *arena = change->arena;
	struct change_files present = change->present;
	struct plan plan = {.change = change,
	                    .top = arena_dup_string(arena, scope_trim(change->path)),
	                    .files = arena_zero(arena, change->result.count + 1, sizeof *plan.files)};
	if (present.count == 0)
		TRY_EXIT(plan_fetch(&plan, &present));
	for (size_t at = 0; at < change->result.count; at++) {
		const Etcfs__Control__PlannedChange one = *change->result.changes[at];
		struct bytes key = proto_bytes(one.key);
		change->result.changes[at]->result = NULL;
		if (!scope_holds(change->path, key)) /* It is a missing directory above the path. */
			continue;
		struct planned_file file = {.key = arena_dup_string(arena, scope_trim(key))};
		bool is_removed = one.kind == ETCFS__CONTROL__PLANNED_KIND__removed;
		if (!is_removed) {
			file.now = plan_find_file(present, plan_name_of(change->path, key));
			file.wanted = plan_find_wanted(change, &one);
		}
		if (is_removed || file.wanted != NULL)
			plan.files[plan.count++] = file;
	}
	*ret_plan = plan;
	return EXIT_OK;
}

enum cli_exit plan_load(const struct plan *plan, struct planned_file *file)
{
	const struct change *change = plan->change;
	struct bytes content;
	if (change->past_revision == 0 || file->is_loaded || file->wanted == NULL ||
	    (!S_ISREG(file->wanted->mode) && !S_ISLNK(file->wanted->mode)))
		return EXIT_OK;
	TRY_EXIT(tree_content(change->invocation, proto_data(bytes_of_string(file->key)), change->past_revision,
	                      change->arena, &content));
	file->wanted->value = proto_data(content);
	file->is_loaded = true;
	return EXIT_OK;
}
