/* SPDX-License-Identifier: Apache-2.0 */
#include "store/dump/fill.h"

#include <stdlib.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "store/auth/accounts.h"
#include "store/dump/founding.h"
#include "store/mvcc/content.h"
#include "store/mvcc/tree.h"
#include "store/txn/lease.h"
#include "store/txn/txn.h"

enum {
	SETTLE_BYTES = 4 << 20, /* changes are written together, about so many bytes */
	/* Revisions in a row that changed nothing. Each gets a row, because readers look up their times. If there are
	 * more, everything before them counts as compacted. */
	GAP_MAX = 1 << 20,
};

struct fill {
	struct founding founding;
	enum load_revisions revisions;
	int64_t now_ns;
	uint64_t accounts, contents;
	bool has_root, has_changes;
	struct row_secret common;
};

static struct batch *fill_batch(struct fill *fill)
{
	return &fill->founding.batch;
}

enum err fill_open(const struct load_options *options, int64_t compacted, struct fill **ret_fill)
{
	struct fill *fill = memory_new(sizeof *fill);
	enum err err = founding_open(&fill->founding, options);
	if (err != ERR_OK) {
		free(fill);
		return err;
	}
	fill->revisions = options->revisions;
	fill->now_ns = options->now_ns;
	struct state *state = &fill_batch(fill)->state;
	state->index = state->term = 1;
	state->time_ns = options->now_ns;
	if (compacted > 1 && compacted <= FOUNDING_REVISION_MAX)
		founding_raise(&fill->founding, compacted, false);
	else if (compacted == 1)
		state->compacted = 1;
	*ret_fill = fill;
	return ERR_OK;
}

void fill_cancel(struct fill *fill)
{
	founding_close(&fill->founding);
	free(fill);
}

static enum err fill_settle(struct fill *fill)
{
	const struct batch *batch = fill_batch(fill);
	size_t size = 0;
	rocksdb_writebatch_data(batch->writes, &size);
	return size + arena_size_bytes(&batch->arena) < SETTLE_BYTES ? ERR_OK : founding_settle(&fill->founding);
}

/* ---- leases and users ---- */

enum err fill_lease(struct fill *fill, const struct kv_lease *lease)
{
	enum err err = lease_bring(fill_batch(fill), lease);
	return err == ERR_OK ? fill_settle(fill) : err;
}

/* Writes the row with the content of the batch's `scratch`. */
static enum err fill_account(struct fill *fill, struct bytes name, struct bytes row)
{
	struct batch *batch = fill_batch(fill);
	if (name.size == 0)
		return ERR_INVALID;
	if (name.size > KV_USERS_NAME_BYTES_MAX || batch->scratch.size > KV_ACCOUNT_BYTES_MAX)
		return ERR_TOO_LARGE;
	if (++fill->accounts > KV_ACCOUNTS_MAX)
		return ERR_LIMIT;
	batch_put_row(batch, FAMILY_META, row);
	return fill_settle(fill);
}

enum err fill_role(struct fill *fill, const struct kv_role *role)
{
	struct batch *batch = fill_batch(fill);
	row_role_encode(role, &batch->scratch);
	return fill_account(fill, role->name, layout_role(role->name, &batch->arena));
}

/* A password's generation is the index of its entry, so the next index is above all of them. */
enum err fill_user(struct fill *fill, const struct kv_user *user)
{
	struct batch *batch = fill_batch(fill);
	if (user->generation > batch->state.index)
		batch->state.index = user->generation;
	if (bytes_equal(user->name, BYTES_LITERAL(KV_ROOT)))
		fill->has_root = user_has_role(user, BYTES_LITERAL(KV_ROOT));
	row_user_encode(user, &batch->scratch);
	return fill_account(fill, user->name, layout_user(user->name, &batch->arena));
}

