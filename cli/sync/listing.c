/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/listing.h"

#include <string.h>

#include "base/clock.h"
#include "cli/sync/access.h"
#include "cli/sync/accident.h"
#include "cli/sync/accounts.h"
#include "cli/sync/earlier.h"
#include "cli/sync/excluded.h"
#include "cli/sync/hosts.h"
#include "cli/sync/join.h"
#include "cli/sync/machine.h"
#include "cli/sync/own_names.h"
#include "cli/sync/rule.h"

/* ---- the scope ---- */

/* False: the round has to list everything. */
static bool scope_add(struct round *round, struct name *name)
{
	for (size_t at = 0; at < round->only_count; at++)
		if (round->only[at] == name)
			return true;
	if (round->only_count == CHANGES_MAX || name->parent == NULL || name_is_directory(name) ||
	    name->parent->base.mode == 0 || name->sending.is_open)
		return false;
	round->only[round->only_count++] = name;
	return true;
}

/* The cluster is listed at the revision up to which its changes are known: a later one could show half of a change.
 * That revision must include what this machine has published. */
static bool scope_gather(struct round *round)
{
	struct names *names = &round->state.names;
	const struct changes *changes = round->changes;
	if (changes == NULL || round_is_first(round))
		return false;
	round->revision = round->revision > round->state.revision ? round->revision : round->state.revision;
	for (size_t at = 0; at < changes->count; at++)
		if (!scope_add(round, names_get(names, changes->names[at])))
			return false;
	for (size_t at = 0; at < names->count; at++)
		if (!name_is_settled(names->all[at]) && !scope_add(round, names->all[at]))
			return false;
	return round->only_count != 0 && round->revision >= round->state.sent_revision;
}

/* The other names count as listed, with the versions that the state has. */
static void scope_narrow(struct round *round)
{
	const struct names *names = &round->state.names;
	round->scope = SCOPE_SOME;
	round->loaded_count = names->count;
	for (enum side side = 0; side < SIDES; side++) {
		for (size_t at = 0; at < names->count; at++)
			names->all[at]->at[side].is_listed = true;
		for (size_t at = 0; at < round->only_count; at++)
			for (struct name *name = round->only[at]; name != NULL; name = name->parent)
				name->at[side].is_listed = false;
	}
}

static bool scope_is_changed_directory(const struct name *name)
{
	return name_is_directory(name) &&
	       (name->has_other_mount || name->at[SIDE_CLUSTER].refusal != NULL || !name_is_settled(name));
}

static enum err scope_widen(struct round *round, struct problem *problem)
{
	round->scope = SCOPE_TOO_NARROW;
	return problem_of(ERR_BUSY, problem, "directories in the synced path are still being modified");
}

/* After a listing with this result. A change of a directory can affect all files in it, and a name that the listing
 * has added may be one of those that were not loaded. */
static enum err scope_verify(struct round *round, enum err err, struct problem *problem)
{
	if (round->scope != SCOPE_SOME || (cluster_error_passes(err) && err != ERR_COMPACTED))
		return err;
	return err != ERR_OK || round->state.names.count != round->loaded_count ||
	               names_have(&round->state.names, scope_is_changed_directory)
	           ? scope_widen(round, problem)
	           : ERR_OK;
}

/* ---- this side ---- */

static bool listing_has_hosts(const struct round *round)
{
	return strcmp(round->synced->path, HOSTS_PATH) == 0;
}

static uint64_t listing_unrest_ms(const struct round *round)
{
	return round->watcher != NULL ? round->watcher->unrest_ms(round->watcher->argument) : 0;
}

/* `systemctl mask` is a decision about one machine, like `systemctl disable`. */
static void listing_ignore_masks(struct round *round)
{
	struct version mask = {.mode = S_IFLNK};
	if (synced_rest("/etc/systemd", round->synced->path) == NULL)
		return;
	version_set_content(&mask, BYTES_LITERAL("/dev/null"));
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		bool is_masked_there = version_has_content_of(&name->at[SIDE_CLUSTER].version, &mask);
		name->is_ignored = version_has_content_of(&name->at[SIDE_LOCAL].version, &mask) ||
		                   (is_masked_there && !name_exists(name, SIDE_LOCAL));
		if (is_masked_there && name->at[SIDE_CLUSTER].is_listed)
			name->at[SIDE_CLUSTER].refusal = "the unit is masked in the cluster, but masks are not synced; "
			                                 "run 'etcfs sync push' on this file";
	}
}

