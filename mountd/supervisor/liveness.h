/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Distinguishes a frozen daemon from a slow one. The daemon's heartbeat is that it takes requests from the kernel's
 * queue. If requests are waiting there, the states of its threads show why. Neither needs a disk or a quorum, and the
 * daemon does no work for it.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

enum liveness {
	LIVENESS_RESPONSIVE, /* No request is waiting to be read. */
	LIVENESS_BUSY,       /* A thread is running, waits for a CPU or for I/O, is traced, or cannot be inspected. */
	LIVENESS_FROZEN,     /* A signal has stopped the daemon, or requests are waiting while all its threads sleep. */
	LIVENESS_DYING,      /* Its main thread has exited. */
};

/* `connection` is the mount's /dev/fuse, or -1. */
enum liveness liveness_sample(pid_t daemon, int connection);
/* For a process that nobody may be watching: unless it calls this again in time, the kernel sends it SIGCONT. So
 * SIGSTOP cannot block the mount for ever. Unlike a fatal signal, this is harmless after a pause of the machine. */
void liveness_resume_after(uint64_t limit_ms);
