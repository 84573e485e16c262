/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/sync_owner.h"

#include <string.h>

#include "base/clock.h"
#include "base/problem.h"
#include "store/object/sync_attr.h"
#include "store/object/xattr.h"

#define VIM_PROBE "4913"

enum {
	BACKUP_AGE_S_MAX = 60,    /* from the rename to a backup name until the new file is saved */
	TRACE_VERSIONS_MAX = 256, /* that one question reads, so that a file with a long history stays cheap */
};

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

/* How root's new file gets its name. */
struct arrival {
	struct bytes key;
	enum { ARRIVAL_CREATED, ARRIVAL_RENAMED } way;
	int64_t revision; /* the last one before it */
	int64_t ctime_ns;
};

/* An administrator who moves a file aside and then creates another one expects that one to be root's. So a created file
 * only follows a backup whose name is an editor's. */
static bool arrival_follows(const struct arrival *arrival, const struct note *note)
{
	return note->kind == NOTE_RENAME && bytes_equal(note->path, arrival->key) &&
	       bytes_have_prefix(note->to, arrival->key) &&
	       (arrival->way == ARRIVAL_RENAMED || note->to.data[note->to.size - 1] == '~');
}

/* Vim's backup can have any name, or be on another filesystem. But just before vim moves a file away, it creates and
 * deletes a probe in the same directory, to see whether a new file could get the same owner. */
static enum err arrival_find_probe(struct kv_view *view, const struct arrival *arrival, int64_t removed,
                                   struct arena *arena, struct saved *ret_probe)
{
	const uint8_t *slash = memrchr(arrival->key.data, '/', arrival->key.size);
	struct origin deletion;
	int64_t deleted, last;
	if (slash == NULL)
		return ERR_NOT_FOUND;
	const struct bytes directory = bytes_of(arrival->key.data, (size_t)(slash - arrival->key.data) + 1);
	const struct bytes probe = object_key_in(directory, BYTES_LITERAL(VIM_PROBE), false, arena);
	TRY(kv_last_change(view, (struct kv_range){.start = probe}, removed - 1, &deleted));
	if (deleted == 0)
		return ERR_NOT_FOUND;
	TRY(origin_of(view, deleted, arena, &deletion));
	TRY(kv_last_change(view, kv_prefix(directory, arena), removed - 1, &last));
	if (!deletion.is_by_root || deletion.note.kind != NOTE_UNLINK || last != deleted)
		return ERR_NOT_FOUND;
	return saved_at(view, probe, deleted - 1, arena, ret_probe);
}

/* The file whose place the new one takes. ERR_NOT_FOUND: there is none. */
static enum err arrival_find_replaced(struct kv_view *view, const struct arrival *arrival, struct arena *arena,
                                      struct saved *ret_replaced)
{
	struct origin removal;
	struct saved sign; /* of an editor's save: its backup, or vim's probe */
	int64_t removed;
	enum err err = saved_at(view, arrival->key, arrival->revision, arena, ret_replaced);
	if (err != ERR_NOT_FOUND)
		return err;
	TRY(kv_last_change(view, (struct kv_range){.start = arrival->key}, arrival->revision, &removed));
	if (removed == 0)
		return ERR_NOT_FOUND;
	TRY(origin_of(view, removed, arena, &removal));
	if (!removal.is_by_root)
		return ERR_NOT_FOUND;
	TRY(arrival_follows(arrival, &removal.note) ? saved_at(view, removal.note.to, removed, arena, &sign)
	                                            : arrival_find_probe(view, arrival, removed, arena, &sign));
	if (arrival->ctime_ns - sign.attr.ctime_ns > BACKUP_AGE_S_MAX * (int64_t)CLOCK_NS_PER_S)
		return ERR_NOT_FOUND;
	return saved_at(view, arrival->key, removed - 1, arena, ret_replaced);
}

/* False: the attributes are unchanged. */
static bool arrival_inherit(struct kv_view *view, struct arrival arrival, struct attr *attr, struct arena *arena)
{
	struct saved replaced;
	struct bytes owner;
	arrival.revision = kv_view_revision(view);
	arrival.ctime_ns = attr->ctime_ns;
	return S_ISREG(attr->mode) && attr->uid == 0 &&
	       arrival_find_replaced(view, &arrival, arena, &replaced) == ERR_OK &&
	       sync_attr_find_owner(&replaced.attr, &owner) &&
	       xattr_edit(attr->xattrs, BYTES_LITERAL(SYNC_ATTR_OWNER), owner, XATTR_MAKE, arena, &attr->xattrs) ==
	           ERR_OK;
}

