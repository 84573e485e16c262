/* SPDX-License-Identifier: Apache-2.0 */
#include "store/subtree/match.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/problem.h"

enum { PLAN_PIECE_BYTES = 128 /* size of an operation with its guards, in addition to its bytes */ };

void tree_plan_init(struct tree_plan *plan, struct kv_view *view, struct bytes path, struct arena *arena)
{
	*plan = (struct tree_plan){.view = view, .arena = arena, .path = path};
}

struct kv_txn tree_plan_txn(const struct tree_plan *plan)
{
	return (struct kv_txn){
	    .compares = plan->compares,
	    .compare_count = plan->compare_count,
	    .success = plan->ops,
	    .success_count = plan->op_count,
	};
}

enum err tree_fail(struct tree_plan *plan, enum err err, const char *format, ...)
{
	char text[512];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	plan->why = arena_dup_string(plan->arena, bytes_of_string(text));
	return err;
}

enum err tree_plan_check(struct tree_plan *plan)
{
	if (plan->op_count > TREE_OPS_MAX || plan->compare_count > TREE_OPS_MAX)
		return tree_fail(plan, ERR_LIMIT,
		                 "too many changes for one revision (the limit is %d); choose a smaller directory",
		                 TREE_OPS_MAX);
	if (plan->bytes > TREE_BYTES_MAX)
		return tree_fail(plan, ERR_TOO_LARGE,
		                 "too much data for one revision (the limit is %d MiB); choose a smaller directory",
		                 TREE_BYTES_MAX >> 20);
	return ERR_OK;
}

/* ---- guards ---- */

void tree_plan_compare(struct tree_plan *plan, struct kv_compare compare)
{
	plan->compares = arena_more(plan->arena, plan->compares, plan->compare_count, sizeof compare);
	plan->compares[plan->compare_count++] = compare;
	plan->bytes += compare.range.start.size + PLAN_PIECE_BYTES / 2;
}

void tree_plan_guard(struct tree_plan *plan, struct bytes key, enum kv_target target, int64_t number)
{
	if (key.size > LIMIT_KEY_BYTES) /* Nobody can create it, and the store would refuse the compare. */
		return;
	tree_plan_compare(
	    plan, (struct kv_compare){.target = target, .result = KV_EQUAL, .range = {.start = key}, .number = number});
}

void tree_plan_guard_range(struct tree_plan *plan, struct kv_range range)
{
	tree_plan_compare(
	    plan, (struct kv_compare){
	              .target = KV_MOD, .result = KV_LESS, .range = range, .number = kv_view_revision(plan->view) + 1});
}

static void plan_guard_empty(struct tree_plan *plan, struct kv_txn *txn, struct bytes start, struct bytes end)
{
	struct kv_compare *compares = (struct kv_compare *)txn->compares;
	compares[txn->compare_count++] =
	    (struct kv_compare){.target = KV_CREATE, .result = KV_EQUAL, .range = {start, end}};
}

