/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/verify.h"

#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "cli/sync/machine.h"
#include "cli/sync/revert.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"

/* A change that may have failed only because of an unrelated outage gets a second attempt. An edit that was made during
 * the test gets more, but not so many that a test which modifies the files would go on forever. */
enum { VERIFY_ATTEMPTS = 2, VERIFY_ATTEMPTS_WITH_EDITS = 4 };

bool verify_is_running(const struct verification *verification)
{
	enum verify_phase phase = verification->phase;
	return phase == VERIFY_BASELINE || phase == VERIFY_TESTING || phase == VERIFY_REPEATING ||
	       phase == VERIFY_REVERTED;
}

bool verify_has_failed(const struct verification *verification)
{
	return verification->phase != VERIFY_IDLE && !verify_is_running(verification);
}

const char *verify_explain(const struct verification *verification, struct arena *arena)
{
	const char *failure = verification->failure;
	if (verification->phase == VERIFY_FAILING)
		return arena_format(
		    arena, "%s%s", failure,
		    verification->was_failing
		        ? "; the last change was not reverted, because the test had not passed before it either"
		        : "");
	if (verification->phase == VERIFY_REVERTED || verification->phase == VERIFY_REJECTED)
		return arena_format(arena, CONTROL_REVERTED "%s", failure);
	if (verification->phase == VERIFY_SUSPENDED)
		return arena_format(arena,
		                    CONTROL_REVERTED "%s; reverting has not fixed the "
		                                     "problem, so the change may not be the cause",
		                    failure);
	return verification->phase != VERIFY_IDLE ? "a change is being tested" : NULL;
}

static void verify_move(struct round *round, enum verify_phase phase)
{
	struct verification *verification = &round->state.verification;
	verification->serial += phase != verification->phase;
	verification->phase = phase;
	if (phase == VERIFY_IDLE || phase == VERIFY_BASELINE)
		verification->failure = verification->output = NULL;
}

/* ---- names ---- */

static bool verify_is_urgent(const struct name *name)
{
	return name_controls_access(name) || name->leads_to_access || name->is_chosen;
}

static bool verify_is_exempt(const struct round *round, const struct name *name)
{
	return verify_is_urgent(name) || name->is_unsynced || round_is_first(round);
}

static bool verify_has_passed(const struct name *name)
{
	return name->has_passed && version_equal(&name->passed, &name->at[SIDE_LOCAL].version);
}

bool verify_is_needed(const struct round *round, const struct name *name)
{
	return round->synced->tests.count != 0 && !verify_is_exempt(round, name) && !name_is_base(name, SIDE_LOCAL) &&
	       !verify_has_passed(name);
}

/* A local edit that is waiting for its test. */
static bool verify_is_edit(const struct round *round, const struct name *name)
{
	return verify_is_needed(round, name) && name->hold == NULL && name->mark == MARK_NONE && !name->is_busy &&
	       !name->is_ignored && !round->synced->is_receive_only;
}

static bool verify_is_stuck(const struct name *name)
{
	return name->tested.is_stuck && version_equal(&name->tested.new, &name->at[SIDE_LOCAL].version);
}

bool verify_can_test(const struct round *round, const struct name *name)
{
	return verify_is_needed(round, name) && name->mark == MARK_NONE && !verify_is_stuck(name) &&
	       !generated_is_suspect(name) && !round->synced->is_receive_only;
}

static bool verify_is_step(const struct round *round, const struct name *name, enum step step)
{
	return name->step == step && !name->is_done && !verify_is_exempt(round, name);
}

static void verify_forget_change(struct names *names)
{
	for (size_t at = 0; at < names->count; at++)
		memset(&names->all[at]->tested, 0, sizeof names->all[at]->tested);
}

