/* SPDX-License-Identifier: Apache-2.0 */
#include "store/auth/judge.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "store/auth/roles.h"
#include "store/mvcc/scan.h"
#include "store/mvcc/view.h"

/* In entries of older versions, every client has the rights of one that has a certificate. */
const struct caller *judge_caller(const struct state *state, const struct caller *caller, struct arena *arena)
{
	enum kv_cluster_version version = state_rules_version(state);
	if (caller == NULL || version < KV_CLUSTER_FOLDERS || roles_count(state, caller))
		return NULL;
	if (version >= KV_CLUSTER_USERS || !caller_is_judged(caller))
		return caller;
	struct caller *certified = arena_take(arena, sizeof *certified);
	*certified = *caller;
	certified->is_certified = true;
	return certified;
}

void judge_init(struct judge *judge, const struct kv_law *law, const struct caller *caller, struct kv_sight sight,
                struct arena *arena)
{
	*judge = (struct judge){.law = law, .sight = sight, .arena = arena};
	if (law == NULL || caller == NULL || !caller_is_judged(caller))
		return;
	judge->caller = caller;
	if (caller->kind == CALLER_CLIENT && caller->is_certified && sight.version >= KV_CLUSTER_KEPT) {
		struct caller *certified = arena_take(arena, sizeof *certified);
		*certified = (struct caller){.kind = CALLER_STRANGER,
		                             .uid = CALLER_NOBODY,
		                             .gid = CALLER_NOBODY,
		                             .is_certified = true,
		                             .opens_kubernetes = caller->opens_kubernetes};
		judge->elsewhere = arena_take(arena, sizeof *judge->elsewhere);
		judge_init(judge->elsewhere, law, certified, sight, arena);
	}
}

static enum err judge_says(struct judge *judge, bool allowed, struct bytes key)
{
	if (allowed)
		return ERR_OK;
	if (judge->refused.size == 0)
		judge->refused = arena_dup(judge->arena, key);
	return ERR_PERMISSION;
}

static bool judge_searches(struct judge *judge, struct bytes key)
{
	struct bytes home = layout_home(key);
	if (home.size == 0 || (judge->searched.size != 0 && bytes_equal(judge->searched, home)))
		return true;
	if (!judge->law->search(&judge->sight, judge->caller, home))
		return false;
	judge->searched = arena_dup(judge->arena, home);
	return true;
}

static bool judge_uses(const struct judge *judge, const struct kv_record *record, enum kv_want want)
{
	return judge->law->use(&judge->sight, judge->caller, record, want);
}

/* ---- the directories as they were at a revision ---- */

/* The history no longer has the record that the compacted revision deleted, but still the deletion. */
static bool past_has_lost(const struct judge_past *past, struct bytes key, struct arena *arena)
{
	struct bytes row;
	int64_t oldest = past->view->state.compacted;
	return past->revision == oldest - 1 &&
	       view_get(past->view, FAMILY_PAST, layout_past(key, oldest, arena), arena, &row) == ERR_OK;
}

/* Without a record, nobody had set the permissions. A lost one gets attributes that cannot be read, and allow
 * nothing. */
static enum err past_record(void *state, struct bytes key, struct arena *arena, struct kv_record *ret_record)
{
	const struct judge_past *past = state;
	int64_t oldest = past->view->state.compacted;
	enum err err =
	    view_record_at(past->view, key, past->revision > oldest ? past->revision : oldest, arena, ret_record);
	if (err != ERR_NOT_FOUND || !past_has_lost(past, key, arena))
		return err;
	*ret_record = (struct kv_record){.key = key, .attr = BYTES_LITERAL("\0")};
	return ERR_OK;
}

static enum err past_directory(void *state, struct bytes prefix, struct kv_directory *ret_directory)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record marker;
	enum err err = past_record(state, prefix, &arena, &marker);
	if (err == ERR_OK)
		*ret_directory = (struct kv_directory){.marker = true, .is_hidden = marker.is_hidden};
	return err;
}

static struct kv_sight past_sight(const struct judge *judge, struct judge_past *past)
{
	return (struct kv_sight){past_record, past_directory, past, judge->sight.version, judge->sight.is_replicated};
}

