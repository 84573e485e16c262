/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/owners_walk.h"

#include "base/check.h"
#include "base/problem.h"
#include "store/object/plan.h"
#include "store/object/top.h"
#include "store/object/xattr.h"

enum {
	OWNERS_PAGE_KEYS = 256,
	/* A step of the walk ends at any of these limits. */
	OWNERS_STEP_KEYS = 200000,
	OWNERS_STEP_CHANGES = 2000,
	OWNERS_STEP_BYTES = 512 << 10,
};

struct walk_step {
	struct owners_walk *walk;
	struct arena page;
	struct map converted; /* The ids of hard-linked files, because one put changes all their names. */
	size_t keys, bytes;
};

static void walk_add(struct owners_walk *walk, const struct kv_txn *part)
{
	struct kv_compare *compares = (struct kv_compare *)walk->txn.compares;
	struct kv_op *ops =
	    arena_more(walk->arena, (struct kv_op *)walk->txn.success, walk->txn.success_count, sizeof *ops);
	check(part->success_count == 1);
	ops[walk->txn.success_count++] = part->success[0];
	for (size_t at = 0; at < part->compare_count; at++) {
		compares = arena_more(walk->arena, compares, walk->txn.compare_count, sizeof *compares);
		compares[walk->txn.compare_count++] = part->compares[at];
	}
	walk->txn.compares = compares;
	walk->txn.success = ops;
}

static enum err walk_visit(struct walk_step *step, struct object *object)
{
	struct owners_walk *walk = step->walk;
	const struct kv_record sharing = {
	    .key = object->key, .is_open = object->has_record ? object->record.is_open : object->directory.is_open};
	struct attr attr;
	if ((object->key.size > 1 && top_is_transient(&sharing)) ||
	    (object->record.is_linked && map_find(&step->converted, object->record.id) != NULL))
		return ERR_OK;
	TRY(object_attr(object, &attr));
	walk->key = object->key;
	struct attr next = owners_translate(&attr, walk->translate, walk->argument, &step->page);
	if (next.uid == attr.uid && next.gid == attr.gid && bytes_equal(next.xattrs, attr.xattrs))
		return ERR_OK;
	if (object->record.is_linked)
		map_set(&step->converted, object->record.id, step);
	if (object->is_directory)
		next.tree_revision = object->directory.changed_revision;
	struct plan plan;
	plan_init(&plan, walk->arena);
	object->key = arena_dup(walk->arena, object->key);
	enum verdict verdict = plan_attr(&plan, object, &next);
	check(verdict == VERDICT_GO);
	const struct kv_txn part = plan_txn(&plan);
	walk_add(walk, &part);
	step->bytes += (part.compare_count + 1) * object->key.size + next.xattrs.size;
	return ERR_OK;
}

/* A directory that etcd clients have made has an owner, but no record. So directories are found by their first keys. */
static enum err walk_record(struct walk_step *step, const struct kv_record *record, struct bytes previous)
{
	struct bytes key = record->key, path = step->walk->path;
	struct object object;
	if (key.size > path.size && key.data[path.size] != '/')
		return ERR_OK;
	for (size_t size = path.size + 1; size <= key.size; size++) {
		if (key.data[size - 1] != '/' || bytes_have_prefix(previous, bytes_of(key.data, size)))
			continue;
		TRY(object_read(step->walk->view, bytes_of(key.data, size), &step->page, &object));
		TRY(walk_visit(step, &object));
	}
	object = (struct object){.key = key, .has_record = true, .record = *record};
	return object_key_is_directory(key) ? ERR_OK : walk_visit(step, &object);
}

static bool walk_is_full(const struct walk_step *step)
{
	return step->keys >= OWNERS_STEP_KEYS || step->bytes >= OWNERS_STEP_BYTES ||
	       step->walk->txn.success_count >= OWNERS_STEP_CHANGES;
}

static enum err walk_page(struct walk_step *step)
{
	struct owners_walk *walk = step->walk;
	struct kv_range_request request = {
	    .range = kv_prefix(walk->path.size != 0 ? walk->path : BYTES_LITERAL("/"), &step->page),
	    .limit = OWNERS_PAGE_KEYS,
	    .keys_only = true,
	    .known_count = INT64_MAX};
	struct kv_response found;
	struct bytes previous = walk->after;
	if (bytes_compare(previous, request.range.start) >= 0)
		request.range.start = object_key_after(previous, &step->page);
	TRY(kv_range(walk->view, &request, &step->page, &found));
	for (size_t at = 0; at < found.record_count && !walk_is_full(step); at++, step->keys++) {
		TRY(walk_record(step, &found.records[at], previous));
		previous = found.records[at].key;
	}
	walk->after = found.record_count != 0 ? arena_dup(walk->arena, previous) : BYTES_NONE;
	return ERR_OK;
}

enum err owners_walk(struct owners_walk *walk)
{
	struct walk_step step = {.walk = walk};
	enum err err;
	do {
		arena_reset(&step.page);
		err = walk_page(&step);
	} while (err == ERR_OK && walk->after.size != 0 && !walk_is_full(&step));
	arena_fini(&step.page);
	map_fini(&step.converted);
	return err;
}

enum err owners_plan_setting(struct owners_walk *walk, const char *ranges, const char *converter)
{
	struct kv_record record = {0};
	struct attr attr = {.mode = ATTR_MODE_PRIVATE};
	enum err err = kv_look(walk->view, OWNERS_KEY, walk->arena, &record);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	if (owners_have_setting(&record) && strcmp(owners_ranges(&record, walk->arena), ranges) == 0 &&
	    strcmp(owners_converter(&record, walk->arena), converter) == 0)
		return ERR_OK;
	TRY(xattr_edit(BYTES_NONE, OWNERS_XATTR, bytes_of_string(ranges), XATTR_SET, walk->arena, &attr.xattrs));
	if (converter[0] != '\0')
		TRY(xattr_edit(attr.xattrs, OWNERS_CONVERTER_XATTR, bytes_of_string(converter), XATTR_SET, walk->arena,
		               &attr.xattrs));
	const struct kv_compare guard = {
	    .target = KV_MOD, .result = KV_EQUAL, .range.start = OWNERS_KEY, .number = record.mod_revision};
	const struct kv_op put = {.kind = KV_PUT,
	                          .put = {.key = OWNERS_KEY, .attr = attr_encode(&attr, walk->arena), .closes = true}};
	walk_add(walk, &(struct kv_txn){.compares = &guard, .compare_count = 1, .success = &put, .success_count = 1});
	return ERR_OK;
}
