/* SPDX-License-Identifier: Apache-2.0 */
/* One step of the replay: one call of the helper about one or two names, which waits for its turn. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "fs/helper/helper.h"
#include "fs/node/node.h"

struct step_lane; /* of the queue */

struct step_place {
	struct node *directory; /* pinned; NULL: this place is not used */
	uint64_t directory_id;
	char *name; /* as the kernel calls it; owned */
	struct step_lane *lane;
	uint64_t ended_wanted; /* wait until this many local calls have ended in the lane; 0: it was not parked */
	bool is_arrival;       /* it is counted in the directory's node_cached.arrivals */
};

static inline bool step_place_is_temporary(const struct step_place *place)
{
	return strcmp(place->name, HELPER_TEMPORARY_NAME) == 0;
}

/* An object: a node of the table, or a phantom. A phantom is an id without an object, for a removed object that the
 * kernel did not know. */
struct step_object {
	struct node *node; /* pinned, or NULL */
	uint64_t id;       /* 0: no object */
	bool is_directory;
};

struct step {
	struct step *next;
	struct ledger_entry entry;
	enum helper_kind kind;
	bool is_refresh;  /* ignore the kind: `object` was at the name; report what is there now */
	bool is_linked;   /* the link that it removes is still counted, see step_queue_links() */
	uint64_t made_ns; /* steady clock */
	struct step_place at, to;
	struct step_object object; /* RENAME, EXCHANGE: at `at` before */
	struct step_object other;  /* at `to` before */
};
