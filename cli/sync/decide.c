/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/decide.h"

#include <inttypes.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/sync/accept.h"
#include "cli/sync/access.h"
#include "cli/sync/accident.h"
#include "cli/sync/accounts.h"
#include "cli/sync/excluded.h"
#include "cli/sync/hosts.h"
#include "cli/sync/join.h"
#include "cli/sync/ownership.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"
#include "cli/sync/template_steps.h"
#include "cli/sync/verify.h"

/* ---- versions that cannot be copied. These return the reason, or NULL ---- */

static const char *decide_refuse_publishing(const struct round *round)
{
	if (round->cluster->status->observing != NULL)
		return "it has changed here, but this machine is an observer, which is read-only; make the change on a "
		       "member, or discard it with 'etcfs sync pull'";
	if (round->cluster->status->reads_only)
		return "it has changed here, but this member is read-only; make the change on another member, or "
		       "discard it with 'etcfs sync pull'";
	if (round->synced->is_receive_only)
		return "it has changed here, but the path was added with --receive-only; make the change on another "
		       "machine, or discard it with 'etcfs sync pull'";
	return NULL;
}

/* The synced path itself. */
static const char *decide_refuse_local_top(struct round *round, const struct name *name)
{
	struct bytes content;
	struct problem problem;
	const struct name *directory = names_find_twin(&round->state.names, name);
	if (S_ISLNK(name->at[SIDE_LOCAL].version.mode) &&
	    (S_ISREG(name->base.mode) || (directory != NULL && directory->base.mode != 0)))
		return "it was replaced with a symbolic link here, and other machines would receive only the link, not "
		       "its target";
	if (strcmp(round->synced->path, HOSTS_PATH) == 0 && S_ISREG(name->at[SIDE_LOCAL].version.mode) &&
	    name->base.mode != 0 && steps_read(round, name, SIDE_LOCAL, &round->arena, &content, &problem) == ERR_OK &&
	    hosts_is_empty(content))
		return "it was emptied here, probably by accident";
	return NULL;
}

/* Whether the cluster would let users read files that a private parent directory protects here. It would not if the
 * synced path itself is private, as /root/.ssh is. Authorized keys are public keys, so a revocation does not wait just
 * because the file was rewritten with the default mode. */
static bool decide_would_expose(const struct round *round, const struct name *name, bool is_reachable_here)
{
	if (name->access == ACCESS_KEYS && name->base.mode != 0)
		return false;
	while (name->parent != NULL)
		name = name->parent;
	return !is_reachable_here && round->cluster->is_reachable &&
	       (name->at[SIDE_LOCAL].version.mode & (S_IRWXG | S_IRWXO)) != 0;
}

static const char *decide_refuse_local(struct round *round, const struct name *name, bool is_reachable_here)
{
	const struct cluster *cluster = round->cluster;
	const char *refusal = decide_refuse_publishing(round);
	if (refusal != NULL)
		return refusal;
	if (name_exists(name, SIDE_LOCAL) && decide_would_expose(round, name, is_reachable_here))
		return "it is in a private directory here, but all users could read it on the mount; run 'chmod go=' "
		       "on the synced path, or put its key in a directory that has mode 700 on the mount";
	if (S_ISREG(name->at[SIDE_LOCAL].version.mode) && name->size > cluster->file_bytes_max)
		return arena_format(&round->arena,
		                    "it is larger than etcfsd's --max-file-size of %" PRIu64
		                    " bytes; raise the limit, or exclude the file with --except",
		                    cluster->file_bytes_max);
	return name->text[0] == '\0' && !name->is_chosen && !name_is_same(name) ? decide_refuse_local_top(round, name)
	                                                                        : NULL;
}

/* A path that is only a link must not replace real files if it leads nowhere on this machine. */
static const char *decide_refuse_link(struct round *round, const struct name *name)
{
	struct bytes content;
	struct problem problem;
	struct stat facts;
	if (lstat(round->synced->path, &facts) != 0 || S_ISLNK(facts.st_mode) ||
	    steps_read(round, name, SIDE_CLUSTER, &round->arena, &content, &problem) != ERR_OK)
		return NULL;
	const char *target = arena_dup_string(&round->arena, content);
	if (target[0] != '/')
		target = arena_format(&round->arena, "%s/%s",
		                      dirname(arena_format(&round->arena, "%s", round->synced->path)), target);
	return access(target, F_OK) == 0
	           ? NULL
	           : arena_format(&round->arena,
	                          "in the cluster it is a link to %s, which does not exist on this machine", target);
}

