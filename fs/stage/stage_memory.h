/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Charges file buffers to users (fs/node/budget.h). Everybody who has a file open pays for its whole buffer, because
 * each of them keeps it alive. If none of them has room, the buffer drops whatever can be read from the store again.
 */
#pragma once

#include "fs/call/call.h"

struct stage;

/* A user who has the file open. */
struct holder {
	struct holder *next;
	struct charge charge;
	unsigned handles;
};

void stage_add_holder(struct stage *stage, struct account *account);
void stage_remove_holder(struct stage *stage, struct account *account);
/* Brings the charges up to date. */
void stage_charge_locked(struct stage *stage);
/* The same, but first drops what nobody has room for. */
void stage_trim_locked(struct stage *stage);
void stage_trim(struct stage *stage);
/* Whether any of the file's holders has room for the buffer. */
bool stage_has_room(struct stage *stage, enum budget_use use);
/* Call this before changing the content of call->stage. If the caller has no room, the change is refused like one that
 * does not fit into the store, so that no partial file is saved. GO, NO_SPACE. */
[[nodiscard]] enum verdict stage_check_memory(struct call *call);
