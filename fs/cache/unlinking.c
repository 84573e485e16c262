/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/unlinking.h"

#include "base/clock.h"
#include "fs/options.h"

static struct unlinking_file *unlinking_file(struct unlinking *unlinking, uint64_t id)
{
	return &unlinking->files[id % UNLINKING_FILES];
}

void unlinking_add(struct unlinking *unlinking, const struct unlinking_file *file)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&unlinking->mutex);
	*unlinking_file(unlinking, file->id) = *file;
	if (atomic_load(&unlinking->until_ns) < file->until_ns)
		atomic_store(&unlinking->until_ns, file->until_ns);
}

bool unlinking_has(struct unlinking *unlinking, uint64_t id, int32_t thread)
{
	uint64_t until_ns = atomic_load(&unlinking->until_ns);
	if (until_ns == 0 || until_ns < clock_steady_ns())
		return false;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&unlinking->mutex);
	struct unlinking_file *file = unlinking_file(unlinking, id);
	if (file->id == id && file->thread == thread)
		file->id = 0;
	return file->id == id && file->until_ns >= clock_steady_ns();
}
