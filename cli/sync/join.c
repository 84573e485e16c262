/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/join.h"

#include <string.h>

#include "cli/sync/accounts.h"
#include "cli/sync/machine.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"

void join_detect_clone(struct state *state)
{
	const char *id = machine_id(state->names.arena), *key = state->key;
	struct arena *arena = state->names.arena;
	if (id[0] == '\0')
		return;
	if (state->machine_id[0] != '\0' && strcmp(state->machine_id, id) != 0) {
		names_fini(&state->names);
		*state = state_empty(arena);
		state->key = key;
		state->is_clone = true;
	}
	state->machine_id = id;
}

/* ---- the first listing ---- */

/* The path itself, as a file or as a directory. NULL: the side has neither. */
static const struct name *join_find_top(const struct names *names, enum side side)
{
	const struct name *file = names_find(names, ""), *directory = names_find(names, "/");
	if (directory != NULL && name_exists(directory, side))
		return directory;
	return file != NULL && name_exists(file, side) ? file : NULL;
}

/* A key that anybody could have created, or a file in place of a directory, is no reason to delete the local files. */
static bool join_is_doubtful(const struct names *names)
{
	const struct name *here = join_find_top(names, SIDE_LOCAL), *there = join_find_top(names, SIDE_CLUSTER);
	return there != NULL && (there->at[SIDE_CLUSTER].refusal != NULL || (here != NULL && here != there));
}

static bool join_differs(const struct name *name)
{
	return name->is_busy || !name_is_same(name);
}

static enum err join_choose_accounts(struct round *round, struct problem *problem)
{
	const struct names *names = &round->state.names;
	for (size_t at = 0; at < names->count; at++)
		if (names->all[at]->is_default)
			TRY(steps_read(round, names->all[at], SIDE_CLUSTER, &round->arena,
			               &names->all[at]->account_line, problem));
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->is_default && !accounts_is_known_to_cluster(round->accounts, names, name)) {
			name->is_default = false;
			name->mark = MARK_ADDED;
		}
	}
	return ERR_OK;
}

static bool join_may_publish(const struct round *round)
{
	const struct round_choice *choice = round->choice;
	return round->is_adding || (choice != NULL && choice->winner == SIDE_LOCAL && choice->below[0] == '\0');
}

enum err join_begin(struct round *round, struct problem *ret_problem)
{
	struct state *state = &round->state;
	struct names *names = &state->names;
	const Etcfs__Control__StatusResponse *status = round->cluster->status;
	bool joins = round->synced->is_imported || state->is_clone;
	bool is_published = join_find_top(names, SIDE_CLUSTER) != NULL || round->cluster->was_emptied;
	if (joins && status->observing != NULL && !status->has_quorum)
		return problem_of(ERR_NO_LEADER, ret_problem,
		                  "this observer's files are out of date; see 'etcfs status'");
	if (state->first_boot_id[0] == '\0')
		state->first_boot_id = state->boot_id;
	round->is_unpublished = joins && !is_published && !join_may_publish(round);
	if (round->is_unpublished)
		return problem_set(ret_problem,
		                   "%s does not exist in the cluster, and a new machine never publishes its own files "
		                   "automatically; run 'etcfs sync push %s' on the member that has the correct files",
		                   round->synced->key, round->synced->path);
	bool is_doubtful = joins && join_is_doubtful(names);
	if (is_doubtful)
		rule_mark_differences(names, MARK_ADDED);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		name->is_unsynced = join_differs(name);
		name->is_default = name->is_unsynced && joins && is_published && !is_doubtful;
	}
	return round->accounts != NULL ? join_choose_accounts(round, ret_problem) : ERR_OK;
}

/* ---- every round ---- */

/* A default is not a local edit that could be lost, so it yields only if a writer would delay a revocation. */
void join_yield(struct names *names)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (!name->is_default || name->mark == MARK_OTHER_CLUSTER || name->mark == MARK_DISPLACED)
			continue;
		name->base = name->at[SIDE_LOCAL].version;
		name->mark = MARK_NONE;
		name->yields &= name->is_busy;
	}
}

/* round_save() reports a failure. */
void join_record_progress(struct round *round)
{
	const struct names *names = &round->state.names;
	struct problem problem;
	bool has_progressed = false;
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->is_unsynced && !name_is_pending(name)) {
			name->is_unsynced = name->is_default = false;
			has_progressed = true;
		}
	}
	enum err err = has_progressed ? state_save(round->synced, &round->state, &problem) : ERR_OK;
	(void)err;
}
