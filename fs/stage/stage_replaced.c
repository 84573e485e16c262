/* SPDX-License-Identifier: Apache-2.0 */
/* The stages after a snapshot has replaced the whole state. */
#include <stdlib.h>

#include "base/memory.h"
#include "fs/stage/stage.h"

static void stage_forget(struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	paged_end(&stage->paged);
	if (stage->pages_revision != 0)
		stage->pages_revision = -1;
	if (stage->state == STAGE_LOADED)
		stage->content_revision = 0;
}

void stage_forget_all(struct fs *fs)
{
	AUTO_FREE struct node **held = NULL;
	size_t count = node_held(fs->nodes, &held);
	for (size_t at = 0; at < count; at++) {
		struct stage *stage = node_get_stage(fs->nodes, held[at]);
		if (stage)
			stage_forget(stage);
		node_unpin(fs->nodes, held[at]);
	}
}