/* While files are changing, one of them may be missing or empty in the middle of a save, and a change of several may
 * be half done. So changed files keep their previous versions for now. The cluster's changes do not wait for that. */
static void listing_put_off(struct round *round)
{
	uint64_t now_ms = clock_steady_ms();
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		struct copy *copy = &name->at[SIDE_LOCAL];
		if (!copy->has_changed)
			continue;
		bool has_waited = name_age_ms(name, now_ms) >=
		                  (name->access != ACCESS_NONE ? ROUND_SETTLE_ACCESS_MS : ROUND_SETTLE_MS);
		name->is_restless = has_waited && round->watcher->is_changing(round->watcher->argument, name);
		if (has_waited &&
		    (!name->is_restless || (name->size != 0 && name_age_ms(name, now_ms) >= ROUND_SETTLE_MS)))
			continue;
		*copy = (struct copy){.version = name->before, .is_listed = true, .has_skipped = copy->has_skipped};
		name->is_busy = true;
	}
}

static bool listing_is_busy(const struct name *name)
{
	return name->is_busy;
}

/* Tools that restore files restore their mtimes, too. A filesystem whose ctimes are whole seconds rounds them down. */
static bool listing_is_backdated(const struct name *name, int64_t known_ns, int64_t now_ns)
{
	int64_t tick_ns = name->ctime_ns % (int64_t)CLOCK_NS_PER_S == 0 ? 2 * (int64_t)CLOCK_NS_PER_S : 0;
	return known_ns != 0 && known_ns <= now_ns && name->mtime_ns + tick_ns < known_ns;
}

/* A restore of all of /etc may reach this path before it reaches the list, where it is recognized. */
static bool listing_looks_restored(const struct name *name)
{
	bool is_old =
	    name_is_directory(name) || (name->at[SIDE_LOCAL].has_changed && earlier_find(name) != EARLIER_NONE);
	return is_old && name->ctime_ns != 0 && listing_is_backdated(name, name->changed_ns, clock_wall_ns());
}

/* Such a file is missing from the listing, but nobody has deleted it. */
static bool listing_has_left_scope(const struct round *round, const struct name *name)
{
	for (; name->parent != NULL && !name_exists(name, SIDE_LOCAL); name = name->parent)
		if (!disk_allows(round->synced, name->text))
			return true;
	return false;
}

/* A chmod leaves the mtime as it is. A directory remembers its newer time until the files in it have been judged. */
static void listing_date_files(struct round *round)
{
	const struct names *names = &round->state.names;
	int64_t now_ns = clock_wall_ns();
	bool is_complete = !names_have(names, listing_is_busy);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		const struct copy *copy = &name->at[SIDE_LOCAL];
		bool is_directory = name_is_directory(name) && name->ctime_ns != 0;
		if (name->ctime_ns == 0 && (copy->has_changed || name->is_busy)) {
			bool has_parent = name->parent != NULL && name->parent->ctime_ns != 0;
			name->ctime_ns = has_parent ? name->parent->ctime_ns : now_ns;
			name->mtime_ns = has_parent ? name->parent->mtime_ns : now_ns;
		}
		if (name->is_busy || name->ctime_ns == 0)
			continue;
		bool has_other_content = !version_has_content_of(&copy->version, &name->before);
		name->is_backdated =
		    (is_directory || has_other_content) && listing_is_backdated(name, name->changed_ns, now_ns);
		name->is_backdated = name->is_backdated && !listing_has_left_scope(round, name);
		if (is_directory && (is_complete || !name->is_backdated))
			name->changed_ns = name->mtime_ns;
		else if (!is_directory && (has_other_content || name->changed_ns == 0))
			name->changed_ns = name->ctime_ns;
	}
}

