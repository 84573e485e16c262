/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/restart/broken.h"

#include "base/clock.h"
#include "base/log.h"
#include "fs/fs.h"
#include "fs/op/op.h"

static const char *broken_path(struct fs *fs, struct node *inode, struct arena *arena)
{
	struct bytes key;
	if (node_key(fs->nodes, inode, arena, &key, NULL) != ERR_OK)
		return "(deleted)";
	const char *path = arena_dup_string(arena, bytes_from(key, strlen(fs->options.root_key)));
	return arena_format(arena, "%s%s%s", fs->options.mount_point, path[0] == '/' ? "" : "/.etcfs/keys/", path);
}

/* Returns whether there is something to report. The files in .etcfs/ never survive a crash, and are open only
 * briefly. */
static bool broken_mark(struct fs *fs, struct handle *handle)
{
	bool is_news = handle->state != HANDLE_BROKEN && handle->node != NULL;
	handle_set_state(fs, handle, HANDLE_BROKEN);
	if (is_news)
		atomic_store(&fs->files_broken_s, clock_wall_ns() / (int64_t)CLOCK_NS_PER_S);
	return is_news;
}

void broken_add(struct fs *fs, struct handle *handle)
{
	AUTO_ARENA struct arena arena = {0};
	if (broken_mark(fs, handle))
		log_warn("file_broken",
		         "path=%s reason=\"the daemon crashed while a program was using the file\" "
		         "remedy=\"restart the program that has it open; fuser(1) finds it\"",
		         broken_path(fs, handle->node, &arena));
}

void broken_add_locked(struct fs *fs, struct handle *handle, int32_t pid)
{
	AUTO_ARENA struct arena arena = {0};
	lock_holder_add_broken(fs->locks,
	                       &(struct lock_broken){node_record_id(fs->nodes, handle->node), handle->number, pid});
	if (broken_mark(fs, handle))
		log_warn("file_broken",
		         "path=%s pid=%d reason=\"its lock was lost when the daemon crashed\" "
		         "remedy=\"restart the program, because another one can now get the lock\"",
		         broken_path(fs, handle->node, &arena), (int)pid);
}

void broken_review(struct fs *fs)
{
	AUTO_ARENA struct arena arena = {0};
	struct lock_broken *holders = NULL;
	size_t count = lock_holders_broken(fs->locks, &arena, &holders);
	for (size_t i = 0; i < count; i++) {
		struct lock_broken *holder = &holders[i];
		if (holder->pid == 0) /* The process is in another PID namespace, where a search cannot find it. */
			continue;
		holder->pid = process_find_file(holder->pid, &(struct process_file){fs->device, holder->object, 0});
		lock_holder_review_broken(fs->locks, holder);
	}
}

int64_t fs_files_broken_s(struct fs *fs)
{
	return atomic_load(&fs->files_broken_s);
}
