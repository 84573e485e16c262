/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The threads that walk their path a second time, see fs/op/cached_path.h. The kernel repeats a system call only once,
 * so such a thread must not get ESTALE again.
 *
 *     none ── ESTALE ──> WALKS <── a name is missing ─> CREATES
 *       ^                  │                               │
 *       └──── the thread's next open or create ────────────┘
 */
#pragma once

#include <pthread.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/cursor.h"
#include "base/err.h"
#include "base/map.h"

/* Threads in the table. A walk can end without a request, so entries stay behind: the older half goes then. */
enum { REWALKS_MAX = 8192 };

enum rewalk_state { REWALK_NONE, REWALK_WALKS, REWALK_CREATES };

struct rewalk {
	enum rewalk_state state;
	uint64_t node;        /* how far the thread has come */
	uint64_t answered_ns; /* steady clock: when */
	uint64_t system_call; /* see struct process_call; 0: unknown */
};

struct rewalks {
	pthread_mutex_t mutex; /* protects the rest; a leaf */
	struct map newer, older;
};

void rewalks_init(struct rewalks *rewalks);
void rewalks_fini(struct rewalks *rewalks);
/* Removes the thread's entry, and returns it. Thread 0 has none. */
struct rewalk rewalks_take(struct rewalks *rewalks, int32_t thread);
/* The thread must not be 0. */
void rewalks_put(struct rewalks *rewalks, int32_t thread, struct rewalk rewalk);

/* For the next daemon, which gets the rest of these walks. ERR_CORRUPT. */
void rewalks_save(struct rewalks *rewalks, struct buffer *buffer);
enum err rewalks_load(struct rewalks *rewalks, struct cursor *cursor) MUST_USE;
