/* SPDX-License-Identifier: Apache-2.0 */
#include "store/subtree/publish.h"

#include "base/cursor.h"
#include "base/problem.h"
#include "store/object/sync_attr.h"
#include "store/object/xattr.h"
#include "store/subtree/match.h"
#include "store/subtree/synced_key.h"

struct publish {
	struct tree_plan *plan;
	const struct tree_publish *asked;
	int64_t revision;        /* of the view */
	struct bytes *wanted;    /* the keys */
	struct bytes *recorders; /* for each emptied path, the directory that records the removal */
	size_t recorder_count;
	struct arena *scratch; /* for one key */
};

static bool publish_wants(const struct publish *publish, struct bytes key)
{
	return tree_has_key(publish->wanted, publish->asked->count, key);
}

static bool publish_removes(const struct publish *publish, struct bytes key)
{
	return tree_has_key(publish->asked->removed, publish->asked->removed_count, key);
}

/* The first removal that this directory records. recorder_count: there is none. */
static size_t publish_find_recorder(const struct publish *publish, struct bytes key)
{
	size_t at = 0;
	while (at < publish->recorder_count && !bytes_equal(publish->recorders[at], key))
		at++;
	return at;
}

static enum err publish_look(struct publish *publish, struct bytes key, struct synced_key *ret_key)
{
	return synced_key_at(publish->plan->view, key, publish->revision, publish->scratch, ret_key);
}

/* ---- conflicts ---- */

static enum err publish_conflict(struct publish *publish, struct bytes key)
{
	return tree_fail(publish->plan, ERR_CONFLICT, "someone else has changed %.*s in the meantime", (int)key.size,
	                 (const char *)key.data);
}

static struct bytes publish_owner(const struct synced_key *key)
{
	struct bytes owner;
	return xattr_find(key->attr.xattrs, BYTES_LITERAL(SYNC_ATTR_OWNER), &owner) == ERR_OK ? owner : BYTES_NONE;
}

/* Of a directory, only what is synced counts: an earlier part of the same change may have written its marker. */
static enum err publish_check_key(struct publish *publish, const struct synced_key *now, int64_t revision)
{
	struct bytes key = now->record.key;
	struct synced_key then;
	TRY(synced_key_at(publish->plan->view, key, revision, publish->scratch, &then));
	bool is_same = tree_is_directory(key)
	                   ? now->attr.mode == then.attr.mode && bytes_equal(publish_owner(now), publish_owner(&then))
	                   : now->record.mod_revision == then.record.mod_revision;
	return is_same ? ERR_OK : publish_conflict(publish, key);
}

/* Fails if a trusted key that the path has at one revision is different at the other. */
static enum err publish_check_tree(struct publish *publish, struct bytes path, int64_t revision, int64_t other)
{
	AUTO_ARENA struct arena arena = {0};
	struct tree_records found;
	struct tree_plan reading = *publish->plan;
	reading.path = path;
	reading.arena = &arena;
	if (revision == other)
		return ERR_OK;
	TRY(tree_plan_read(&reading, revision, &found));
	if (found.count > TREE_KEYS_MAX)
		return tree_fail(publish->plan, ERR_LIMIT, "the directory in the cluster has more than %d files",
		                 TREE_KEYS_MAX);
	for (size_t at = 0; at < found.count; at++) {
		struct synced_key key;
		bool is_unchanged = found.records[at].mod_revision <= other && other < revision;
		TRY(synced_key_of(reading.view, &found.records[at], &key));
		if (!is_unchanged && synced_key_is_trusted(&key))
			TRY(publish_check_key(publish, &key, other));
	}
	return ERR_OK;
}

/* The guard catches a concurrent plan on another node, which this view does not show. */
static enum err publish_watch(struct publish *publish, struct bytes top)
{
	struct tree_plan *plan = publish->plan;
	TRY(publish_check_tree(publish, plan->path, publish->revision, publish->asked->watched_revision));
	TRY(publish_check_tree(publish, plan->path, publish->asked->watched_revision, publish->revision));
	tree_plan_compare(plan, (struct kv_compare){.target = KV_MOD,
	                                            .result = KV_LESS,
	                                            .range = kv_prefix(top, plan->arena),
	                                            .number = publish->revision + 1});
	return ERR_OK;
}

