/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Positions in open directories. A listing is in the order of the keys, and a position is a key that was shown. So a
 * child that stays is shown exactly once, whatever is created or removed meanwhile. The kernel holds a number for each
 * position. The numbers are assigned here, one for each child, and a number always means the same child.
 *
 * With --reads=local, the kernel caches a listing and shows it to other programs, which then continue with its numbers.
 * So all programs that may see the cached listing share one `struct listing`, which exists as long as the directory's
 * node. Every other open directory has its own.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/map.h"
#include "fs/ledger/ledger.h"
#include "fs/options.h"

enum {
	LISTING_START = 0,
	LISTING_DOT = 1,
	LISTING_DOT_DOT = 2,
	LISTING_FIRST = 3,
	LISTING_KEPT_MAX = 65536, /* numbers that a shared listing keeps without readers: 4 MB with usual names */
};

struct listing_place {
	size_t start; /* offset in `names` */
	uint32_t size;
	bool is_directory;
};

struct listing {
	pthread_mutex_t mutex; /* protects all; a leaf */
	unsigned readers;      /* open directories */
	struct listing_place *places;
	size_t count, capacity;
	size_t pass, longest_pass; /* Entries that were listed since the last rewind, and the most so far. */
	char *names;
	size_t names_size, names_capacity;
	struct map numbers; /* hash of a child → its number */
	struct ledger *ledger;
	struct ledger_entry *parts; /* The records that together have the first `recorded` places. */
	size_t part_count, recorded;
};

void listing_init(struct listing *listing);
void listing_fini(struct listing *listing);
/* Adds a reader to a shared listing. False: it has no numbers, so the kernel must not show its cached listing. */
bool listing_open(struct listing *listing);
void listing_close(struct listing *listing);
/* The only reader has returned to the start. It may still use seekdir(3), so the numbers stay valid, unless a great
 * many of them belong to children that have gone. */
void listing_rewind(struct listing *listing);
/* An estimate of its memory, including its records in the ledger. */
size_t listing_size_bytes(struct listing *listing);
size_t listing_number(struct listing *listing, struct bytes segment, bool is_directory);
/* Adds the new positions to the ledger. `owner` names the open directory, or the inode of a shared listing. */
void listing_record(struct listing *listing, struct ledger *ledger, const Ledger__Listing *owner);
/* The child with this number; the segment is in the arena. False: the number was never assigned. */
bool listing_child(struct listing *listing, size_t number, struct arena *arena, struct bytes *ret_segment,
                   bool *ret_is_directory);