/* A package manager may begin or end during the listing. */
static enum err listing_read_files(struct round *round, struct circumstances *circumstances, struct problem *problem)
{
	struct state *state = &round->state;
	const struct package_stamps stamps = packages_stamps();
	circumstances->manager = packages_find_run(&state->packages);
	TRY(excluded_find_places(round, problem));
	if (circumstances->manager == MANAGER_NONE && circumstances->full_until_ns == 0 &&
	    !circumstances->has_other_filesystem && !circumstances->was_exposed && scope_gather(round))
		scope_narrow(round);
	else if (state->dormant.size != 0)
		return scope_widen(round, problem);
	const struct disk_listing listing = {.synced = round->synced,
	                                     .names = &state->names,
	                                     .owners = &round->owners,
	                                     .filter = listing_has_hosts(round) ? hosts_shared : NULL,
	                                     .enters = round->watcher != NULL ? round->watcher->enters : NULL,
	                                     .argument = round->watcher != NULL ? round->watcher->argument : NULL,
	                                     .only = round->scope == SCOPE_SOME ? round->only : NULL,
	                                     .only_count = round->only_count};
	TRY(scope_verify(round, disk_list(&listing, problem), problem));
	TRY(location_confirm(round->synced, &round->location, problem));
	if (circumstances->manager == MANAGER_NONE)
		circumstances->manager = packages_find_run(&stamps);
	state->packages = stamps;
	return ERR_OK;
}

static enum err listing_files(struct round *round, struct circumstances *circumstances, struct problem *problem)
{
	struct names *names = &round->state.names;
	if (listing_has_hosts(round))
		own_names_refresh(names);
	if (listing_has_hosts(round) && round->kind != ROUND_LOOK)
		own_names_save();
	TRY(listing_read_files(round, circumstances, problem));
	uint64_t unrest_ms = listing_unrest_ms(round);
	enum manager running = round_is_first(round) ? packages_find_running() : MANAGER_NONE;
	if (running != MANAGER_NONE)
		return problem_of(ERR_BUSY, problem,
		                  "%s is running and may be changing files; try again when it has finished",
		                  packages_name(running));
	if (round_is_first(round) && unrest_ms != 0 && unrest_ms < ROUND_SETTLE_MS)
		return problem_of(ERR_BUSY, problem, "files in the synced path are still being modified");
	access_classify(round->synced, names);
	bool may_be_restore = !circumstances->was_unwatched && names_have(names, listing_looks_restored);
	if (round->watcher != NULL && !round_is_first(round) && (unrest_ms != 0 || may_be_restore))
		listing_put_off(round);
	listing_date_files(round);
	listing_ignore_masks(round);
	TRY(excluded_ignore_secrets(round, problem));
	generated_note(names, &round->state.reload, clock_wall_ns());
	return round->kind != ROUND_LOOK ? disk_flush(round->synced, names, problem) : ERR_OK;
}

/* Each line has the times of its file. */
static enum err listing_accounts(struct round *round, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct state *state = &round->state;
	TRY(accounts_list(round->synced, &state->names, &round->accounts, problem));
	uint64_t unrest_ms = listing_unrest_ms(round);
	if (unrest_ms != 0 && unrest_ms < ROUND_SETTLE_ACCESS_MS)
		return problem_of(ERR_BUSY, problem, "files in the synced path are still being modified");
	for (size_t at = 0; at < state->names.count; at++) {
		struct name *name = state->names.all[at];
		if (!name->at[SIDE_LOCAL].has_changed)
			continue;
		enum table_kind kind = accounts_part(name->text, &arena).kind;
		name->changed_ns = name->ctime_ns = disk_ns(round->accounts->tables[kind].stat.st_ctim);
		name->mtime_ns = disk_ns(round->accounts->tables[kind].stat.st_mtim);
		name->is_backdated =
		    name->mtime_ns != 0 && listing_is_backdated(name, state->table_mtimes_ns[kind], clock_wall_ns());
	}
	for (enum table_kind kind = 0; kind < TABLES; kind++) {
		int64_t mtime_ns = disk_ns(round->accounts->tables[kind].stat.st_mtim);
		if (mtime_ns != state->table_mtimes_ns[kind] && round->kind != ROUND_LOOK)
			TRY(disk_flush_file(arena_format(&arena, "/etc/%s", table_name(kind)), problem));
		state->table_mtimes_ns[kind] = mtime_ns;
	}
	return ERR_OK;
}