/* A missing owner only matters for a version that would be installed, so it never blocks a deletion. */
static const char *decide_refuse_cluster(struct round *round, struct name *name, bool is_reachable_here)
{
	const struct version *version = &name->at[SIDE_CLUSTER].version;
	if (version->mode == 0 || round->accounts != NULL)
		return NULL;
	if (is_reachable_here && !round->cluster->is_reachable)
		return "it is in a private directory in the cluster, but all users could read it here; run 'chmod 700' "
		       "on the local directory";
	if (template_refuse(name) != NULL)
		return template_refuse(name);
	if (name_is_same(name) || (name_is_base(name, SIDE_CLUSTER) && !name->is_chosen))
		return NULL;
	if (owners_find(&round->owners, version->owner) == NULL)
		return arena_format(&round->arena,
		                    "it is owned by %s, but that user or group does not exist on this machine; create "
		                    "the missing account",
		                    version->owner);
	return name->parent == NULL && S_ISLNK(version->mode) ? decide_refuse_link(round, name)
	                                                      : ownership_refuse(round, name);
}

/* ---- before the rule ---- */

/* Whether this side's version of an access file only lacks lines of the other's. */
static bool decide_only_revokes(struct round *round, const struct name *name, enum side side)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes contents[SIDES];
	struct problem problem;
	if (name->access == ACCESS_NONE || name->is_busy)
		return false;
	for (enum side each = 0; each < SIDES; each++)
		if (!S_ISREG(name->at[each].version.mode) ||
		    steps_read(round, name, each, &arena, &contents[each], &problem) != ERR_OK)
			return false;
	return access_only_revokes(contents[side_other(side)], contents[side]);
}

/* Pushing the work of a pause must not undo the changes that were only waiting for its end. */
static bool decide_is_chosen(const struct round *round, const struct name *name)
{
	const struct round_choice *choice = round->choice;
	if (choice == NULL || !round_is_below(round, name, choice->below))
		return false;
	if (choice->is_only_for_added && !round_is_first(round) && name->mark != MARK_ADDED)
		return false;
	return !round->synced->is_paused || choice->winner == SIDE_CLUSTER || strcmp(name->text, choice->below) == 0 ||
	       name->hold_before != NULL || !name_is_base(name, SIDE_LOCAL);
}

/* A save that is under way gets a moment to end: it may be the same change, made by the same tool. A restore is undone
 * only where it grants access, because deploying a revocation with rsync can look the same. */
static bool decide_yields(struct round *round, const struct name *name, uint64_t now_ms)
{
	if (name->is_busy && name_age_ms(name, now_ms) < ROUND_SETTLE_ACCESS_MS)
		return false;
	if (name->mark == MARK_RESTORED && name->access != ACCESS_NONE && name_is_base(name, SIDE_CLUSTER) &&
	    (!name_exists(name, SIDE_LOCAL) || decide_only_revokes(round, name, SIDE_LOCAL)))
		return false;
	if (round->synced->on_conflict != SYNCED_CONFLICT_DEFAULT)
		return round->synced->on_conflict == SYNCED_CONFLICT_CLUSTER;
	return name->access != ACCESS_NONE || (round->accounts != NULL && name->mark == MARK_RESTORED);
}

static void decide_prepare(struct round *round)
{
	const struct names *names = &round->state.names;
	bool is_reachable_here = round->accounts != NULL || disk_is_reachable(round->synced->path);
	uint64_t now_ms = clock_steady_ms();
	round->warning = round->cluster->warning;
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		name->is_chosen = decide_is_chosen(round, name);
		name->yields = decide_yields(round, name, now_ms);
		name->meets_after_test = verify_can_test(round, name);
		if (name->at[SIDE_LOCAL].refusal == NULL)
			name->at[SIDE_LOCAL].refusal = decide_refuse_local(round, name, is_reachable_here);
		if (name->at[SIDE_CLUSTER].refusal == NULL)
			name->at[SIDE_CLUSTER].refusal = decide_refuse_cluster(round, name, is_reachable_here);
		if (round->cluster->removal_is_confirmed && name->mark == MARK_REMOVED_CLUSTER)
			name->mark = MARK_NONE;
		if (name->parent == NULL && !is_reachable_here && round->cluster->is_reachable &&
		    (name->at[SIDE_CLUSTER].version.mode & S_IRWXO) != 0)
			round->warning = "a parent directory is private here, but all users can still read its files "
			                 "on the mount; run 'chmod 700' on the corresponding directory on the mount";
	}
	if (round->accounts != NULL)
		accounts_mark_removal(&round->state.names, SIDE_CLUSTER);
	else if (!round->cluster->removal_is_confirmed)
		rule_mark_removal(&round->state.names, SIDE_CLUSTER);
}

/* Taking out a key that another machine has added returns the file to an earlier version, but is a revocation. */
static void decide_excuse_revocations(struct round *round)
{
	struct names *names = &round->state.names;
	for (size_t at = 0; at < names->count; at++)
		names->all[at]->is_revocation =
		    names->all[at]->mark == MARK_REVERTED && decide_only_revokes(round, names->all[at], SIDE_LOCAL);
	for (size_t at = 0; at < names->count; at++)
		if (names->all[at]->is_revocation && names->all[at]->mark == MARK_REVERTED)
			accident_excuse(names, names->all[at]);
}

