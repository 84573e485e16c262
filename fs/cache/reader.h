/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The read position and content of one handle. If a file is replaced in place between two reads, the reader would see
 * half of the old and half of the new content. So a reader that began at the start of the file stays in the content
 * that it began with, until it has read the end once. After that, or if it reads elsewhere or takes a lock, it sees the
 * current content: `tail -f` needs this, and programs that read their file again.
 *
 * If the file has only grown, the reader goes on in the current content instead of seeing the old end. All that it has
 * read is then a part of that content.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "fs/ledger/ledger.h"
#include "fs/node/node.h"

/* A content is not kept if it is larger, or if the account has no room. Each read then sees the current one. */
enum { READER_BYTES_MAX = 1 << 20 };

struct reader {
	pthread_mutex_t mutex; /* protects all */
	bool active;
	struct account *account;
	uint64_t inode;
	struct shared_content *content; /* NULL: empty, or an older daemon has dropped it after all of it was read */
	size_t size, next;
	size_t last;     /* The offset of the latest read. */
	bool may_repeat; /* The daemon has crashed, so the kernel may send that read again. */
	bool has_crc;    /* The next two members describe the content for the ledger: see reader_describe(). */
	uint32_t crc;
	int64_t revision;
};

void reader_init(struct reader *reader, struct account *account, uint64_t inode);
/* This account pays for the contents that are kept from now on. */
void reader_set_account(struct reader *reader, struct account *account);
enum reader_reach {
	READER_ELSEWHERE, /* the read does not continue the previous one */
	READER_INSIDE,    /* the reader's content has all of its bytes */
	READER_BEYOND,    /* it asks for more than the rest of that content: call reader_grow() first */
};
enum reader_reach reader_reach(struct reader *reader, size_t offset, size_t size);
/* Takes the current content if it begins with that of the reader. */
void reader_grow(struct reader *reader, struct bytes current);
/* True: the reader continues in its content. *ret_data is in the arena, and empty at the end. */
bool reader_continue(struct reader *reader, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data);
/* The reader was at the start of the file: the first `served` bytes of the content were returned. */
void reader_begin(struct reader *reader, struct bytes content, size_t served);
/* For the ledger, after each read. `revision` is that of the read's view. False: the reader has no content. */
bool reader_describe(struct reader *reader, int64_t revision, Ledger__Reading *ret_reading);
/* Continues after a crash. False: this is not the content that was being read. */
bool reader_recover(struct reader *reader, const Ledger__Reading *reading, struct bytes content);
/* The same if that content is no longer known. False: the program has not read all of it yet. */
bool reader_recover_end(struct reader *reader, const Ledger__Reading *reading);
/* The next read sees the current content. Also frees the memory. */
void reader_stop(struct reader *reader);