enum err fill_users(struct fill *fill, const struct kv_users *users)
{
	struct state *state = &fill_batch(fill)->state;
	uint64_t secret[KV_USERS_SECRET_BYTES / sizeof(uint64_t)];
	if (users->are_enabled && !fill->has_root)
		return ERR_NO_ROOT_USER;
	state->users_are_enabled = users->are_enabled;
	state->users_revision = users->revision > 1 ? users->revision : 1;
	for (size_t i = 0; i < sizeof secret / sizeof *secret; i++)
		secret[i] = random_from_system();
	if (users->are_enabled)
		fill->common.secret = arena_dup(&fill->founding.arena, bytes_of(secret, sizeof secret));
	return ERR_OK;
}

/* ---- records ---- */

static bool record_is_possible(const struct kv_record *record, int64_t revision)
{
	return record->key.size != 0 && record->key.size <= LIMIT_KEY_BYTES &&
	       record->value.size <= LIMIT_VALUE_BYTES && record->attr.size <= LIMIT_ATTR_BYTES &&
	       record->create_revision >= 1 && record->create_revision <= record->mod_revision &&
	       record->mod_revision <= revision && record->version >= 1 && record->time_ns >= 0 &&
	       (!record->is_folder || layout_is_directory(record->key)) &&
	       (!record->is_hidden || (record->is_folder && record->value.size == 0));
}

static bool record_is_ours(const struct kv_record *record)
{
	return record->attr.size != 0 || record->author.is_known || record->is_open || record->is_folder;
}

/* The record for the slot, with its bytes in the batch's arena. See put_execute() in store/txn/txn.c. */
static struct kv_record fill_make(struct fill *fill, const struct slot *slot, const struct kv_record *given)
{
	struct batch *batch = fill_batch(fill);
	bool is_ours = record_is_ours(given);
	struct bytes home = layout_home(given->key);
	struct kv_record record = {
	    .value = arena_dup(&batch->arena, given->value),
	    .attr = arena_dup(&batch->arena, given->attr),
	    .attr_is_older = given->attr_is_older,
	    .create_revision = given->create_revision,
	    .mod_revision = given->mod_revision,
	    .version = given->version,
	    .lease = given->lease != 0 && lease_exists(batch, given->lease) ? given->lease : 0,
	    .time_ns = given->time_ns,
	    .id = slot_id(batch, slot),
	    .author = is_ours ? given->author : (struct kv_author){.is_known = true},
	    .is_open = given->is_open,
	    .is_folder = given->is_folder,
	    .is_hidden = given->is_hidden,
	};
	record.author.name = BYTES_NONE;
	if (!is_ours)
		record.is_open =
		    slot->live
		        ? slot->record.is_open
		        : directory_opens(batch, home.size == given->key.size ? layout_parent(home) : home, false);
	return record;
}

/* Nothing is known about the changes of its directories, but that they are not newer. */
enum err fill_record(struct fill *fill, const struct kv_record *record)
{
	struct batch *batch = fill_batch(fill);
	struct state *state = &batch->state;
	if (fill->has_changes || !record_is_possible(record, state->revision))
		return ERR_CORRUPT;
	struct slot *slot = batch_slot(batch, record->key);
	if (slot->live)
		return ERR_DUPLICATE_KEY;
	slot->record = fill_make(fill, slot, record);
	slot->record.key = slot->node.key;
	slot->live = true;
	if (slot->record.value.size >= CONTENT_BYTES_MIN)
		content_write_older(batch, &slot->record, ++fill->contents);
	batch_slot_changed(batch, slot);
	edit_count_older(batch, slot);
	tree_add(batch, &slot->record, (struct tree_time){state->revision, state->time_ns});
	founding_note_lock(&fill->founding, &slot->record);
	return fill_settle(fill);
}

/* ---- changes ---- */

/* The revisions up to this one changed nothing. */
static enum err fill_skip(struct fill *fill, int64_t revision)
{
	struct state *state = &fill_batch(fill)->state;
	enum err err = ERR_OK;
	if (revision > FOUNDING_REVISION_MAX)
		return ERR_CORRUPT;
	if (revision - state->revision > GAP_MAX)
		founding_raise(&fill->founding, revision, false);
	while (err == ERR_OK && state->revision < revision) {
		founding_put_change(&fill->founding, ++state->revision);
		err = fill_settle(fill);
	}
	return err;
}

