/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers the inotify events that watchers have not got yet. The step that was running is repeated. */
#include "base/bug.h"
#include "base/clock.h"
#include "base/filename.h"
#include "base/memory.h"
#include "fs/replay/replay_state.h"
#include "fs/restart/recovery.h"

static bool step_recover_name(struct recovery *recovery, const Ledger__StepName *name, struct step_place *ret_place,
                              struct step_object *ret_object)
{
	AUTO_ARENA struct arena arena = {0};
	struct node_table *nodes = recovery->fs->nodes;
	if (name == NULL || recovery_inode(recovery, name->directory) == NULL)
		return false;
	*ret_place = (struct step_place){.directory = node_find(nodes, name->directory),
	                                 .directory_id = name->directory,
	                                 .name = memory_dup_string(arena_dup_string(&arena, proto_bytes(name->name)))};
	*ret_object = (struct step_object){.node = name->object != 0 ? node_find(nodes, name->object) : NULL,
	                                   .id = name->object,
	                                   .is_directory = name->is_directory};
	bool is_phantom = name->object / PHANTOM_ID_FIRST == 1;
	return name->object == 0 || is_phantom || ret_object->node != NULL;
}

bool recover_step(struct recovery *recovery, const Ledger__Record *record)
{
	const Ledger__Step *recorded = record->step;
	if (recorded->kind <= HELPER_READY || recorded->kind > HELPER_REVALIDATE)
		return false;
	struct step *step = step_make();
	step->kind = recorded->kind;
	step->is_refresh = recorded->is_refresh;
	bool is_valid = step_recover_name(recovery, recorded->at, &step->at, &step->object) &&
	                (recorded->to == NULL || step_recover_name(recovery, recorded->to, &step->to, &step->other));
	if (!is_valid || HAS_BUG(STEPS_LOST_IN_CRASH)) {
		step_free(recovery->fs->replay, step);
		return is_valid;
	}
	step_count_arrivals(step);
	replay_queue(recovery->fs->replay, step);
	return true;
}

/* The file's last change names the member that is writing it. If that is compacted, the close is reported at once. */
bool recover_awaited_close(struct recovery *recovery, const Ledger__Record *record)
{
	struct fs *fs = recovery->fs;
	struct node *inode = recovery_inode(recovery, record->place->inode);
	if (inode == NULL || !record->place->awaits_close)
		return true;
	const struct node_look file = node_look(fs->nodes, inode, NULL);
	struct kv_changes *history = kv_changes_open(recovery->view);
	struct kv_change last;
	bool is_open = kv_changes_from(history, file.revision, &last) == ERR_OK && last.proposer != 0 &&
	               writing_goes_on(&fs->writing, last.proposer, file.record_id, last.index, clock_steady_ns());
	kv_changes_close(history);
	if (is_open)
		node_set_awaited(fs->nodes, file.record_id, true);
	else
		replay_closed(fs->replay, file.record_id);
	return true;
}

void recover_report_loss(struct recovery *recovery, struct node *inode)
{
	AUTO_ARENA struct arena arena = {0};
	struct node_table *nodes = recovery->fs->nodes;
	const struct node_look file = node_look(nodes, inode, &arena);
	if (file.parent_id == 0)
		return;
	struct step *step = step_make();
	step->kind = HELPER_CONTENT;
	step->is_refresh = true;
	step->at =
	    (struct step_place){.directory = node_find(nodes, file.parent_id),
	                        .directory_id = file.parent_id,
	                        .name = memory_dup_string(filename_of_segment(file.segment, FILENAME_OF_FILE, &arena))};
	step->object = (struct step_object){.node = node_pin(nodes, inode), .id = file.id};
	replay_queue(recovery->fs->replay, step);
}
