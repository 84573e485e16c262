/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/root.h"

#include "store/object/attr.h"
#include "store/object/object.h"
#include "store/object/top.h"

enum { ROOT_PAGE_KEYS = 1024 };

/* A directory on the way to the root of the mount, or this root. */
struct step {
	struct bytes key;
	bool exists;
	struct kv_directory directory;
	struct kv_record marker; /* zeros: none */
	struct attr attr;
};

/* Goes to the next directory; begins with a step of zeros. ERR_NOT_FOUND: this one was the last. */
static enum err step_next(struct kv_view *view, struct bytes prefix, struct arena *arena, struct step *step)
{
	size_t from = step->key.size != 0 ? step->key.size : 1;
	const uint8_t *slash = memchr(prefix.data + from, '/', prefix.size - from);
	if (slash == NULL)
		return ERR_NOT_FOUND;
	*step = (struct step){.key = bytes_of(prefix.data, (size_t)(slash - prefix.data) + 1)};
	enum err err = kv_directory(view, step->key, &step->directory);
	step->exists = err == ERR_OK;
	if (step->directory.marker)
		err = kv_look(view, step->key, arena, &step->marker);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	return attr_of_directory(step->key, &step->directory, &step->marker, &step->attr);
}

static bool step_is_open(const struct step *step)
{
	return step->directory.marker ? step->marker.is_open : step->directory.is_open;
}

/* Clients can delete an open marker. Then the author of the directory is its owner again. */
static bool step_is_first_comers(const struct step *step)
{
	bool is_unset = step->marker.attr.size == 0 || step->marker.is_open;
	return step->exists && is_unset && (step->attr.uid != 0 || step->directory.author.uid != 0);
}

/* ---- the plan ---- */

struct claim {
	struct arena *arena;
	struct kv_compare *compares;
	struct kv_op *ops;
	size_t compare_count, op_count;
};

static void claim_guard(struct claim *claim, struct bytes key, enum kv_target target, int64_t number)
{
	claim->compares = arena_more(claim->arena, claim->compares, claim->compare_count, sizeof *claim->compares);
	claim->compares[claim->compare_count++] =
	    (struct kv_compare){.target = target, .result = KV_EQUAL, .range.start = key, .number = number};
}

static void claim_add(struct claim *claim, struct kv_op op)
{
	claim->ops = arena_more(claim->arena, claim->ops, claim->op_count, sizeof *claim->ops);
	claim->ops[claim->op_count++] = op;
}

static void claim_take(struct claim *claim, const struct step *step)
{
	struct attr attr = step->attr;
	attr.uid = attr.gid = 0;
	attr.tree_revision = step->directory.changed_revision;
	const struct kv_put put = {.key = step->key,
	                           .attr = attr_encode(&attr, claim->arena),
	                           .keep_value = step->directory.marker,
	                           .closes = true};
	claim_add(claim, (struct kv_op){.kind = KV_PUT, .put = put});
}

