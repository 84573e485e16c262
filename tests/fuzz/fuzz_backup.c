/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of strangers: any bytes, and any blocks with good checksums. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zstd.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "store/backup/archive/private.h"
#include "store/db/layout.h"
#include "store/db/row.h"
#include "tests/fuzz/rows.h"

enum {
	BACKUP_FILE = 4711,
	BACKUP_KEYS = 5,
	BACKUP_CONTENT = 9,
	BACKUP_CONTENT_BYTES = 50,
	BACKUP_ROW_BYTES_MAX = 1024,
	BACKUP_BYTES_MAX = 1 << 20,
};

/* ---- reading ---- */

/* Records come in order, and with their contents. An index with good checksums can still be wrong. */
static void records_read(struct archive *archive, struct bytes from)
{
	struct kv_record record, last = {0};
	enum err err = archive_seek(archive, from);
	while (err == ERR_OK && (err = archive_next(archive, &fuzz_arena, &record)) == ERR_OK) {
		check(bytes_compare(record.key, from) >= 0);
		check(last.key.data == NULL || bytes_compare(record.key, last.key) > 0);
		if (archive_content(archive, &fuzz_arena, &record) == ERR_OK)
			check(record.value.size == 0 || record.value.data != NULL);
		last = record;
	}
	check(err == ERR_NOT_FOUND || err == ERR_CORRUPT);
}

/* Of a file that passes the check, each record can be read. */
static void file_check(struct archive *archive)
{
	struct problem problem = {{0}};
	enum err err = archive_check(archive, NULL, &problem);
	check(err == ERR_OK || problem.text[0] != '\0');
	if (err != ERR_OK)
		return;
	records_read(archive, BYTES_NONE);
}

static void file_read_any(struct bytes file)
{
	static int fd = -1;
	char path[64];
	struct problem problem = {{0}};
	struct source *source = NULL;
	struct archive *archive = NULL;
	struct kv_record record;
	if (fd < 0)
		fd = memfd_create("backup", MFD_CLOEXEC);
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	check(ftruncate(fd, 0) == 0 && lseek(fd, 0, SEEK_SET) == 0 && file_write_all(fd, file) == ERR_OK);
	enum err err = source_open(path, BYTES_NONE, NULL, &source, &problem);
	check(err == ERR_OK || problem.text[0] != '\0');
	if (err != ERR_OK)
		return;
	err = archive_open(source, &archive, &problem);
	check(err == ERR_OK || problem.text[0] != '\0');
	if (err == ERR_OK) {
		if (archive_seek(archive, BYTES_LITERAL("/b")) == ERR_OK &&
		    archive_next(archive, &fuzz_arena, &record) == ERR_OK)
			check(bytes_compare(record.key, BYTES_LITERAL("/b")) >= 0);
		file_check(archive);
		archive_close(archive);
	}
	source_close(source);
}

/* ---- files from blocks ---- */

static void file_put_block(struct buffer *file, enum block_kind kind, struct bytes content)
{
	static ZSTD_CCtx *zstd;
	if (zstd == NULL)
		zstd = ZSTD_createCCtx();
	block_write(zstd, (struct block_place){BACKUP_FILE, file->size}, kind, content, file);
}

/* The input has the kind and the content of each block. The last one has the facts. */
static void file_from_blocks(struct bytes input, struct buffer *file)
{
	struct cursor cursor = cursor_over(input);
	size_t facts = 0;
	facts_write_head(BACKUP_FILE, file);
	while (cursor.rest.size > 0 && !cursor.bad) {
		uint8_t kind = cursor_u8(&cursor);
		struct bytes content = cursor_sized(&cursor);
		facts = cursor.bad ? facts : file->size;
		if (!cursor.bad)
			file_put_block(file, (enum block_kind)kind, content);
	}
	tail_write((struct block_place){BACKUP_FILE, file->size}, facts, file);
}

static void blocks_read(struct bytes input)
{
	AUTO_BUFFER struct buffer file;
	buffer_init(&file, BACKUP_BYTES_MAX);
	file_from_blocks(input, &file);
	file_read_any(buffer_bytes(&file));
}

/* ---- valid files ---- */

struct seed {
	struct buffer file, *blocks; /* the file, and the input that makes it */
	struct buffer rows, index;
	struct facts facts;
};

