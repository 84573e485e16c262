/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers the facts about both sides, and lets the policy judge what is new in them. */
#include "sync/round/phases.h"

#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "sync/policy/join.h"

enum { LISTING_BOOT_MS = 10 * 60 * 1000 /* a boot that takes longer counts as over */ };

/* ---- this side ---- */

/* The time until which a save may have been cut short by a full disk. If the service stopped while the disk was full,
 * it cannot know when space was freed, so it suspects every change. */
static int64_t listing_full_until_ns(const struct round *round)
{
	int64_t noted_ns = state_full_disk_ns(round->synced);
	return machine_is_full(round->synced) || (noted_ns != 0 && round->was_unwatched) ? INT64_MAX : noted_ns;
}

static bool listing_has_mount_mark(const struct name *name)
{
	return name->saved.mark == CAUSE_MOUNT;
}

/* A filesystem that hides the synced files may be there by accident, so sync must not insist on it later. */
static void listing_remember_location(struct round *round)
{
	struct location *known = &round->state.location;
	const char *root = known->root;
	*known = round->source.location;
	if (names_have(&round->state.names, listing_has_mount_mark))
		known->root = root;
}

/* A container can boot long after its kernel, so the time counts from when the reboot is seen. A path that was just
 * added has only the kernel's uptime to go by. A boot that is long over is forgotten. */
static void listing_note_boot(struct state *state, const char *boot_id)
{
	if (strcmp(boot_id, state->boot_id) != 0) {
		state->boot_until_ms = (state->boot_id[0] != '\0' ? clock_steady_ms() : 0) + LISTING_BOOT_MS;
		state->boot_has_ended = false;
	}
	if (clock_steady_ms() > state->boot_until_ms + LISTING_BOOT_MS)
		state->boot_until_ms = 0;
	state->boot_id = boot_id;
}

/* The last script of a boot ends that boot before a round sees its change, so this goes by the time of the change.
 * A file keeps its ctime when its directory is renamed, so that counts too. It leaves the directory's mtime behind,
 * unlike the arrival of another file in the directory. */
static bool listing_is_from_boot(const struct state *state, const struct name *name)
{
	if (state->boot_until_ms == 0 || !(name_is_new_edit(name) || name->facts.is_busy))
		return false;
	int64_t changed_ns = name->facts.ctime_ns;
	for (; name != NULL; name = name->parent)
		if (name->facts.mtime_ns < name->facts.ctime_ns)
			changed_ns = MAX(changed_ns, name->facts.ctime_ns);
	int64_t age_ms = MAX(clock_wall_ns() - changed_ns, 0) / (int64_t)CLOCK_NS_PER_MS;
	return (int64_t)clock_steady_ms() - age_ms <= (int64_t)state->boot_until_ms;
}

/* systemd is asked about the boot at most once in a round, and not at all for a person's edit. */
static void listing_find_boot_writers(struct round *round)
{
	struct state *state = &round->state;
	const struct watcher *watcher = round->watcher;
	bool has_asked = state->boot_has_ended, is_independent = false;
	const char *unit = "";
	FOR_EACH_NAME(name, &state->names) {
		if (!listing_is_from_boot(state, name))
			continue;
		const struct starter starter =
		    watcher != NULL ? watcher->find_starter(watcher->argument, name) : (struct starter){0};
		if (starter.kind != STARTER_LOGIN && !has_asked) {
			uint64_t ended_ms = boot_ended_ms();
			state->boot_until_ms = MIN(state->boot_until_ms, ended_ms);
			state->boot_has_ended = ended_ms != UINT64_MAX;
			has_asked = true;
		}
		if (starter.kind == STARTER_LOGIN || !listing_is_from_boot(state, name))
			continue;
		if (starter.kind == STARTER_SERVICE && strcmp(unit, starter.unit) != 0) {
			unit = arena_format(&round->arena, "%s", starter.unit);
			is_independent = boot_is_independent(unit);
		}
		if (starter.kind != STARTER_SERVICE)
			name->facts.boot_writer = BOOT_WRITER_UNKNOWN;
		else if (!is_independent)
			name->facts.boot_writer = BOOT_WRITER_SCRIPT;
	}
}

/* A pause can be over before the service has read the list, but the resume has then rewritten the path's options. */
static bool listing_has_options_since(struct round *round, int64_t since_ns)
{
	struct stat facts;
	return stat(arena_format(&round->arena, SYNCED_DIRECTORY "/%s", round->synced->file), &facts) == 0 &&
	       disk_ns(facts.st_ctim) >= since_ns;
}

/* To sync, a file that was edited, loaded by hand and put back looks as if it was only touched, and a touch must not
 * restart a service. The worker sees any edit that lasts for more than a moment, so for its listings, only a unit that
 * was reloaded just before the touch is a reason to suspect one. A pause is made for such experiments. */
