/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A block of a backup: rows one after another, compressed.
 *
 *     u32 checksum   of the file's id, the block's offset, and everything behind the checksum
 *     u32 size       of the rest
 *     u8 kind
 *     a frame of zstd (RFC 8878), which knows the size of its content
 *
 * So a block fits only at one place of one file.
 */
#pragma once

#include "base/buffer.h"
#include "base/cursor.h"
#include "store/backup/source/source.h"
#include "store/dump/dump.h"

enum {
	BLOCK_BYTES_MAX = 256 << 10, /* of the content */
	BLOCK_HEAD_BYTES = 9,
	BLOCK_KEY_BYTES_MAX = 64 << 10, /* so that each block has room for several keys */
};

enum block_kind {
	BLOCK_ROWS = 1,
	BLOCK_MORE,  /* goes on with the value of the last row of the block before */
	BLOCK_INDEX, /* for each block of a part of the file: its first key, and its offset */
	BLOCK_END,   /* the facts about the backup */
	BLOCK_KINDS,
};

struct block_place {
	uint64_t file; /* its id */
	uint64_t offset;
};

/* ---- writing ---- */

struct ZSTD_CCtx_s;
/* Appends the block to the file. */
void block_write(struct ZSTD_CCtx_s *zstd, struct block_place place, enum block_kind kind, struct bytes content,
                 struct buffer *file);
/* Bytes of the row before its value: u8 part, b key, v size of the value. */
size_t block_row_head_size(const struct dump_row *row);
/* Appends them. */
void block_put_row_head(const struct dump_row *row, struct buffer *content);

/* ---- reading ---- */

struct block {
	enum block_kind kind;
	struct bytes content; /* valid until the next read with this reader */
	uint64_t end;         /* the offset of the next block */
};
struct block_reader;
struct block_reader *block_reader_new(struct source *source, uint64_t file);
void block_reader_free(struct block_reader *reader); /* may be NULL */
/* ERR_CORRUPT: there is no such block. ERR_IO. */
enum err block_read(struct block_reader *reader, uint64_t offset, struct block *ret_block);
/* The key of the next row, and the size of its value. ERR_CORRUPT. */
enum err block_read_row_head(struct cursor *content, struct dump_row *ret_row);