static bool past_searches(struct judge *judge, struct judge_past past, struct bytes key)
{
	struct bytes home = layout_home(key);
	const struct kv_sight sight = past_sight(judge, &past);
	if (home.size == 0 ||
	    (judge->recalled.size != 0 && judge->recalled_at == past.revision && bytes_equal(judge->recalled, home)))
		return true;
	if (!judge->law->search(&sight, judge->caller, home))
		return false;
	judge->recalled = arena_dup(judge->arena, home);
	judge->recalled_at = past.revision;
	return true;
}

/* ---- names ---- */

/* The first directory on the way to the key that hides names from the caller. Those that are shorter than `from` only
 * need to be searched. Empty: none. */
static struct bytes judge_barrier(const struct judge *judge, const struct kv_sight *sight, size_t from,
                                  struct bytes key)
{
	struct bytes home = layout_home(key);
	bool searches_all = home.size == 0 || judge->law->search(sight, judge->caller, home);
	for (size_t size = 1; size <= home.size; size++) {
		struct bytes prefix = bytes_of(key.data, size);
		if (!layout_is_directory(prefix))
			continue;
		if ((!searches_all && !judge->law->search(sight, judge->caller, prefix)) ||
		    (size >= from && !judge->law->list(sight, judge->caller, prefix)))
			return prefix;
	}
	return BYTES_NONE;
}

/* The same in the present, or else in the past. Remembers the last directory without a barrier. */
static struct bytes judge_barrier_at(struct judge *judge, struct judge_past past, size_t from, struct bytes key)
{
	struct bytes home = layout_home(key), barrier = BYTES_NONE;
	const struct kv_sight sights[] = {judge->sight, past_sight(judge, &past)};
	for (size_t is_past = 0; is_past < (past.revision > 0 ? 2 : 1) && barrier.size == 0; is_past++) {
		struct judge_listed *last = is_past ? &judge->listed_then : &judge->listed;
		int64_t revision = is_past ? past.revision : 0;
		if (from >= last->from && last->revision == revision && bytes_equal(last->home, home))
			continue;
		barrier = judge_barrier(judge, &sights[is_past], from, key);
		if (barrier.size == 0)
			*last = (struct judge_listed){arena_dup(judge->arena, home), from, revision};
	}
	return barrier;
}

enum err judge_list_at(struct judge *judge, struct judge_past past, struct bytes start, struct bytes key)
{
	size_t same = 0;
	while (same < start.size && same < key.size && start.data[same] == key.data[same])
		same++;
	if (!judge_sits(judge) || layout_home(key).size == 0 || (same == key.size && same == start.size))
		return ERR_OK;
	if (judge->ignores_past_names)
		past.revision = 0;
	size_t from = layout_home(bytes_of(key.data, same)).size;
	struct bytes barrier = judge_barrier_at(judge, past, from, key);
	bool allowed = barrier.size == 0 ||
	               (judge->elsewhere != NULL && judge_barrier_at(judge->elsewhere, past, from, key).size == 0);
	return judge_says(judge, allowed, barrier);
}

enum err judge_list(struct judge *judge, struct bytes start, struct bytes key)
{
	return judge_list_at(judge, (struct judge_past){0}, start, key);
}

/* A possible key just before the end of a range, in the same directory as the last ones. */
static struct bytes key_before(struct bytes end, struct arena *arena)
{
	uint8_t *key = arena_take(arena, end.size + 1);
	memcpy(key, end.data, end.size);
	if (key[end.size - 1] == 0)
		return bytes_of(key, end.size - 1);
	key[end.size - 1]--;
	key[end.size] = UINT8_MAX;
	return bytes_of(key, end.size + 1);
}

static struct bytes key_after(struct bytes start, struct arena *arena)
{
	uint8_t *key = arena_zero(arena, start.size + 1, 1);
	memcpy(key, start.data, start.size);
	return bytes_of(key, start.size + 1);
}

enum err judge_range_at(struct judge *judge, struct judge_past past, const struct kv_range *range)
{
	if (!judge_sits(judge) || range_is_single(range))
		return ERR_OK;
	bool is_open = range->end.size == 1 && range->end.data[0] == 0;
	struct bytes second = key_after(range->start, judge->arena);
	enum err err = ERR_OK;
	if (is_open || bytes_compare(second, range->end) < 0)
		err = judge_list_at(judge, past, range->start, second);
	if (err == ERR_OK && !is_open && bytes_compare(range->start, range->end) < 0)
		err = judge_list_at(judge, past, range->start, key_before(range->end, judge->arena));
	return err;
}

