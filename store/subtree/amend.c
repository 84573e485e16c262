/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plan for some changes below a directory, which somebody has made on a copy of an older revision. The transaction
 * removes names first, then writes files, and links last. Nothing in the request is trusted: it may be any user's.
 */
#include <limits.h>
#include <string.h>

#include "base/map.h"
#include "base/problem.h"
#include "store/subtree/permit.h"

struct amend {
	struct tree_plan *plan;
	const struct tree_amend *asked;
	struct permit permit;
	struct bytes *wanted;    /* the keys */
	struct tree_records now; /* at and below the path */
	struct bytes *present;   /* their keys */
	struct map moved;        /* the ids of the objects that a user has moved so far */
};

static enum err amend_fail(struct amend *amend, enum err err, struct bytes key, const char *what)
{
	return tree_fail(amend->plan, err, "%.*s %s", (int)key.size, (const char *)key.data, what);
}

static enum err amend_go_on(const struct amend *amend)
{
	const struct tree_plan *plan = amend->plan;
	return plan->give_up != NULL && plan->give_up(plan->argument) ? ERR_CANCELED : ERR_OK;
}

/* All records at and below the path. */
static enum err amend_list(struct amend *amend, int64_t revision, struct tree_records *ret_records)
{
	enum err err = tree_plan_read(amend->plan, revision, ret_records);
	if (err == ERR_OK && ret_records->count > TREE_KEYS_MAX)
		return tree_fail(amend->plan, ERR_LIMIT, "the directory has more than %d files; choose a smaller one",
		                 TREE_KEYS_MAX);
	return err;
}

/* ---- the request ---- */

static bool amend_wants(const struct amend *amend, struct bytes key)
{
	return tree_has_key(amend->wanted, amend->asked->count, key);
}

static bool amend_swaps(const struct amend *amend, struct bytes key)
{
	return tree_has_key(amend->asked->swapped, amend->asked->swapped_count, key);
}

/* NULL: the key is not wanted. */
static const struct tree_want *amend_find(const struct amend *amend, struct bytes key)
{
	size_t at = tree_lower_bound(amend->wanted, amend->asked->count, key);
	return amend_wants(amend, key) ? &amend->asked->wants[at] : NULL;
}

/* The key itself, or a directory above it. */
static bool amend_removes(const struct amend *amend, struct bytes key)
{
	for (; key.size != 0; key = tree_parent(key))
		if (tree_has_key(amend->asked->removed, amend->asked->removed_count, key))
			return true;
	return false;
}

static bool amend_exists(const struct amend *amend, struct bytes key)
{
	size_t at = tree_lower_bound(amend->present, amend->now.count, key);
	if (at == amend->now.count)
		return bytes_equal(key, BYTES_LITERAL("/"));
	return tree_is_directory(key) ? bytes_have_prefix(amend->present[at], key)
	                              : bytes_equal(amend->present[at], key);
}

static bool amend_stays(const struct amend *amend, struct bytes key)
{
	return amend_exists(amend, key) && !amend_removes(amend, key);
}

static bool amend_is_inside(const struct amend *amend, struct bytes key)
{
	return key.size > amend->plan->path.size + 1 && key.size <= LIMIT_KEY_BYTES;
}

static bool amend_has_fitting_value(const struct tree_want *want)
{
	struct bytes value = want->value;
	if (S_ISLNK(want->mode) && want->link_to.size == 0)
		return value.size != 0 && value.size < PATH_MAX && memchr(value.data, 0, value.size) == NULL;
	return S_ISREG(want->mode) || value.size == 0;
}

