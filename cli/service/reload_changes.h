/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether the changes since a command's last run call for another run. A file that came and went does not. */
#pragma once

#include "api/control/control.h"

enum { RELOAD_CREATED_MAX = 256 /* With more new files at once, the command runs in any case. */ };

struct reload_changes {
	/* The last run may have seen the files up to this revision, so it matters if one of those goes. */
	int64_t run_revision;
	bool has_lasting;                         /* A file that is older than that has changed. */
	struct bytes created[RELOAD_CREATED_MAX]; /* The keys of the newer files that still exist. */
	size_t created_count;
};

void reload_changes_add(struct reload_changes *changes, const Etcfs__Control__Event *event);
bool reload_changes_matter(const struct reload_changes *changes);
/* Forgets the changes, and frees their memory. */
void reload_changes_clear(struct reload_changes *changes);
