/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/still_open.h"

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