/* ---- after the rule ---- */

static enum err decide_accounts(struct round *round, struct problem *problem)
{
	struct names *names = &round->state.names;
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->step != STEP_NONE)
			TRY(steps_read(round, name, SIDE_CLUSTER, &round->arena, &name->account_line, problem));
	}
	accounts_guard(round->accounts, names);
	return ERR_OK;
}

/* A look runs no check, so it shows what the last round has found for the same versions. */
static bool decide_recalls_hold(const struct round *round, const struct name *name)
{
	enum reason before = name->reason_before;
	return round->kind == ROUND_LOOK &&
	       (before == REASON_CHECK || before == REASON_ERROR || before == REASON_TOGETHER) &&
	       !name->at[SIDE_LOCAL].has_changed && !name->at[SIDE_CLUSTER].has_changed;
}

/* A rule that has moved to a new file is still in force, unless sudo skips that file for the dot in its name. The
 * deletion keeps waiting if the new file is edited later. */
static bool decide_is_renamed(const struct names *names, const struct name *name, enum side side)
{
	for (size_t at = 0; at < names->count && name->access == ACCESS_SUDOERS; at++) {
		const struct name *new = names->all[at];
		if (new->base.mode == 0 && name_exists(new, side) && strchr(new->text, '.') == NULL &&
		    (name->reason_before == REASON_PAUSED ||
		     version_has_content_of(&new->at[side].version, &name->base)))
			return true;
	}
	return false;
}

static bool decide_revokes(struct round *round, const struct name *name, enum side from)
{
	if (name->access == ACCESS_NONE || name->base.mode == 0)
		return false;
	if (!name_exists(name, from))
		return !decide_is_renamed(&round->state.names, name, from);
	return from == SIDE_CLUSTER && !name->overrides && decide_only_revokes(round, name, from);
}

/* True: it has stopped the step. */
static bool decide_stop(struct round *round, struct name *name, bool awaits_packages)
{
	enum side from = name->step == STEP_SEND ? SIDE_LOCAL : SIDE_CLUSTER;
	if (round->accounts == NULL)
		name->is_revocation = decide_revokes(round, name, from);
	if (from == SIDE_LOCAL && decide_refuse_publishing(round) != NULL)
		name_hold_for(name, REASON_REFUSED, decide_refuse_publishing(round));
	else if (name->is_chosen)
		return false;
	else if (round->synced->is_paused && !name->is_revocation)
		name_wait_for(name, REASON_PAUSED);
	else if (from == SIDE_LOCAL && generated_is_suspect(name))
		name_wait_for(name, REASON_GENERATED);
	else if (awaits_packages && name->is_default && name->access == ACCESS_NONE)
		name_wait_for(name, REASON_NONE);
	else if (decide_recalls_hold(round, name))
		name_hold_for(name, name->reason_before, name->hold_before);
	return !name_is_copied(name);
}

enum err decide_steps(struct round *round, struct problem *ret_problem)
{
	struct state *state = &round->state;
	bool has_stopped = false;
	accept_restore(round);
	decide_prepare(round);
	join_yield(round);
	if (round->watcher != NULL && !round_is_first(round) &&
	    round->watcher->awaits_deletions(round->watcher->argument, names_count_deleted(&state->names))) {
		round->waits = (struct cause){REASON_DELETING, "files are being removed in the cluster"};
		return problem_of(ERR_BUSY, ret_problem, "%s", round->waits.text);
	}
	decide_excuse_revocations(round);
	rule_decide(&state->names, round->choice != NULL ? round->choice->winner : SIDE_LOCAL);
	if (round->accounts != NULL)
		TRY(decide_accounts(round, ret_problem));
	uint64_t now_ms = clock_steady_ms();
	bool awaits_packages = join_awaits_packages(round);
	for (size_t at = 0; at < state->names.count; at++) {
		struct name *name = state->names.all[at];
		has_stopped |= name_is_copied(name) && decide_stop(round, name, awaits_packages);
		has_stopped |= name->step == STEP_SEND && excluded_hold_listed(round, name);
		has_stopped |= name->step == STEP_SEND && !template_admit_edit(round, name);
		state->reload_is_due |= name->has_met && !name->is_reloaded && !round_is_first(round);
		/* After a reboot or an upgrade, a hold has no age, but it is older than the changes found now. */
		if (name->pending_ms == 0 && name_is_pending(name))
			name->pending_ms = now_ms - (name->hold_before != NULL && name->step == STEP_HOLD);
	}
	if (verify_stop_steps(round) || has_stopped)
		rule_fit_tree(&state->names);
	return ERR_OK;
}
