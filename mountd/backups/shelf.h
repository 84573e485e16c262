/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directory with the backups of a node: the steps of making one that use the disk. Each step is a task for
 * mountd/backups/worker.h, and may hang. So a shelf has copies of all that it uses, and can outlive the schedule.
 *
 *     shelf_look --> shelf_begin --> shelf_write ... --> shelf_finish
 *
 * After each step, `err` says whether it has succeeded, and `problem` why not, with the remedy.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/problem.h"
#include "mountd/backups/series.h"
#include "mountd/backups/worker.h"
#include "store/backup/source/seal.h"

struct shelf_options {
	const char *directory, *data_directory, *node;
	uint64_t cluster;
	unsigned keep;
	bool has_history; /* only for the advice on a full disk */
	struct bytes passphrase;
};

/* The backups of the series. */
struct shelf_found {
	size_t count;
	int64_t newest_s; /* 0: there is none, or the passphrase does not open it */
	uint64_t bytes;   /* of its file */
	int64_t revision; /* 0: its file does not say */
};

struct shelf {
	struct arena arena; /* has the copies */
	struct shelf_options options;
	struct series series;
	int directory, file; /* -1: not open */
	char name[SERIES_NAME_BYTES_MAX];
	char partial[SERIES_NAME_BYTES_MAX + 16]; /* "": there is none */
	int64_t *times_s;                         /* of all backups of the series */
	/* With a passphrase: files of the series that are not encrypted. They are no backups, and are removed first. */
	int64_t *plain_s;
	size_t plain_count;
	uint64_t written, rested_ns; /* the second: when the last rest ended; see shelf_rest() */
	bool has_data;               /* see mountd/backups/room.h */

	int64_t time_s;        /* for shelf_look(): now; for shelf_begin(): when the state was read */
	int64_t revision;      /* of this state */
	struct buffer content; /* for shelf_write(), which empties it */
	struct seal *seal;     /* of the file, after shelf_begin(); NULL: it is not encrypted */

	enum err err;
	struct problem problem;
	struct shelf_found found;
	bool was_emptied; /* somebody has removed all backups */
};

enum { SHELF_CONTENT_BYTES = 256 << 10 }; /* written at once; a little more is possible */

/* `known`: the result of an earlier look, so that a known file is not opened again. */
struct shelf *shelf_new(const struct shelf_options *options, const struct shelf_found *known);
/* Removes a file that is not finished. */
void shelf_free(void *shelf);

/* Makes the directory if it is missing, removes unfinished files, and finds the backups. */
void shelf_look(struct worker *worker, void *shelf);
/* Removes the backups that are too many, and creates the file. */
void shelf_begin(struct worker *worker, void *shelf);
void shelf_write(struct worker *worker, void *shelf);
/* Reads the file back, gives it its name, and removes the oldest ones. */
void shelf_finish(struct worker *worker, void *shelf);
