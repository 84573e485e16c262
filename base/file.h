/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and replaces small files as a whole. After a crash, a replaced file has either the old or the new content: the
 * new one is written under a temporary name, synced and renamed, and the directory is synced. Errors are logged here
 * with the path, a full disk at most once a minute.
 */
#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

void file_close_pointer(int *fd);
/* `AUTO_FD int fd = open(...)` closes it at the end of the scope, unless it is negative. errno stays. */
#define AUTO_FD __attribute__((cleanup(file_close_pointer)))

/* ERR_NOT_FOUND (not logged), ERR_TOO_LARGE, ERR_PERMISSION, ERR_IO. */
enum err file_read(const char *path, size_t size_max, struct arena *arena, struct bytes *ret_content);
/* Reads the beginning of a file, such as one in /proc, and adds a zero byte. Returns the number of bytes before that,
 * which is 0 after an error. Not logged. */
size_t file_peek(const char *path, char *data, size_t size);
/* The process that has a write lock on the file, by fcntl(2). -1: none. 0: its id is unknown, as in another PID
 * namespace. The caller must not have a lock on it, because closing the file would release that. Not logged. */
pid_t file_find_locker(const char *path);
enum err file_replace(const char *path, struct bytes content, unsigned mode);
/* Writes and syncs a new file. One that is there is removed, not written to, so its mode and links do not matter. While
 * it is written, only its owner can read it. Returns 0 or an errno; not logged. */
[[nodiscard]] int file_create(const char *path, struct bytes content, unsigned mode);
/* The size and the CRC-32C of the whole file. ERR_NOT_FOUND (not logged), ERR_PERMISSION, ERR_IO. */
enum err file_checksum(const char *path, uint64_t *ret_size, uint32_t *ret_checksum);
/* Makes new names, renames and removals in a directory durable. */
enum err file_sync_directory(const char *path);
/* The same for a directory that a user has named. It is no error if its filesystem cannot sync directories, as on some
 * network filesystems, or if this user may only write there. Returns 0 or an errno; not logged. */
[[nodiscard]] int file_sync_directory_if_possible(int directory, const char *path);
/* Creates one directory. ERR_OK if it already exists. */
enum err file_make_directory(const char *path, unsigned mode);
/* Removes a directory and everything in it, without following links. ERR_OK if there is none. */
enum err file_remove_tree(const char *path);
/* The free bytes on the directory's disk, or UINT64_MAX if they are unknown. Not logged. */
uint64_t file_room(const char *directory);
/* Reads until it has `size` bytes or the file ends, also from a pipe. Not logged; errno stays. */
enum err file_read_some(int fd, uint8_t *data, size_t size, size_t *ret_size);
/* Writes all of it, also after short writes and EINTR. */
enum err file_write_all(int fd, struct bytes content);
