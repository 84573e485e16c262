/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/walkers.h"

struct walker *walkers_get(struct walkers *walkers, int32_t thread, uint64_t now_ms)
{
	struct walker *walker = &walkers->slots[(uint32_t)thread % WALKERS_SLOTS];
	int32_t last_thread = atomic_exchange(&walker->thread, thread);
	uint64_t last_ms = atomic_exchange(&walker->seen_ms, now_ms);
	if (last_thread != thread || now_ms > last_ms + WALKERS_PAUSE_MS) {
		atomic_store(&walker->has_listed, false);
		atomic_store(&walker->uses_files, false);
	}
	return walker;
}
