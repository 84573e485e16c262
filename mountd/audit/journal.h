/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The systemd journal as the place of the audit log, by its native protocol (systemd.io/JOURNAL_NATIVE_PROTOCOL). An
 * entry has the line of the audit log as its message, and its parts as fields, such as ETCFS_PATH.
 *
 * The journal does not say what it has, so a small file does. journald syncs its files some minutes late. So after a
 * reboot the entries of those minutes are sent again: some may come twice, none is missing. Errors are returned, and
 * not logged.
 */
#pragma once

#include "base/bytes.h"
#include "base/err.h"
#include "mountd/audit/line.h"

enum {
	JOURNAL_SETTLE_S = 600, /* journald syncs after SyncIntervalSec=, by default 5 minutes */
	JOURNAL_SEND_S = 1,     /* to wait for a journal that reads slowly */
	/* The fields repeat what is in the line, and the paths are not escaped. */
	JOURNAL_BYTES_MAX = 2 * LINE_BYTES_MAX,
};

struct journal_mark {
	int64_t revision;
	uint64_t time_ns;
};

struct journal {
	const char *socket_path, *place_path;
	uint64_t cluster;
	int fd, place; /* -1: not open */
	char boot[37]; /* which start of the machine this is; "-": unknown */
	/* The journal surely has all up to `settled`, and all up to `settling` JOURNAL_SETTLE_S after its time. */
	int64_t settled;
	struct journal_mark settling;
};

/* Opens the socket and the file of the place. *ret_revision: where to continue after. 0: at the beginning. */
enum err journal_open(struct journal *journal, int64_t *ret_revision);
void journal_close(struct journal *journal);
/* Sends one entry, and notes the revision. ERR_TIMEOUT: the journal does not read. */
enum err journal_send(struct journal *journal, struct bytes entry, int64_t revision);

/* Makes the entry of a line. The buffer needs room for JOURNAL_BYTES_MAX. */
void journal_write(const struct line *line, struct buffer *buffer);
