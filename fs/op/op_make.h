/* SPDX-License-Identifier: Apache-2.0 */
/* Functions for op_make.c and op_create.c. */
#pragma once

#include "fs/call/call.h"

/* The object that a request creates. Its name is in the call. */
enum { MAKE_NODE = 2 }; /* in call->nodes: the new object, see node_expect() */

struct make {
	enum note_kind kind;
	uint32_t mode;
	uint32_t uid, gid; /* as they are stored; see make_set_owner() */
	uint64_t rdev;
	uint64_t id;        /* 0: the store gives one */
	struct bytes value; /* of a symbolic link: its target */
};

/* Makes the caller the owner. Call it before the call runs. */
void make_set_owner(struct make *make, const struct call *call);
enum verdict make_plan(struct call *call, const struct make *make, struct kv_view *view, struct plan *plan);
