/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A round of the service usually lists only the files that events have named, so that its cost does not depend on the
 * size of the path. It must decide exactly as a full round would. So it also lists every file on which those decisions
 * can depend, and if that turns out to be too little, the round begins again and lists everything.
 */
#pragma once

#include "sync/policy/state.h"
#include "sync/state/changes.h"

struct scope {
	/* Not NULL: no other file has changed, either here or in the cluster up to `revision`. */
	const struct changes *changes;
	int64_t revision;
	enum { SCOPE_ALL, SCOPE_SOME, SCOPE_TOO_NARROW } width;
	bool needs_all; /* a fact has turned out to depend on all files */
	struct name *only[CHANGES_MAX];
	size_t count, loaded_count;
};

/* Before the listings. False: the round has to list everything. */
bool scope_narrow(struct scope *scope, struct state *state);
/* Makes the round begin again. Returns ERR_BUSY. */
enum err scope_widen(struct scope *scope, struct problem *ret_problem);
/* After gathering facts with this result. Returns the result for the round. */
enum err scope_verify(struct scope *scope, const struct names *names, enum err err, struct problem *ret_problem);
