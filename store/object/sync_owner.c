/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/sync_owner.h"

#include "base/problem.h"
#include "store/object/sync_attr.h"
#include "store/object/xattr.h"

enum { TRACE_VERSIONS_MAX = 256 /* that one question reads, so that a file with a long history stays cheap */ };

/* One version of a regular file. */
struct saved {
	struct kv_record record;
	struct attr attr;
};

/* What is known about the origin of a revision. */
struct origin {
	bool is_by_root;
	struct note note; /* kind 0: it was not an operation on a mount */
};

static enum err saved_at(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                         struct saved *ret_saved)
{
	struct saved saved;
	TRY(kv_look_at(view, key, revision, arena, &saved.record));
	TRY(attr_of_file(&saved.record, &saved.attr));
	if (!S_ISREG(saved.attr.mode))
		return ERR_NOT_FOUND;
	*ret_saved = saved;
	return ERR_OK;
}

static enum err origin_of(struct kv_view *view, int64_t revision, struct arena *arena, struct origin *ret_origin)
{
	struct kv_change change;
	struct kv_changes *log = kv_changes_open(view);
	enum err err = kv_changes_from(log, revision, &change);
	if (err == ERR_OK && change.revision != revision)
		err = ERR_COMPACTED;
	if (err == ERR_OK) {
		ret_origin->is_by_root = change.author.uid == 0;
		if (note_decode(arena_dup(arena, change.note), &ret_origin->note) != ERR_OK)
			ret_origin->note = (struct note){0};
	}
	kv_changes_close(log);
	return err;
}

/* ---- the rule ---- */

/* The file that has the name now, or else the one that had it last, if that is `moved_id`. */
static enum err saved_replaced(struct kv_view *view, struct bytes key, uint64_t moved_id, struct arena *arena,
                               struct saved *ret_replaced)
{
	int64_t removed;
	enum err err = saved_at(view, key, kv_view_revision(view), arena, ret_replaced);
	if (err != ERR_NOT_FOUND || moved_id == 0)
		return err;
	TRY(kv_last_change(view, (struct kv_range){.start = key}, kv_view_revision(view), &removed));
	if (removed == 0)
		return ERR_NOT_FOUND;
	TRY(saved_at(view, key, removed - 1, arena, ret_replaced));
	return ret_replaced->record.id == moved_id ? ERR_OK : ERR_NOT_FOUND;
}

bool sync_owner_pass_on(struct kv_view *view, struct bytes key, uint64_t moved_id, struct arena *arena,
                        struct attr *attr)
{
	struct saved replaced;
	struct bytes owner;
	return S_ISREG(attr->mode) && attr->uid == 0 &&
	       saved_replaced(view, key, moved_id, arena, &replaced) == ERR_OK &&
	       sync_attr_find_owner(&replaced.attr, &owner) &&
	       xattr_edit(attr->xattrs, BYTES_LITERAL(SYNC_ATTR_OWNER), owner, XATTR_MAKE, arena, &attr->xattrs) ==
	           ERR_OK;
}

void sync_owner_pass_on_rename(struct kv_view *view, struct plan *plan, const struct dentry *to, uint64_t moved_id)
{
	struct kv_move *move = &plan->ops[0].move;
	struct attr attr;
	if (plan->ops[0].kind == KV_MOVE && move->set_attr && attr_decode(move->attr, &attr) == ERR_OK &&
	    sync_owner_pass_on(view, to->file_key, moved_id, plan->arena, &attr))
		move->attr = attr_encode(&attr, plan->arena);
}

/* ---- the history ---- */

struct trace {
	struct kv_view *view;
	struct arena *arena;
	struct bytes key;
	size_t versions_left;
	struct saved saved; /* the version whose owner is also that of the one that was asked about */
	bool is_roots;      /* it was the first file with this name, so the search is over */
	bool is_new;        /* `saved` only had the name before, so any owner but root is in doubt */
};

/* A restore also brings back the attributes, so the original names no owner either. A version that does name one is
 * often the very chown that the restore has undone. */
