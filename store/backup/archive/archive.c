/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/archive/private.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/memory.h"

bool archive_is(struct bytes head)
{
	return bytes_have_prefix(head, FACTS_LINE);
}

enum err archive_problem(const struct rows *rows, enum err err, struct problem *ret_problem)
{
	if (err == ERR_CORRUPT)
		return problem_of(err, ret_problem,
		                  "the backup is damaged near byte %" PRIu64 "; copy it again, or use another backup",
		                  rows->next);
	if (err == ERR_FORMAT_NEWER)
		return problem_of(err, ret_problem,
		                  "the backup was written by a newer version of etcfs; use that version to read it");
	return problem_of(err, ret_problem, "cannot read the backup: %s", err_text(err));
}

/* ---- opening ---- */

static enum err archive_open_facts(struct archive *archive, struct problem *ret_problem)
{
	uint64_t size = source_size(archive->source);
	uint8_t head[FACTS_HEAD_BYTES], tail[TAIL_BYTES];
	struct block block;
	if (size < FACTS_HEAD_BYTES + TAIL_BYTES)
		return ERR_CORRUPT;
	enum err err = source_read(archive->source, 0, head, sizeof head);
	if (err == ERR_OK)
		err = facts_read_head(bytes_of(head, sizeof head), &archive->file, ret_problem);
	if (err != ERR_OK)
		return err;
	uint64_t place = size - TAIL_BYTES;
	err = source_read(archive->source, place, tail, sizeof tail);
	if (err == ERR_OK)
		err = tail_read((struct block_place){archive->file, place}, tail, &archive->end);
	if (err != ERR_OK)
		return err;
	struct block_reader *blocks = block_reader_new(archive->source, archive->file);
	err = block_read(blocks, archive->end, &block);
	if (err == ERR_OK)
		err = block.kind == BLOCK_END ? facts_read(block.content, &archive->facts) : ERR_CORRUPT;
	block_reader_free(blocks);
	return err;
}

enum err archive_summary(struct archive *archive, struct rows *ret_rows, struct dump_summary *ret_summary)
{
	struct dump_row row;
	archive_rows(archive, ret_rows);
	enum err err = rows_next(ret_rows, &row);
	return err == ERR_OK ? dump_read_summary(&row, ret_summary) : err;
}

static enum err archive_open_state(struct archive *archive)
{
	struct backup_about *about = &archive->facts.about;
	struct dump_summary summary;
	struct rows rows;
	enum err err = archive_summary(archive, &rows, &summary);
	rows_fini(&rows);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
	about->is_sealed = source_is_sealed(archive->source);
	about->file_bytes = source_size(archive->source);
	archive->cluster_version = summary.version;
	about->revision = summary.revision;
	about->compacted = summary.compacted;
	about->etcd_compacted = summary.etcd_compacted;
	about->keys = summary.keys;
	about->value_bytes = summary.value_bytes;
	about->users_are_enabled = summary.users_are_enabled;
	return ERR_OK;
}

enum err archive_open(struct source *source, struct archive **ret_archive, struct problem *ret_problem)
{
	struct archive *archive = memory_new(sizeof *archive);
	archive->source = source;
	ret_problem->text[0] = '\0';
	enum err err = archive_open_facts(archive, ret_problem);
	if (err == ERR_CORRUPT && ret_problem->text[0] == '\0')
		err =
		    problem_of(err, ret_problem,
		               "the backup is truncated, or its end is damaged; copy it again, or use another backup");
	if (err != ERR_OK) {
		free(archive);
		return ret_problem->text[0] != '\0' ? err : archive_problem(NULL, err, ret_problem);
	}
	archive_rows(archive, &archive->records);
	archive_rows(archive, &archive->contents);
	err = archive_open_state(archive);
	if (err == ERR_OK) {
		*ret_archive = archive;
		return ERR_OK;
	}
	err = archive_problem(&archive->records, err, ret_problem);
	archive_close(archive);
	return err;
}

void archive_close(struct archive *archive)
{
	if (archive == NULL)
		return;
	rows_fini(&archive->records);
	rows_fini(&archive->contents);
	free(archive);
}

const struct backup_about *archive_about(const struct archive *archive)
{
	return &archive->facts.about;
}

void archive_rows(struct archive *archive, struct rows *ret_rows)
{
	rows_init(ret_rows, archive->source, archive->file, FACTS_HEAD_BYTES, archive->end);
}

/* ---- reading ---- */

enum err archive_seek(struct archive *archive, struct bytes key)
{
	return rows_seek(&archive->records, archive->facts.index, &(struct dump_row){DUMP_RECORDS, key, BYTES_NONE});
}

enum err archive_next(struct archive *archive, struct arena *arena, struct kv_record *ret_record)
{
	struct dump_row row;
	enum err err = ERR_OK;
	do {
		err = rows_next(&archive->records, &row);
	} while (err == ERR_OK && row.part < DUMP_RECORDS);
	if (err != ERR_OK)
		return err;
	if (row.part != DUMP_RECORDS)
		return ERR_NOT_FOUND;
	row.key = arena_dup(arena, row.key);
	row.value = arena_dup(arena, row.value);
	return dump_read_record(&row, ret_record);
}

enum err archive_content(struct archive *archive, struct arena *arena, struct kv_record *record)
{
	struct dump_row row, wanted = {.part = DUMP_CONTENTS};
	if (record->content == 0 || record->value.data != NULL)
		return ERR_OK;
	wanted.key = dump_content_key(record->content, arena);
	enum err err = rows_seek(&archive->contents, archive->facts.index, &wanted);
	if (err == ERR_OK)
		err = rows_next(&archive->contents, &row);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
	if (rows_compare(&row, &wanted) != 0 || row.value.size != record->value.size ||
	    crc32c(0, row.value) != record->content_crc)
		return ERR_CORRUPT;
	record->value = arena_dup(arena, row.value);
	return ERR_OK;
}