static enum err publish_check_new(struct publish *publish, struct bytes key)
{
	struct bytes parent = tree_parent(key), twin = synced_key_twin(key, publish->scratch);
	struct synced_key other;
	TRY(publish_look(publish, twin, &other));
	if (synced_key_is_trusted(&other) && !publish_removes(publish, twin))
		return publish_conflict(publish, twin);
	if (parent.size <= publish->plan->path.size || publish_wants(publish, parent))
		return ERR_OK;
	TRY(publish_look(publish, parent, &other));
	return other.attr.mode != 0 ? ERR_OK : publish_conflict(publish, parent);
}

/* ---- writes ---- */

/* Machines that are off still need the removals that a directory has recorded earlier. */
static enum err publish_add_removals(struct publish *publish, const struct synced_key *now, struct attr *attr)
{
	struct arena *scratch = publish->scratch;
	for (struct cursor cursor = cursor_over(now->attr.xattrs); !cursor.bad && cursor.rest.size != 0;) {
		struct bytes name = cursor_sized(&cursor), value = cursor_sized(&cursor);
		if (bytes_have_prefix(name, BYTES_LITERAL(SYNC_ATTR_REMOVAL)))
			TRY(xattr_edit(attr->xattrs, name, value, XATTR_SET, scratch, &attr->xattrs));
	}
	for (size_t at = 0; at < publish->recorder_count; at++)
		if (bytes_equal(now->record.key, publish->recorders[at]))
			TRY(xattr_edit(attr->xattrs,
			               bytes_of_string(sync_attr_removal(publish->asked->emptied[at], scratch)),
			               publish->asked->removal, XATTR_SET, scratch, &attr->xattrs));
	return ERR_OK;
}

/* A file that is the path itself changes in place, since it may be bind-mounted, unless a user may have it open. */
static enum tree_object publish_object(const struct publish *publish, const struct synced_key *now)
{
	if (tree_is_directory(now->record.key))
		return TREE_OBJECT_SAME;
	bool is_path = now->record.key.size == publish->plan->path.size;
	return is_path && synced_key_is_trusted(now) ? TREE_OBJECT_FITTING : TREE_OBJECT_NEW;
}

static enum err publish_put(struct publish *publish, struct synced_key *now, struct attr attr, struct bytes value)
{
	struct kv_record *record = now->record.mod_revision != 0 ? &now->record : NULL;
	if (record != NULL)
		TRY(kv_content(publish->plan->view, publish->scratch, record));
	attr.ctime_ns = publish->plan->now_ns;
	if (tree_is_directory(now->record.key)) {
		attr.tree_revision = publish->revision + 1;
		value = now->record.value; /* a client of etcd may have given it one */
		TRY(publish_add_removals(publish, now, &attr));
	}
	const struct kv_record wanted = {
	    .key = now->record.key, .value = value, .attr = attr_encode(&attr, publish->scratch)};
	return tree_plan_write(publish->plan, record, &wanted, publish_object(publish, now));
}

static enum err publish_write(struct publish *publish, const struct tree_want *want)
{
	struct synced_key now;
	struct attr attr = *want->attr;
	attr.mode = want->mode;
	arena_reset(publish->scratch);
	TRY(publish_look(publish, want->key, &now));
	TRY(publish_check_key(publish, &now, publish->asked->base_revision));
	if (now.attr.mode == 0)
		TRY(publish_check_new(publish, want->key));
	return publish_put(publish, &now, attr, want->value);
}

static enum err publish_make_above(struct publish *publish)
{
	const struct tree_plan *plan = publish->plan;
	const struct attr attr = {.mode = ATTR_MODE_DIRECTORY, .atime_ns = plan->now_ns, .mtime_ns = plan->now_ns};
	for (size_t size = 2; size < plan->path.size; size++) {
		struct bytes key = bytes_of(plan->path.data, size);
		struct synced_key now;
		if (!tree_is_directory(key))
			continue;
		TRY(publish_look(publish, key, &now));
		if (now.attr.mode != 0)
			continue;
		TRY(publish_check_new(publish, key));
		TRY(publish_put(publish, &now, attr, BYTES_NONE));
	}
	return ERR_OK;
}

