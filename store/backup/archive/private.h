/* SPDX-License-Identifier: Apache-2.0 */
/* An open backup, for the files of this layer. */
#pragma once

#include "store/backup/archive/archive.h"
#include "store/backup/archive/facts.h"
#include "store/backup/archive/rows.h"

struct archive {
	struct source *source;
	uint64_t file;      /* its id */
	uint64_t end;       /* of the rows: the offset of the facts */
	struct facts facts; /* `about` is complete */
	unsigned cluster_version;
	struct rows records;  /* for archive_next() */
	struct rows contents; /* for archive_content() */
};

/* From the first row on; freed with rows_fini(). */
void archive_rows(struct archive *archive, struct rows *ret_rows);
/* The same, and reads the first row, which has the state. Free the rows also after an error. */
enum err archive_summary(struct archive *archive, struct rows *ret_rows, struct dump_summary *ret_summary);
/* Tells the listener how far the rows are read, once for each block. ERR_CANCELED, with the problem. */
enum err archive_tell(const struct archive *archive, const struct rows *rows, uint64_t *told,
                      const struct backup_listener *listener, struct problem *ret_problem);
/* Explains why the rows cannot be read, and returns the error. */
enum err archive_problem(const struct rows *rows, enum err err, struct problem *ret_problem);
