/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/node/budget.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/held.h"
#include "base/idmap.h"
#include "base/log.h"
#include "base/map.h"
#include "base/memory.h"

enum { BUDGET_LOG_MS = 60000 };

struct account {
	uint32_t uid;
	size_t share_bytes;
	atomic_size_t used_bytes;
	atomic_int descriptors;
	_Atomic uint64_t quiet_until_ms;
	pthread_mutex_t mutex; /* Protects the map. A leaf. */
	struct map contents;   /* By shared_content_key(). */
};

struct budget {
	size_t share_bytes;
	pthread_mutex_t mutex; /* Protects the map. A leaf. */
	struct map accounts;   /* By uid + 1. */
};

struct budget *budget_new(size_t file_bytes_max)
{
	struct budget *budget = memory_new(sizeof *budget);
	budget->share_bytes = BUDGET_SHARE_BYTES + file_bytes_max;
	pthread_mutex_init(&budget->mutex, NULL);
	return budget;
}

void budget_free(struct budget *budget)
{
	uint64_t key;
	void *value;
	for (size_t at = 0; map_next(&budget->accounts, &at, &key, &value);) {
		struct account *account = value;
		map_fini(&account->contents);
		pthread_mutex_destroy(&account->mutex);
		free(account);
	}
	map_fini(&budget->accounts);
	pthread_mutex_destroy(&budget->mutex);
	free(budget);
}

struct account *budget_account(struct budget *budget, uint32_t uid)
{
	uid = idmap_author(uid); /* Callers have either the local or the stored id. */
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&budget->mutex);
	struct account *account = map_find(&budget->accounts, (uint64_t)uid + 1);
	if (account != NULL)
		return account;
	account = memory_new(sizeof *account);
	account->uid = uid;
	account->share_bytes = budget->share_bytes;
	pthread_mutex_init(&account->mutex, NULL);
	map_set(&budget->accounts, (uint64_t)uid + 1, account);
	return account;
}

static void account_log_refusal(struct account *account)
{
	uint64_t now_ms = clock_steady_ms();
	if (account->uid == BUDGET_NO_USER || now_ms < atomic_load(&account->quiet_until_ms))
		return;
	atomic_store(&account->quiet_until_ms, now_ms + BUDGET_LOG_MS);
	log_warn("open_files_limited",
	         "uid=%" PRIu32
	         " descriptors=%d bytes=%zu remedy=\"make this user's programs close files on the mount\"",
	         account->uid, atomic_load(&account->descriptors), atomic_load(&account->used_bytes));
}

void account_add_descriptors(struct account *account, int count)
{
	atomic_fetch_add(&account->descriptors, count);
}

bool account_may_open(struct account *account)
{
	if (account->uid == 0 || atomic_load(&account->descriptors) < BUDGET_DESCRIPTORS_MAX)
		return true;
	account_log_refusal(account);
	return false;
}

void charge_set(struct charge *charge, size_t size_bytes)
{
	if (charge->account == NULL || charge->size_bytes == size_bytes)
		return;
	atomic_fetch_add(&charge->account->used_bytes, size_bytes - charge->size_bytes); /* wraps for a refund */
	charge->size_bytes = size_bytes;
}

bool charge_has_room(const struct charge *charge, enum budget_use use)
{
	struct account *account = charge->account;
	if (account == NULL || account->uid == 0)
		return true;
	size_t own_bytes = charge->size_bytes <= BUDGET_ITEM_BYTES_MAX ? charge->size_bytes : 0;
	if (atomic_load(&account->used_bytes) < own_bytes + account->share_bytes * use)
		return true;
	if (use != BUDGET_CACHE)
		account_log_refusal(account);
	return false;
}

/* ---- shared contents ---- */

static uint64_t shared_content_key(uint64_t inode, uint32_t crc)
{
	uint64_t key = inode ^ (uint64_t)crc << 32;
	return key != 0 ? key : 1;
}

static struct shared_content *shared_content_find(struct account *account, uint64_t inode, uint32_t crc,
                                                  struct bytes content)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&account->mutex);
	struct shared_content *shared = map_find(&account->contents, shared_content_key(inode, crc));
	if (shared == NULL || shared->inode != inode || !bytes_equal(bytes_of(shared->data, shared->size), content))
		return NULL;
	shared->references++;
	return shared;
}

/* If two contents have the same key, the older one stays valid, but is no longer found. */
struct shared_content *shared_content_ref(struct account *account, uint64_t inode, struct bytes content)
{
	uint32_t crc = crc32c(0, content);
	const struct charge charge = {.account = account};
	struct shared_content *shared = shared_content_find(account, inode, crc, content);
	if (shared != NULL || !charge_has_room(&charge, BUDGET_SNAPSHOT))
		return shared;
	shared = memory_resize(NULL, sizeof *shared + content.size, 1);
	*shared = (struct shared_content){
	    .charge = charge, .inode = inode, .crc = crc, .references = 1, .size = content.size};
	memcpy(shared->data, content.data, content.size);
	charge_set(&shared->charge, sizeof *shared + content.size);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&account->mutex);
	map_set(&account->contents, shared_content_key(inode, crc), shared);
	return shared;
}

struct shared_content *shared_content_dup(struct shared_content *content)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&content->charge.account->mutex);
	content->references++;
	return content;
}

void shared_content_unref(struct shared_content *content)
{
	if (content == NULL)
		return;
	struct account *account = content->charge.account;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&account->mutex);
	if (--content->references != 0)
		return;
	uint64_t key = shared_content_key(content->inode, content->crc);
	if (map_find(&account->contents, key) == content)
		map_remove(&account->contents, key);
	charge_set(&content->charge, 0);
	free(content);
}