static void seed_put_row(struct seed *seed, enum dump_part part, struct bytes key, struct bytes value)
{
	struct dump_row row = {part, key, value};
	block_put_row_head(&row, &seed->rows);
	buffer_put(&seed->rows, value);
	seed->facts.rows[part]++;
}

static void seed_put_block(struct seed *seed, enum block_kind kind, struct buffer *content)
{
	buffer_put_u8(seed->blocks, (uint8_t)kind);
	buffer_put_sized(seed->blocks, buffer_bytes(content));
	file_put_block(&seed->file, kind, buffer_bytes(content));
	buffer_clear(content);
}

static void seed_end_block(struct seed *seed)
{
	struct cursor cursor = cursor_over(buffer_bytes(&seed->rows));
	struct dump_row row;
	if (seed->rows.size == 0)
		return;
	check(block_read_row_head(&cursor, &row) == ERR_OK);
	row.value.size = sizeof(uint64_t);
	block_put_row_head(&row, &seed->index);
	buffer_put_u64(&seed->index, seed->file.size);
	seed_put_block(seed, BLOCK_ROWS, &seed->rows);
}

/* The first record has its value in another row. */
static void seed_put_records(struct seed *seed, struct random *random)
{
	static const uint8_t content[BACKUP_CONTENT_BYTES];
	AUTO_BUFFER struct buffer row;
	buffer_init(&row, BACKUP_ROW_BYTES_MAX);
	for (int i = 0; i < BACKUP_KEYS; i++) {
		const char key[] = {'/', (char)('a' + i)};
		struct kv_record record = {.value = bytes_of(i == 0 ? NULL : content, sizeof content)};
		if (i == 0) {
			record.content = BACKUP_CONTENT;
			record.content_crc = crc32c(0, bytes_of(content, sizeof content));
		}
		buffer_clear(&row);
		row_record_encode(&record, &row);
		seed_put_row(seed, DUMP_RECORDS, bytes_of(key, sizeof key), buffer_bytes(&row));
		if (random_below(random, 3) == 0)
			seed_end_block(seed);
	}
	seed_put_row(seed, DUMP_CONTENTS, dump_content_key(BACKUP_CONTENT, &fuzz_arena),
	             bytes_of(content, sizeof content));
}

static void seed_put_state(struct seed *seed)
{
	struct state state = state_first();
	AUTO_BUFFER struct buffer row;
	buffer_init(&row, BACKUP_ROW_BYTES_MAX);
	state.keys = BACKUP_KEYS;
	state.value_bytes = BACKUP_KEYS * (2 + BACKUP_CONTENT_BYTES);
	row_state_encode(&state, &row);
	seed_put_row(seed, DUMP_STATE, layout_state(), buffer_bytes(&row));
}

static void blocks_seed(struct random *random, struct buffer *buffer)
{
	struct seed seed = {.blocks = buffer};
	AUTO_BUFFER struct buffer facts;
	buffer_init(&seed.file, BACKUP_BYTES_MAX);
	buffer_init(&seed.rows, BLOCK_BYTES_MAX);
	buffer_init(&seed.index, BLOCK_BYTES_MAX);
	buffer_init(&facts, FACTS_BYTES_MAX);
	facts_write_head(BACKUP_FILE, &seed.file);
	seed_put_state(&seed);
	seed_put_records(&seed, random);
	seed_end_block(&seed);
	seed.facts.index = seed.file.size;
	seed_put_block(&seed, BLOCK_INDEX, &seed.index);
	facts_write(&seed.facts, &facts);
	seed_put_block(&seed, BLOCK_END, &facts);
	buffer_fini(&seed.file);
	buffer_fini(&seed.rows);
	buffer_fini(&seed.index);
}

/* A whole file: the one that the blocks make. */
static void file_seed(struct random *random, struct buffer *buffer)
{
	AUTO_BUFFER struct buffer blocks;
	buffer_init(&blocks, FUZZ_INPUT_BYTES_MAX);
	blocks_seed(random, &blocks);
	file_from_blocks(buffer_bytes(&blocks), buffer);
}

const struct fuzz_row fuzz_rows[] = {{blocks_read, blocks_seed}, {file_read_any, file_seed}};
const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
