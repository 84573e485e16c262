/* SPDX-License-Identifier: Apache-2.0 */
/* The first and the last bytes of a backup, and its block of facts, from which a reader begins. */
#pragma once

#include "store/backup/archive/block.h"

enum {
	FACTS_VERSION = 1, /* of the format */
	FACTS_BYTES_MAX = 1024,
	TAIL_BYTES = 12,
};

#define FACTS_LINE BYTES_LITERAL("This file is a backup of etcfs.\n")

/* The head: the line and the version, then the id of the file. */
enum { FACTS_HEAD_BYTES = 32 + 8 + 8 };
void facts_write_head(uint64_t file, struct buffer *buffer);
enum err facts_read_head(struct bytes head, uint64_t *ret_file, struct problem *ret_problem);

struct facts {
	struct backup_about about; /* without the numbers of the first row, which has the state */
	uint64_t index;            /* offset of its uppermost block */
	uint64_t rows[DUMP_PARTS];
};
void facts_write(const struct facts *facts, struct buffer *buffer);
enum err facts_read(struct bytes content, struct facts *ret_facts);

/* The tail: the offset of the block of facts, and a checksum. `place`: of the tail. */
void tail_write(struct block_place place, uint64_t facts, struct buffer *buffer);
enum err tail_read(struct block_place place, const uint8_t tail[TAIL_BYTES], uint64_t *ret_facts);
