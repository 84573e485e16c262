/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/unlinking.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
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

static bool thread_is_runnable(int32_t thread)
{
	char path[64], text[256];
	snprintf(path, sizeof path, "/proc/%d/task/%d/status", (int)thread, (int)thread);
	file_peek(path, text, sizeof text);
	return strstr(text, "\nState:\tR") != NULL;
}

bool unlinking_has(struct unlinking *unlinking, uint64_t id, int32_t thread)
{
	const uint64_t runnable_ns = UNLINKING_RUNNABLE_MS * CLOCK_NS_PER_MS;
	uint64_t until_ns = atomic_load(&unlinking->until_ns);
	if (until_ns == 0 || until_ns + runnable_ns < clock_steady_ns())
		return false;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&unlinking->mutex);
	struct unlinking_file *file = unlinking_file(unlinking, id);
	if (file->id != id)
		return false;
	uint64_t now_ns = clock_steady_ns();
	if (file->thread == thread || now_ns > file->until_ns + runnable_ns ||
	    (now_ns > file->until_ns && !thread_is_runnable(file->thread)))
		file->id = 0;
	return file->id == id;
}
