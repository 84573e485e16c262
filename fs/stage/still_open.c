/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/still_open.h"

#include "base/clock.h"
#include "fs/stage/stage.h"

enum verdict still_open_mark(struct call *call, enum verdict result)
{
	struct stage *buffer = node_get_stage(call->fs->nodes, call->nodes[0]);
	if (result != VERDICT_GO || buffer == NULL)
		return result;
	struct note *note = &call->plan->note;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&buffer->mutex);
	if (buffer->writers != 0)
		note->kind = note->kind == NOTE_TRUNCATE ? NOTE_TRUNCATE_WRITING : NOTE_ATTR_WRITING;
	return result;
}

/* The program already has its answer, so it may have closed the file, or begun to save it. */
void still_open_track(struct call *call, struct node *file)
{
	struct fs *fs = call->fs;
	if (call->index == 0 || !note_is_of_open(&call->plan->note))
		return;
	struct stage *buffer = stage_of(fs, file);
	pthread_mutex_lock(&buffer->mutex);
	buffer->known_open = true;
	writing_add(&fs->writing, node_record_id(fs->nodes, file), call->index);
	bool is_closed = buffer->state != STAGE_COMMITTING && stage_stops_writing(buffer);
	pthread_mutex_unlock(&buffer->mutex);
	if (is_closed)
		stage_report_closes(fs);
}

void still_open_end(struct call *call, int error)
{
	still_open_track(call, call->nodes[0]);
}

void still_open_mark_rename(struct call *call, uint64_t record_id, still_open_probe has_file)
{
	struct node *file = node_find_record(call->fs->nodes, record_id);
	struct stage *buffer = file != NULL ? node_get_stage(call->fs->nodes, file) : NULL;
	if (buffer != NULL && call->plan->note.to.size != 0) {
		pthread_mutex_lock(&buffer->mutex);
		bool is_awaited = buffer->known_open;
		int32_t opener = buffer->writers != 0 ? atomic_load(&buffer->flushed_opener) : 0;
		pthread_mutex_unlock(&buffer->mutex);
		/* After `echo >&3`, the save has reported a close, although the shell still has the file. An ordinary
		 * save looks the same until its RELEASE is handled, so only the process can tell them apart. */
		call->plan->note.moves_open_file = is_awaited || (opener != 0 && has_file(call->fs, opener, record_id));
	}
	node_unpin(call->fs->nodes, file);
}

void still_open_track_rename(struct call *call, uint64_t record_id)
{
	if (call->index == 0 || !call->plan->note.moves_open_file)
		return;
	writing_save_again(&call->fs->writing, record_id, call->index, clock_steady_ns());
	struct node *file = node_find_record(call->fs->nodes, record_id);
	if (file != NULL)
		still_open_track(call, file);
	node_unpin(call->fs->nodes, file);
}
