/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers open files and directories, and decides which of them are broken. */
#include <fcntl.h>

#include "base/bug.h"
#include "base/clock.h"
#include "fs/restart/broken.h"
#include "fs/restart/recovery.h"
#include "fs/restart/sections.h"

static struct handle *recovery_handle(struct recovery *recovery, uint64_t number)
{
	return number != 0 ? handle_of(recovery->fs, &(struct fuse_file_info){.fh = number}) : NULL;
}

static bool buffer_recover_deleted(struct stage *buffer, const Ledger__DeletedFile *deleted)
{
	struct attr attr;
	if (attr_decode(proto_bytes(deleted->attr), &attr) != ERR_OK)
		return false;
	stage_set_attributes(buffer, &attr);
	working_copy_fini(&buffer->copy);
	working_copy_init(&buffer->copy, proto_bytes(deleted->content));
	bytes_replace(&buffer->orphan.key, proto_bytes(deleted->key));
	buffer->orphan.lost = !deleted->has_content;
	buffer->orphan.revision = deleted->revision;
	buffer->orphan.size = deleted->size;
	stage_move(buffer, STAGE_ORPHAN);
	return true;
}

bool recover_file_buffer(struct recovery *recovery, const Ledger__Record *record)
{
	const Ledger__FileBuffer *recorded = record->file_buffer;
	struct node *inode = recovery_inode(recovery, recorded->inode);
	if (inode == NULL || node_look(recovery->fs->nodes, inode, NULL).is_directory)
		return false;
	struct stage *buffer = stage_of(recovery->fs, inode);
	if (recorded->is_unsaved)
		map_set(&recovery->unsaved, recorded->inode, inode);
	if (recorded->deleted != NULL)
		return buffer_recover_deleted(buffer, recorded->deleted);
	uint64_t now_ms = clock_steady_ms();
	uint64_t until_ms = recorded->is_unsaved ? now_ms + INCOMPLETE_MS : recorded->incomplete_until_ms;
	if (until_ms > now_ms && !HAS_BUG(INCOMPLETE_FILE_RENAMED))
		incomplete_mark_until(buffer, until_ms);
	return true;
}

bool recover_open_file(struct recovery *recovery, const Ledger__Record *record)
{
	struct fs *fs = recovery->fs;
	const Ledger__OpenFile *file = record->open_file;
	struct node *inode = recovery_inode(recovery, file->inode);
	uint64_t given = fs->handles_given;
	if (file->number == 0 || file->number > given || recovery_handle(recovery, file->number) != NULL ||
	    file->kind > HANDLE_VIRTUAL || (file->inode != 0 && inode == NULL))
		return false;
	fs->handles_given = file->number - 1;
	struct handle *handle = handle_reopen(fs, file->kind, inode, O_RDONLY | (file->appends ? O_APPEND : 0));
	fs->handles_given = given;
	if (handle == NULL)
		return false;
	if (handle->kind == HANDLE_DIRECTORY && inode != NULL && file->shares_listing)
		handle_share_listing(fs, handle);
	if (handle->kind == HANDLE_FILE)
		stage_paged(handle->stage, -1); /* the kernel may have pages of any revision */
	if (handle->kind == HANDLE_FILE && file->writes) {
		handle->past_cache = fs->init.direct_reads;
		handle->in_pieces = false;
		handle_set_state(fs, handle, HANDLE_DORMANT);
	}
	if (file->is_broken)
		handle_set_state(fs, handle, HANDLE_BROKEN);
	return true;
}

/* The locks of a closed file are released a moment after it. */
bool recover_lock(struct recovery *recovery, const Ledger__Record *record)
{
	struct handle *handle = recovery_handle(recovery, record->locking_file);
	if (handle == NULL)
		return true;
	if (handle->kind != HANDLE_FILE || node_record_id(recovery->fs->nodes, handle->node) == 0)
		return false;
	if (handle->state != HANDLE_BROKEN)
		map_set(&recovery->locked, node_id(handle->node), handle->node);
	broken_add_locked(recovery->fs, handle, record->locking_pid);
	return true;
}

/* A process can write through another descriptor than the one that took its lock, so a lock breaks all writers. This
 * runs while a new file that was never saved still has its name, which the log needs. */
bool recover_writer(struct recovery *recovery, const Ledger__Record *record)
{
	const Ledger__OpenFile *file = record->open_file;
	struct handle *handle = recovery_handle(recovery, file->number);
	if (handle->kind == HANDLE_FILE && file->writes &&
	    (map_find(&recovery->unsaved, file->inode) != NULL || map_find(&recovery->locked, file->inode) != NULL))
		broken_add(recovery->fs, handle);
	return true;
}

static bool reader_recover_at(struct recovery *recovery, struct handle *handle, const Ledger__Reading *reading,
                              int64_t revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes key;
	struct kv_record record;
	return revision > 0 && node_key(recovery->fs->nodes, handle->node, &arena, &key, NULL) == ERR_OK &&
	       kv_get_at(recovery->view, key, revision, &arena, &record) == ERR_OK &&
	       reader_recover(&handle->reader, reading, record.value);
}

/* The content is that of the file now, that of a deleted file, or an older one from the history. */
static bool file_recover_reader(struct recovery *recovery, struct handle *handle, const Ledger__Reading *reading)
{
	bool is_found = reader_recover_at(recovery, handle, reading, kv_view_revision(recovery->view)) ||
	                reader_recover(&handle->reader, reading, working_copy_content(&handle->stage->copy)) ||
	                reader_recover_at(recovery, handle, reading, reading->revision) ||
	                reader_recover_end(&handle->reader, reading);
	handle_record_reader(recovery->fs, handle, reading->revision);
	return is_found;
}

static bool file_survives(struct recovery *recovery, struct handle *handle, const Ledger__OpenFile *file)
{
	AUTO_ARENA struct arena arena = {0};
	if (handle->state == HANDLE_BROKEN || handle->node == NULL)
		return false;
	if (handle->kind != HANDLE_FILE)
		return true;
	bool was_unsaved = map_find(&recovery->unsaved, file->inode) != NULL;
	if (was_unsaved && stage_look(handle->stage).is_orphan)
		return false;
	/* Loading a deleted file that its user had no room for would get around the limit. */
	if (file->reading == NULL && stage_look(handle->stage).is_in_history)
		return true;
	return stage_recover(handle->stage, &arena) == VERDICT_GO &&
	       (file->reading == NULL || file_recover_reader(recovery, handle, file->reading));
}

bool recover_content(struct recovery *recovery, const Ledger__Record *record)
{
	struct handle *handle = recovery_handle(recovery, record->open_file->number);
	if (!file_survives(recovery, handle, record->open_file)) {
		broken_add(recovery->fs, handle);
		recovery->broken++;
	}
	return true;
}

/* The positions of a closed directory are removed a moment after it. */
bool recover_listing(struct recovery *recovery, const Ledger__Record *record)
{
	const Ledger__Listing *part = record->listing;
	struct handle *handle = recovery_handle(recovery, part->open_file);
	struct node *inode = recovery_inode(recovery, part->inode);
	if (handle == NULL && inode == NULL)
		return true;
	struct listing *listing = handle != NULL ? handle->listing : node_listing(recovery->fs->nodes, inode);
	if (listing == NULL || part->n_segments != part->n_are_directories)
		return false;
	for (size_t i = 0; i < part->n_segments; i++)
		listing_number(listing, proto_bytes(part->segments[i]), part->are_directories[i]);
	listing_record(listing, recovery->fs->ledger, part);
	return true;
}
