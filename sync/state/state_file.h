/* SPDX-License-Identifier: Apache-2.0 */
/* The saved state of one synced path on this machine. A save replaces the file atomically, and is durable. */
#pragma once

#include "sync/machine/machine.h"
#include "sync/policy/state.h"
#include "sync/state/changes.h"

#define STATE_LIST_LOCK "list" /* It is held while a file of the list is rewritten. */

/* Makes both directories of etcfs sync, and opens a file that only serves for locks. Returns -1 with the problem. */
int state_open_lock(const char *name, struct problem *ret_problem);

/* A path without a file has an empty state. The state needs names_fini() even after an error. */
enum err state_load(const struct synced *synced, struct arena *arena, struct state *ret_state,
                    struct problem *ret_problem);
/* The same for a round about a few files, so that its cost hardly depends on the others. `names` gets those of
 * `changes`, all directories and all that is unfinished, and another file if there is one. NULL loads everything. */
enum err state_load_some(const struct synced *synced, const struct changes *changes, struct arena *arena,
                         struct state *ret_state, struct problem *ret_problem);
/* Loads only the directories and the files that are not settled. */
enum err state_load_unsettled(const struct synced *synced, struct arena *arena, struct state *ret_state,
                              struct problem *ret_problem);
/* Writes nothing if the file is the same. */
enum err state_save(const struct synced *synced, struct state *state, struct problem *ret_problem);
/* Changes only the trouble in the file, and records whether the path was exposed to other users. */
enum err state_save_trouble(const struct synced *synced, struct cause trouble, bool is_exposed, const char *spares,
                            struct problem *ret_problem);
void state_remove(const struct synced *synced);

/* A full disk has no room for a new state file. So that fact is recorded in the inode of the path's lock file. */
void state_note_full_disk(const struct synced *synced);
void state_forget_full_disk(const struct synced *synced);
/* When a full disk was last noted; 0: never, or that was forgotten. */
int64_t state_full_disk_ns(const struct synced *synced);

/* Whether the whole path is held, or any name in it. */
bool state_has_holds(const struct state *state);