/* The store can have a file and a directory of the same name. The other one must stay what it is. */
static enum err plan_guard_sibling(struct tree_plan *plan, struct bytes key)
{
	if (bytes_equal(key, BYTES_LITERAL("/")))
		return ERR_OK;
	if (tree_is_directory(key)) {
		struct bytes file = bytes_of(key.data, key.size - 1);
		struct kv_record record = {0};
		AUTO_ARENA struct arena scratch;
		arena_init(&scratch);
		enum err err = kv_look(plan->view, file, &scratch, &record);
		tree_plan_guard(plan, file, KV_MOD, record.mod_revision);
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	}
	struct bytes below = tree_with(key, '/', plan->arena);
	struct kv_directory directory = {0};
	enum err err = kv_directory(plan->view, below, &directory);
	tree_plan_guard(plan, below, KV_ID, (int64_t)directory.id);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* The directory must still be the same one, or still be missing. If it is missing, no file may have its name: then
 * nothing below it can be in the way. */
static enum err plan_guard_directory(struct tree_plan *plan, struct bytes directory, bool *ret_is_new)
{
	struct kv_directory found = {0};
	*ret_is_new = false;
	if (directory.size <= 1)
		return ERR_OK; /* the root always exists */
	enum err err = kv_directory(plan->view, directory, &found);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	tree_plan_guard(plan, directory, KV_ID, (int64_t)found.id);
	*ret_is_new = err == ERR_NOT_FOUND;
	return *ret_is_new ? plan_guard_sibling(plan, directory) : ERR_OK;
}

/* Also guards the directories above a missing one, up to one that exists. */
static enum err plan_guard_parent(struct tree_plan *plan, struct bytes key)
{
	struct bytes parent = tree_parent(key);
	if (bytes_equal(parent, plan->guarded_parent) && parent.size != 0)
		return ERR_OK;
	plan->guarded_parent = parent;
	enum err err = plan_guard_directory(plan, parent, &plan->parent_is_new);
	bool is_new = plan->parent_is_new;
	while (err == ERR_OK && is_new) {
		parent = tree_parent(parent);
		err = plan_guard_directory(plan, parent, &is_new);
	}
	return err;
}

static enum err plan_guard_new(struct tree_plan *plan, struct bytes key)
{
	enum err err = plan_guard_parent(plan, key);
	if (err != ERR_OK || plan->parent_is_new)
		return err;
	/* Old versions must come back in one revision, whose number of compares is limited too. One range covers the
	 * key and a directory of its name. It is slower to check, and has a few other names, such as NAME.bak. */
	if (plan->goes_back && !tree_is_directory(key)) {
		tree_plan_guard_range(plan, (struct kv_range){key, tree_with(key, '/' + 1, plan->arena)});
		return ERR_OK;
	}
	tree_plan_guard(plan, key, KV_MOD, 0);
	return plan_guard_sibling(plan, key);
}

/* ---- new files ---- */

enum err tree_look_directory(struct kv_view *view, struct bytes key, struct arena *arena, struct attr *ret_attr,
                             int64_t *ret_revision)
{
	struct kv_directory directory = {0};
	struct kv_record marker = {0};
	enum err err = kv_directory(view, key, &directory);
	if (err != ERR_OK && (err != ERR_NOT_FOUND || key.size > 1)) /* An empty store has a root too. */
		return err;
	if (directory.marker)
		TRY(kv_look(view, key, arena, &marker));
	*ret_revision = marker.mod_revision;
	return attr_of_directory(key, &directory, directory.marker ? &marker : NULL, ret_attr);
}

enum err tree_plan_find_parent(struct tree_plan *plan, struct bytes key, struct arena *arena, struct attr *ret_attr)
{
	struct attr parent;
	int64_t revision;
	enum err err;
	do {
		key = tree_parent(key);
		err = tree_look_directory(plan->view, key, arena, &parent, &revision);
	} while (err == ERR_NOT_FOUND && key.size > 1);
	TRY(err);
	if (revision > plan->inherited_revision) {
		plan->inherited_from = arena_dup(plan->arena, key);
		plan->inherited_revision = revision;
	}
	*ret_attr = parent;
	return ERR_OK;
}

/* ---- operations ---- */

static struct kv_op *plan_op(struct tree_plan *plan, enum kv_op_kind kind)
{
	plan->ops = arena_more(plan->arena, plan->ops, plan->op_count, sizeof *plan->ops);
	struct kv_op *op = &plan->ops[plan->op_count++];
	*op = (struct kv_op){.kind = kind};
	plan->bytes += PLAN_PIECE_BYTES;
	return op;
}

void tree_plan_add(struct tree_plan *plan, const struct kv_txn *txn)
{
	for (size_t at = 0; at < txn->compare_count; at++)
		tree_plan_compare(plan, txn->compares[at]);
	for (size_t at = 0; at < txn->success_count; at++)
		*plan_op(plan, txn->success[at].kind) = txn->success[at];
}

/* Returns the place for the resulting attributes, which is valid until the next call. */
static struct attr *plan_tell(struct tree_plan *plan, enum tree_change_kind kind, struct bytes key)
{
	plan->changes = arena_more(plan->arena, plan->changes, plan->change_count, sizeof *plan->changes);
	plan->changes[plan->change_count] = (struct tree_change){.kind = kind, .key = key};
	return &plan->changes[plan->change_count++].attr;
}

/* Compares the type, and what chmod, chown and setxattr change. */
static bool plan_same_attr(const struct attr *left, const struct attr *right)
{
	return left->mode == right->mode && left->uid == right->uid && left->gid == right->gid &&
	       left->rdev == right->rdev && bytes_equal(left->xattrs, right->xattrs);
}

/* A directory shows times that follow its membership. They count here if the plan keeps times. */
static enum err plan_attr(const struct tree_plan *plan, const struct kv_record *now, struct attr *ret_attr)
{
	struct kv_directory directory;
	if (!plan->keeps_times || !tree_is_directory(now->key) ||
	    kv_directory(plan->view, now->key, &directory) != ERR_OK)
		return tree_attr(now, ret_attr);
	return attr_of_directory(now->key, &directory, now, ret_attr);
}

/* Compares the present record with the wanted one. If a put would change nothing, *ret_change is untouched. */
static enum err plan_difference(const struct tree_plan *plan, const struct kv_record *now,
                                const struct kv_record *wanted, enum tree_change_kind *ret_change, bool *ret_differs)
{
	struct attr attr_now, attr_wanted;
	enum err err = plan_attr(plan, now, &attr_now);
	if (err == ERR_OK)
		err = tree_attr(wanted, &attr_wanted);
	if (err != ERR_OK)
		return err;
	if (now->attr.size == 0 && wanted->attr.size == 0) { /* nobody has set an owner: it is the author */
		attr_wanted.uid = attr_now.uid;
		attr_wanted.gid = attr_now.gid;
	}
	bool type = (attr_now.mode & S_IFMT) == (attr_wanted.mode & S_IFMT);
	bool content = bytes_equal(now->value, wanted->value) && type;
	bool has_time =
	    plan->keeps_times && wanted->attr.size != 0 && !(plan->times_later && tree_is_directory(now->key));
	bool time = !has_time || attr_now.mtime_ns == attr_wanted.mtime_ns;
	*ret_differs = !content || !time || !plan_same_attr(&attr_now, &attr_wanted);
	if (*ret_differs)
		*ret_change = content ? TREE_ATTRIBUTES : TREE_CHANGED;
	return ERR_OK;
}

/* A directory without a marker is like one whose marker has no attr. */
static enum err plan_bare_directory(struct tree_plan *plan, struct bytes key, struct kv_directory *directory,
                                    struct kv_record *ret_now, bool *ret_exists)
{
	*ret_exists = false;
	if (!tree_is_directory(key))
		return ERR_OK;
	enum err err = kv_directory(plan->view, key, directory);
	*ret_exists = err == ERR_OK;
	*ret_now = (struct kv_record){.key = key};
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* A file of another type, or a symbolic link to another target, must be another object: for the kernel, an object never
 * changes its type. */
static bool plan_is_other(const struct kv_record *now, const struct kv_record *wanted)
{
	struct attr attr_now, attr_wanted;
	if (tree_attr(now, &attr_now) != ERR_OK || tree_attr(wanted, &attr_wanted) != ERR_OK)
		return true;
	return (attr_now.mode & S_IFMT) != (attr_wanted.mode & S_IFMT) ||
	       (S_ISLNK(attr_now.mode) && !bytes_equal(now->value, wanted->value));
}

/* The content also belongs to another name, which must not change with this one. */
static bool plan_is_shared(struct tree_plan *plan, const struct kv_record *now)
{
	struct kv_names names = {0};
	AUTO_ARENA struct arena scratch;
	arena_init(&scratch);
	return now->is_linked && (kv_names(plan->view, now->id, &scratch, &names) != ERR_OK || names.count > 1);
}

/* Does the put set other permissions? */
static bool plan_closes(const struct tree_plan *plan, const struct kv_record *now, const struct kv_record *wanted)
{
	struct attr attr_now, attr_wanted;
	return plan_attr(plan, now, &attr_now) == ERR_OK && tree_attr(wanted, &attr_wanted) == ERR_OK &&
	       !attr_permits_same(&attr_now, &attr_wanted);
}

/* With the lease, the former owner could still delete a file that now belongs to somebody else. */
static bool plan_keeps_lease(const struct tree_plan *plan, const struct kv_record *now, const struct kv_record *wanted)
{
	struct attr attr_now, attr_wanted;
	if (now == NULL || plan->takes_over)
		return false;
	return wanted->attr.size == 0 || plan_attr(plan, now, &attr_now) != ERR_OK ||
	       tree_attr(wanted, &attr_wanted) != ERR_OK || attr_now.uid == attr_wanted.uid;
}

/* Returns the attributes to store. A directory keeps its swap_stamp unless it is swapped again, because a node that
 * catches up from a snapshot has yet to see it. */
static struct bytes plan_stamp(struct tree_plan *plan, const struct kv_record *now, const struct kv_record *wanted,
                               enum tree_object object)
{
	struct attr attr;
	uint32_t stamp = now != NULL ? attr_encoded_swap_stamp(now->attr) : 0;
	if (object == TREE_OBJECT_SWAPPED)
		stamp = (uint32_t)(kv_view_revision(plan->view) % UINT32_MAX) + 1;
	if (stamp == attr_encoded_swap_stamp(wanted->attr) || attr_decode(wanted->attr, &attr) != ERR_OK)
		return arena_dup(plan->arena, wanted->attr);
	attr.swap_stamp = stamp;
	return attr_encode(&attr, plan->arena);
}

enum err tree_plan_put(struct tree_plan *plan, const struct kv_record *now, const struct kv_record *wanted)
{
	return tree_plan_write(plan, now, wanted, TREE_OBJECT_FITTING);
}

enum err tree_plan_write(struct tree_plan *plan, const struct kv_record *now, const struct kv_record *wanted,
                         enum tree_object object)
{
	enum tree_change_kind change = TREE_ADDED;
	struct kv_directory directory = {0};
	struct kv_record bare;
	bool is_bare = false, differs = true;
	enum err err = now ? ERR_OK : plan_bare_directory(plan, wanted->key, &directory, &bare, &is_bare);
	if (err == ERR_OK && (now || is_bare))
		err = plan_difference(plan, now ? now : &bare, wanted, &change, &differs);
	if (err == ERR_OK && !differs && now && object == TREE_OBJECT_NEW) {
		change = TREE_CHANGED;
		differs = true;
	}
	if (err != ERR_OK || (!differs && object != TREE_OBJECT_SWAPPED))
		return err;
	plan->bytes += wanted->key.size + wanted->value.size + wanted->attr.size;
	err = tree_plan_check(plan);
	struct bytes key = arena_dup(plan->arena, wanted->key);
	if (err == ERR_OK && now)
		tree_plan_guard(plan, key, KV_MOD, now->mod_revision);
	else if (err == ERR_OK)
		err = plan_guard_new(plan, key);
	if (err != ERR_OK)
		return err;
	if (is_bare)
		tree_plan_guard(plan, key, KV_ID, (int64_t)directory.id);
	bool is_other = now && object != TREE_OBJECT_SAME &&
	                (object == TREE_OBJECT_NEW || plan_is_other(now, wanted) || plan_is_shared(plan, now));
	bool closes = (now || is_bare) && plan_closes(plan, now ? now : &bare, wanted);
	uint64_t id = is_other ? plan->new_id(plan->argument) : directory.id;
	const struct kv_record stored = {
	    .key = key, .attr = plan_stamp(plan, now, wanted, object), .is_open = wanted->is_open};
	plan_op(plan, KV_PUT)->put = (struct kv_put){.key = key,
	                                             .value = arena_dup(plan->arena, wanted->value),
	                                             .attr = stored.attr,
	                                             .id = id,
	                                             .keep_lease = plan_keeps_lease(plan, now, wanted),
	                                             .closes = (closes || plan->takes_over) && !wanted->is_open,
	                                             .opens = wanted->is_open};
	if (differs)
		TRY(tree_attr(&stored, plan_tell(plan, change, key)));
	return tree_plan_check(plan);
}

/* A hard link has the attributes of its other name, which the plan may change too. `origin` is empty if it does. */
static enum err plan_linked_attr(struct tree_plan *plan, struct bytes from, const struct kv_record *origin,
                                 struct attr *ret_attr)
{
	*ret_attr = (struct attr){0};
	for (size_t at = plan->change_count; at-- > 0;) {
		if (bytes_equal(plan->changes[at].key, from)) {
			*ret_attr = plan->changes[at].attr;
			return ERR_OK;
		}
	}
	if (origin->mod_revision != 0)
		TRY(tree_attr(origin, ret_attr));
	ret_attr->xattrs = arena_dup(plan->arena, ret_attr->xattrs);
	return ERR_OK;
}

enum err tree_plan_link(struct tree_plan *plan, const struct kv_record *now, struct bytes key, struct bytes from,
                        bool from_changed)
{
	struct kv_record origin = {0};
	AUTO_ARENA struct arena scratch;
	arena_init(&scratch);
	enum err err = from_changed ? ERR_OK : kv_look(plan->view, from, &scratch, &origin);
	if (err == ERR_NOT_FOUND) { /* an earlier part would have written it, but nothing is to be changed */
		from_changed = true;
		err = ERR_OK;
	}
	if (err != ERR_OK || (now && now->id == origin.id))
		return err;
	struct attr attr;
	TRY(plan_linked_attr(plan, from, &origin, &attr));
	if (now)
		tree_plan_guard(plan, key, KV_MOD, now->mod_revision);
	else
		err = plan_guard_new(plan, key);
	if (err == ERR_OK && !from_changed)
		tree_plan_guard(plan, from, KV_ID, (int64_t)origin.id);
	plan_op(plan, KV_LINK)->link = (struct kv_link){.from = from, .to = key};
	*plan_tell(plan, now ? TREE_CHANGED : TREE_ADDED, key) = attr;
	return err == ERR_OK ? tree_plan_check(plan) : err;
}

void tree_plan_delete(struct tree_plan *plan, const struct kv_record *now)
{
	tree_plan_guard(plan, now->key, KV_MOD, now->mod_revision);
	plan_op(plan, KV_DELETE)->del.range.start = now->key;
	plan_tell(plan, TREE_REMOVED, now->key);
}

void tree_plan_delete_directory(struct tree_plan *plan, struct bytes directory)
{
	struct kv_range all = kv_prefix(directory, plan->arena);
	tree_plan_guard_range(plan, all);
	plan_op(plan, KV_DELETE)->del.range = all;
	plan_tell(plan, TREE_REMOVED, directory);
}

void tree_plan_mark(struct tree_plan *plan, struct bytes directory, uint64_t id)
{
	tree_plan_guard(plan, directory, KV_MOD, 0);
	plan_op(plan, KV_PUT)->put = (struct kv_put){.key = directory, .id = id, .keep_attr = true};
}

/* The path has the keys "/a" and those that begin with "/a/". Other keys of the directory can be before, between and
 * after them. */
void tree_plan_keep_parent(struct tree_plan *plan)
{
	struct bytes parent = tree_parent(plan->path);
	struct kv_directory directory;
	if (parent.size <= 1 || kv_directory(plan->view, parent, &directory) != ERR_OK || directory.marker)
		return;
	struct kv_range all = kv_prefix(parent, plan->arena);
	struct kv_txn *txn = arena_zero(plan->arena, 1, sizeof *txn);
	struct kv_op *marker = arena_zero(plan->arena, 1, sizeof *marker);
	txn->compares = arena_zero(plan->arena, 3, sizeof *txn->compares);
	plan_guard_empty(plan, txn, all.start, plan->path);
	plan_guard_empty(plan, txn, tree_with(plan->path, '\0', plan->arena), tree_with(plan->path, '/', plan->arena));
	plan_guard_empty(plan, txn, tree_with(plan->path, '0', plan->arena), all.end);
	*marker = (struct kv_op){.kind = KV_PUT, .put = {.key = parent, .id = directory.id, .keep_attr = true}};
	txn->success = marker;
	txn->success_count = 1;
	plan_op(plan, KV_TXN)->txn = txn;
}
