/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a single thread read the kernel's requests while a single program makes all of them.
 *
 * The kernel wakes a sleeping reader for each request, even if a thread that polls takes the request first. That costs
 * about a quarter of the time of a small read. So the other threads step aside until a second program appears. They
 * also return when no request has been read for SOLO_PAUSE_MS, so a thread that is stuck cannot block the mount.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

enum {
	SOLO_REQUESTS = 32, /* in a row from one program, before threads step aside */
	SOLO_PAUSE_MS = 10,
};

struct solo {
	_Atomic uint32_t caller;  /* the thread that has made the last request */
	_Atomic uint64_t streak;  /* its requests in a row */
	_Atomic unsigned readers; /* threads that are waiting for a request */
	pthread_mutex_t mutex;    /* for `ended`; a leaf */
	pthread_cond_t ended;     /* the streak has */
};

void solo_init(struct solo *solo);
void solo_fini(struct solo *solo);
/* Call it before waiting for a request. Blocks for as long as this thread is not needed. */
void solo_begin_read(struct solo *solo);
/* `caller`: the thread that has made the request; 0: there is none, or the kernel has made it by itself. */
void solo_end_read(struct solo *solo, uint32_t caller);
