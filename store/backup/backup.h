/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Backups: files with a whole state. They are made from a view while the node serves, and read without a cluster.
 * There are two kinds: ours (backup/archive/), which has everything, and the snapshots of etcd.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "store/backup/types.h"
#include "store/dump/load.h"

/* ---- writing ---- */

/* Makes the file piece by piece, so that its reader sets the pace. Use it on one thread at a time. */
struct backup_writer;
/* Takes a reference to the view. ERR_NO_SPACE, ERR_PERMISSION, ERR_IO: for the spool. */
enum err backup_writer_new(struct kv_view *view, const struct backup_wish *wish, struct backup_writer **ret_writer);
/* Appends the next piece of the file, about 100 KiB. Appends nothing while a spool is being written: each call takes
 * milliseconds, so that a caller that has to stop can do so. *ret_done: it was the last one. ERR_CORRUPT, ERR_IO,
 * ERR_NO_SPACE. */
enum err backup_writer_next(struct backup_writer *writer, struct buffer *buffer, bool *ret_done);
struct backup_progress backup_writer_progress(const struct backup_writer *writer);
void backup_writer_free(struct backup_writer *writer); /* may be NULL */

/* ---- reading ---- */

/* The content of a file for --passphrase-file, without the ends of lines behind it. Never empty. The file can be a
 * pipe, so read it once. ERR_INVALID, ERR_NOT_FOUND, ERR_PERMISSION, ERR_IO, with the problem. */
enum err backup_read_passphrase(const char *path, struct arena *arena, struct bytes *ret_passphrase,
                                struct problem *ret_problem);
/* Whether OpenSSL can encrypt a new backup with this passphrase. ERR_INVALID with the problem. */
enum err backup_check_passphrase(struct bytes passphrase, struct problem *ret_problem);

/* Whether a file that begins with these bytes claims to be an unencrypted backup. */
enum { BACKUP_BEGINNING_BYTES = 4096 };
bool backup_begins(struct bytes head);

/* Either kind of file; the first bytes tell which. */
struct backup;
/* Reads what the file says of itself. path and passphrase: see store/backup/source/source.h. Each error comes with the
 * problem, also ERR_CORRUPT and ERR_FORMAT_NEWER. */
enum err backup_open(const char *path, struct bytes passphrase, struct backup **ret_backup,
                     struct problem *ret_problem);
/* The same for a running cluster, of etcd 3.4 or later or of etcfs: takes its snapshot. The file has no name, and is in
 * this directory until backup_close(). ERR_UNREACHABLE, ERR_PERMISSION: it wants another user; ERR_NO_SPACE,
 * ERR_CANCELED, and those of backup_open(), with the problem. */
enum err backup_fetch(const struct backup_server *server, const char *directory, const struct backup_listener *listener,
                      struct backup **ret_backup, struct problem *ret_problem);
void backup_close(struct backup *backup); /* may be NULL */
const struct backup_about *backup_about(const struct backup *backup);

/* Reads all of it, and compares every checksum. ERR_CORRUPT, ERR_IO, ERR_CANCELED, with the problem. */
enum err backup_check(struct backup *backup, const struct backup_listener *listener, struct problem *ret_problem);

/* The newest state, in the order of keys: goes to the first key that is not less than `key`. Then each call returns the
 * next record, in the arena. The value of a large record can be left out: see backup_content(). ERR_NOT_FOUND: there
 * are no more. ERR_CORRUPT, ERR_IO. */
enum err backup_seek(struct backup *backup, struct bytes key);
enum err backup_next(struct backup *backup, struct arena *arena, struct kv_record *ret_record);
/* Reads the value if it was left out. */
enum err backup_content(struct backup *backup, struct arena *arena, struct kv_record *record);

/* ---- a new cluster ---- */

/* Names and peer URLs of the members that only read, in the arena. ERR_NOT_FOUND: the cluster may have had some, but
 * the file is too old to say. ERR_CORRUPT, ERR_IO, with the problem. */
enum err backup_readers(struct backup *backup, struct arena *arena, struct kv_member_list *ret_readers,
                        struct problem *ret_problem);

/* Makes a store of the backup. First reads all of it, so a damaged file changes nothing. Each error comes with the
 * problem. */
enum err backup_restore(struct backup *backup, const struct load_options *options,
                        const struct backup_listener *listener, struct load_place *ret_place,
                        struct problem *ret_problem);
