/* SPDX-License-Identifier: Apache-2.0 */
/* Apart from the readers, because it needs RocksDB. */
#include "base/limits.h"
#include "base/log.h"
#include "store/backup/archive/private.h"

static enum err restore_problem(const struct load_options *options, enum err err, struct problem *ret_problem)
{
	return problem_of(err, ret_problem, "the store in %s cannot be written: %s", options->directory, err_text(err));
}

/* A row can be refused because of the backup, or because of the disk. */
static enum err restore_row(struct load *load, const struct dump_row *row, const struct rows *rows,
                            const struct load_options *options, struct problem *ret_problem)
{
	enum err err = load_row(load, row);
	if (err == ERR_OK)
		return ERR_OK;
	return err == ERR_CORRUPT || err == ERR_FORMAT_NEWER ? archive_problem(rows, err, ret_problem)
	                                                     : restore_problem(options, err, ret_problem);
}

static enum err restore_rows(struct archive *archive, struct load *load, const struct load_options *options,
                             const struct backup_listener *listener, uint64_t *told, struct problem *ret_problem)
{
	struct dump_row row;
	struct rows rows;
	enum err err = ERR_OK;
	archive_rows(archive, &rows);
	while (err == ERR_OK) {
		err = rows_next(&rows, &row);
		if (err != ERR_OK) {
			err = err == ERR_NOT_FOUND ? ERR_OK : archive_problem(&rows, err, ret_problem);
			break;
		}
		err = restore_row(load, &row, &rows, options, ret_problem);
		if (err == ERR_OK)
			err = archive_tell(archive, &rows, told, listener, ret_problem);
	}
	rows_fini(&rows);
	return err;
}

static enum err restore_once(struct archive *archive, const struct load_options *options,
                             const struct backup_listener *listener, uint64_t *told, struct load_place *ret_place,
                             struct problem *ret_problem)
{
	struct load *load = NULL;
	enum err err = load_open(options, &load);
	if (err != ERR_OK)
		return restore_problem(options, err, ret_problem);
	err = restore_rows(archive, load, options, listener, told, ret_problem);
	if (err != ERR_OK) {
		load_cancel(load);
		return err;
	}
	err = load_finish(load, ret_place);
	if (err == ERR_CORRUPT)
		return problem_of(err, ret_problem, "its contents are inconsistent; use another backup%s",
		                  options->revisions == LOAD_REVISIONS_KEPT ? ", or restore it without --keep-revisions"
		                                                            : "");
	return err == ERR_OK ? ERR_OK : restore_problem(options, err, ret_problem);
}

/* After a loss, the files must come back even if the history that was saved with them is damaged. */
enum err archive_restore(struct archive *archive, const struct load_options *options,
                         const struct backup_listener *listener, struct load_place *ret_place,
                         struct problem *ret_problem)
{
	uint64_t told = 0; /* for both attempts, so that the progress never goes back */
	enum err err = restore_once(archive, options, listener, &told, ret_place, ret_problem);
	if (err != ERR_CORRUPT || options->revisions != LOAD_REVISIONS_ABOVE || !archive_about(archive)->has_history)
		return err;
	struct load_options files = *options;
	files.drops_history = true;
	err = restore_once(archive, &files, listener, &told, ret_place, ret_problem);
	if (err == ERR_OK)
		log_warn("history_not_restored", "reason=\"the history in the backup is inconsistent\" "
		                                 "remedy=\"all files are restored; for the log, use another backup\"");
	return err;
}

static enum err restore_reader(const struct dump_row *row, struct arena *arena, struct kv_member_list *readers)
{
	if (readers->count + 1 >= LIMIT_MEMBERS)
		return ERR_CORRUPT;
	readers->members = arena_more(arena, readers->members, readers->count, sizeof *readers->members);
	return dump_read_reader(row, arena, &readers->members[readers->count++]);
}

enum err archive_readers(struct archive *archive, struct arena *arena, struct kv_member_list *ret_readers,
                         struct problem *ret_problem)
{
	struct kv_member_list readers = {0};
	struct dump_summary summary = {0};
	struct dump_row row;
	struct rows rows;
	enum err err = archive_summary(archive, &rows, &summary);
	while (err == ERR_OK && (err = rows_next(&rows, &row)) == ERR_OK && row.part == DUMP_STATE)
		if (dump_kind(&row) == DUMP_READER)
			err = restore_reader(&row, arena, &readers);
	err = err == ERR_OK || err == ERR_NOT_FOUND ? ERR_OK : archive_problem(&rows, err, ret_problem);
	rows_fini(&rows);
	if (err == ERR_OK && summary.version == KV_CLUSTER_USERS)
		return ERR_NOT_FOUND;
	if (err == ERR_OK)
		*ret_readers = readers;
	return err;
}
