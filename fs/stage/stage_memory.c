/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/stage_memory.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "fs/stage/stage.h"

/* Returns the link to the account's holder, or the end of the list. */
static struct holder **stage_find_holder(struct stage *stage, const struct account *account)
{
	struct holder **link = &stage->holders;
	while (*link != NULL && (*link)->charge.account != account)
		link = &(*link)->next;
	return link;
}

void stage_add_holder(struct stage *stage, struct account *account)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	struct holder **link = stage_find_holder(stage, account);
	if (*link == NULL) {
		*link = memory_new(sizeof **link);
		(*link)->charge.account = account;
	}
	(*link)->handles++;
	stage_charge_locked(stage);
}

void stage_remove_holder(struct stage *stage, struct account *account)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	struct holder **link = stage_find_holder(stage, account), *holder = *link;
	check(holder != NULL);
	if (--holder->handles != 0)
		return;
	*link = holder->next;
	charge_set(&holder->charge, 0);
	free(holder);
}

void stage_charge_locked(struct stage *stage)
{
	size_t size = stage->copy.capacity + stage->copy.extent_capacity * sizeof(struct extent) + stage->doubted.size +
	              stage->page_copies.pages.count * PAGE_COPY_BYTES + paged_size_bytes(&stage->paged);
	if (stage->state == STAGE_ORPHAN && stage->fs->ledger != NULL)
		size += stage->copy.size; /* The ledger has a second copy of a deleted file. */
	for (struct holder *holder = stage->holders; holder != NULL; holder = holder->next)
		charge_set(&holder->charge, size);
	charge_set(&stage->unheld, stage->handles == 0 ? size : 0);
}

/* A descriptor that was taken over from the previous daemon has no known user yet. It may be root's. */
static bool stage_has_room_locked(const struct stage *stage, enum budget_use use)
{
	unsigned known = 0;
	for (const struct holder *holder = stage->holders; holder != NULL; holder = holder->next) {
		if (charge_has_room(&holder->charge, use))
			return true;
		known += holder->handles;
	}
	return stage->handles != 0 ? known < stage->handles : charge_has_room(&stage->unheld, BUDGET_CACHE);
}

bool stage_has_room(struct stage *stage, enum budget_use use)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	return stage_has_room_locked(stage, use);
}

/* A deleted file that was written to exists nowhere else, so it is kept while it is open. */
static void stage_trim_orphan(struct stage *stage)
{
	bool is_in_history = stage->orphan.key.size != 0 && working_copy_is_clean(&stage->copy);
	if (!S_ISREG(stage->attr.mode) || (!is_in_history && stage->handles != 0) ||
	    stage_has_room_locked(stage, BUDGET_SNAPSHOT))
		return;
	if (!is_in_history)
		bytes_replace(&stage->orphan.key, BYTES_NONE);
	stage->orphan.lost = true;
	stage->orphan.size = stage->copy.size;
	working_copy_fini(&stage->copy);
	stage_record_locked(stage);
}

void stage_trim_locked(struct stage *stage)
{
	if (stage->copy.capacity != 0 && stage->state == STAGE_LOADED && !stage_has_room_locked(stage, BUDGET_CACHE))
		stage_move(stage, STAGE_EMPTY);
	if (stage->copy.capacity != 0 && stage->state == STAGE_ORPHAN)
		stage_trim_orphan(stage);
	if (paged_size_bytes(&stage->paged) != 0 && !stage_has_room_locked(stage, BUDGET_SNAPSHOT))
		paged_end(&stage->paged);
	if (stage->page_copies.pages.count != 0 && !stage_has_room_locked(stage, BUDGET_REQUIRED))
		page_copies_fini(&stage->page_copies);
	stage_charge_locked(stage);
}

void stage_trim(struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	stage_trim_locked(stage);
}

static bool stage_has_room_for(struct stage *stage, struct account *account)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	const struct holder *holder = *stage_find_holder(stage, account);
	return holder != NULL ? charge_has_room(&holder->charge, BUDGET_REQUIRED)
	                      : stage_has_room_locked(stage, BUDGET_REQUIRED);
}

enum verdict stage_check_memory(struct call *call)
{
	if (call->caller.uid == 0 ||
	    stage_has_room_for(call->stage, budget_account(call->fs->budget, call->caller.uid)))
		return VERDICT_GO;
	stage_refuse(call->stage, call);
	return VERDICT_NO_SPACE;
}
