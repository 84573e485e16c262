/* SPDX-License-Identifier: Apache-2.0 */
/* The stages after a snapshot has replaced the whole state. */
#include <stdlib.h>

#include "fs/stage/stage.h"

static void stage_forget(void *fs, struct node *node)
{
	struct stage *stage = node_get_stage(((struct fs *)fs)->nodes, node);
	if (!stage)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	paged_end(&stage->paged);
	if (stage->pages_revision != 0)
		stage->pages_revision = -1;
	if (stage->state == STAGE_LOADED)
		stage->content_revision = 0;
}

void stage_forget_all(struct fs *fs)
{
	node_each_held(fs->nodes, stage_forget, fs);
}