static bool listing_may_have_missed_edit(struct round *round, const struct policy *policy)
{
	int64_t touched_ns = policy_find_touch(policy);
	if (touched_ns == 0 || reload_count(round->synced) == 0)
		return false;
	if (round->was_unwatched || round->synced->is_paused || listing_has_options_since(round, touched_ns))
		return true;
	int64_t from_ns = MAX(round->state.reload.ended_ns, touched_ns - SETTLE_MS * (int64_t)CLOCK_NS_PER_MS);
	return reload_has_changed_between(round->synced, from_ns, touched_ns + (int64_t)CLOCK_NS_PER_S);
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
	    .has_other_filesystem = state->location.filesystem != round->source.location.filesystem,
	    .was_exposed = state->location.is_exposed,
	    .is_full_for_users = machine_is_full_for_users(round->synced),
	    .full_until_ns = listing_full_until_ns(round)};
	join_follow_key(state, round->synced->key);
	round->source.is_first = state->cluster_id[0] == '\0';
	for (size_t at = 0; at < state->names.count && circumstances.has_rebooted; at++)
		state->names.all[at]->saved.pending_ms = state->names.all[at]->saved.stamps[SIDE_LOCAL] = 0;
	TRY(round->source.kind->list(&round->source, &circumstances, ret_problem));
	listing_note_boot(state, boot_id);
	/* A dry run knows no writers, so it would show a hold for each edit that the service is about to publish. */
	if (round->kind != ROUND_DRY_RUN && !round->source.is_first && !circumstances.has_rebooted)
		listing_find_boot_writers(round);
	const struct policy policy = round_policy(round);
	circumstances.may_have_missed_edit =
	    listing_may_have_missed_edit(round, &policy) && !circumstances.has_rebooted;
	policy_judge_local(&policy, &circumstances);
	listing_remember_location(round);
	return ERR_OK;
}

/* ---- the cluster ---- */

/* Revisions of another cluster, or of one that was restored, say nothing. */
static enum err listing_read_cluster(struct round *round, bool is_other, struct problem *problem)
{
	struct source *source = &round->source;
	struct names *names = &round->state.names;
	bool is_narrow = source->scope.width == SCOPE_SOME;
	const struct cluster_listing listing = {.synced = round->synced,
	                                        .names = names,
	                                        .owners = &source->owners,
	                                        .allows = source->kind->allows,
	                                        .filter = source->kind->shared,
	                                        .only = is_narrow ? source->scope.only : NULL,
	                                        .only_count = source->scope.count,
	                                        .revision = is_narrow ? source->scope.revision : 0,
	                                        .seen_revision = round->state.seen_revision,
	                                        .seen_time_ns = is_other ? 0 : round->state.seen_time_ns};
	bool may_be_other = is_other || round->cluster->status->revision < round->state.revision;
	if (may_be_other && is_narrow)
		return scope_widen(&source->scope, problem);
	for (size_t at = 0; at < names->count && may_be_other; at++) {
		names->all[at]->saved.stamps[SIDE_CLUSTER] = 0;
		names->all[at]->saved.roots_revision = 0;
	}
	return scope_verify(&source->scope, names, cluster_list(round->cluster, &listing, problem), problem);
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

/* A commit time reveals a rollback only once other changes have raised the revision again. */
static bool listing_is_behind(const struct round *round)
{
	int64_t sent = round->state.sent_revision;
	return round->cluster->revision < MAX(round->state.revision, sent != INT64_MAX ? sent : 0);
}

static enum err listing_begin(struct round *round, struct problem *problem)
{
	const struct policy policy = round_policy(round);
	if (join_is_joining(&policy) && policy.cluster->is_observer && !policy.cluster->has_quorum)
		return problem_of(ERR_NO_LEADER, problem, "this observer's files are out of date; see 'etcfs status'");
	struct cause cause = join_begin(&policy);
	return cause.code != CAUSE_NONE
	           ? source_blame(&round->source, cause.code, problem_set(problem, "%s", cause.text))
	           : ERR_OK;
}

/*
 * Lists the cluster's side. Two causes arise here:
 *  - key-unusable: the listing has failed with an error that does not pass by itself. The key is both a file and a
 *    directory, or has over 100,000 names below it. Or a parent of the key is not a directory, or somebody other than
 *    root can write to it. Or an observer's profile lacks the key. The whole path is held until a listing succeeds.
 *  - cluster-restored: the cluster has another ID, or has lost revisions that this machine has seen. Its old files
 *    would look like new changes, and could undo revocations. So each name that differs is held, until the sides are
 *    equal or `etcfs sync accept` chooses the cluster's version (sync/round/accept.h).
 */
enum err listing_cluster(struct round *round, struct problem *ret_problem)
{
	struct state *state = &round->state;
	if (round->cluster == NULL)
		return problem_of(ERR_UNREACHABLE, ret_problem, "%s", round->absence);
	const Etcfs__Control__StatusResponse *status = round->cluster->status;
	if (status->observing != NULL ? !status->observing->has_files : !status->has_quorum)
		return problem_of(ERR_NO_LEADER, ret_problem, "%s", status->trouble);
	bool is_other = !cluster_continues(round->cluster, state->cluster_id);
	enum err err = listing_read_cluster(round, is_other, ret_problem);
	if (err == ERR_WRONG_CLUSTER) { /* it was rolled back, which is treated like a restore */
		is_other = true;
		err = listing_read_cluster(round, is_other, ret_problem);
	}
	TRY(source_blame(&round->source, CAUSE_BAD_KEY, err));
	TRY(round->source.kind->complete(&round->source, ret_problem));
	if (round_is_first(round))
		TRY(listing_begin(round, ret_problem));
	else if (is_other || listing_is_behind(round) || listing_follows_restore(round))
		accident_mark_differences(&state->names, CAUSE_OTHER_CLUSTER);
	state->cluster_id = arena_format(&round->arena, "%s", status->cluster_id);
	state->revision = round->cluster->revision;
	state->seen_revision = round->cluster->seen_revision;
	state->seen_time_ns = round->cluster->seen_time_ns;
	state->sent_revision = 0;
	state->has_plan = round->cluster->facts.gate.exists;
	return ERR_OK;
}
