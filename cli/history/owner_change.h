/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a change of a file's owner with names, as ls -l would show them. */
#pragma once

#include "api/control/control.h"

struct owner_change {
	const char *text; /* "root:root -> root:www-data", with control characters escaped; empty if there is none */
	/* A synced file keeps its owner in an extended attribute. This is true if they differ in more than that. */
	bool has_other_xattrs;
};

struct owner_change owner_change_of(const Etcfs__Control__TreeEntry *before, const Etcfs__Control__TreeEntry *after,
                                    struct arena *arena);