static enum err trace_may_be_original(struct trace *trace, const struct saved *earlier, bool *ret_is_same)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record one, other;
	struct bytes owner;
	*ret_is_same = false;
	if (earlier->attr.mode != trace->saved.attr.mode || sync_attr_find_owner(&earlier->attr, &owner) ||
	    earlier->record.value.size != trace->saved.record.value.size)
		return ERR_OK;
	TRY(kv_get_at(trace->view, trace->key, earlier->record.mod_revision, &arena, &one));
	TRY(kv_get_at(trace->view, trace->key, trace->saved.record.mod_revision, &arena, &other));
	*ret_is_same = bytes_equal(one.value, other.value);
	return ERR_OK;
}

/* A restore leaves no note, so the version that it has brought back is recognized by its content. Whoever owned that
 * content before learns nothing by getting it again. ERR_NOT_FOUND: the history has no such version. */
static enum err trace_find_original(struct trace *trace)
{
	struct saved earlier;
	bool is_same = false;
	for (int64_t revision = trace->saved.record.mod_revision; !is_same; trace->versions_left--) {
		if (trace->versions_left == 0)
			return ERR_LIMIT;
		enum err err =
		    kv_last_change(trace->view, (struct kv_range){.start = trace->key}, revision - 1, &revision);
		if (err != ERR_OK || revision == 0)
			return err == ERR_OK || err == ERR_COMPACTED ? ERR_NOT_FOUND : err;
		if (saved_at(trace->view, trace->key, revision, trace->arena, &earlier) == ERR_OK)
			TRY(trace_may_be_original(trace, &earlier, &is_same));
	}
	trace->saved = earlier;
	return ERR_OK;
}

/* Goes back to the version that the present one was made from. ERR_NOT_FOUND: the history does not tell. */
static enum err trace_step(struct trace *trace)
{
	struct origin origin;
	struct saved before;
	struct bytes owner;
	int64_t removed;
	const struct kv_record record = trace->saved.record;
	TRY(origin_of(trace->view, record.mod_revision, trace->arena, &origin));
	enum err err = origin.note.kind == 0 ? trace_find_original(trace) : ERR_NOT_FOUND;
	if (err != ERR_NOT_FOUND)
		return err;
	err = saved_at(trace->view, trace->key, record.mod_revision - 1, trace->arena, &before);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	if (err == ERR_OK) {
		bool is_in_place = before.record.id == record.id && !sync_attr_find_owner(&before.attr, &owner);
		trace->saved = before;
		return is_in_place || (origin.is_by_root && origin.note.kind == NOTE_RENAME) ? ERR_OK : ERR_NOT_FOUND;
	}
	TRY(kv_last_change(trace->view, (struct kv_range){.start = trace->key}, record.mod_revision - 1, &removed));
	trace->is_roots = removed == 0;
	trace->is_new = true;
	return trace->is_roots ? ERR_OK : saved_at(trace->view, trace->key, removed - 1, trace->arena, &trace->saved);
}

enum err sync_owner_trace(struct kv_view *view, struct bytes key, int64_t revision, int64_t roots_revision,
                          struct arena *arena, struct bytes *ret_owner)
{
	struct trace trace = {.view = view, .arena = arena, .key = key, .versions_left = TRACE_VERSIONS_MAX};
	struct bytes owner = BYTES_LITERAL(SYNC_ATTR_ROOT);
	enum err err = saved_at(view, key, revision, arena, &trace.saved);
	while (err == ERR_OK && !trace.is_roots && !sync_attr_find_owner(&trace.saved.attr, &owner) &&
	       trace.saved.record.mod_revision != roots_revision)
		err = trace.versions_left-- != 0 ? trace_step(&trace) : ERR_LIMIT;
	if (err == ERR_OK && trace.is_new && !bytes_equal(owner, BYTES_LITERAL(SYNC_ATTR_ROOT)))
		return ERR_NOT_FOUND;
	if (err == ERR_OK)
		*ret_owner = owner;
	return err == ERR_COMPACTED || err == ERR_LIMIT ? ERR_NOT_FOUND : err;
}