static enum err fill_event(struct fill *fill, struct edit *edit, const struct kv_event *event)
{
	struct slot *slot = batch_slot(edit->batch, event->record.key);
	if (event->type == KV_EVENT_DELETE)
		return slot->live ? edit_delete(edit, slot) : ERR_OK;
	if (event->record.is_hidden && slot->live && slot->record.is_folder && edit_wrote(edit, slot))
		return ERR_OK; /* the key that this revision has put is the folder, too */
	struct kv_record given = event->record;
	given.mod_revision = edit->revision;
	if (!record_is_possible(&given, edit->revision))
		return ERR_CORRUPT;
	const struct kv_record record = fill_make(fill, slot, &given);
	edit->author = record.author;
	enum err err = edit_put(edit, slot, &record);
	founding_note_lock(&fill->founding, &slot->record);
	return err;
}

enum err fill_change(struct fill *fill, int64_t revision, const struct kv_event *events, size_t count)
{
	struct batch *batch = fill_batch(fill);
	struct edit edit;
	if (revision <= batch->state.revision)
		return ERR_CORRUPT;
	fill->has_changes = true;
	enum err err = fill_skip(fill, revision - 1);
	if (err != ERR_OK)
		return err;
	edit_begin(&edit, batch);
	edit.unbounded = true;
	for (size_t i = 0; i < count && err == ERR_OK; i++)
		err = fill_event(fill, &edit, &events[i]);
	if (err != ERR_OK) {
		edit_undo(&edit);
		return err;
	}
	struct kv_change change = {.index = batch->state.index, .author = edit.author};
	if (!edit_settle(&edit, &change))
		founding_put_change(&fill->founding, ++batch->state.revision);
	return fill_settle(fill);
}

enum err fill_compact(struct fill *fill, int64_t revision)
{
	struct state *state = &fill_batch(fill)->state;
	enum err err = fill_skip(fill, revision);
	if (err == ERR_OK && (revision < state->revision || revision < state->compacted))
		err = ERR_CORRUPT;
	if (err == ERR_OK)
		state->compacted = revision;
	return err;
}

/* ---- the end ---- */

enum err fill_directory(struct fill *fill, struct bytes prefix, const struct kv_directory *directory)
{
	if (prefix.size == 0 || prefix.size > LIMIT_KEY_BYTES || !layout_is_directory(prefix))
		return ERR_CORRUPT;
	struct branch *branch = batch_branch(fill_batch(fill), prefix);
	if (branch->exists) {
		branch->directory.author = directory->author;
		branch->directory.is_open = directory->is_open;
		batch_branch_changed(fill_batch(fill), branch);
	}
	return fill_settle(fill);
}

static enum err fill_end(struct fill *fill, int64_t revision)
{
	struct batch *batch = fill_batch(fill);
	if (revision < batch->state.revision)
		return ERR_CORRUPT;
	if (fill->accounts != 0) {
		fill->common.accounts = fill->accounts;
		row_secret_encode(&fill->common, &batch->scratch);
		batch_put_row(batch, FAMILY_META, layout_secret());
	}
	if (fill->revisions == LOAD_REVISIONS_KEPT)
		return fill_skip(fill, revision);
	if (revision > FOUNDING_REVISION_MAX)
		return ERR_CORRUPT;
	founding_raise(&fill->founding, load_first_revision(revision, 0, fill->now_ns), false);
	return ERR_OK;
}

enum err fill_finish(struct fill *fill, int64_t revision, struct load_place *ret_place)
{
	enum err err = fill_end(fill, revision);
	if (err != ERR_OK) {
		fill_cancel(fill);
		return err;
	}
	err = founding_finish(&fill->founding, ret_place);
	free(fill);
	return err;
}
