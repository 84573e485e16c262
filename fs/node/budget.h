/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the memory that one user's open files can pin in the daemon. Each user has an account, and everything that a
 * descriptor keeps alive is charged to it. Root's account has no limit.
 *
 * Callers ask for room before they allocate, and charge the real size afterwards. An account can therefore exceed its
 * limit by one item, which also allows for a single large file or directory. ON_ANY_THREAD
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"

enum {
	BUDGET_SHARE_BYTES = 16 << 20,     /* A share is this plus --max-file-size. */
	BUDGET_ITEM_BYTES_MAX = 256 << 20, /* Enough for the positions in a directory of two million files. */
	BUDGET_DESCRIPTORS_MAX = 65536,
};

/* As an account fills up, its least important use is given up first. The values are the limits, in shares. */
enum budget_use {
	BUDGET_CACHE = 2,    /* Without the memory, reads are slower. */
	BUDGET_SNAPSHOT = 3, /* Without it, a reader can see parts of two versions of a file. */
	BUDGET_REQUIRED = 4, /* Without it, the request fails. */
};

/* Not a real user: it pays for deleted files that nobody has open, but whose inodes the kernel still holds. */
#define BUDGET_NO_USER UINT32_MAX

struct budget;
struct account;

struct budget *budget_new(size_t file_bytes_max);
void budget_free(struct budget *budget);
/* The account is lent until budget_free(). */
struct account *budget_account(struct budget *budget, uint32_t uid);

void account_add_descriptors(struct account *account, int count);
/* A refusal is logged, at most once a minute. */
bool account_may_open(struct account *account);

/* What one item costs an account. The item's owner protects it. Without an account, the item is free. */
struct charge {
	struct account *account;
	size_t size_bytes;
};
void charge_set(struct charge *charge, size_t size_bytes);
/* Whether the account's other items leave room for this one. Unless it is a cache, a refusal is logged as above. */
bool charge_has_room(const struct charge *charge, enum budget_use use);

/* One version of a file's content. A user's descriptors of that version share it, so it is charged only once. */
struct shared_content {
	struct charge charge;
	uint64_t inode;
	uint32_t crc;
	unsigned references; /* Protected by the account's mutex. */
	size_t size;
	uint8_t data[];
};
/* Returns NULL if the account needs a new copy, and has no room for it. Freed with shared_content_unref(). */
struct shared_content *shared_content_ref(struct account *account, uint64_t inode, struct bytes content);
/* Returns another reference to the same content. */
struct shared_content *shared_content_dup(struct shared_content *content);
/* NULL is allowed. */
void shared_content_unref(struct shared_content *content);
