/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rollout/edits.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/idmap.h"
#include "base/problem.h"
#include "base/proto.h"
#include "base/visible.h"
#include "store/object/sync_attr.h"
#include "store/object/xattr.h"
#include "store/subtree/synced_key.h"

enum {
	EDITS_MAX = 256,
	EDITS_KEY_BYTES_MAX = 64 << 10, /* of all keys in a list, so that it always fits in a plan */
	EDITS_VERSIONS_MAX = 100,       /* of one key, in which its authors are sought */
};

struct edits_span edits_pending(struct kv_view *view, const Etcfs__Control__Plan *plan)
{
	struct edits_span span = {.view = view, .plan = plan, .until = kv_view_revision(view)};
	if (!plans_find_files(view, plan, plan->good, &span.since))
		span.since = kv_view_compacted(view);
	return span;
}

/* ---- versions ---- */

/* All zero: the key does not exist, or is a directory with the default attributes. */
struct key_version {
	uint32_t mode, uid, gid;
	bool is_shared;
	struct bytes owner, value;
};

static enum err version_read(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                             struct key_version *ret_version)
{
	struct synced_key found;
	struct kv_record record = {0};
	struct bytes owner;
	*ret_version = (struct key_version){0};
	TRY(synced_key_at(view, key, revision, arena, &found));
	if (xattr_find(found.attr.xattrs, BYTES_LITERAL(SYNC_ATTR_OWNER), &owner) != ERR_OK)
		owner = BYTES_LITERAL(SYNC_ATTR_ROOT);
	if (found.attr.mode == 0 || (found.attr.mode == ATTR_MODE_DIRECTORY && synced_key_is_trusted(&found) &&
	                             bytes_equal(owner, BYTES_LITERAL(SYNC_ATTR_ROOT))))
		return ERR_OK;
	if (!S_ISDIR(found.attr.mode))
		TRY(kv_get_at(view, key, revision, arena, &record));
	*ret_version =
	    (struct key_version){found.attr.mode, found.attr.uid, found.attr.gid, found.is_shared, owner, record.value};
	return ERR_OK;
}

/* A version that cannot be read counts as different. */
static bool versions_differ(struct kv_view *view, struct bytes key, int64_t revision, int64_t other_revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct key_version one, other;
	return version_read(view, key, revision, &arena, &one) != ERR_OK ||
	       version_read(view, key, other_revision, &arena, &other) != ERR_OK || one.mode != other.mode ||
	       one.uid != other.uid || one.gid != other.gid || one.is_shared != other.is_shared ||
	       !bytes_equal(one.owner, other.owner) || !bytes_equal(one.value, other.value);
}

enum err edits_digest_before(const struct edits_span *span, struct bytes key, struct arena *arena,
                             struct bytes *ret_digest)
{
	AUTO_ARENA struct arena scratch = {0};
	struct key_version version;
	uint8_t digest[SHA256_DIGEST_LENGTH];
	TRY(version_read(span->view, key, span->since, &scratch, &version));
	SHA256(version.value.data, version.value.size, digest);
	bool is_file = version.mode != 0 && !S_ISDIR(version.mode);
	*ret_digest = arena_dup(arena, bytes_of(digest, is_file ? sizeof digest : 0));
	return ERR_OK;
}

/* ---- keys ---- */

static void edits_compare_key(const struct edits_span *span, const struct kv_record *record, struct arena *arena,
                              struct edits_keys *keys)
{
	if (record->lease != 0 || plans_leave_out(span->plan, record->key) ||
	    !versions_differ(span->view, record->key, span->since, span->until))
		return;
	keys->all = arena_more(arena, keys->all, keys->count, sizeof *keys->all);
	keys->all[keys->count++] = arena_dup(arena, record->key);
}

enum err edits_find_keys(const struct edits_span *span, struct arena *arena, struct edits_keys *ret_keys)
{
	AUTO_ARENA struct arena scratch = {0};
	struct tree_range range = {
	    .path = bytes_of_string(span->plan->path), .revision = span->since, .max = TREE_KEYS_MAX};
	struct tree_records before, after;
	*ret_keys = (struct edits_keys){0};
	TRY(tree_read(span->view, &range, &scratch, &before));
	range.revision = span->until;
	TRY(tree_read(span->view, &range, &scratch, &after));
	for (size_t earlier = 0, later = 0; earlier < before.count || later < after.count;) {
		int order = earlier == before.count ? 1
		            : later == after.count
		                ? -1
		                : bytes_compare(before.records[earlier].key, after.records[later].key);
		if (order != 0 || before.records[earlier].mod_revision != after.records[later].mod_revision)
			edits_compare_key(span, order < 0 ? &before.records[earlier] : &after.records[later], arena,
			                  ret_keys);
		earlier += order <= 0;
		later += order >= 0;
	}
	return ERR_OK;
}

