/* SPDX-License-Identifier: Apache-2.0 */
/* A segment file. It is created ahead of need under another name, begins with a header, and is read through a
 * window. */
#pragma once

#include <stdbool.h>

#include "store/raftlog/disk.h"
#include "store/raftlog/format.h"

struct raftlog_segment {
	struct raftlog_file file;
	struct raftlog_header header;
	uint64_t end; /* the position of the next batch */
	/* the log's last index when the last batch was written; entries of this segment above it were dropped */
	uint64_t index_last;
	unsigned readers; /* the number of current readers of the file */
	bool retired;     /* the last reader closes it */
};

/* "00000000000000a0.log" */
void raftlog_segment_name(uint64_t sequence, char ret_name[RAFTLOG_NAME_BYTES]);
bool raftlog_segment_parse(const char *name, uint64_t *ret_sequence);

/* Opens an existing file, without reading its header. */
enum err raftlog_segment_open(const struct raftlog_disk *disk, const char *name, struct raftlog_segment **ret_segment);
/* Creates a file of zeros with this name, without a header. */
enum err raftlog_segment_make(const struct raftlog_disk *disk, const char *name, uint64_t size_bytes,
                              enum raftlog_fill fill, struct raftlog_segment **ret_segment);
/* Writes the header and renames the file to the name of its sequence. Durable on return. Fills in size and salt. */
enum err raftlog_segment_begin(const struct raftlog_disk *disk, struct raftlog_segment *segment,
                               const struct raftlog_header *header);
/* Closes the file and frees the segment, which may be NULL. */
void raftlog_segment_free(const struct raftlog_disk *disk, struct raftlog_segment *segment);

/* Reads one segment: aligned and ahead, into a buffer of its own. */
struct raftlog_window {
	const struct raftlog_disk *disk;
	const struct raftlog_segment *segment;
	size_t ahead_bytes;
	uint64_t end; /* the end of the data that may be read */
	uint8_t *data;
	size_t capacity, size;
	uint64_t offset;
};

void raftlog_window_init(struct raftlog_window *window, const struct raftlog_disk *disk, size_t ahead_bytes);
void raftlog_window_fini(struct raftlog_window *window);
void raftlog_window_turn(struct raftlog_window *window, const struct raftlog_segment *segment, uint64_t end);
/* *ret_data is lent until the next call. ERR_CORRUPT after the end. ERR_IO. */
enum err raftlog_window_get(struct raftlog_window *window, uint64_t offset, size_t size, const uint8_t **ret_data);
