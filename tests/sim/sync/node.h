/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster, as its nodes show it to sync: the rules of api/control/sync.c and store/subtree/publish.c. */
#pragma once

#include "tests/sim/sync/view.h"

enum node_taint { TAINT_OWNER, TAINT_SHARED, TAINT_ACL };
extern struct node_faults {
	uint64_t file_bytes_max; /* 0: the default */
	bool is_full;
	const char *tainted_key; /* Sync must not trust this one; NULL: there is none. */
	enum node_taint taint;
} node_faults;

void node_reset(void);
/* Their names are whole keys, and the owner of a template begins with SYNC_ATTR_TEMPLATE. */
struct view node_keys(void);
struct view node_keys_at(int64_t revision);
int64_t node_revision(void);
/* Changes a file below the synced key, as `etcfs edit` does. */
void node_put(const char *name, mode_t mode, const char *owner, const char *content);
/* Makes one revision that has these keys, even if nothing differs. */
void node_put_all(struct view keys);
void node_chmod_root(mode_t mode); /* of the directory above the key */
void node_compact(void);
/* Goes back to an earlier state: from a backup, which gives the cluster a new ID, or from snapshots of the disks. */
enum node_restore { RESTORE_BACKUP, RESTORE_SNAPSHOT };
void node_restore(enum node_restore how);
