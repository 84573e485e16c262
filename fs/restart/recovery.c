/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/restart/recovery.h"

#include <inttypes.h>

#include "base/bug.h"
#include "base/clock.h"
#include "base/log.h"
#include "fs/follow/follow.h"
#include "fs/replay/replay_state.h"
#include "fs/restart/leftovers.h"
#include "fs/virtual/virtual.h"

#define RECOVERY_INCONSISTENT "the state that the crashed daemon left is inconsistent"

/* One pass over the records of a kind. */
struct pass {
	Ledger__Record__KindCase kind;
	bool (*recover)(struct recovery *recovery, const Ledger__Record *record);
};

struct node *recovery_inode(const struct recovery *recovery, uint64_t id)
{
	return id != 0 ? map_find(&recovery->inodes, id) : NULL;
}

static bool recover_unknown(struct recovery *recovery, const Ledger__Record *record)
{
	return false;
}

static bool recover_revision(struct recovery *recovery, const Ledger__Record *record)
{
	recovery->revision = record->revision;
	return true;
}

static bool recover_helper(struct recovery *recovery, const Ledger__Record *record)
{
	return leftovers_add_helper(recovery->fs, record->helper_pid);
}

static bool recover_lost_event(struct recovery *recovery, const Ledger__Record *record)
{
	replay_set_lost_ms(recovery->fs->replay, record->lost_event_ms);
	return true;
}

/* These restore the tables as they were at the ledger's revision. Each needs those before it. */
static const struct pass passes_before[] = {
    {LEDGER__RECORD__KIND__NOT_SET, recover_unknown},
    {LEDGER__RECORD__KIND_REVISION, recover_revision},
    {LEDGER__RECORD__KIND_HELPER_PID, recover_helper},
    {LEDGER__RECORD__KIND_INODE, recover_inode},
    {LEDGER__RECORD__KIND_PLACE, recover_place},
    {LEDGER__RECORD__KIND_DENTRY, recover_dentry},
    {LEDGER__RECORD__KIND_FILE_BUFFER, recover_file_buffer},
    {LEDGER__RECORD__KIND_OPEN_FILE, recover_open_file},
    {LEDGER__RECORD__KIND_LOCKING_FILE, recover_lock},
    {LEDGER__RECORD__KIND_OPEN_FILE, recover_writer},
    {LEDGER__RECORD__KIND_LISTING, recover_listing},
    {LEDGER__RECORD__KIND_LOST_EVENT_MS, recover_lost_event},
    {LEDGER__RECORD__KIND_STEP, recover_step},
    {0},
};

/* These need the tables at the store's revision. */
static const struct pass passes_after[] = {
    {LEDGER__RECORD__KIND_PLACE, recover_folder},
    {LEDGER__RECORD__KIND_PLACE, recover_awaited_close},
    {LEDGER__RECORD__KIND_OPEN_FILE, recover_content},
    {0},
};

static bool recovery_run(struct recovery *recovery, const struct pass *passes, const struct ledger_records *records)
{
	for (const struct pass *pass = passes; pass->recover != NULL; pass++)
		for (size_t i = 0; i < records->count; i++)
			if (records->list[i]->kind_case == pass->kind && !pass->recover(recovery, records->list[i]))
				return false;
	return true;
}

/* The kernel may hold numbers that the ledger does not list. No daemon hands out more than one per nanosecond. */
static void recovery_skip_numbers(struct fs *fs)
{
	uint64_t unused = clock_steady_ns();
	fs->handles_given = unused;
	atomic_store(&fs->replay->phantoms, unused);
	history_skip_ids(fs->history, unused);
}

/* Changes that are made here must get later times than all commits so far. */
static void recovery_find_newest_time(struct recovery *recovery)
{
	struct kv_change newest;
	struct kv_changes *history = kv_changes_open(recovery->view);
	if (kv_changes_until(history, kv_view_revision(recovery->view), &newest) == ERR_OK)
		atomic_store(&recovery->fs->newest_time_ns, newest.time_ns);
	kv_changes_close(history);
}

static const char *recovery_rebuild(struct recovery *recovery, const struct ledger_records *records)
{
	struct fs *fs = recovery->fs;
	init_asked(&fs->init, fs->init.request, fs->init.request_size); /* decides how open files are read */
	recovery_skip_numbers(fs);
	recovery_find_newest_time(recovery);
	fs->leftovers = leftovers_new(fs, LEFTOVERS_OF_CRASH);
	if (!recovery_run(recovery, passes_before, records) || recovery->revision < 0)
		return RECOVERY_INCONSISTENT;
	if (recovery->revision > kv_view_revision(recovery->view))
		return "the store on disk is older than the state that the crashed daemon left";
	node_table_followed(fs->nodes, recovery->revision);
	if (!HAS_BUG(MISSED_CHANGES_SKIPPED) && follow_missed(fs, recovery->view) != ERR_OK)
		return "the daemon crashed while it was catching up, so its watchers would miss changes";
	recover_verify_places(recovery);
	fs->replay->all_stale = fs_is_local(fs);
	return recovery_run(recovery, passes_after, records) ? NULL : RECOVERY_INCONSISTENT;
}

const char *recovery_load(struct fs *fs, const struct crash *crash)
{
	if (crash->problem != NULL)
		return crash->problem;
	struct recovery recovery = {.fs = fs, .view = kv_view_open(fs->kv), .revision = -1};
	map_set(&recovery.inodes, NODE_ID_ROOT, node_find(fs->nodes, NODE_ID_ROOT));
	struct node *keys = node_find(fs->nodes, NODE_ID_KEYS);
	if (keys != NULL)
		map_set(&recovery.inodes, NODE_ID_KEYS, keys);
	fs->quick_crashes = crash->quick_crashes;
	const char *problem = recovery_rebuild(&recovery, &crash->records);
	if (problem == NULL)
		log_info("mount_recovered", "mount=%s inodes=%zu open=%zu broken=%zu missed=%" PRId64,
		         fs->options.mount_point, recovery.inodes.count, fs->handles.count, recovery.broken,
		         kv_view_revision(recovery.view) - recovery.revision);
	uint64_t id;
	void *inode;
	for (size_t at = 0; map_next(&recovery.inodes, &at, &id, &inode);)
		node_unpin(fs->nodes, inode);
	map_fini(&recovery.inodes);
	map_fini(&recovery.unsaved);
	map_fini(&recovery.locked);
	kv_view_close(recovery.view);
	return problem;
}

static void recovery_drop_attributes_of(void *fs, struct node *inode)
{
	cache_forget_attr(fs, node_id(inode));
}

void recovery_drop_attributes(struct fs *fs)
{
	if (!HAS_BUG(ATTRIBUTES_OUTLIVE_CRASH))
		node_each_held(fs->nodes, recovery_drop_attributes_of, fs);
}
