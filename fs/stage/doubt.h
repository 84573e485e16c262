/* SPDX-License-Identifier: Apache-2.0 */
/* A commit without an answer. It may have been applied, or be applied later. The change log tells which: the note of
 * a change names the mount and the operation. Each further try has the guards of the first one, so at most one of
 * them is applied. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "store/kv.h"

struct doubt {
	uint64_t mount, op; /* of the first try; op 0: there is no doubt */
	uint64_t mount_now; /* of later tries, after a restart in place; 0: there are none */
	int64_t revision;   /* of the view that the first try was planned on */
	bool has_more;      /* pages of a mapping were written since */
	bool is_compacted;  /* the change log does not tell any more */
};

enum doubt_of { DOUBT_OF_CONTENT, DOUBT_OF_ATTRIBUTES /* alone */ };

/* ERR_OK: a try was applied. ERR_NOT_FOUND: none was, up to the revision of this view. ERR_COMPACTED: the change log
 * does not reach back that far. ERR_CORRUPT, ERR_IO. */
enum err doubt_look(const struct doubt *doubt, enum doubt_of of, struct kv_view *view, const struct kv_record *record);
