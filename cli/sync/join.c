/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/join.h"

#include <string.h>

#include "cli/sync/accounts.h"
#include "cli/sync/install.h"
#include "cli/sync/machine.h"
#include "cli/sync/packages.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"

/* ---- clones ---- */

static bool join_would_lose(const struct name *name)
{
	bool is_pending = name->hold != NULL || name->pending_ms != 0;
	bool is_local = name->mark != MARK_NONE || !name_is_base(name, SIDE_LOCAL);
	return name->kept.text != NULL || (is_pending && is_local && !name->is_unsynced && !name_is_directory(name));
}

/* This may be the original machine with a new id, so a change that it has not published must not vanish silently. */
static void join_start_over(struct state *state)
{
	struct state old = *state;
	*state = state_empty(old.names.arena);
	state->key = old.key;
	state->is_clone = true;
	for (size_t at = 0; at < old.names.count && old.cluster_id[0] != '\0'; at++)
		if (join_would_lose(old.names.all[at]))
			names_get(&state->names, old.names.all[at]->text)->kept.text =
			    "a local change had not been published when the machine ID changed, so the cluster's "
			    "version replaces it; replaced files are saved in " INSTALL_KEPT;
	names_sort(&state->names);
	names_fini(&old.names);
}

/* A clone has to boot, so an id that changes during one boot was regenerated on the same machine. A temporary id is not
 * recorded, because the next boot may have another one. */
void join_detect_clone(struct state *state)
{
	struct arena *arena = state->names.arena;
	const char *id = machine_id(arena);
	if (id[0] == '\0')
		return;
	bool is_same_boot = state->boot_id[0] != '\0' && strcmp(state->boot_id, machine_boot_id(arena)) == 0;
	if (state->machine_id[0] != '\0' && strcmp(state->machine_id, id) != 0 && !is_same_boot)
		join_start_over(state);
	state->machine_id = machine_id_is_temporary() ? "" : id;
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
	round->is_unpublished = !is_published && !join_may_publish(round);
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
		if (!joins && !round->is_adding && name_exists(name, SIDE_LOCAL) && !name_exists(name, SIDE_CLUSTER))
			name->mark = MARK_ADDED;
	}
	return round->accounts != NULL ? join_choose_accounts(round, ret_problem) : ERR_OK;
}

/* ---- every round ---- */

static bool join_is_default(const struct name *name)
{
	return name->is_default;
}

/* The whole path is still waiting, typically for the package with its check command or its owner. */
static bool join_is_blocked(const struct name *name)
{
	return name->is_default && (name->reason_before == REASON_CHECK || name->parent == NULL);
}

/* A package that is installed late brings further defaults. But one file that stays on hold for weeks must not turn the
 * administrator's new files into defaults. */
static void join_add_defaults(struct names *names)
{
	bool is_blocked = names_have(names, join_is_blocked);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		bool is_new = name->base.mode == 0 && (name_exists(name, SIDE_LOCAL) || name->is_busy);
		if (is_new && join_differs(name) && (is_blocked || name->mark == MARK_DPKG || name->mark == MARK_RPM))
			name->is_unsynced = name->is_default = true;
	}
}

bool join_awaits_packages(const struct round *round)
{
	return round->accounts == NULL && names_have(&round->state.names, join_is_default) &&
	       packages_find_running() != MANAGER_NONE;
}

/* Such a rule may be the only way to become root, as on cloud images. A clone's files were synced before, so the
 * cluster has revoked what it lacks. */
static bool join_is_own_sudo_rule(const struct state *state, const struct name *name)
{
	return !state->is_clone && name->access == ACCESS_SUDOERS && !name_is_directory(name) &&
	       name_exists(name, SIDE_LOCAL) && !name_exists(name, SIDE_CLUSTER);
}

/* A default is not a local edit that could be lost, so it yields only if a writer would delay a revocation. */
void join_yield(struct round *round)
{
	struct names *names = &round->state.names;
	if (round->accounts == NULL && names_have(names, join_is_default))
		join_add_defaults(names);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (!name->is_default || name->mark == MARK_OTHER_CLUSTER || name->mark == MARK_DISPLACED)
			continue;
		if (join_is_own_sudo_rule(&round->state, name)) {
			name->is_default = false;
			name->mark = MARK_ADDED;
			continue;
		}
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
