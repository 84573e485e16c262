/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/cache.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "fs/cache/cache_state.h"

void cache_review(struct cache *cache)
{
	cache_drop_leased(cache, clock_steady_ms() * CLOCK_NS_PER_MS);
	cached_names_sweep(cache->fs->names, cached_names_now_ms());
}

struct cache *cache_new(struct fs *fs)
{
	struct cache *cache = memory_new(sizeof *cache);
	cache->fs = fs;
	pthread_mutex_init(&cache->mutex, NULL);
	return cache;
}

/* The helper finds directories by their handles, which needs root. */
enum err cache_start(struct cache *cache)
{
	return fs_has_leases(cache->fs) && geteuid() == 0 ? expirer_start(cache->fs->expirer) : ERR_OK;
}

static void cache_close(struct cache *cache)
{
	pthread_mutex_lock(&cache->mutex);
	cache->is_closed = true;
	pthread_mutex_unlock(&cache->mutex);
	cache_recalled(cache);
	node_each_held(cache->fs->nodes, cache_drop_long, cache);
}

bool cache_is_closed(struct cache *cache)
{
	return cache->is_closed;
}

bool cache_empty(struct cache *cache, uint64_t until_ns)
{
	cache_close(cache);
	return cached_names_close(cache->fs->names, until_ns);
}

void cache_stop(struct cache *cache)
{
	cache_close(cache);
	expirer_stop(cache->fs->expirer);
}

void cache_free(struct cache *cache)
{
	map_fini(&cache->leased);
	pthread_mutex_destroy(&cache->mutex);
	free(cache);
}