static enum err amend_check_request(struct amend *amend)
{
	const struct tree_amend *asked = amend->asked;
	if (asked->base_revision <= 0)
		return tree_fail(amend->plan, ERR_INVALID, "the revision of the copy is missing");
	for (size_t at = 0; at < asked->removed_count; at++) {
		struct bytes key = asked->removed[at];
		if (!amend_is_inside(amend, key) || (at > 0 && bytes_compare(asked->removed[at - 1], key) >= 0) ||
		    amend_removes(amend, tree_parent(key)))
			return amend_fail(amend, ERR_INVALID, key, "cannot be removed at this place of the list");
	}
	for (size_t at = 0; at < asked->swapped_count; at++) {
		struct bytes key = asked->swapped[at];
		if (!amend_is_inside(amend, key) || !tree_is_directory(key) || amend_removes(amend, key) ||
		    (at > 0 && bytes_compare(asked->swapped[at - 1], key) >= 0))
			return amend_fail(amend, ERR_INVALID, key, "cannot be swapped at this place of the list");
	}
	for (size_t at = 0; at < asked->count; at++) {
		const struct tree_want *want = &asked->wants[at];
		bool is_top = want->key.size == amend->plan->path.size + 1;
		bool links = want->link_to.size != 0;
		if ((!is_top && !amend_is_inside(amend, want->key)) || amend_removes(amend, want->key) ||
		    (want->mode & ~(uint32_t)(S_IFMT | 07777)) != 0 || !amend_has_fitting_value(want) ||
		    (links && (S_ISDIR(want->mode) || !amend_is_inside(amend, want->link_to))))
			return amend_fail(amend, ERR_INVALID, want->key, "cannot be written like this");
	}
	return ERR_OK;
}

/* ---- changes since the base revision ---- */

static bool amend_is_watched(const struct amend *amend, struct bytes key)
{
	struct bytes watched = amend->asked->watched;
	return bytes_have_prefix(key, watched) && (key.size == watched.size || key.data[watched.size] == '/');
}

/* A key with a lease appears and expires all the time. It counts only if the request changes it, too. For a name that
 * the user may not know, only its directory counts: else a conflict would confirm a guess. */
static enum err amend_notice(struct amend *amend, const struct kv_record *record, const char *how)
{
	const struct tree_amend *asked = amend->asked;
	struct bytes key = permit_visible(&amend->permit, record->key, asked->base_revision);
	bool is_hidden = key.size != record->key.size;
	bool is_touched = amend_wants(amend, key) || amend_removes(amend, key) ||
	                  (is_hidden && (tree_has_prefix(amend->wanted, asked->count, key) ||
	                                 tree_has_prefix(asked->removed, asked->removed_count, key)));
	if (!is_touched && (record->lease != 0 || !amend_is_watched(amend, key)))
		return amend_go_on(amend);
	return tree_fail(amend->plan, ERR_CONFLICT, "someone else has %s %.*s in the meantime",
	                 is_hidden ? "changed" : how, (int)key.size, (const char *)key.data);
}

/* The user cannot have copied a directory that was out of reach, and must not learn what it had then. */
static enum err amend_check_way(struct amend *amend)
{
	const struct tree_plan *plan = amend->plan;
	struct tree_sight then = {.view = plan->view,
	                          .revision = amend->asked->base_revision,
	                          .user = amend->asked->user,
	                          .path = plan->path};
	struct bytes closed;
	enum err err = tree_find_hiding(&then, plan->path, &closed);
	return err == ERR_OK && closed.size != 0
	           ? amend_fail(amend, ERR_CONFLICT, closed, "was not accessible when the command started")
	           : err;
}

static enum err amend_check_base(struct amend *amend)
{
	const struct tree_records *now = &amend->now;
	struct tree_records then = {0};
	struct bytes top = tree_with(amend->plan->path, '/', amend->plan->arena);
	if (!amend_exists(amend, top))
		return amend_fail(amend, ERR_CONFLICT, top, "no longer exists");
	if (amend->asked->base_revision == kv_view_revision(amend->plan->view))
		return ERR_OK;
	enum err err = amend_list(amend, amend->asked->base_revision, &then);
	if (err == ERR_COMPACTED)
		return tree_fail(amend->plan, err,
		                 "cannot check for conflicting changes, because the history was compacted while the "
		                 "command was running");
	if (err == ERR_OK)
		err = amend_check_way(amend);
	for (size_t old = 0, new = 0; err == ERR_OK && (old < then.count || new < now->count);) {
		int order = old == then.count   ? 1
		            : new == now->count ? -1
		                                : bytes_compare(then.records[old].key, now->records[new].key);
		if (order < 0)
			err = amend_notice(amend, &then.records[old], "removed");
		else if (order > 0)
			err = amend_notice(amend, &now->records[new], "added");
		else if (now->records[new].mod_revision != then.records[old].mod_revision)
			err = amend_notice(amend, &now->records[new], "changed");
		old += order <= 0;
		new += order >= 0;
	}
	return err;
}

