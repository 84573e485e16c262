/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/etcd/etcd.h"

#include <stdlib.h>

#include "base/limits.h"
#include "base/memory.h"
#include "store/backup/etcd/private.h"

bool etcd_is(struct bytes head)
{
	return bolt_is(head);
}

enum err etcd_problem(enum err err, struct problem *ret_problem)
{
	if (err == ERR_CORRUPT)
		return problem_of(err, ret_problem,
		                  "its database is damaged; copy it again, or use another snapshot. A copy of "
		                  "member/snap/db is usable only if etcd was stopped");
	if (err == ERR_TOO_LARGE)
		return problem_of(err, ret_problem,
		                  "the snapshot contains a value that exceeds the maximum file size of %d MiB; delete "
		                  "or change that key in etcd, run `etcdctl compact` with the newest revision, "
		                  "and make another snapshot",
		                  LIMIT_VALUE_BYTES >> 20);
	return err == ERR_OK ? ERR_OK : problem_of(err, ret_problem, "cannot read the backup: %s", err_text(err));
}

enum err etcd_tell(const struct backup_listener *listener, struct backup_progress progress, struct problem *ret_problem)
{
	if (listener == NULL || listener->heard == NULL || !listener->heard(listener->argument, &progress))
		return ERR_OK;
	return problem_of(ERR_CANCELED, ret_problem, "%s", err_text(ERR_CANCELED));
}

/* ---- opening ---- */

enum err etcd_open(struct source *source, struct etcd **ret_etcd, struct problem *ret_problem)
{
	struct etcd *etcd = memory_new(sizeof *etcd);
	index_init(&etcd->index);
	etcd->about =
	    (struct backup_about){.kind = BACKUP_ETCD,
	                          .is_sealed = source_is_sealed(source),
	                          .version = "3.5 or older",
	                          .compacted = -1,
	                          .is_plain_copy = source_size(source) % ETCD_SECTOR_BYTES != ETCD_DIGEST_BYTES,
	                          .file_bytes = source_size(source)};
	enum err err = bolt_open(source, &etcd->bolt, ret_problem);
	if (err == ERR_OK && etcd->about.is_plain_copy && source_size(source) % etcd->bolt.meta.page_bytes != 0)
		err = problem_of(ERR_CORRUPT, ret_problem,
		                 "its end is missing or damaged; copy it again, or use another snapshot");
	if (err == ERR_OK)
		err = etcd_problem(etcd_scan(etcd), ret_problem);
	if (err == ERR_OK)
		*ret_etcd = etcd;
	else
		etcd_close(etcd);
	return err;
}

void etcd_close(struct etcd *etcd)
{
	if (etcd == NULL)
		return;
	bucket_close(etcd->records);
	index_fini(&etcd->index);
	arena_fini(&etcd->arena);
	free(etcd);
}

const struct backup_about *etcd_about(const struct etcd *etcd)
{
	return &etcd->about;
}

/* ---- the newest state ---- */

bool etcd_is_shown(const struct index_entry *entry)
{
	return !bytes_have_prefix(entry->key, ATTRIBUTES_PREFIX);
}

enum err etcd_record(struct etcd *etcd, const struct index_entry *entry, struct arena *arena,
                     struct kv_record *ret_record)
{
	struct bytes value;
	enum err err = bucket_value_at(etcd->records, entry->newest.place, arena, &value);
	return err == ERR_OK ? etcd_read_record(value, arena, ret_record) : err;
}

enum err etcd_seek(struct etcd *etcd, struct bytes key)
{
	etcd->next = index_seek(&etcd->index, key);
	return ERR_OK;
}

enum err etcd_next(struct etcd *etcd, struct arena *arena, struct kv_record *ret_record)
{
	index_seek(&etcd->index, BYTES_NONE); /* for a caller that did not seek */
	while (etcd->next < etcd->index.count) {
		const struct index_entry *entry = etcd->index.entries[etcd->next++];
		if (!etcd_is_shown(entry))
			continue;
		if (!entry->newest.exists && entry->folder == NULL)
			continue;
		if (!entry->newest.exists) {
			*ret_record = attributes_folder(entry->folder);
			return ERR_OK;
		}
		enum err err = etcd_record(etcd, entry, arena, ret_record);
		if (err == ERR_OK && entry->last != NULL)
			attributes_give(entry->last->entry, ret_record);
		return err;
	}
	return ERR_NOT_FOUND;
}

/* No value is left out. */
enum err etcd_content(struct etcd *etcd, struct arena *arena, struct kv_record *record)
{
	(void)etcd;
	(void)arena;
	(void)record;
	return ERR_OK;
}
