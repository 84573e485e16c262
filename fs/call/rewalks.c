/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/rewalks.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "fs/types/types.h"

void rewalks_init(struct rewalks *rewalks)
{
	pthread_mutex_init(&rewalks->mutex, NULL);
	map_init(&rewalks->newer);
	map_init(&rewalks->older);
}

static void rewalks_drop(struct map *entries)
{
	uint64_t thread;
	void *entry;
	for (size_t at = 0; map_next(entries, &at, &thread, &entry);)
		free(entry);
	map_fini(entries);
}

void rewalks_fini(struct rewalks *rewalks)
{
	rewalks_drop(&rewalks->newer);
	rewalks_drop(&rewalks->older);
	pthread_mutex_destroy(&rewalks->mutex);
}

struct rewalk rewalks_take(struct rewalks *rewalks, int32_t thread)
{
	if (thread <= 0)
		return (struct rewalk){0};
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&rewalks->mutex);
	AUTO_FREE struct rewalk *entry = map_remove(&rewalks->newer, (uint64_t)thread);
	if (!entry)
		entry = map_remove(&rewalks->older, (uint64_t)thread);
	return entry ? *entry : (struct rewalk){0};
}

void rewalks_put(struct rewalks *rewalks, int32_t thread, struct rewalk rewalk)
{
	check(thread > 0);
	struct rewalk *entry = memory_new(sizeof *entry);
	*entry = rewalk;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&rewalks->mutex);
	if (rewalks->newer.count == REWALKS_MAX / 2) {
		rewalks_drop(&rewalks->older);
		rewalks->older = rewalks->newer;
		map_init(&rewalks->newer);
	}
	/* A request that was interrupted goes on beside the thread's next one. */
	free(map_remove(&rewalks->newer, (uint64_t)thread));
	map_set(&rewalks->newer, (uint64_t)thread, entry);
}