/* An edit that has passed during an outage is not the base yet, but it is the version to go back to. */
static enum err verify_record(struct round *round, struct name *name, enum side from, struct problem *problem)
{
	if (!name_is_tested(name))
		name->tested.old = name->has_passed && from == SIDE_LOCAL ? name->passed : name->base;
	name->tested.new = name->at[from].version;
	name->tested.is_edit |= from == SIDE_LOCAL;
	name->tested.is_incoming |= from == SIDE_CLUSTER;
	return revert_save_copy(round, name, from, problem);
}

/* ---- the results of probes ---- */

static bool verify_tests_edit(const struct name *name)
{
	return name->tested.is_edit;
}

static void verify_accept(struct round *round, enum verify_phase phase)
{
	const struct names *names = &round->state.names;
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (!name->tested.is_edit)
			continue;
		name->has_passed = true;
		name->passed = name->tested.new;
		name->kept.text = name->kept.is_reverted ? NULL : name->kept.text;
		memset(&name->tested, 0, sizeof name->tested);
	}
	round->state.verification.attempts = 0;
	verify_move(round, phase);
}

static void verify_note_failure(struct round *round, const struct probe_result *result)
{
	struct verification *verification = &round->state.verification;
	verification->failure = arena_format(&round->arena, "%s", result->failure);
	verification->output = result->output[0] != '\0' ? arena_format(&round->arena, "%s", result->output) : NULL;
}

/* The reload would also put later edits into effect, untested. So they are reverted too, and tested afterwards. */
static enum err verify_revert(struct round *round, const struct probe_result *result, struct problem *problem)
{
	struct verification *verification = &round->state.verification;
	bool has_later_edit = false;
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		if (!verify_is_edit(round, name) ||
		    (name_is_tested(name) && version_equal(&name->tested.new, &name->at[SIDE_LOCAL].version)))
			continue;
		has_later_edit |= !generated_is_suspect(name);
		TRY(verify_record(round, name, SIDE_LOCAL, problem));
	}
	verification->attempts++;
	verification->retries =
	    (has_later_edit && verification->attempts < VERIFY_ATTEMPTS_WITH_EDITS) ||
	    ((verification->retries || result->has_lost_contact) && verification->attempts < VERIFY_ATTEMPTS);
	verification->has_lost_contact = result->has_lost_contact;
	verify_move(round, VERIFY_REVERTED);
	log_warn("sync_reverted", "path=%s reason=\"%s\" output=\"%s\"", round->synced->path, result->failure,
	         result->output);
	return revert_begin(round, SWAP_TO_OLD, problem);
}

/* A local edit is already on the disk during the baseline, and a service may read it without a reload. So only the
 * revert can show whether the service was really failing before. */
static enum err verify_judge_change(struct round *round, const struct probe_result *result, struct problem *problem)
{
	const struct names *names = &round->state.names;
	if (result->failure[0] == '\0') {
		log_info("sync_tested", "path=%s", round->synced->path);
		verify_accept(round, VERIFY_IDLE);
		return ERR_OK;
	}
	verify_note_failure(round, result);
	bool is_excused =
	    round->state.verification.was_failing && !result->has_lost_contact && !names_have(names, verify_tests_edit);
	if (!is_excused && names_have(names, name_is_tested))
		return verify_revert(round, result, problem);
	verify_accept(round, VERIFY_FAILING);
	return ERR_OK;
}

static enum err verify_judge_revert(struct round *round, const struct probe_result *result, struct problem *problem)
{
	struct verification *verification = &round->state.verification;
	bool has_failed = result->failure[0] != '\0' && !(verification->was_failing && verification->has_lost_contact);
	if (result->has_lost_contact || (has_failed && !verification->was_failing)) {
		verification->retries |= verification->attempts < VERIFY_ATTEMPTS;
		verify_move(round, VERIFY_SUSPENDED);
		return ERR_OK;
	}
	if (!has_failed && !verification->retries) {
		verification->attempts = 0;
		verify_move(round, VERIFY_REJECTED);
		return ERR_OK;
	}
	verify_move(round, verification->retries ? VERIFY_IDLE : VERIFY_FAILING);
	return revert_begin(round, SWAP_TO_NEW, problem);
}