enum err judge_range(struct judge *judge, const struct kv_range *range)
{
	return judge_range_at(judge, (struct judge_past){0}, range);
}

void judge_conceal(struct judge *judge)
{
	struct bytes barrier = judge_barrier(judge, &judge->sight, 0, judge->refused);
	if (barrier.size != 0)
		judge->refused = barrier;
}

/* ---- reads ---- */

enum err judge_read(struct judge *judge, struct bytes key, const struct kv_record *record)
{
	bool allowed = !judge_sits(judge);
	for (struct judge *as = judge; as != NULL && !allowed; as = as->elsewhere)
		allowed = judge_searches(as, key) && (record == NULL || judge_uses(as, record, KV_WANT_READ));
	return judge_says(judge, allowed, key);
}

enum err judge_absence(struct judge *judge, struct judge_past past, struct bytes key)
{
	bool allowed = !judge_sits(judge), is_present = past.revision <= 0 || judge->ignores_past_names;
	for (struct judge *as = judge; as != NULL && !allowed; as = as->elsewhere)
		allowed = judge_searches(as, key) && (is_present || past_searches(as, past, key));
	return judge_says(judge, allowed, key);
}

/* The permissions of then and now must both allow it:
 * docs/internals/decisions/0016-history-by-the-stricter-permissions.md. */
enum err judge_recall(struct judge *judge, struct judge_past past, const struct kv_record *then,
                      const struct kv_record *now)
{
	bool allowed = !judge_sits(judge);
	enum kv_want want = now != NULL && now->id == then->id ? KV_WANT_READ : KV_WANT_RECALL;
	for (struct judge *as = judge; as != NULL && !allowed; as = as->elsewhere)
		allowed = judge_searches(as, then->key) &&
		          (record_is_present(then, now) || past_searches(as, past, then->key)) &&
		          judge_uses(as, then, want) && (now == NULL || judge_uses(as, now, KV_WANT_READ));
	return judge_says(judge, allowed, then->key);
}

/* ---- changes ---- */

enum err judge_write(struct judge *judge, struct bytes key, const struct kv_record *record)
{
	bool allowed = !judge_sits(judge);
	for (struct judge *as = judge; as != NULL && !allowed; as = as->elsewhere)
		allowed =
		    judge_searches(as, key) && (record != NULL ? judge_uses(as, record, KV_WANT_WRITE)
		                                               : as->law->change(&as->sight, as->caller, key, NULL));
	return judge_says(judge, allowed, key);
}

enum err judge_remove(struct judge *judge, const struct kv_record *record)
{
	bool allowed = !judge_sits(judge);
	for (struct judge *as = judge; as != NULL && !allowed; as = as->elsewhere)
		allowed =
		    judge_searches(as, record->key) && as->law->change(&as->sight, as->caller, record->key, record);
	return judge_says(judge, allowed, record->key);
}

/* ---- in a view ---- */

static enum err sight_record(void *state, struct bytes key, struct arena *arena, struct kv_record *ret_record)
{
	return kv_look(state, key, arena, ret_record);
}

static enum err sight_directory(void *state, struct bytes prefix, struct kv_directory *ret_directory)
{
	return kv_directory(state, prefix, ret_directory);
}

struct kv_sight view_sight(struct kv_view *view)
{
	return (struct kv_sight){sight_record, sight_directory, view, view->state.version, .is_replicated = false};
}

struct judge view_judge(struct kv_view *view, const struct caller *caller, struct arena *arena)
{
	struct judge judge;
	judge_init(&judge, view->law, judge_caller(&view->state, caller, arena), view_sight(view), arena);
	return judge;
}

/* ---- what a reader sees ---- */

struct kv_reader {
	struct kv_view *view;
	struct arena arena;
	bool obeys_roles;
	struct rights rights; /* if they count; else the judge */
	enum err err;         /* the roles cannot be read */
	struct judge judge;
};