/* A check may have read any watched file, so none may be saved between this plan and its transaction either. That
 * cannot be required beside keys with a lease. */
static void amend_guard_watched(struct amend *amend)
{
	for (size_t at = 0; at < amend->now.count; at++)
		if (amend->now.records[at].lease != 0 && amend_is_watched(amend, amend->present[at]))
			return;
	struct tree_plan *plan = amend->plan;
	struct bytes watched = amend->asked->watched.size > plan->path.size ? amend->asked->watched : plan->path;
	tree_plan_guard_range(plan, kv_prefix(tree_with(watched, '/', plan->arena), plan->arena));
}

/* ---- removals ---- */

/* A directory without a marker would end with its last file. */
static enum err amend_keep_parent(struct amend *amend, size_t first)
{
	const struct tree_amend *asked = amend->asked;
	struct bytes parent = tree_parent(asked->removed[first]);
	struct kv_directory directory;
	if (parent.size <= 1)
		return ERR_OK;
	for (size_t at = first; at > 0 && bytes_have_prefix(asked->removed[at - 1], parent); at--)
		if (tree_parent(asked->removed[at - 1]).size == parent.size)
			return ERR_OK; /* it was kept for that name */
	enum err err = kv_directory(amend->plan->view, parent, &directory);
	if (err != ERR_OK || directory.marker || amend_wants(amend, parent) || amend_swaps(amend, parent))
		return err;
	int64_t left = directory.children;
	for (size_t at = first; at < asked->removed_count && bytes_have_prefix(asked->removed[at], parent); at++)
		left -= tree_parent(asked->removed[at]).size == parent.size;
	if (left <= 0)
		tree_plan_mark(amend->plan, parent, directory.id);
	return ERR_OK;
}

static enum err amend_remove(struct amend *amend, size_t place)
{
	struct bytes key = amend->asked->removed[place];
	size_t at = tree_lower_bound(amend->present, amend->now.count, key);
	enum err err = permit_reach(&amend->permit, key);
	if (err == ERR_OK && !amend_exists(amend, key))
		return amend_fail(amend, ERR_CONFLICT, key, "no longer exists");
	if (err == ERR_OK)
		err = permit_remove(&amend->permit, key);
	if (err == ERR_OK)
		err = amend_keep_parent(amend, place);
	if (err == ERR_OK && !tree_is_directory(key)) {
		tree_plan_delete(amend->plan, &amend->now.records[at]);
		return tree_plan_check(amend->plan);
	}
	for (; err == ERR_OK && at < amend->now.count && bytes_have_prefix(amend->present[at], key); at++) {
		err = amend_go_on(amend);
		if (err == ERR_OK)
			err = permit_remove_below(&amend->permit, key, amend->present[at]);
	}
	if (err == ERR_OK)
		tree_plan_delete_directory(amend->plan, key);
	return err == ERR_OK ? tree_plan_check(amend->plan) : err;
}

/* ---- files ---- */

/* A new name needs its directory, and must not hide a file or a directory of the same name. */
static enum err amend_check_new(struct amend *amend, struct bytes key, struct arena *scratch)
{
	struct bytes parent = tree_parent(key);
	struct bytes twin = tree_is_directory(key) ? bytes_of(key.data, key.size - 1) : tree_with(key, '/', scratch);
	if (parent.size <= amend->plan->path.size)
		return amend_fail(amend, ERR_CONFLICT, key, "no longer exists");
	if (!amend_wants(amend, parent) && !amend_exists(amend, parent))
		return amend_fail(amend, ERR_CONFLICT, parent, "no longer exists");
	if (amend_stays(amend, twin) || amend_wants(amend, twin))
		return amend_fail(amend, ERR_CONFLICT, twin, "is in the way");
	return permit_add(&amend->permit, key);
}

/* May the key get another object? */
static enum err amend_check_name(struct amend *amend, struct bytes key, struct arena *scratch)
{
	return amend_exists(amend, key) ? permit_remove(&amend->permit, key) : amend_check_new(amend, key, scratch);
}

