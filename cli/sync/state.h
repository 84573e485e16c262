/* SPDX-License-Identifier: Apache-2.0 */
/* The saved state of one synced path on this machine. A save replaces the file at once, and is durable. */
#pragma once

#include "cli/local/synced.h"
#include "cli/sync/accounts_table.h"
#include "cli/sync/changes.h"
#include "cli/sync/generated.h"
#include "cli/sync/location.h"
#include "cli/sync/packages.h"

#define STATE_DIRECTORY "/var/lib/etcfs-sync"

/* See cli/sync/verify.h. The numbers are stored in the state file. */
enum verify_phase {
	VERIFY_IDLE,
	VERIFY_BASELINE,
	VERIFY_TESTING,
	VERIFY_REPEATING, /* like VERIFY_TESTING, but at the end of a stage's bake time */
	VERIFY_FAILING,
	VERIFY_REVERTED,
	VERIFY_REJECTED,
	VERIFY_SUSPENDED,
	VERIFY_PHASES,
};
enum swap { SWAP_NONE, SWAP_TO_OLD, SWAP_TO_NEW, SWAPS };

struct verification {
	enum verify_phase phase;
	uint64_t serial;   /* counts the phases, so that a late result is recognized */
	enum swap swap;    /* that has begun and is not complete */
	uint32_t attempts; /* of this change that have failed */
	bool retries;      /* the change is tried again after its revert */
	/* Before the change: */
	bool was_failing, had_contact;
	const char *peers; /* as in struct probe_result */
	/* With the change; NULL: none */
	const char *failure, *output;
	bool has_lost_contact;
};

struct state {
	struct names names;
	struct bytes dormant;                /* the names that state_load_some() has left packed */
	const char *key, *cluster_id;        /* to which the bases belong; "": the cluster was never listed */
	int64_t revision;                    /* of the last listing */
	int64_t seen_revision, seen_time_ns; /* from that listing, to detect a rollback; time 0: unknown */
	int64_t sent_revision;               /* of a change that was published after that listing; 0: none was */
	const char *machine_id;              /* of the machine that this state describes; "": unknown */
	bool is_clone;                       /* the state of another machine was found here, and discarded */
	const char *first_boot_id;           /* during which the cluster first answered; "": it never has, or unknown */
	/* As of the last local listing: */
	const char *boot_id;
	struct package_stamps packages;
	struct location location; /* is_exposed: at any time since */
	int64_t table_mtimes_ns[TABLES];

	bool reload_is_due;
	struct reload_run reload;
	struct verification verification;
	struct cause trouble; /* a hold of the whole path */
	const char *output;   /* of a check or reload that has failed; NULL: none */
	uint32_t checksum;    /* of the file */
};

/* Makes both directories of etcfs sync, and opens a file that only serves for locks. Returns -1 with the problem. */
int state_open_lock(const char *name, struct problem *ret_problem);

/* The state of a path that was never synced. */
struct state state_empty(struct arena *arena);
/* A path without a file has an empty state. The state needs names_fini() even after an error. */
enum err state_load(const struct synced *synced, struct arena *arena, struct state *ret_state,
                    struct problem *ret_problem) MUST_USE;
/* The same for a round about a few files, so that its cost hardly depends on the others. `names` gets those of
 * `changes`, all directories and all that is unfinished, and another file if there is one. NULL loads everything. */
enum err state_load_some(const struct synced *synced, const struct changes *changes, struct arena *arena,
                         struct state *ret_state, struct problem *ret_problem) MUST_USE;
/* Loads only the directories and the files that are not settled. */
enum err state_load_unsettled(const struct synced *synced, struct arena *arena, struct state *ret_state,
                              struct problem *ret_problem) MUST_USE;
/* Writes nothing if the file is the same. */
enum err state_save(const struct synced *synced, struct state *state, struct problem *ret_problem) MUST_USE;
/* Changes only that in the file. */
enum err state_save_trouble(const struct synced *synced, struct cause trouble, struct problem *ret_problem) MUST_USE;
void state_remove(const struct synced *synced);

/* A full disk has no room for a new state file. So that fact is recorded in the inode of the path's lock file. */
void state_note_full_disk(const struct synced *synced);
void state_forget_full_disk(const struct synced *synced);
/* When it was last noted; 0: it was not. */
int64_t state_full_disk_ns(const struct synced *synced);

/* Names, and 1 for the whole path. */
uint32_t state_count_holds(const struct state *state);