/* A second attempt must reach the same peers as the first, even if they have installed the change in the meantime. */
static void verify_note_baseline(struct round *round, const struct probe_result *result)
{
	struct verification *verification = &round->state.verification;
	verification->was_failing = result->failure[0] != '\0';
	verification->retries = false;
	if (verification->attempts == 0)
		verification->peers = arena_format(&round->arena, "%s", result->peers);
	round->has_baseline = true;
	verify_move(round, VERIFY_IDLE);
}

/* After an edit was put back because the previous files fail too. */
static void verify_end_swap(struct round *round)
{
	if (round->state.verification.phase == VERIFY_FAILING)
		verify_accept(round, VERIFY_FAILING);
}

/* After a reboot, the test may fail only because the service has not started yet. */
enum err verify_resume(struct round *round, struct problem *ret_problem)
{
	struct verification *verification = &round->state.verification;
	if (verify_is_running(verification) && strcmp(round->state.boot_id, machine_boot_id(&round->arena)) != 0)
		verification->retries |= verification->attempts < VERIFY_ATTEMPTS;
	if (verification->swap != SWAP_NONE)
		TRY(revert_finish(round, ret_problem));
	verify_end_swap(round);
	if (round->synced->tests.count == 0) {
		verify_forget_change(&round->state.names);
		*verification = (struct verification){0};
	}
	if (round->synced->tests.count == 0 && round->is_adding)
		revert_remove_copies(round->synced);
	return ERR_OK;
}

static bool verify_is_being_saved(const struct name *name)
{
	return name->is_busy && name_age_ms(name, clock_steady_ms()) < ROUND_SETTLE_MS;
}

enum err verify_advance(struct round *round, struct problem *ret_problem)
{
	const struct probe_result *result = round->probed;
	struct verification *verification = &round->state.verification;
	if (result == NULL || result->serial != verification->serial ||
	    (result->failure[0] != '\0' && names_have(&round->state.names, verify_is_being_saved)))
		return ERR_OK;
	round->has_used_probe = true;
	if (verification->phase == VERIFY_BASELINE) {
		verify_note_baseline(round, result);
	} else if (verification->phase == VERIFY_TESTING || verification->phase == VERIFY_REPEATING) {
		TRY(verify_judge_change(round, result, ret_problem));
	} else if (verification->phase == VERIFY_REVERTED || verification->phase == VERIFY_SUSPENDED) {
		TRY(verify_judge_revert(round, result, ret_problem));
		verify_end_swap(round);
	} else if (result->failure[0] == '\0') {
		log_info("sync_recovered", "path=%s", round->synced->path);
		verify_move(round, VERIFY_IDLE);
	}
	return ERR_OK;
}

/* ---- steps ---- */

/* An access file cannot be copied into a directory that does not exist yet. */
static void verify_clear_way_for_access(const struct names *names)
{
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		enum side target = name->step == STEP_SEND ? SIDE_CLUSTER : SIDE_LOCAL;
		if (!name_controls_access(name) || !name_is_copied(name))
			continue;
		for (struct name *above = name->parent; above != NULL; above = above->parent)
			above->leads_to_access |= !name_exists(above, target);
	}
}

/* Whether the cluster still offers exactly the change that was reverted. Any other change may be the fix. */
static bool verify_is_same_change(const struct round *round)
{
	for (size_t at = 0; at < round->state.names.count; at++) {
		const struct name *name = round->state.names.all[at];
		bool is_offered = verify_is_step(round, name, STEP_TAKE);
		if (name->tested.is_incoming && name->tested.is_edit) /* `new` is no longer the cluster's version */
			continue;
		if (is_offered != name->tested.is_incoming ||
		    (is_offered && !version_equal(&name->tested.new, &name->at[SIDE_CLUSTER].version)))
			return false;
	}
	return true;
}

