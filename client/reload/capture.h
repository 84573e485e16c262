/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the end of a command's output in bounded memory.
 *
 * A daemon that the command starts inherits the pipe, and would die of SIGPIPE without a reader. So a standby process
 * holds the pipe from the start. When the capture is closed, or its process is killed, the standby discards all further
 * output until the last writer is gone.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"

enum { CAPTURE_BYTES_MAX = 2000 };

struct capture {
	int reader, writer; /* the pipe; the command gets `writer` */
	int lifeline;       /* the standby takes over when this is closed */
	pid_t standby;
	char tail[CAPTURE_BYTES_MAX];
	size_t tail_bytes;
	uint64_t total_bytes;
	uint32_t checksum; /* of all output */
};

/* False: see errno. */
bool capture_open(struct capture *capture);
/* Reads what the pipe contains now. It does not block. */
void capture_read(struct capture *capture);
/* Returns the output, or NULL if there was none. */
const char *capture_close(struct capture *capture, struct arena *arena);
