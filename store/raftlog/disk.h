/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory of a Raft log: the calls of raftlog_io, but with complete reads and writes, with names instead of
 * paths, and with one rule for failures.
 *
 * While the log is being opened, a failure is logged and returned. Later, a failed write, sync, rename or removal ends
 * the process here, because the content of the disk is unknown after it. Only a full disk is returned, because the
 * caller may have made a file that it does not need yet.
 */
#pragma once

#include <stdbool.h>

#include "base/err.h"
#include "store/raftlog/io.h"

enum { RAFTLOG_NAME_BYTES = 40 };

struct raftlog_disk {
	const struct raftlog_io *io;
	char *directory;
	bool running; /* set once, before other threads use it */
};

struct raftlog_file {
	char name[RAFTLOG_NAME_BYTES];
	int fd;
	uint64_t size_bytes;
};

/* ERR_NOT_FOUND is not logged. */
enum err raftlog_disk_open(const struct raftlog_disk *disk, const char *name, enum raftlog_open_kind kind,
                           struct raftlog_file *ret_file);
void raftlog_disk_close(const struct raftlog_disk *disk, struct raftlog_file *file);
/* Never ends the process. ERR_CORRUPT: the file is too short. */
enum err raftlog_disk_read(const struct raftlog_disk *disk, const struct raftlog_file *file, void *data, size_t size,
                           uint64_t offset);
enum err raftlog_disk_write(const struct raftlog_disk *disk, const struct raftlog_file *file, const void *data,
                            size_t size, uint64_t offset);
enum err raftlog_disk_sync(const struct raftlog_disk *disk, const struct raftlog_file *file);
enum raftlog_fill {
	RAFTLOG_FILL_ZEROS, /* writes zeros, so that later writes change no metadata */
	/* only reserves space, if the filesystem can: for files that are written soon and never overwritten */
	RAFTLOG_FILL_NOTHING,
};
/* Creates a file that reads as zeros, and syncs it. Removes it again after a failure. ERR_NO_SPACE. */
enum err raftlog_disk_make(const struct raftlog_disk *disk, const char *name, uint64_t size_bytes,
                           enum raftlog_fill fill, struct raftlog_file *ret_file);
enum err raftlog_disk_rename(const struct raftlog_disk *disk, struct raftlog_file *file, const char *name);
/* ERR_OK if there is no such file. */
enum err raftlog_disk_unlink(const struct raftlog_disk *disk, const char *name);
enum err raftlog_disk_sync_directory(const struct raftlog_disk *disk);
enum err raftlog_disk_make_directory(const struct raftlog_disk *disk);
enum err raftlog_disk_list(const struct raftlog_disk *disk, void (*each)(void *argument, const char *name),
                           void *argument);

/* Zeroed and aligned for writes past the page cache. Freed with free(). */
void *raftlog_disk_memory(size_t size_bytes);
/* Rounds up to whole blocks. */
uint64_t raftlog_disk_round(uint64_t size_bytes);
