/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots of etcd: a bbolt database with every revision that is kept, and a digest behind it.
 * store/backup/backup.h has the contract of each function.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "store/backup/source/source.h"
#include "store/dump/load.h"

struct etcd_writer;
enum err etcd_writer_new(struct kv_view *view, const struct backup_wish *wish, struct etcd_writer **ret_writer);
enum err etcd_writer_next(struct etcd_writer *writer, struct buffer *buffer, bool *ret_done);
struct backup_progress etcd_writer_progress(const struct etcd_writer *writer);
void etcd_writer_free(struct etcd_writer *writer); /* may be NULL */

/* Do the first bytes of a file say that it is of this kind? */
bool etcd_is(struct bytes head);

struct etcd;
/* Borrows the source until etcd_close(). */
enum err etcd_open(struct source *source, struct etcd **ret_etcd, struct problem *ret_problem);
void etcd_close(struct etcd *etcd); /* may be NULL */
const struct backup_about *etcd_about(const struct etcd *etcd);
enum err etcd_check(struct etcd *etcd, const struct backup_listener *listener, struct problem *ret_problem);
enum err etcd_seek(struct etcd *etcd, struct bytes key);
enum err etcd_next(struct etcd *etcd, struct arena *arena, struct kv_record *ret_record);
enum err etcd_content(struct etcd *etcd, struct arena *arena, struct kv_record *record);
enum err etcd_readers(struct etcd *etcd, struct arena *arena, struct kv_member_list *ret_readers,
                      struct problem *ret_problem);
/* After etcd_check(). */
enum err etcd_restore(struct etcd *etcd, const struct load_options *options, const struct backup_listener *listener,
                      struct load_place *ret_place, struct problem *ret_problem);
