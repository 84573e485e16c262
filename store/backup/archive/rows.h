/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of a backup, read in order from any place. */
#pragma once

#include "store/backup/archive/block.h"

struct rows {
	struct block_reader *blocks;
	uint64_t next, end;  /* offsets: of the next block, and behind the last one */
	struct cursor block; /* the rest of the present one */
	struct dump_row peeked;
	bool has_peeked;
	struct buffer large; /* key and value of a row that does not fit into a block */
};

/* Begins with the block at `start`. */
void rows_init(struct rows *rows, struct source *source, uint64_t file, uint64_t start, uint64_t end);
void rows_fini(struct rows *rows);
/* The next row, lent until the next call. ERR_NOT_FOUND: there are no more. ERR_CORRUPT, ERR_IO. */
enum err rows_next(struct rows *rows, struct dump_row *ret_row);
/* Goes to the first row that is not before this one, which has no value. `index`: the offset of the index. */
enum err rows_seek(struct rows *rows, uint64_t index, const struct dump_row *wanted);
/* By part and key. */
int rows_compare(const struct dump_row *left, const struct dump_row *right);