bool verify_stop_steps(struct round *round)
{
	const struct verification *verification = &round->state.verification;
	bool has_stopped = false;
	if (round->synced->tests.count == 0 && !round->synced->is_staged)
		return false;
	verify_clear_way_for_access(&round->state.names);
	bool is_reverted = verification->phase == VERIFY_REJECTED || verification->phase == VERIFY_SUSPENDED;
	bool is_rejected = is_reverted && verify_is_same_change(round);
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		if (!name_is_copied(name) || verify_is_urgent(name))
			continue;
		if (is_rejected && verify_is_step(round, name, STEP_TAKE))
			name_hold_for(name, REASON_TEST, "the cluster's version failed the test on this machine");
		else if (name->step == STEP_SEND && verify_is_stuck(name))
			name_hold_for(
			    name, REASON_TEST,
			    "the edit failed the test, but could not be reverted; fix the file, or discard the "
			    "edit with 'etcfs sync pull'");
		else if (name->step == STEP_TAKE && round->cluster->gate.is_closed)
			name_wait_for(name, REASON_STAGE);
		else if (verify_is_running(verification))
			name_wait_for(name, REASON_TEST);
		has_stopped |= !name_is_copied(name);
	}
	return has_stopped;
}

/* The status is from the start of the round, so it still shows a quorum if a firewall rule has just taken effect. */
static void verify_begin_baseline(struct round *round)
{
	struct verification *verification = &round->state.verification;
	verification->attempts = verification->phase == VERIFY_IDLE ? verification->attempts : 0;
	verification->had_contact = round->cluster != NULL && round->cluster->status->has_quorum;
	verify_forget_change(&round->state.names);
	verify_move(round, VERIFY_BASELINE);
}

static enum err verify_begin(struct round *round, enum side from, struct problem *problem)
{
	struct state *state = &round->state;
	if (!round->has_baseline) {
		verify_begin_baseline(round);
		return ERR_OK;
	}
	for (size_t at = 0; at < state->names.count; at++) {
		struct name *name = state->names.all[at];
		if (from == SIDE_LOCAL ? verify_is_edit(round, name) : verify_is_step(round, name, STEP_TAKE))
			TRY(verify_record(round, name, from, problem));
	}
	state->verification.was_failing |= state->reload_is_due && round->trouble_before.reason == REASON_RELOAD;
	state->verification.had_contact |= round_has_cluster(round) && round->cluster->status->has_quorum;
	state->reload_is_due |= from == SIDE_LOCAL;
	verify_move(round, VERIFY_TESTING);
	return from == SIDE_LOCAL ? state_save(round->synced, state, problem) : ERR_OK;
}

enum err verify_admit(struct round *round, enum step step, struct problem *ret_problem)
{
	struct names *names = &round->state.names;
	bool is_needed = false, was_running = verify_is_running(&round->state.verification);
	for (size_t at = 0; at < names->count && round->synced->tests.count != 0; at++)
		is_needed |= verify_is_step(round, names->all[at], step) &&
		             (step == STEP_TAKE || verify_is_needed(round, names->all[at]));
	if (!is_needed)
		return ERR_OK;
	enum err err =
	    was_running ? ERR_OK : verify_begin(round, step == STEP_SEND ? SIDE_LOCAL : SIDE_CLUSTER, ret_problem);
	if (err == ERR_OK && step == STEP_TAKE && !was_running && round->has_baseline)
		return ERR_OK;
	for (size_t at = 0; at < names->count; at++)
		if (verify_is_step(round, names->all[at], step))
			name_wait_for(names->all[at], REASON_TEST);
	round->files = step == STEP_TAKE ? FILES_UNCHECKED : round->files;
	rule_fit_tree(names);
	return err;
}

/* ---- the end of a round ---- */

/* An edit is also reloaded while the cluster is unreachable, if the cluster already has the same version, and to find
 * out whether it is a generated file. */
