/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a whole backup, and compares what it has with what it says of itself. */
#include "store/backup/archive/private.h"

#include "store/weight.h"

enum { VERIFY_KEY_BYTES = BLOCK_KEY_BYTES_MAX };

struct tally {
	enum kv_cluster_version version;
	uint64_t rows[DUMP_PARTS];
	int64_t keys, value_bytes, leases, users, roles;
	enum dump_part part; /* of the last row */
	struct buffer key;
};

enum err archive_tell(const struct archive *archive, const struct rows *rows, uint64_t *told,
                      const struct backup_listener *listener, struct problem *ret_problem)
{
	if (listener == NULL || listener->heard == NULL || rows->next <= *told)
		return ERR_OK;
	*told = rows->next;
	struct backup_progress progress = {rows->next, archive->end};
	return listener->heard(listener->argument, &progress) ? problem_of(ERR_CANCELED, ret_problem, "canceled")
	                                                      : ERR_OK;
}

/* Folders are no keys, but their size counts (struct kv_stats). */
static enum err tally_add_record(struct tally *tally, const struct dump_row *row)
{
	struct kv_record record;
	enum err err = dump_read_record(row, &record);
	if (err != ERR_OK)
		return err;
	tally->keys += !record.is_hidden;
	tally->value_bytes += (int64_t)weight_of_record(&record, tally->version);
	return ERR_OK;
}

static enum err tally_add(struct tally *tally, const struct dump_row *row)
{
	struct dump_row last = {tally->part, buffer_bytes(&tally->key), BYTES_NONE};
	if (rows_compare(&last, row) >= 0)
		return ERR_CORRUPT;
	tally->part = row->part;
	buffer_clear(&tally->key);
	if (tally->rows[DUMP_STATE] > 0) /* the first row is before all others, whatever its key is */
		buffer_put(&tally->key, row->key);
	tally->rows[row->part]++;
	if (row->part == DUMP_RECORDS)
		return tally_add_record(tally, row);
	enum dump_kind kind = dump_kind(row);
	tally->leases += kind == DUMP_LEASE;
	tally->users += kind == DUMP_USER;
	tally->roles += kind == DUMP_ROLE;
	return ERR_OK;
}

static bool tally_agrees(const struct tally *tally, const struct facts *facts)
{
	const struct backup_about *about = &facts->about;
	return memcmp(tally->rows, facts->rows, sizeof tally->rows) == 0 && tally->keys == about->keys &&
	       tally->value_bytes == about->value_bytes && tally->leases == about->leases &&
	       tally->users == about->users && tally->roles == about->roles;
}

enum err archive_check(struct archive *archive, const struct backup_listener *listener, struct problem *ret_problem)
{
	struct tally tally = {.version = archive->cluster_version};
	struct dump_row row;
	struct rows rows;
	uint64_t told = 0;
	buffer_init(&tally.key, VERIFY_KEY_BYTES);
	archive_rows(archive, &rows);
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = rows_next(&rows, &row);
		if (err == ERR_OK)
			err = tally_add(&tally, &row);
		if (err != ERR_OK)
			break;
		err = archive_tell(archive, &rows, &told, listener, ret_problem);
	}
	if (err == ERR_NOT_FOUND)
		err = tally_agrees(&tally, &archive->facts)
		          ? ERR_OK
		          : problem_of(
		                ERR_CORRUPT, ret_problem,
		                "the backup does not contain the number of keys that it should; make a new backup, or "
		                "use another one");
	else if (err != ERR_CANCELED)
		err = archive_problem(&rows, err, ret_problem);
	rows_fini(&rows);
	buffer_fini(&tally.key);
	return err;
}
