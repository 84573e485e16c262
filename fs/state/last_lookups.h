/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers which node each thread last found at a name. To remove or replace an object, the kernel looks its name up,
 * and then sends only the name. When that request is answered, the kernel marks the object that it found as gone. If
 * others have put another object there in between, that object must not be removed instead: the one that was looked
 * up still exists elsewhere, and a directory would be unusable on this node.
 */
#pragma once

#include <pthread.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/cursor.h"
#include "base/err.h"

enum { LAST_LOOKUPS_THREADS = 4096 /* at once; if two threads share a slot, one is forgotten */ };

struct last_lookups {
	pthread_mutex_t mutex; /* protects the rest; a leaf */
	struct last_lookups_thread {
		int32_t thread;
		struct last_lookups_name {
			uint64_t parent, hash, node;
		} names[2]; /* the newest first: rename(2) has two */
	} threads[LAST_LOOKUPS_THREADS];
};

#define LAST_LOOKUPS_INIT ((struct last_lookups){.mutex = PTHREAD_MUTEX_INITIALIZER})
/* node 0: the name does not exist. */
void last_lookups_set(struct last_lookups *lookups, int32_t thread, uint64_t parent, const char *name, uint64_t node);
/* The node. 0: unknown. */
uint64_t last_lookups_find(struct last_lookups *lookups, int32_t thread, uint64_t parent, const char *name);

/* For the next daemon, which gets the requests that this one has not answered. ERR_CORRUPT. */
void last_lookups_save(struct last_lookups *lookups, struct buffer *buffer);
enum err last_lookups_load(struct last_lookups *lookups, struct cursor *cursor);
