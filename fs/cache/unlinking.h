/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files that have several names, one of which this mount is removing. When that request is answered, the kernel
 * subtracts a link from its own count, which is the last one that it got. At zero, it ends the file's watches (Linux:
 * fuse_entry_unlinked(), d_delete()). A program that asks between the change and that moment gets the new count, but
 * the kernel must not learn the count from this answer. The kernel ignores attributes that it requested before it was
 * last told to forget those that it has. So it is told that before each such answer.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	UNLINKING_FILES = 1024, /* at once; if two files share a slot, one is forgotten */
	/* How long a file stays listed after the answer: until the caller has run, which has nothing left to wait for.
	 * Meanwhile the kernel does not learn of link changes by others either, so the time is short; see
	 * links_refresh() in helper_do.c. */
	UNLINKING_MS = 50,
	/* On a busy machine, the caller may not have got a CPU by then. The file stays listed for up to this much
	 * longer while the caller is runnable. */
	UNLINKING_RUNNABLE_MS = 400,
};

struct unlinking {
	_Atomic uint64_t until_ns; /* steady clock; the latest of all files */
	pthread_mutex_t mutex;     /* protects the files; a leaf */
	struct unlinking_file {
		uint64_t id;
		int32_t thread; /* the thread that removes the name */
		uint64_t until_ns;
	} files[UNLINKING_FILES];
};

#define UNLINKING_INIT ((struct unlinking){.mutex = PTHREAD_MUTEX_INITIALIZER})
void unlinking_add(struct unlinking *unlinking, const struct unlinking_file *file);
/* For an answer to a thread: true if the kernel must not learn the count from it. If this is the thread that removed
 * the name, it has its answer and the kernel has counted, so the file is forgotten. */
bool unlinking_has(struct unlinking *unlinking, uint64_t id, int32_t thread);
