/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/exposed/rules.h"

#include "base/crc32c.h"
#include "store/object/object.h"
#include "store/object/sync_attr.h"
#include "store/object/top.h"

/* A key can be thousands of directories deep. Deeper directories are assumed to protect nothing, so that a user cannot
 * make a check slow. */
enum { RULES_DEPTH_MAX = 16 };

/* The start of an object in Kubernetes' protobuf encoding. */
#define KUBERNETES_MAGIC BYTES_LITERAL("k8s\0")

void rules_clear_cache(struct rules *rules)
{
	map_fini(&rules->cache);
	map_init(&rules->cache);
	arena_fini(&rules->cache_arena);
}

void rules_fini(struct rules *rules)
{
	rules_clear_cache(rules);
	arena_fini(&rules->profile_arena);
	arena_fini(&rules->arena);
}

/* ---- observers ---- */

void rules_load_profiles(struct rules *rules, struct kv_view *view)
{
	arena_fini(&rules->profile_arena);
	if (profile_list(view, &rules->profile_arena, &rules->profiles, &rules->profile_count) != ERR_OK)
		rules->profile_count = 0;
}

/* Observers do not know the roles, so the members check on their behalf. */
static bool rules_is_observed(const struct rules *rules, struct bytes key)
{
	for (size_t at = 0; at < rules->profile_count; at++)
		if (profile_includes(&rules->profiles[at], key))
			return true;
	return false;
}

/* ---- roles ---- */

static bool range_covers(struct kv_range range, struct bytes directory)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes end = kv_prefix(directory, &arena).end;
	return kv_range_has(range, directory) && (bytes_equal(range.end, end) || kv_range_has(range, end));
}

/* A role for all keys, such as that of a backup job, does not make every world-readable file a secret. */
static void rules_add_role(struct rules *rules, const struct kv_role *role)
{
	struct bytes root = bytes_of_string(arena_format(&rules->arena, "%s/", rules->options->root_key));
	for (size_t at = 0; at < role->grant_count; at++) {
		const struct kv_range range = {role->grants[at].start, role->grants[at].end};
		if (range_covers(range, root))
			continue;
		rules->granted = arena_more(&rules->arena, rules->granted, rules->granted_count, sizeof range);
		rules->granted[rules->granted_count++] = range;
	}
}

static bool rules_update_roles(struct rules *rules, struct kv_view *view)
{
	struct kv_users users;
	struct kv_name_list names = {0};
	struct kv_role role;
	/* While authentication is disabled, roles have no effect. */
	if (kv_users(view, NULL, &users) != ERR_OK || (users.are_enabled == rules->users.are_enabled &&
	                                               (!users.are_enabled || users.revision == rules->users.revision)))
		return false;
	arena_fini(&rules->arena);
	rules->users = users;
	rules->granted = NULL;
	rules->granted_count = 0;
	if (users.are_enabled && kv_role_names(view, &rules->arena, &names) == ERR_OK)
		for (size_t at = 0; at < names.count; at++)
			if (kv_role(view, names.names[at], &rules->arena, &role) == ERR_OK)
				rules_add_role(rules, &role);
	return true;
}

bool rules_update(struct rules *rules, struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record record;
	bool had_kubernetes = rules->has_kubernetes;
	bool has_new_roles = rules_update_roles(rules, view);
	rules->has_kubernetes = kv_look(view, TOP_COMPACTION_KEY, &arena, &record) == ERR_OK;
	return has_new_roles || rules->has_kubernetes != had_kubernetes;
}

/* Returns the highest directory of the key that a grant covers, or else the key itself. Empty: no grant has the key. */
static struct bytes rules_find_grant(const struct rules *rules, struct bytes key)
{
	for (const struct kv_range *range = rules->granted;
	     range != NULL && range < rules->granted + rules->granted_count; range++) {
		if (!kv_range_has(*range, key))
			continue;
		for (size_t size = 1, depth = 0; size < key.size && depth < RULES_DEPTH_MAX; size++) {
			if (key.data[size - 1] == '/' && range_covers(*range, bytes_of(key.data, size)))
				return bytes_of(key.data, size);
			depth += key.data[size - 1] == '/';
		}
		return key;
	}
	return BYTES_NONE;
}

/* ---- the directories above a key ---- */

