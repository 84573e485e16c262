/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/handle.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/memory.h"
#include "fs/stage/stage.h"

static struct handle *handle_new(struct fs *fs, enum handle_kind kind)
{
	struct handle *handle = memory_new(sizeof *handle);
	handle->kind = kind;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&fs->handles_mutex);
	handle->number = ++fs->handles_given;
	map_set(&fs->handles, handle->number, handle);
	return handle;
}

struct handle *handle_new_file(struct fs *fs, struct node *node, int flags)
{
	struct handle *handle = handle_new(fs, HANDLE_FILE);
	handle->node = node_pin(fs->nodes, node);
	handle->stage = stage_of(fs, node);
	handle->writable = (flags & O_ACCMODE) != O_RDONLY || flags & O_TRUNC; /* truncating is a change, too */
	handle->append = (flags & O_APPEND) != 0;
	handle->past_cache = fs->init.direct_reads && (handle->writable || !fs_is_local(fs));
	handle->in_pieces = handle->past_cache && !handle->writable;
	reader_init(&handle->reader, budget_account(fs->budget, 0), node_id(node));
	stage_open(handle->stage);
	if (handle->writable)
		stage_begin_writing(handle->stage);
	handle_record(fs, handle, NULL);
	return handle;
}

struct handle *handle_new_known(struct fs *fs, struct node *node, int flags, int64_t *ret_revision)
{
	/* Create the handle first: if the file is deleted from now on, its content is kept. If that has begun already,
	 * the node can still be LINKED, but the stage has lost the content. */
	struct handle *handle = handle_new_file(fs, node, flags);
	struct node_look look = node_look(fs->nodes, node, NULL);
	*ret_revision = look.revision;
	if (look.state == NODE_LINKED && !look.is_directory && look.revision != 0 && !stage_look(handle->stage).is_lost)
		return handle;
	handle_free(fs, handle);
	return NULL;
}

struct handle *handle_new_directory(struct fs *fs, struct node *node)
{
	struct handle *handle = handle_new(fs, HANDLE_DIRECTORY);
	handle->node = node ? node_pin(fs->nodes, node) : NULL;
	listing_init(&handle->own_listing);
	handle->listing = &handle->own_listing;
	handle_record(fs, handle, NULL);
	return handle;
}

bool handle_share_listing(struct fs *fs, struct handle *handle)
{
	handle->listing = node_listing(fs->nodes, handle->node);
	handle_record(fs, handle, NULL);
	return listing_open(handle->listing);
}

struct handle *handle_new_virtual(struct fs *fs)
{
	struct handle *handle = handle_new(fs, HANDLE_VIRTUAL);
	handle_record(fs, handle, NULL);
	return handle;
}

void handle_claim(struct fs *fs, struct handle *handle, uint32_t uid)
{
	if (atomic_load(&handle->account) != NULL)
		return;
	struct account *none = NULL, *account = budget_account(fs->budget, uid);
	if (!atomic_compare_exchange_strong(&handle->account, &none, account))
		return;
	account_add_descriptors(account, 1);
	handle->charge.account = account;
	if (handle->kind == HANDLE_FILE) {
		reader_set_account(&handle->reader, account);
		stage_add_holder(handle->stage, account);
	}
}

bool handle_charge(struct fs *fs, struct handle *handle, uint32_t uid)
{
	handle_claim(fs, handle, uid);
	charge_set(&handle->charge, handle->kind == HANDLE_DIRECTORY ? listing_size_bytes(&handle->own_listing)
	                                                             : arena_size_bytes(&handle->arena));
	return charge_has_room(&handle->charge, BUDGET_REQUIRED);
}

void handle_record(struct fs *fs, struct handle *handle, Ledger__Reading *reading)
{
	Ledger__OpenFile file = {.base = PROTO_BASE(ledger__open_file),
	                         .number = handle->number,
	                         .kind = handle->kind,
	                         .inode = handle->node ? node_id(handle->node) : 0,
	                         .writes = handle->state == HANDLE_DORMANT || handle->writable,
	                         .appends = handle->append,
	                         .is_broken = handle->state == HANDLE_BROKEN,
	                         .shares_listing = handle->kind == HANDLE_DIRECTORY && handle_shares_listing(handle),
	                         .reading = reading};
	ledger_put(fs->ledger, &handle->entry, LEDGER_RECORD(OPEN_FILE, .open_file = &file));
}

void handle_record_reader(struct fs *fs, struct handle *handle, int64_t revision)
{
	Ledger__Reading reading;
	if (fs->ledger != NULL)
		handle_record(fs, handle, reader_describe(&handle->reader, revision, &reading) ? &reading : NULL);
}

void handle_record_listing(struct fs *fs, struct handle *handle)
{
	Ledger__Listing owner = {.base = PROTO_BASE(ledger__listing)};
	if (handle_shares_listing(handle))
		owner.inode = node_id(handle->node);
	else
		owner.open_file = handle->number;
	listing_record(handle->listing, fs->ledger, &owner);
}

void handle_set_state(struct fs *fs, struct handle *handle, enum handle_state state)
{
	handle->state = state;
	handle_record(fs, handle, NULL);
}

void handle_wake(struct handle *handle)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&handle->stage->mutex);
	if (handle->state != HANDLE_DORMANT)
		return;
	handle->stage->writers++;
	handle->writable = true;
	handle->state = HANDLE_ACTIVE;
}

void handle_free(struct fs *fs, struct handle *handle)
{
	ledger_remove(fs->ledger, &handle->entry);
	pthread_mutex_lock(&fs->handles_mutex);
	map_remove(&fs->handles, handle->number);
	pthread_mutex_unlock(&fs->handles_mutex);
	charge_set(&handle->charge, 0);
	if (handle->account != NULL)
		account_add_descriptors(handle->account, -1);
	if (handle->kind == HANDLE_FILE) {
		if (handle->account != NULL)
			stage_remove_holder(handle->stage, handle->account);
		if (handle->writable)
			stage_end_writing(handle->stage);
		paged_leave(&handle->stage->paged, &handle->paged);
		stage_close(handle->stage, handle->number);
		reader_stop(&handle->reader);
	}
	if (handle->kind == HANDLE_DIRECTORY && handle_shares_listing(handle))
		listing_close(handle->listing);
	if (handle->kind == HANDLE_DIRECTORY)
		listing_fini(&handle->own_listing);
	if (handle->kind == HANDLE_VIRTUAL)
		arena_fini(&handle->arena);
	node_unpin(fs->nodes, handle->node);
	free(handle);
}

void handle_free_all(struct fs *fs)
{
	uint64_t number;
	void *handle;
	for (size_t at = 0; map_next(&fs->handles, &at, &number, &handle); at = 0)
		handle_free(fs, handle);
}

struct handle *handle_of(struct fs *fs, const struct fuse_file_info *info)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&fs->handles_mutex);
	return map_find(&fs->handles, info->fh);
}