/* ---- removals ---- */

/* A directory without a marker would disappear with its last file. */
static enum err publish_keep_parent(struct publish *publish, size_t place)
{
	const struct bytes *removed = publish->asked->removed;
	struct bytes parent = tree_parent(removed[place]);
	struct kv_directory directory;
	if (parent.size <= 1 || publish_wants(publish, parent) ||
	    publish_find_recorder(publish, parent) < publish->recorder_count)
		return ERR_OK;
	while (place-- > 0 && bytes_have_prefix(removed[place], parent))
		if (tree_parent(removed[place]).size == parent.size)
			return ERR_OK; /* it was kept for that name */
	TRY(kv_directory(publish->plan->view, parent, &directory));
	if (!directory.marker)
		tree_plan_mark(publish->plan, parent, directory.id);
	return ERR_OK;
}

static enum err publish_remove(struct publish *publish, size_t place)
{
	struct bytes key = publish->asked->removed[place];
	int64_t base_revision = publish->asked->base_revision;
	struct synced_key now;
	arena_reset(publish->scratch);
	TRY(publish_look(publish, key, &now));
	if (now.attr.mode == 0)
		return publish_conflict(publish, key);
	TRY(publish_check_key(publish, &now, base_revision));
	TRY(publish_keep_parent(publish, place));
	if (tree_is_directory(key)) {
		TRY(publish_check_tree(publish, bytes_of(key.data, key.size - 1), publish->revision, base_revision));
		tree_plan_delete_directory(publish->plan, key);
	} else {
		tree_plan_delete(publish->plan,
		                 &(struct kv_record){.key = key, .mod_revision = now.record.mod_revision});
	}
	return tree_plan_check(publish->plan);
}

static enum err publish_record_removals(struct publish *publish)
{
	struct arena *arena = publish->plan->arena;
	publish->recorder_count = publish->asked->emptied_count;
	publish->recorders = arena_zero(arena, publish->recorder_count + 1, sizeof *publish->recorders);
	for (size_t at = 0; at < publish->recorder_count; at++) {
		struct bytes path = publish->asked->emptied[at], top = tree_with(path, '/', arena);
		bool is_removed = publish_removes(publish, top) || publish_removes(publish, path);
		publish->recorders[at] = is_removed ? tree_parent(path) : top;
	}
	for (size_t at = 0; at < publish->recorder_count; at++) {
		struct bytes recorder = publish->recorders[at];
		struct synced_key now;
		if (publish_wants(publish, recorder) || publish_find_recorder(publish, recorder) != at)
			continue; /* publish_write() does it, or it is done */
		TRY(publish_look(publish, recorder, &now));
		if (now.attr.mode == 0)
			return publish_conflict(publish, recorder);
		now.attr.mtime_ns = publish->plan->now_ns;
		TRY(publish_put(publish, &now, now.attr, BYTES_NONE));
	}
	return ERR_OK;
}

enum err tree_publish(struct tree_plan *plan, const struct tree_publish *asked)
{
	AUTO_ARENA struct arena scratch = {0};
	struct publish publish = {.plan = plan,
	                          .asked = asked,
	                          .revision = kv_view_revision(plan->view),
	                          .wanted = arena_zero(plan->arena, asked->count + 1, sizeof *publish.wanted),
	                          .scratch = &scratch};
	struct bytes top = tree_with(plan->path, '/', plan->arena);
	if (plan->path.size == 0 || asked->base_revision <= 0 || asked->watched_revision < 0)
		return tree_fail(plan, ERR_INVALID, "the path or the base revision is missing");
	for (size_t at = 0; at < asked->count; at++)
		publish.wanted[at] = asked->wants[at].key;
	plan->keeps_times = true;
	if (asked->watched_revision != 0)
		TRY(publish_watch(&publish, top));
	if (asked->removed_count != 0)
		TRY(publish_record_removals(&publish));
	for (size_t at = 0; at < asked->removed_count; at++)
		TRY(publish_remove(&publish, at));
	plan->takes_over = true;
	if (asked->count != 0)
		TRY(publish_make_above(&publish));
	for (size_t at = 0; at < asked->count; at++)
		TRY(publish_write(&publish, &asked->wants[at]));
	return tree_plan_check(plan);
}