static bool key_is_within(struct bytes key, const char *path)
{
	const struct bytes prefix = bytes_of_string(path);
	return bytes_have_prefix(key, prefix) && (key.size == prefix.size || key.data[prefix.size] == '/');
}

static bool rules_shows(const struct rules *rules, struct bytes key)
{
	const struct exposed_options *options = rules->options;
	return options->mount_point != NULL && key.size > strlen(options->root_key) &&
	       key_is_within(key, options->root_key);
}

static bool rules_allows(const struct rules *rules, struct bytes key)
{
	for (const char *const *path = rules->options->allowed; *path != NULL; path++)
		if (key_is_within(key, *path))
			return true;
	return false;
}

struct ancestors {
	struct bytes parent; /* the lowest one */
	bool admit_users;    /* every local user can reach the key on the mount */
	bool admit_clients;  /* every etcd client can reach it, while authentication is disabled */
	/* One of them belongs to a user only because that user's client created it. The user can replace every
	 * file below it. */
	bool is_claimed;
	bool is_root_writable; /* the mount's root lets other users run mkdir */
	struct bytes shared;   /* the highest one that is shared or claimed; may be empty */
	struct bytes implicit; /* the highest one that a client created; may be empty */
};

/* A user can end the sharing of a claimed directory with chmod, but still owns it. Only root's chown or chmod shows
 * that the administrator agrees. */
static bool directory_was_closed_by_creator(const struct object *directory, const struct attr *attr)
{
	return directory->has_record && directory->record.author.uid != 0 &&
	       directory->directory.author.uid == attr->uid;
}

/* `depth` is 0 for the root of the mount. */
static void ancestors_add(struct ancestors *ancestors, const struct object *directory, size_t depth)
{
	struct attr attr;
	if (object_attr(directory, &attr) != ERR_OK)
		return;
	bool is_shared = depth != 0 && !top_is_of_kubernetes(directory->key) &&
	                 (directory->has_record ? directory->record.is_open : directory->directory.is_open);
	bool was_shared =
	    depth == 1 && !ancestors->is_root_writable && directory_was_closed_by_creator(directory, &attr);
	bool is_claimed = attr.uid != 0 && ancestors->admit_clients && (is_shared || was_shared);
	if (depth == 0)
		ancestors->is_root_writable = attr.uid != 0 || (attr.mode & (S_IWGRP | S_IWOTH)) != 0;
	if (ancestors->shared.size == 0 && (is_shared || is_claimed))
		ancestors->shared = directory->key;
	if (ancestors->implicit.size == 0 && depth != 0 &&
	    (is_shared || is_claimed || directory->record.attr.size == 0))
		ancestors->implicit = directory->key;
	ancestors->is_claimed |= is_claimed;
	ancestors->admit_users &= (attr.mode & S_IXOTH) != 0;
	ancestors->admit_clients &= is_shared || (attr.mode & S_IXOTH) != 0;
}

static size_t rules_root_size(const struct rules *rules, struct bytes key)
{
	return rules_shows(rules, key) ? strlen(rules->options->root_key) : 0;
}

static struct ancestors ancestors_read(const struct rules *rules, struct kv_view *view, struct bytes parent)
{
	AUTO_ARENA struct arena arena = {0};
	struct ancestors ancestors = {.parent = parent, .admit_users = true, .admit_clients = true};
	struct object directory;
	for (size_t at = rules_root_size(rules, parent), depth = 0; at < parent.size && depth < RULES_DEPTH_MAX; at++)
		if (parent.data[at] == '/' &&
		    object_read(view, bytes_of(parent.data, at + 1), &arena, &directory) == ERR_OK)
			ancestors_add(&ancestors, &directory, depth++);
	return ancestors;
}

/* The result points into the key. */
static struct ancestors ancestors_get(struct rules *rules, struct kv_view *view, struct bytes key)
{
	struct bytes parent = key;
	while (parent.size != 0 && !object_key_is_directory(parent))
		parent.size--;
	uint64_t hash = (uint64_t)crc32c(0, parent) + 1;
	struct ancestors *cached = map_find(&rules->cache, hash);
	if (cached == NULL || !bytes_equal(cached->parent, parent)) {
		cached = arena_take(&rules->cache_arena, sizeof *cached);
		*cached = ancestors_read(rules, view, arena_dup(&rules->cache_arena, parent));
		map_set(&rules->cache, hash, cached);
	}
	struct ancestors ancestors = *cached;
	ancestors.parent.data = ancestors.shared.data = ancestors.implicit.data = key.data;
	return ancestors;
}