static enum err verify_unpublished_edits(struct round *round, struct problem *problem)
{
	const struct names *names = &round->state.names;
	bool is_due = false, is_experiment = generated_needs_reload(names, clock_wall_ns());
	for (size_t at = 0; at < names->count; at++)
		is_due |=
		    verify_is_edit(round, names->all[at]) && !verify_is_stuck(names->all[at]) &&
		    (generated_is_suspect(names->all[at]) ? is_experiment
		                                          : round_is_offline(round) || name_is_same(names->all[at]));
	if (!is_due || round->synced->is_paused || verify_is_running(&round->state.verification) ||
	    !steps_may_reload(round))
		return ERR_OK;
	return verify_begin(round, SIDE_LOCAL, problem);
}

static bool verify_shows_rejection(const struct name *name)
{
	return name->reason == REASON_TEST || (name->kept.text != NULL && name->kept.is_reverted);
}

/* During a stage, the record of the last change is kept, so that a repeated test can still revert it. A first sync has
 * no such record, but it must not pass a stage without a test. If that test fails, the change is not to blame. */
static void verify_settle(struct round *round)
{
	struct verification *verification = &round->state.verification;
	struct names *names = &round->state.names;
	bool is_in_stage = round_has_cluster(round) && round->cluster->gate.repeats_test;
	bool is_untested = names_have(names, name_is_done) && !names_have(names, name_is_tested);
	if (verification->phase == VERIFY_REJECTED && !names_have(names, verify_shows_rejection)) {
		verify_forget_change(names);
		verify_move(round, VERIFY_IDLE);
	}
	if (verification->phase == VERIFY_IDLE && is_in_stage && (round->is_asked || is_untested) &&
	    !round->has_used_probe) {
		verification->was_failing = is_untested;
		verification->retries = verification->had_contact = false;
		verify_move(round, VERIFY_REPEATING);
	}
	if (verification->phase == VERIFY_IDLE && !names_have(names, name_is_pending))
		verification->attempts = 0;
	if ((verification->phase == VERIFY_IDLE && !is_in_stage) || verification->phase == VERIFY_FAILING)
		verify_forget_change(names);
}

enum err verify_end_round(struct round *round, struct problem *ret_problem)
{
	const struct names *names = &round->state.names;
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		name->has_passed &= !name->is_done && !version_equal(&name->passed, &name->base);
		if (name->is_done && verify_is_exempt(round, name))
			memset(&name->tested, 0, sizeof name->tested);
	}
	if (round->synced->tests.count == 0)
		return ERR_OK;
	TRY(verify_unpublished_edits(round, ret_problem));
	if (round->waits.reason == REASON_NONE && round->state.trouble.reason != REASON_ERROR)
		verify_settle(round);
	return revert_save_bases(round, ret_problem);
}

/* A test only makes sense after the reload. If that has failed, the probe still has to check the connection. */
struct probe_job verify_next_job(const struct round *round)
{
	static const enum probe_kind kinds[VERIFY_PHASES] = {
	    [VERIFY_BASELINE] = PROBE_BASELINE, [VERIFY_TESTING] = PROBE_CHANGE,   [VERIFY_REPEATING] = PROBE_ONCE,
	    [VERIFY_REVERTED] = PROBE_REVERT,   [VERIFY_FAILING] = PROBE_RECOVERY, [VERIFY_SUSPENDED] = PROBE_RECOVERY};
	const struct state *state = &round->state;
	const struct verification *verification = &state->verification;
	struct probe_job job = {.kind = kinds[verification->phase],
	                        .serial = verification->serial,
	                        .needs_contact = verification->had_contact && verification->phase != VERIFY_FAILING,
	                        .peers = verification->phase == VERIFY_TESTING ? verification->peers : NULL};
	if (verification->swap != SWAP_NONE)
		job.kind = PROBE_NONE;
	if (!state->reload_is_due || job.kind == PROBE_BASELINE)
		return job;
	if (state->trouble.reason != REASON_RELOAD && state->trouble.reason != REASON_CHECK)
		job.kind = PROBE_NONE;
	job.reload =
	    (struct shell_result){.failure = round->reload_failure ?: state->trouble.text, .output = state->output};
	return job;
}