/* If the service stopped while the disk was full, nobody knows for how long it stayed so. */
static int64_t listing_full_until_ns(const struct round *round)
{
	bool is_full = machine_is_full(round->synced);
	if (is_full && round->kind != ROUND_LOOK)
		state_note_full_disk(round->synced);
	int64_t noted_ns = state_full_disk_ns(round->synced);
	return is_full || (noted_ns != 0 && round->was_unwatched) ? INT64_MAX : noted_ns;
}

static bool listing_has_mount_mark(const struct name *name)
{
	return name->mark == MARK_MOUNT;
}

/* A filesystem that hides the synced files may be there by accident, so sync must not insist on it later. */
static void listing_remember_location(struct round *round)
{
	struct location *known = &round->state.location;
	const char *root = known->root;
	*known = round->location;
	if (names_have(&round->state.names, listing_has_mount_mark))
		known->root = root;
}

enum err listing_local(struct round *round, struct problem *ret_problem)
{
	struct state *state = &round->state;
	const char *boot_id = machine_boot_id(&round->arena);
	bool is_restore =
	    round->was_unwatched ? machine_was_restored(round->synced) : machine_is_being_restored(round->synced);
	struct circumstances circumstances = {
	    .has_rebooted = boot_id[0] != '\0' && state->boot_id[0] != '\0' && strcmp(boot_id, state->boot_id) != 0,
	    .was_unwatched = round->was_unwatched || is_restore,
	    .is_restore = is_restore,
	    .is_accounts = synced_is_users(round->synced),
	    .has_other_filesystem = state->location.filesystem != round->location.filesystem,
	    .was_exposed = state->location.is_exposed,
	    .is_full_for_users = machine_is_full_for_users(round->synced),
	    .full_until_ns = listing_full_until_ns(round)};
	for (size_t at = 0; at < state->names.count && circumstances.has_rebooted; at++)
		state->names.all[at]->pending_ms = state->names.all[at]->at[SIDE_LOCAL].stamp = 0;
	TRY(circumstances.is_accounts ? listing_accounts(round, ret_problem)
	                              : listing_files(round, &circumstances, ret_problem));
	state->boot_id = boot_id;
	for (size_t at = 0; at < state->names.count; at++)
		state->names.all[at]->is_reloaded &= !state->names.all[at]->at[SIDE_LOCAL].has_changed;
	if (!round_is_first(round))
		accident_mark(&state->names, &circumstances);
	listing_remember_location(round);
	if (round->accounts != NULL)
		accounts_mark_removal(&state->names, SIDE_LOCAL);
	else
		rule_mark_removal(&state->names, SIDE_LOCAL);
	rule_decide_alone(&state->names);
	return ERR_OK;
}

/* ---- the cluster ---- */

static bool listing_has_files(const struct names *names, enum side side)
{
	for (size_t at = 0; at < names->count; at++)
		if (name_exists(names->all[at], side) && !name_is_directory(names->all[at]))
			return true;
	return false;
}

/* A directory whose last key was revoked is empty on purpose, so the next machine that joins must not fill it. */
static bool listing_is_in_use(const struct round *round)
{
	const struct name *top = names_find(&round->state.names, "/");
	return listing_has_files(&round->state.names, SIDE_CLUSTER) ||
	       (round->cluster->was_emptied && top != NULL && name_exists(top, SIDE_CLUSTER));
}