/* ---- keys ---- */

bool rules_is_roots_save(const struct kv_record *record)
{
	return record->author.is_known && record->author.uid == 0 && record->attr.size != 0 && !record->attr_is_older &&
	       !object_key_is_directory(record->key);
}

static bool value_is_of_kubernetes(struct bytes value)
{
	return value.data != NULL && bytes_have_prefix(value, KUBERNETES_MAGIC);
}

bool rules_may_expose(const struct kv_record *record)
{
	return rules_is_roots_save(record) || value_is_of_kubernetes(record->value);
}

struct bytes rules_check_saved(struct rules *rules, struct kv_view *view, const struct kv_record *record)
{
	struct attr attr;
	bool serves_anyone = rules->options->serves_users && !rules->users.are_enabled;
	if ((!serves_anyone && !rules_shows(rules, record->key)) || rules_allows(rules, record->key) ||
	    attr_of_file(record, &attr) != ERR_OK)
		return BYTES_NONE;
	const struct ancestors ancestors = ancestors_get(rules, view, record->key);
	bool is_shared =
	    record->is_open && !top_is_obeyed(bytes_from(record->key, rules_root_size(rules, record->key)));
	/* Like a directory, a shared file belongs to the user who put it, and that user's chmod does not protect it. */
	bool is_claimed = attr.uid != 0 && (is_shared || record->author.uid != 0);
	if (!ancestors.is_claimed && !(ancestors.admit_clients && (is_claimed || (is_shared && serves_anyone))))
		return BYTES_NONE;
	return ancestors.shared.size != 0 ? ancestors.shared : record->key;
}

/* Large values are not read, because every Kubernetes cluster also has small objects. Any local user could put a fake
 * object, so a local user's objects count only once an API server has written its compaction key. */
static bool record_is_of_kubernetes(const struct rules *rules, struct kv_view *view, const struct kv_record *record)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record found;
	if (!rules->has_kubernetes && record->author.uid != 0 && record->author.uid != CALLER_NOBODY)
		return false;
	if (record->value.data != NULL)
		return value_is_of_kubernetes(record->value);
	return kv_look(view, record->key, &arena, &found) == ERR_OK && value_is_of_kubernetes(found.value);
}

static void rules_check_readers(struct rules *rules, struct kv_view *view, const struct kv_record *record,
                                struct exposure *exposure)
{
	struct attr attr;
	struct bytes owner;
	/* A synced file has the same mode in /etc, so the mount reveals nothing more. */
	if (attr_of_file(record, &attr) != ERR_OK || !S_ISREG(attr.mode) || (attr.mode & S_IROTH) == 0 ||
	    sync_attr_find_owner(&attr, &owner) || top_is_reserved(record->key))
		return;
	const struct ancestors ancestors = ancestors_get(rules, view, record->key);
	if (!ancestors.admit_users && !ancestors.is_claimed)
		return;
	bool is_from_client = record->attr.size == 0 || record->attr_is_older || record->is_open;
	bool is_of_kubernetes = is_from_client && record_is_of_kubernetes(rules, view, record);
	const struct bytes granted = rules_find_grant(rules, record->key);
	bool needs_role = granted.size != 0 || (is_from_client && rules->users.are_enabled);
	if (!is_of_kubernetes && !needs_role)
		return;
	const struct bytes created = ancestors.implicit.size != 0 ? ancestors.implicit : record->key;
	if (ancestors.admit_users || (is_of_kubernetes && ancestors.is_claimed))
		exposure->targets[is_of_kubernetes ? EXPOSURE_KUBERNETES : EXPOSURE_ROLE] =
		    granted.size != 0 && ancestors.admit_users ? granted : created;
}

struct exposure rules_check(struct rules *rules, struct kv_view *view, const struct kv_record *record)
{
	struct exposure exposure = {0};
	if (rules_is_roots_save(record))
		exposure.targets[EXPOSURE_REWRITABLE] = rules_check_saved(rules, view, record);
	if (!object_key_is_directory(record->key) && !rules_allows(rules, record->key) &&
	    (rules_shows(rules, record->key) || rules_is_observed(rules, record->key)))
		rules_check_readers(rules, view, record, &exposure);
	return exposure;
}