/* *ret_now is NULL if the key has no record. */
static enum err amend_get(struct amend *amend, struct bytes key, struct arena *scratch, struct kv_record **ret_now)
{
	struct kv_record *now = arena_take(scratch, sizeof *now);
	enum err err = kv_get(amend->plan->view, key, scratch, now);
	*ret_now = err == ERR_OK ? now : NULL;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* For the kernel, an object never changes its type, and a symbolic link never its target. */
static bool amend_can_change(const struct kv_record *now, const struct tree_want *want)
{
	struct attr attr;
	return now != NULL && tree_attr(now, &attr) == ERR_OK && (attr.mode & S_IFMT) == (want->mode & S_IFMT) &&
	       (S_ISREG(attr.mode) || bytes_equal(now->value, want->value));
}

/* Does the request take the key from its file? */
static bool amend_ends(const struct amend *amend, struct bytes key)
{
	const struct tree_want *next = tree_is_directory(key) ? NULL : amend_find(amend, key);
	return amend_removes(amend, key) || (next != NULL && !next->is_in_place && next->link_to.size == 0);
}

/* A file can move only once: a user cannot multiply the files of others. */
static enum err amend_permit_new(struct amend *amend, const struct tree_want *want, struct attr *attr)
{
	struct bytes from = want->moved_from;
	struct kv_directory directory = {0};
	if (from.size == 0 || amend->asked->user == NULL)
		return permit_make(&amend->permit, want->key, attr);
	enum err err = permit_reach(&amend->permit, from);
	if (err != ERR_OK)
		return err;
	if (!amend_is_inside(amend, from) || !amend_exists(amend, from) || !amend_ends(amend, from) ||
	    (tree_is_directory(from) && kv_directory(amend->plan->view, from, &directory) != ERR_OK))
		return amend_fail(amend, ERR_INVALID, from, "is not moved away");
	uint64_t id = tree_is_directory(from)
	                  ? directory.id
	                  : amend->now.records[tree_lower_bound(amend->present, amend->now.count, from)].id;
	if (map_find(&amend->moved, id) != NULL)
		return amend_fail(amend, ERR_INVALID, from, "is moved twice");
	map_set(&amend->moved, id, amend);
	return permit_move(&amend->permit, want, attr);
}

static enum err amend_write(struct amend *amend, const struct tree_want *want, struct arena *scratch)
{
	struct tree_plan *plan = amend->plan;
	struct kv_record *now, wanted = {.key = want->key, .value = want->value};
	struct attr attr = *want->attr;
	bool is_directory = tree_is_directory(want->key);
	attr.mode = want->mode;
	attr.ctime_ns = plan->now_ns;
	attr.tree_revision = is_directory ? kv_view_revision(plan->view) + 1 : 0; /* the times outlast this revision */
	enum err err = amend_get(amend, want->key, scratch, &now);
	bool is_same = is_directory ? amend_exists(amend, want->key) : want->is_in_place && amend_can_change(now, want);
	if (err == ERR_OK)
		err = is_same ? permit_change(&amend->permit, want->key, &attr)
		              : amend_check_name(amend, want->key, scratch);
	if (err == ERR_OK && !is_same)
		err = amend_permit_new(amend, want, &attr);
	if (err != ERR_OK)
		return err;
	if (is_directory && now != NULL) /* a client of etcd can have given it one */
		wanted.value = now->value;
	wanted.attr = attr_encode(&attr, scratch);
	if (is_same && amend_swaps(amend, want->key))
		return tree_plan_write(plan, now, &wanted, TREE_OBJECT_SWAPPED);
	return tree_plan_write(plan, now, &wanted, is_same ? TREE_OBJECT_SAME : TREE_OBJECT_NEW);
}

static enum err amend_link(struct amend *amend, const struct tree_want *want, struct arena *scratch)
{
	struct bytes from = want->link_to;
	const struct tree_want *origin = amend_find(amend, from);
	bool is_new = origin != NULL && !origin->is_in_place;
	struct kv_record *now = NULL;
	enum err err = is_new ? ERR_OK : permit_reach(&amend->permit, from);
	if (err == ERR_OK && (tree_is_directory(from) || (origin != NULL && origin->link_to.size != 0) ||
	                      (!is_new && !amend_stays(amend, from))))
		return amend_fail(amend, ERR_CONFLICT, from, "cannot be the target of a hard link");
	if (err == ERR_OK && !is_new)
		err = permit_link(&amend->permit, from);
	else if (err == ERR_OK)
		err = permit_link_new(&amend->permit, origin);
	if (err == ERR_OK)
		err = amend_check_name(amend, want->key, scratch);
	if (err == ERR_OK)
		err = amend_get(amend, want->key, scratch, &now);
	return err == ERR_OK ? tree_plan_link(amend->plan, now, want->key, from, is_new) : err;
}

enum amend_round { AMEND_WRITES, AMEND_LINKS };

static enum err amend_wanted(struct amend *amend, enum amend_round round)
{
	AUTO_ARENA struct arena scratch;
	arena_init(&scratch);
	amend->permit.scratch = &scratch;
	enum err err = ERR_OK;
	for (size_t at = 0; at < amend->asked->count && err == ERR_OK; at++) {
		const struct tree_want *want = &amend->asked->wants[at];
		if ((want->link_to.size != 0) != (round == AMEND_LINKS))
			continue;
		arena_reset(&scratch);
		err = amend_go_on(amend);
		if (err == ERR_OK)
			err = permit_reach(&amend->permit, want->key);
		if (err == ERR_OK)
			err = round == AMEND_LINKS ? amend_link(amend, want, &scratch)
			                           : amend_write(amend, want, &scratch);
	}
	amend->permit.scratch = NULL;
	return err;
}

/* Records that a directory was swapped. If the request also changes its attributes, amend_write() has done that. */
static enum err amend_swap(struct amend *amend, struct bytes key)
{
	AUTO_ARENA struct arena scratch = {0};
	struct kv_directory directory;
	struct kv_record *now;
	struct attr attr;
	TRY(amend_go_on(amend));
	TRY(permit_reach(&amend->permit, key));
	if (!amend_exists(amend, key))
		return amend_fail(amend, ERR_CONFLICT, key, "no longer exists");
	TRY(permit_remove(&amend->permit, key));
	if (amend_wants(amend, key))
		return ERR_OK;
	TRY(amend_get(amend, key, &scratch, &now));
	TRY(kv_directory(amend->plan->view, key, &directory));
	TRY(attr_of_directory(key, &directory, now, &attr));
	const struct kv_record wanted = {
	    .key = key, .value = now != NULL ? now->value : BYTES_NONE, .attr = attr_encode(&attr, &scratch)};
	return tree_plan_write(amend->plan, now, &wanted, TREE_OBJECT_SWAPPED);
}

/* ---- the whole plan ---- */

static enum err amend_read(struct amend *amend)
{
	struct tree_plan *plan = amend->plan;
	enum err err = amend_list(amend, kv_view_revision(plan->view), &amend->now);
	amend->present = arena_zero(plan->arena, amend->now.count + 1, sizeof *amend->present);
	for (size_t at = 0; at < amend->now.count; at++)
		amend->present[at] = amend->now.records[at].key;
	return err;
}

enum err tree_amend(struct tree_plan *plan, const struct tree_amend *asked)
{
	struct amend amend = {.plan = plan, .asked = asked, .permit = {.plan = plan, .user = asked->user}};
	amend.wanted = arena_zero(plan->arena, asked->count + 1, sizeof *amend.wanted);
	for (size_t at = 0; at < asked->count; at++)
		amend.wanted[at] = asked->wants[at].key;
	plan->keeps_times = true;
	enum err err = amend_check_request(&amend);
	if (err != ERR_OK || asked->count + asked->removed_count == 0)
		return err;
	err = permit_reach(&amend.permit, tree_with(tree_with(plan->path, '/', plan->arena), '-', plan->arena));
	if (err == ERR_OK)
		err = amend_read(&amend);
	if (err == ERR_OK)
		err = amend_check_base(&amend);
	if (err == ERR_OK && asked->user == NULL) /* A user could learn when hidden files change. */
		amend_guard_watched(&amend);
	for (size_t at = 0; at < asked->removed_count && err == ERR_OK; at++)
		err = amend_remove(&amend, at);
	if (err == ERR_OK)
		err = amend_wanted(&amend, AMEND_WRITES);
	if (err == ERR_OK)
		err = amend_wanted(&amend, AMEND_LINKS);
	for (size_t at = 0; at < asked->swapped_count && err == ERR_OK; at++)
		err = amend_swap(&amend, asked->swapped[at]);
	map_fini(&amend.moved);
	return err == ERR_OK ? tree_plan_check(plan) : err;
}