void sync_owner_pass_on_rename(struct kv_view *view, struct plan *plan, const struct dentry *to)
{
	struct kv_move *move = &plan->ops[0].move;
	struct attr attr;
	if (plan->ops[0].kind == KV_MOVE && move->set_attr && attr_decode(move->attr, &attr) == ERR_OK &&
	    arrival_inherit(view, (struct arrival){.key = to->file_key, .way = ARRIVAL_RENAMED}, &attr, plan->arena))
		move->attr = attr_encode(&attr, plan->arena);
}

void sync_owner_pass_on_create(struct kv_view *view, struct bytes key, struct attr *attr, struct arena *arena)
{
	arrival_inherit(view, (struct arrival){.key = key, .way = ARRIVAL_CREATED}, attr, arena);
}

/* ---- the history ---- */

struct trace {
	struct kv_view *view;
	struct arena *arena;
	struct bytes key;
	size_t versions_left;
	struct saved saved; /* the version whose owner is also that of the one that was asked about */
	bool is_roots;      /* it was a new file, so the search is over */
};

static enum err trace_has_same_content(struct trace *trace, const struct saved *earlier, bool *ret_is_same)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_record one, other;
	*ret_is_same = false;
	if (earlier->attr.mode != trace->saved.attr.mode ||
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
			TRY(trace_has_same_content(trace, &earlier, &is_same));
	}
	trace->saved = earlier;
	return ERR_OK;
}

/* Goes back to the version that the present one was made from. */
static enum err trace_step(struct trace *trace)
{
	struct origin origin;
	struct saved before;
	struct bytes owner;
	const struct kv_record record = trace->saved.record;
	TRY(origin_of(trace->view, record.mod_revision, trace->arena, &origin));
	enum err err = origin.note.kind == 0 ? trace_find_original(trace) : ERR_NOT_FOUND;
	if (err != ERR_NOT_FOUND)
		return err;
	err = saved_at(trace->view, trace->key, record.mod_revision - 1, trace->arena, &before);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	if (err == ERR_OK && before.record.id == record.id && !sync_attr_find_owner(&before.attr, &owner)) {
		trace->saved = before; /* it was changed in place */
		return ERR_OK;
	}
	if (err == ERR_OK && origin.note.kind == 0)
		return ERR_NOT_FOUND; /* a command has replaced the file, perhaps on behalf of an editor */
	const struct arrival arrival = {.key = trace->key,
	                                .way = origin.note.kind == NOTE_RENAME ? ARRIVAL_RENAMED : ARRIVAL_CREATED,
	                                .revision = record.mod_revision - 1,
	                                .ctime_ns = trace->saved.attr.ctime_ns};
	bool may_inherit =
	    origin.is_by_root && origin.note.kind != 0 && (err != ERR_OK || arrival.way == ARRIVAL_RENAMED);
	err = may_inherit ? arrival_find_replaced(trace->view, &arrival, trace->arena, &trace->saved) : ERR_NOT_FOUND;
	trace->is_roots = err == ERR_NOT_FOUND;
	return trace->is_roots ? ERR_OK : err;
}

enum err sync_owner_trace(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                          struct bytes *ret_owner)
{
	struct trace trace = {.view = view, .arena = arena, .key = key, .versions_left = TRACE_VERSIONS_MAX};
	struct bytes owner = BYTES_LITERAL(SYNC_ATTR_ROOT);
	enum err err = saved_at(view, key, revision, arena, &trace.saved);
	while (err == ERR_OK && !trace.is_roots && !sync_attr_find_owner(&trace.saved.attr, &owner))
		err = trace.versions_left-- != 0 ? trace_step(&trace) : ERR_LIMIT;
	if (err == ERR_OK)
		*ret_owner = owner;
	return err == ERR_COMPACTED || err == ERR_LIMIT ? ERR_NOT_FOUND : err;
}