static void reader_open(struct kv_reader *reader, struct kv_view *view, const struct caller *caller)
{
	*reader = (struct kv_reader){.view = view, .obeys_roles = roles_count(&view->state, caller)};
	arena_init(&reader->arena);
	if (reader->obeys_roles)
		reader->err = rights_read(view, caller, &reader->arena, &reader->rights);
	else
		reader->judge = view_judge(view, caller, &reader->arena);
}

struct kv_reader *kv_reader_new(struct kv_view *view, const struct caller *caller)
{
	struct kv_reader *reader = memory_new(sizeof *reader);
	reader_open(reader, view, caller);
	return reader;
}

void kv_reader_free(struct kv_reader *reader)
{
	if (reader == NULL)
		return;
	arena_fini(&reader->arena);
	free(reader);
}

static bool reader_has_right(const struct kv_reader *reader, struct bytes key)
{
	return reader->err == ERR_OK &&
	       rights_allow(&reader->rights, &(struct kv_grant){KV_RIGHT_READ, key, BYTES_NONE}) == ERR_OK;
}

bool kv_reader_reads(struct kv_reader *reader, struct bytes key, const struct kv_record *then)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct judge *judge = &reader->judge;
	struct kv_record record;
	if (reader->obeys_roles)
		return reader_has_right(reader, key);
	if (!judge_sits(judge))
		return true;
	enum err err = kv_look(reader->view, key, &arena, &record);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return false;
	const struct kv_record *now = err == ERR_OK ? &record : NULL;
	return (then != NULL ? judge_recall(judge, (struct judge_past){reader->view, then->mod_revision}, then, now)
	                     : judge_read(judge, key, now)) == ERR_OK;
}

bool kv_reader_lists(struct kv_reader *reader, struct bytes start, struct bytes key)
{
	return reader->obeys_roles ? reader_has_right(reader, key) : judge_list(&reader->judge, start, key) == ERR_OK;
}

bool kv_reader_knows(struct kv_reader *reader, struct bytes start, struct bytes key, int64_t revision)
{
	const struct judge_past past = {reader->view, revision};
	if (reader->obeys_roles)
		return reader_has_right(reader, key);
	return (bytes_equal(start, key) ? judge_absence(&reader->judge, past, key)
	                                : judge_list_at(&reader->judge, past, start, key)) == ERR_OK;
}

/* The history has no permissions of a key that was put and deleted in one revision. A deleted key was last there one
 * revision earlier. The past of a key that is unchanged since tells no new name. */
bool kv_reader_hears(struct kv_reader *reader, struct bytes start, const struct kv_event *event)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const struct kv_record *record = &event->record;
	struct kv_record now;
	if (event->is_brief && judge_sits(&reader->judge))
		return false;
	if (event->type == KV_EVENT_DELETE)
		return kv_reader_knows(reader, start, record->key, record->mod_revision - 1) &&
		       kv_reader_reads(reader, record->key, NULL);
	bool is_present = kv_look(reader->view, record->key, &arena, &now) == ERR_OK && record_is_present(record, &now);
	return kv_reader_knows(reader, start, record->key, is_present ? 0 : record->mod_revision) &&
	       kv_reader_reads(reader, record->key, record);
}

bool kv_may_read(struct kv_view *view, const struct caller *caller, struct bytes key, const struct kv_record *then)
{
	struct kv_reader reader;
	reader_open(&reader, view, caller);
	bool reads = kv_reader_reads(&reader, key, then);
	arena_fini(&reader.arena);
	return reads;
}

bool kv_may_list(struct kv_view *view, const struct caller *caller, struct bytes start, struct bytes key)
{
	struct kv_reader reader;
	reader_open(&reader, view, caller);
	bool lists = kv_reader_lists(&reader, start, key);
	arena_fini(&reader.arena);
	return lists;
}

bool kv_may_delete(struct kv_view *view, const struct caller *caller, struct bytes key)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record record;
	if (roles_count(&view->state, caller))
		return kv_may_use(view, caller, &(struct kv_grant){KV_RIGHT_WRITE, key, BYTES_NONE}) == ERR_OK;
	struct judge judge = view_judge(view, caller, &arena);
	if (!judge_sits(&judge))
		return true;
	enum err err = kv_look(view, key, &arena, &record);
	return err == ERR_OK ? judge_remove(&judge, &record) == ERR_OK : err == ERR_NOT_FOUND;
}