/* ---- authors ---- */

const char *edits_name_member(struct kv_view *view, uint64_t id, struct arena *arena)
{
	struct kv_member member;
	struct kv_member_list removed;
	if (kv_member(view, id, arena, &member) == ERR_OK)
		return member.name;
	if (kv_members_removed(view, arena, &removed) != ERR_OK)
		return NULL;
	for (size_t at = 0; at < removed.count; at++)
		if (removed.members[at].id == id)
			return removed.members[at].name;
	return NULL;
}

const char *edits_name_author(const struct kv_author *author, const struct login_user *login, struct arena *arena)
{
	bool is_login = login->uid != 0 && (author->uid == 0 || author->name.size == 0);
	struct bytes name = is_login ? bytes_of_string(login->name) : author->name;
	uint32_t uid = login->uid != 0 ? login->uid : idmap_author(author->uid);
	if (name.size != 0)
		return visible_line(name, arena);
	if (uid != 0)
		return arena_format(arena, "uid %" PRIu32, uid);
	return author->is_known ? "root" : "an unknown user";
}

/* Returns the number of edits if there is none of this author and file. */
static size_t edits_find(const Etcfs__Control__FileEdits *edits, const Etcfs__Control__FileEdit *edit)
{
	size_t at = 0;
	while (at < edits->n_edits && (!bytes_equal(proto_bytes(edits->edits[at]->key), proto_bytes(edit->key)) ||
	                               strcmp(edits->edits[at]->author, edit->author) != 0))
		at++;
	return at;
}

void edits_add(Etcfs__Control__FileEdits *edits, Etcfs__Control__FileEdit *edit, struct arena *arena)
{
	size_t place = edits_find(edits, edit), bytes = edit->key.len;
	for (size_t at = 0; at < edits->n_edits; at++)
		bytes += edits->edits[at]->key.len;
	if (place < edits->n_edits) {
		if (edit->revision > edits->edits[place]->revision)
			edits->edits[place] = edit;
	} else if (edits->n_edits == EDITS_MAX || bytes > EDITS_KEY_BYTES_MAX) {
		edits->unlisted++;
	} else {
		edits->edits = arena_more(arena, edits->edits, edits->n_edits, sizeof(void *));
		edits->edits[edits->n_edits++] = edit;
	}
}

static Etcfs__Control__FileEdit *edit_read(struct kv_view *view, struct bytes key, int64_t revision,
                                           struct arena *arena)
{
	struct kv_changes *log = kv_changes_open(view);
	struct kv_change change;
	if (kv_changes_until(log, revision, &change) != ERR_OK || change.revision != revision)
		change = (struct kv_change){0};
	Etcfs__Control__FileEdit *edit = arena_take(arena, sizeof *edit);
	const char *node = edits_name_member(view, change.proposer, arena);
	*edit = (Etcfs__Control__FileEdit){.base = PROTO_BASE(etcfs__control__file_edit),
	                                   .key = proto_data(key),
	                                   .author = (char *)edits_name_author(&change.author, &change.login, arena),
	                                   .node = arena_format(arena, "%s", node != NULL ? node : ""),
	                                   .revision = revision};
	kv_changes_close(log);
	return edit;
}

/* A revision that has changed only the times of the key is no edit. */
Etcfs__Control__FileEdits edits_of_key(const struct edits_span *span, struct bytes key, struct arena *arena)
{
	Etcfs__Control__FileEdits edits = ETCFS__CONTROL__FILE_EDITS__INIT;
	int64_t until = span->until, revision;
	for (int turn = 0; turn < EDITS_VERSIONS_MAX && versions_differ(span->view, key, span->since, until); turn++) {
		if (kv_last_change(span->view, (struct kv_range){.start = key}, until, &revision) != ERR_OK ||
		    revision <= span->since)
			break;
		until = revision - 1;
		if (versions_differ(span->view, key, until, revision))
			edits_add(&edits, edit_read(span->view, key, revision, arena), arena);
	}
	return edits;
}
