/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spare files and directories, for a disk that another program keeps full. Such a program takes any space that sync
 * frees before sync can use it. A spare already has its inode and its blocks, so it is overwritten and renamed without
 * allocating anything. That does not hold on a copy-on-write filesystem, where only freeing space helps (reserve.h).
 *
 * `spares` is a directory of spares on the same mount as `path`, or NULL if the caller may not use any. A function that
 * finds no suitable spare fails with ENOSPC.
 */
#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

enum { SPARE_FILES_MAX = 256 };

struct spare_plan {
	off_t sizes[SPARE_FILES_MAX];
	size_t file_count, directory_count;
};

/* Creates the spares that are missing, enlarges those that are too small, and removes surplus files. `room` is the
 * free space in bytes. A file is skipped if the spares would then occupy more space than remains free. Errors are
 * ignored. */
void spare_keep(const char *spares, const struct spare_plan *plan, uint64_t room);
/* Prepares one of sync's own directories for the names that spares will get there. Errors are ignored. */
void spare_keep_names(const char *directory);
/* Whether too few are left for a change of this many files. False if the path has no directory of spares. */
bool spare_is_used_up(const char *spares, size_t file_count);

/* Opens a spare file for writing exactly `size` bytes. The caller then renames or removes it. Only root can access the
 * file. Returns -1 after an error. */
[[nodiscard]] int spare_open(const char *spares, size_t size, struct arena *arena, const char **ret_path);
/* Writes the content into a spare file, and renames that file to `path`. Its mode is 0600, and the caller has to fsync
 * it. On failure, returns false and sets errno. */
[[nodiscard]] bool spare_write(const char *spares, const char *path, struct bytes content);
/* Like mkdirat(2) with mode 0700, but uses a spare if the disk is full. On failure, sets errno. */
[[nodiscard]] bool spare_make_directory(const char *spares, int directory, const char *name);
/* Like file_replace() with mode 0600, but uses a spare if the disk is full. The replaced file then becomes a spare, so
 * a file can be saved any number of times. */
enum err spare_replace(const char *spares, const char *path, struct bytes content);