/* Revisions of another cluster, or of one that was restored, say nothing. */
static enum err listing_read_cluster(struct round *round, bool is_other, struct problem *problem)
{
	struct names *names = &round->state.names;
	const struct cluster_listing listing = {.synced = round->synced,
	                                        .names = names,
	                                        .owners = &round->owners,
	                                        .allows = round->accounts != NULL ? accounts_allow : disk_allows,
	                                        .filter = listing_has_hosts(round) ? hosts_shared : NULL,
	                                        .only = round->scope == SCOPE_SOME ? round->only : NULL,
	                                        .only_count = round->only_count,
	                                        .revision = round->scope == SCOPE_SOME ? round->revision : 0,
	                                        .seen_revision = round->state.seen_revision,
	                                        .seen_time_ns = is_other ? 0 : round->state.seen_time_ns};
	bool may_be_other = is_other || round->cluster->status->revision < round->state.revision;
	if (may_be_other && round->scope == SCOPE_SOME)
		return scope_widen(round, problem);
	for (size_t at = 0; at < names->count && may_be_other; at++)
		names->all[at]->at[SIDE_CLUSTER].stamp = 0;
	return scope_verify(round, cluster_list(round->cluster, &listing, problem), problem);
}

/* A directory such as /etc/NetworkManager can contain secrets that no list of names covers. */
static enum err listing_check_system_file(const struct round *round, struct problem *problem)
{
	const struct name *directory = round->synced->is_system_file ? names_find(&round->state.names, "/") : NULL;
	if (directory == NULL || !(name_exists(directory, SIDE_LOCAL) || name_exists(directory, SIDE_CLUSTER)))
		return ERR_OK;
	return problem_set(
	    problem,
	    "it is a directory %s, but --allow-system-file applies only to single files; add each file by its own path",
	    name_exists(directory, SIDE_LOCAL) ? "here" : "in the cluster");
}

/* A relay of 0.3.0 can send the first snapshot of a restored cluster with the old cluster's ID. It sends no commit
 * times, but a restore shows in a huge jump of the revision, or in a jump together with a file from the past. */
static bool listing_follows_restore(const struct round *round)
{
	enum { JUMP_MIN = 1000, JUMP_CERTAIN = 1000000000 };
	const struct cluster *cluster = round->cluster;
	int64_t jump = cluster->revision - round->state.revision;
	bool has_old_file = cluster->returned_revision != 0 && cluster->returned_revision <= round->state.revision;
	return cluster->seen_time_ns == 0 && jump >= (has_old_file ? JUMP_MIN : JUMP_CERTAIN);
}

/* Accounts begin as the union of both sides. */
enum err listing_cluster(struct round *round, struct problem *ret_problem)
{
	struct state *state = &round->state;
	struct names *names = &state->names;
	if (round->cluster == NULL)
		return problem_of(ERR_UNREACHABLE, ret_problem, "%s", round->absence);
	const Etcfs__Control__StatusResponse *status = round->cluster->status;
	if (status->observing != NULL ? !status->observing->has_files : !status->has_quorum)
		return problem_of(ERR_NO_LEADER, ret_problem, "%s", status->trouble);
	bool is_other = strcmp(state->cluster_id, status->cluster_id) != 0;
	enum err err = listing_read_cluster(round, is_other, ret_problem);
	if (err == ERR_WRONG_CLUSTER) { /* it was rolled back, which is treated like a restore */
		is_other = true;
		err = listing_read_cluster(round, is_other, ret_problem);
	}
	TRY(err);
	if (round->accounts != NULL)
		accounts_drop_local_seats(round->accounts, names);
	else
		access_classify(round->synced, names);
	listing_ignore_masks(round);
	TRY(excluded_ignore_secrets(round, ret_problem));
	TRY(listing_check_system_file(round, ret_problem));
	if (round_is_first(round))
		TRY(join_begin(round, ret_problem));
	if (round_is_first(round) && round->accounts == NULL && listing_has_files(names, SIDE_LOCAL) &&
	    listing_is_in_use(round))
		rule_mark_differences(names, MARK_ADDED);
	if (!round_is_first(round) &&
	    (is_other || round->cluster->revision < state->revision || listing_follows_restore(round)))
		rule_mark_differences(names, MARK_OTHER_CLUSTER);
	state->cluster_id = arena_format(&round->arena, "%s", status->cluster_id);
	state->revision = round->cluster->revision;
	state->seen_revision = round->cluster->seen_revision;
	state->seen_time_ns = round->cluster->seen_time_ns;
	state->sent_revision = 0;
	return ERR_OK;
}