/* Below KV_CLUSTER_FOLDERS the record became a key, which ranges of clients would meet. The next plan replaces it. */
static enum err claim_record(struct claim *claim, struct kv_view *view, struct bytes key, bool is_shared)
{
	struct kv_record record = {0};
	enum err err = kv_look(view, key, claim->arena, &record);
	if (err == ERR_NOT_FOUND) {
		claim_add(claim, (struct kv_op){.kind = KV_PUT,
		                                .put = {.key = key, .opens = is_shared, .closes = !is_shared}});
	} else if (err == ERR_OK && !record.is_hidden) {
		claim->op_count = 0;
		claim_add(claim, (struct kv_op){.kind = KV_DELETE, .del.range.start = key});
	}
	claim_guard(claim, key, KV_MOD, record.mod_revision);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err root_plan(struct kv_view *view, struct bytes prefix, struct arena *arena, struct kv_txn *ret_txn)
{
	struct claim claim = {.arena = arena};
	struct step step = {0};
	bool is_shared = true;
	enum err err;
	while ((err = step_next(view, prefix, arena, &step)) == ERR_OK) {
		if (top_is_of_kubernetes(step.key)) { /* it is root's, and has stricter rules */
			*ret_txn = (struct kv_txn){0};
			return ERR_OK;
		}
		claim_guard(&claim, step.key, KV_ID, (int64_t)step.directory.id);
		claim_guard(&claim, step.key, KV_MOD, step.marker.mod_revision);
		if (step.exists)
			is_shared = step_is_open(&step);
		if (step_is_first_comers(&step))
			claim_take(&claim, &step);
	}
	if (err == ERR_NOT_FOUND)
		err = claim_record(&claim, view, kv_top_key(prefix, arena), is_shared);
	if (err == ERR_OK)
		*ret_txn = (struct kv_txn){.compares = claim.compares,
		                           .compare_count = claim.compare_count,
		                           .success = claim.ops,
		                           .success_count = claim.op_count};
	return err;
}

/* ---- dangers ---- */

static bool danger_of_step(const struct step *step, bool is_root, struct root_danger *ret_danger)
{
	bool others_move = !is_root && (step->attr.mode & (S_IWGRP | S_IWOTH)) && !(step->attr.mode & S_ISVTX);
	if (step->attr.uid != 0)
		*ret_danger = (struct root_danger){
		    step->key, step->attr.uid, "a user owns this directory, and can replace all files in it",
		    "unless this is intended, chown it to root on a mount that shows it, "
		    "and check its mode and its files"};
	else if (others_move)
		*ret_danger = (struct root_danger){
		    step->key, 0,
		    "other users can write to this directory, so they could replace the root of the mount",
		    "unless this is intended, chmod +t it on a mount that shows it"};
	return step->attr.uid != 0 || others_move;
}

/* Root's own changes do not count: some of these files belong to the users of services. */
static bool danger_of_record(const struct kv_record *record, struct bytes prefix, struct attr *ret_attr)
{
	return top_is_obeyed(bytes_from(record->key, prefix.size - 1)) && record->author.uid != 0 &&
	       attr_of_file(record, ret_attr) == ERR_OK && ret_attr->uid != 0;
}

static enum err danger_find_below(struct kv_view *view, struct bytes prefix, struct arena *arena,
                                  struct root_danger *ret_danger)
{
	AUTO_ARENA struct arena page;
	arena_init(&page);
	struct kv_range_request request = {
	    .range = kv_prefix(prefix, arena), .limit = ROOT_PAGE_KEYS, .keys_only = true, .known_count = INT64_MAX};
	for (struct kv_response found;; arena_reset(&page)) {
		enum err err = kv_range(view, &request, &page, &found);
		if (err != ERR_OK || found.record_count == 0)
			return err == ERR_OK ? ERR_NOT_FOUND : err;
		for (size_t at = 0; at < found.record_count; at++) {
			struct attr attr;
			if (!danger_of_record(&found.records[at], prefix, &attr))
				continue;
			*ret_danger = (struct root_danger){
			    arena_dup(arena, found.records[at].key), attr.uid,
			    "a non-root user wrote this file, and programs running as root trust it",
			    "remove it and its directory, or check both and chown them to root"};
			return ERR_OK;
		}
		request.range.start = object_key_after(found.records[found.record_count - 1].key, arena);
	}
}

enum err root_find_danger(struct kv_view *view, struct bytes prefix, struct arena *arena,
                          struct root_danger *ret_danger)
{
	struct step step = {0};
	enum err err;
	while ((err = step_next(view, prefix, arena, &step)) == ERR_OK) {
		if (top_is_of_kubernetes(step.key))
			return ERR_NOT_FOUND;
		if (danger_of_step(&step, step.key.size == prefix.size, ret_danger))
			return ERR_OK;
	}
	return err == ERR_NOT_FOUND ? danger_find_below(view, prefix, arena, ret_danger) : err;
}
