/* SPDX-License-Identifier: Apache-2.0 */
/* Reads backups. Writing and restoring are in files of their own, because they need RocksDB, and `etcfs` has none. */
#include "store/backup/backup.h"

#include <stdlib.h>

#include "base/memory.h"
#include "store/backup/private.h"

enum err backup_problem(const char *path, enum err err, struct problem *problem)
{
	AUTO_FREE char *text = memory_dup_string(problem->text);
	const char *name = strcmp(path, "-") == 0 ? "standard input" : path;
	return err == ERR_OK ? ERR_OK : problem_of(err, problem, "%s: %s", name, text);
}

bool backup_begins(struct bytes head)
{
	return archive_is(head) || etcd_is(head);
}

static enum err backup_check_head(struct bytes head, struct problem *ret_problem)
{
	if (head.size == 0)
		return problem_of(ERR_CORRUPT, ret_problem, "the file is empty; copy it again, or use another backup");
	if (!archive_is(head) && !etcd_is(head))
		return problem_set(ret_problem, "the file is neither an etcfs backup nor an etcd snapshot");
	return ERR_OK;
}

static enum err backup_open_kind(struct backup *backup, struct problem *ret_problem)
{
	uint8_t head[BACKUP_HEAD_BYTES_MAX];
	uint64_t file_size = source_size(backup->source);
	size_t size = file_size < sizeof head ? (size_t)file_size : sizeof head;
	enum err err = source_read(backup->source, 0, head, size);
	if (err != ERR_OK)
		return problem_of(err, ret_problem, "cannot read the backup: %s", err_text(err));
	err = backup_check_head(bytes_of(head, size), ret_problem);
	if (err != ERR_OK)
		return err;
	if (archive_is(bytes_of(head, size)))
		return archive_open(backup->source, &backup->archive, ret_problem);
	enum err opened = etcd_open(backup->source, &backup->etcd, ret_problem);
	if (opened == ERR_OK)
		backup->kind = BACKUP_ETCD;
	return opened;
}

enum err backup_open(const char *path, struct bytes passphrase, struct backup **ret_backup, struct problem *ret_problem)
{
	return backup_open_as(path, path, passphrase, ret_backup, ret_problem);
}

enum err backup_open_as(const char *name, const char *path, struct bytes passphrase, struct backup **ret_backup,
                        struct problem *ret_problem)
{
	struct backup *backup = memory_new(sizeof *backup);
	backup->path = memory_dup_string(name);
	enum err err = source_open(path, passphrase, backup_check_head, &backup->source, ret_problem);
	if (err == ERR_OK)
		err = backup_open_kind(backup, ret_problem);
	if (err == ERR_OK) {
		*ret_backup = backup;
		return ERR_OK;
	}
	backup_close(backup);
	return backup_problem(name, err, ret_problem);
}

void backup_close(struct backup *backup)
{
	if (backup == NULL)
		return;
	BACKUP_CALL(backup, close);
	source_close(backup->source);
	free(backup->path);
	free(backup);
}

const struct backup_about *backup_about(const struct backup *backup)
{
	return BACKUP_CALL(backup, about);
}

enum err backup_check(struct backup *backup, const struct backup_listener *listener, struct problem *ret_problem)
{
	return backup_problem(backup->path, BACKUP_CALL(backup, check, listener, ret_problem), ret_problem);
}

enum err backup_seek(struct backup *backup, struct bytes key)
{
	return BACKUP_CALL(backup, seek, key);
}

enum err backup_next(struct backup *backup, struct arena *arena, struct kv_record *ret_record)
{
	return BACKUP_CALL(backup, next, arena, ret_record);
}

enum err backup_content(struct backup *backup, struct arena *arena, struct kv_record *record)
{
	return BACKUP_CALL(backup, content, arena, record);
}
