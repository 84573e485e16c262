/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Backups of etcfs: the rows of the store in compressed blocks, each with a checksum, and an index of their keys.
 * store/backup/backup.h has the contract of each function.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "store/backup/source/source.h"
#include "store/dump/load.h"

struct archive_writer;
enum err archive_writer_new(struct kv_view *view, const struct backup_wish *wish, struct archive_writer **ret_writer);
enum err archive_writer_next(struct archive_writer *writer, struct buffer *buffer, bool *ret_done);
struct backup_progress archive_writer_progress(const struct archive_writer *writer);
void archive_writer_free(struct archive_writer *writer); /* may be NULL */

/* Do the first bytes of a file say that it is of this kind? */
bool archive_is(struct bytes head);

struct archive;
/* Borrows the source until archive_close(). */
enum err archive_open(struct source *source, struct archive **ret_archive, struct problem *ret_problem);
void archive_close(struct archive *archive); /* may be NULL */
const struct backup_about *archive_about(const struct archive *archive);
enum err archive_check(struct archive *archive, const struct backup_listener *listener, struct problem *ret_problem);
enum err archive_seek(struct archive *archive, struct bytes key);
enum err archive_next(struct archive *archive, struct arena *arena, struct kv_record *ret_record);
enum err archive_content(struct archive *archive, struct arena *arena, struct kv_record *record);
enum err archive_readers(struct archive *archive, struct arena *arena, struct kv_member_list *ret_readers,
                         struct problem *ret_problem);
/* After archive_check(). */
enum err archive_restore(struct archive *archive, const struct load_options *options,
                         const struct backup_listener *listener, struct load_place *ret_place,
                         struct problem *ret_problem);
