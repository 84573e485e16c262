/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/round.h"

#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "cli/sync/accounts.h"
#include "cli/sync/apply.h"
#include "cli/sync/decide.h"
#include "cli/sync/earlier.h"
#include "cli/sync/join.h"
#include "cli/sync/listing.h"
#include "cli/sync/machine.h"
#include "cli/sync/publish.h"
#include "cli/sync/revert.h"
#include "cli/sync/steps.h"
#include "cli/sync/verify.h"

enum { ROUND_OPEN_MS = 60 * 1000 /* a file that stays open for writing so long is held */ };

/* ---- the outcome ---- */

const char *round_show(const struct round *round, const struct name *name, struct arena *arena)
{
	if (synced_is_users(round->synced))
		return accounts_show(name, arena);
	return arena_format(arena, "%s%s", round->synced->path, name->text);
}

const char *round_cause(const struct round *round)
{
	return round->state.trouble.text != NULL ? round->state.trouble.text : round->waits.text;
}

const char *round_summarize(const struct round *round, struct arena *arena)
{
	const struct state *state = &round->state;
	if (round_cause(round) != NULL &&
	    (state->trouble.reason != REASON_NONE || !verify_has_failed(&state->verification)))
		return round_cause(round);
	if (state->verification.phase != VERIFY_IDLE)
		return verify_explain(&state->verification, arena);
	return names_have(&state->names, name_awaits_stage) ? round->cluster->gate.reason : NULL;
}

const char *round_output(const struct round *round)
{
	const struct state *state = &round->state;
	if (state->trouble.reason == REASON_NONE && verify_has_failed(&state->verification))
		return state->verification.output;
	return state_count_holds(state) != 0 ? state->output : NULL;
}

const char *round_explain(const struct name *name)
{
	if (name->hold != NULL)
		return name->hold;
	if (name->reason == REASON_PAUSED)
		return "the path is paused on this machine; run 'etcfs sync resume' to continue";
	if (name->reason == REASON_GENERATED)
		return "it changed during a reload, and will be published if the next reload leaves it unchanged";
	if (name->reason == REASON_TEST)
		return "it is waiting for a test to finish";
	if (name->reason == REASON_STAGE)
		return "it has changed in the cluster, but the rollout has not reached this machine yet";
	if (name->is_busy)
		return "a program is still writing to it";
	return name->step == STEP_TAKE || name_is_base(name, SIDE_LOCAL) ? "it has changed in the cluster"
	                                                                 : "it has changed here";
}

bool round_is_below(const struct round *round, const struct name *name, const char *below)
{
	if (strncmp(name->text, below, strlen(below)) != 0)
		return false;
	char next = name->text[strlen(below)];
	return next == '\0' || next == '/' || (next == ':' && synced_is_users(round->synced));
}

bool round_has_cluster(const struct round *round)
{
	return round->phase >= PHASE_CLUSTER_LISTED;
}

bool round_is_first(const struct round *round)
{
	return round->cluster_id_before != NULL && round->cluster_id_before[0] == '\0';
}

bool round_is_offline(const struct round *round)
{
	return round->waits.reason == REASON_NO_NODE || round->waits.reason == REASON_NO_QUORUM;
}

static bool round_waits_for(const struct name *name)
{
	return name->step != STEP_HOLD && name_is_pending(name);
}

bool round_is_unfinished(const struct round *round)
{
	return round->waits.reason != REASON_NONE || names_have(&round->state.names, round_waits_for) ||
	       verify_is_running(&round->state.verification);
}

static bool round_has_failed_check(const struct name *name)
{
	return name->hold != NULL && name->reason == REASON_CHECK;
}

enum path_state round_state(const struct round *round)
{
	const struct state *state = &round->state;
	if (state->trouble.reason == REASON_RELOAD)
		return PATH_RELOAD_FAILED;
	if (state->trouble.reason == REASON_CHECK || names_have(&state->names, round_has_failed_check) ||
	    verify_has_failed(&state->verification))
		return PATH_CHECK_FAILED;
	if (state_count_holds(state) != 0)
		return PATH_HELD;
	return round_is_unfinished(round) ? PATH_WAITING : PATH_SAME;
}

/* ---- the phases ---- */

static void round_holds_for_name(const struct round *round, const struct name *name)
{
	check(name->step != STEP_HOLD || name->hold != NULL);
	if (round->phase != PHASE_DECIDED || !name_is_copied(name))
		return;
	check(!name->is_ignored);
	check(name->step != STEP_SEND || !round->synced->is_receive_only);
	check(name->step != STEP_SEND || !name->is_busy);
	if (name->is_chosen || name_is_directory(name))
		return;
	check(!round->synced->is_paused || name->is_revocation);
	if (round->accounts != NULL) /* accounts_guard() has its own invariants */
		return;
	check(name->step != STEP_SEND || (name->mark == MARK_NONE && name_is_base(name, SIDE_CLUSTER)));
	check(name->step != STEP_TAKE || name->at[SIDE_CLUSTER].refusal == NULL);
	check(name->step != STEP_TAKE || name->overrides ||
	      version_has_content_of(&name->at[SIDE_LOCAL].version, &name->base));
}

static void round_holds(const struct round *round)
{
	const struct state *state = &round->state;
	check((round->waits.reason == REASON_NONE) == (round->waits.text == NULL));
	check((state->trouble.reason == REASON_NONE) == (state->trouble.text == NULL));
	check(round->kind != ROUND_LOOK || round->phase <= PHASE_DECIDED);
	check(state->dormant.size == 0 || round->phase == PHASE_LOADED || round->scope == SCOPE_SOME);
	check(!round_has_cluster(round) || round->cluster != NULL);
	for (size_t at = 0; at < state->names.count; at++) {
		const struct name *name = state->names.all[at];
		round_holds_for_name(round, name);
		check(round->phase < PHASE_PUBLISHED || name->step != STEP_SEND || name->is_done);
		check(round->phase < PHASE_APPLIED || name->step != STEP_TAKE || name->is_done);
	}
}

/* Another key has other bases. */
static void round_follow_key(struct round *round)
{
	struct state *state = &round->state;
	if (strcmp(state->key, round->synced->key) == 0)
		return;
	for (size_t at = 0; at < state->names.count; at++) {
		struct name *name = state->names.all[at];
		name->base = (struct version){0};
		name->templating = TEMPLATING_NONE;
		name->sending.is_open = name->is_default = name->has_passed = false;
		memset(&name->tested, 0, sizeof name->tested);
	}
	state->is_clone = false;
	state->key = round->synced->key;
	state->cluster_id = "";
}

/* An exposure is recorded at once, so that the changes that a user makes during it are not published afterwards. */
static enum err round_locate(struct round *round, struct problem *problem)
{
	struct state *state = &round->state;
	enum err err = location_find(round->synced, &state->location, &round->arena, &round->location, problem);
	if (round->location.is_exposed && round->kind != ROUND_LOOK) {
		state->location.is_exposed = true;
		TRY(state_save(round->synced, state, problem));
	}
	return err;
}

static enum err round_load(struct round *round, struct problem *problem)
{
	struct state *state = &round->state;
	round->owners.arena = &round->arena;
	if (synced_is_users(round->synced) || (round->changes != NULL && round->changes->is_all))
		round->changes = NULL;
	TRY(state_load_some(round->synced, round->changes, &round->arena, state, problem));
	join_detect_clone(state);
	round->trouble_before = state->trouble;
	TRY(round_locate(round, problem));
	if (round->kind != ROUND_LOOK && names_have(&state->names, name_is_staged))
		TRY(apply_staged(round, problem));
	if (round->kind != ROUND_LOOK)
		TRY(verify_resume(round, problem));
	round_follow_key(round);
	round->cluster_id_before = state->cluster_id;
	return ERR_OK;
}

static enum err round_list_local(struct round *round, struct problem *problem)
{
	TRY(listing_local(round, problem));
	return verify_advance(round, problem);
}

static enum err (*const round_moves[])(struct round *round, struct problem *problem) = {
    [PHASE_LOADED] = round_load,    [PHASE_LOCAL_LISTED] = round_list_local, [PHASE_CLUSTER_LISTED] = listing_cluster,
    [PHASE_DECIDED] = decide_steps, [PHASE_PUBLISHED] = publish_steps,       [PHASE_APPLIED] = apply_steps,
};

static bool round_is_unsettled(const struct name *name)
{
	return !name_is_settled(name);
}

/* Which lines of the cluster are synced depends on the local groups, so accounts always need both sides. */
static bool round_goes_on(const struct round *round)
{
	if (round->phase == PHASE_LOCAL_LISTED && round->kind == ROUND_LOCAL)
		return round_is_first(round) || round->accounts != NULL ||
		       round->trouble_before.reason != REASON_NONE ||
		       names_have(&round->state.names, round_is_unsettled) || !disk_is_reachable(round->synced->path);
	return round->phase < (round->kind == ROUND_LOOK ? PHASE_DECIDED : PHASE_APPLIED);
}

static void round_fail(struct round *round, enum err err, const struct problem *problem)
{
	if (cluster_error_passes(err)) {
		steps_wait(round, err, problem);
		return;
	}
	round->waits = (struct cause){0};
	round->state.trouble = (struct cause){round->is_unpublished ? REASON_REFUSED : REASON_ERROR,
	                                      arena_format(&round->arena, "%s", problem->text)};
}

/* A round that has to wait cannot tell whether the earlier trouble is over. */
static void round_advance(struct round *round)
{
	struct problem problem;
	while (round_goes_on(round)) {
		enum err err = round_moves[round->phase + 1](round, &problem);
		if (err != ERR_OK) {
			round_fail(round, err, &problem);
			return;
		}
		round->phase++;
		round_holds(round);
	}
	round->state.trouble = (struct cause){0};
}

/* ---- the end ---- */

static void round_end_name(const struct round *round, struct name *name, uint64_t now_ms)
{
	if (name->is_busy && name->step == STEP_WAIT && name->hold == NULL &&
	    name_age_ms(name, now_ms) >= ROUND_OPEN_MS)
		name_hold(name, "a program has kept the file open for writing for over a minute; stop that program, or "
		                "exclude the file with --except");
	if (name_awaits_stage(name) ||
	    (!name_is_pending(name) && (round->phase >= PHASE_DECIDED || name_is_base(name, SIDE_CLUSTER))))
		name->pending_ms = 0;
	else if (name->pending_ms == 0)
		name->pending_ms = now_ms;
	name->is_accepted &= !name_is_same(name);
	if (name->kept.text != NULL && name->kept.fingerprint == earlier_fingerprint(&name->base))
		name->kept.text = NULL; /* the same change has come from the cluster */
}

/* A look writes nothing and runs no command, so it shows what the last round has found. */
static void round_end_look(struct round *round)
{
	struct state *state = &round->state;
	if (round->phase != PHASE_DECIDED || !(state->reload_is_due || names_have(&state->names, name_is_copied)))
		return;
	const char *trouble = machine_find_disk_trouble(round->synced, &round->arena);
	state->trouble = trouble != NULL ? (struct cause){REASON_ERROR, trouble} : round->trouble_before;
}

/* A listing that has failed halfway must not be saved: its changes would not count as new again. */
static enum err round_save(struct round *round, struct problem *problem)
{
	if (round->phase < PHASE_LOCAL_LISTED)
		return state_save_trouble(round->synced, round->state.trouble, problem);
	if (state_count_holds(&round->state) == 0)
		round->state.output = NULL;
	TRY(state_save(round->synced, &round->state, problem));
	if (names_have(&round->state.names, name_is_done) && (round->watcher == NULL || !round->was_unwatched))
		machine_outdate_backups(round->synced);
	if (state_full_disk_ns(round->synced) != 0 && !machine_is_full(round->synced))
		state_forget_full_disk(round->synced);
	return ERR_OK;
}

static void round_reload(struct round *round)
{
	struct problem problem;
	steps_find_offline_edits(round);
	enum err err = verify_end_round(round, &problem);
	steps_reload(round);
	if (err != ERR_OK)
		round_fail(round, err, &problem);
}

static void round_end(struct round *round)
{
	struct problem problem;
	bool is_listed = round->phase >= PHASE_LOCAL_LISTED;
	if (is_listed && round->kind != ROUND_LOOK && round->accounts != NULL)
		accounts_secure_homes(round->accounts, &round->state.names);
	if (round->phase >= PHASE_DECIDED && round->kind != ROUND_LOOK)
		join_record_progress(round);
	if (is_listed && round->kind != ROUND_LOOK)
		round_reload(round);
	uint64_t now_ms = clock_steady_ms();
	for (size_t at = 0; at < round->state.names.count && is_listed; at++)
		round_end_name(round, round->state.names.all[at], now_ms);
	if (round->kind == ROUND_LOOK)
		round_end_look(round);
	if (is_listed && round->accounts != NULL && round->accounts->trouble != NULL &&
	    round->state.trouble.reason == REASON_NONE)
		round->state.trouble = (struct cause){REASON_ACCOUNTS, round->accounts->trouble};
	if (round->kind != ROUND_LOOK && round_save(round, &problem) != ERR_OK)
		round_fail(round, ERR_IO, &problem);
}

/* ---- under the lock ---- */

/* `operation` as for flock(2). ERR_BUSY. */
static enum err round_lock(const struct synced *synced, int operation, int *ret_lock, struct problem *problem)
{
	int lock = state_open_lock(synced->file, problem);
	if (lock < 0)
		return ERR_IO;
	if (flock(lock, operation) == 0) {
		*ret_lock = lock;
		return ERR_OK;
	}
	enum err err = problem_of(errno == EWOULDBLOCK ? ERR_BUSY : ERR_IO, problem,
	                          "cannot lock the path's sync state: %s", strerror(errno));
	close(lock);
	return err;
}

static enum err round_begin(const struct round *round, int *ret_lock, struct problem *problem)
{
	if (round->synced->mistake != NULL)
		return problem_set(problem, "%s", round->synced->mistake);
	if (round->kind != ROUND_LOOK)
		TRY(round_lock(round->synced, LOCK_EX, ret_lock, problem));
	return steps_check_options(round, problem);
}

void round_run(struct round *round)
{
	const struct round fresh = *round;
	struct problem problem;
	int lock = -1;
	enum err err = round_begin(round, &lock, &problem);
	if (err == ERR_OK)
		round_advance(round);
	if (round->scope == SCOPE_TOO_NARROW) {
		round_fini(round);
		*round = fresh;
		round->changes = NULL;
		round_advance(round);
	}
	if (err == ERR_OK)
		round_end(round);
	else
		round_fail(round, err, &problem);
	if (lock >= 0) {
		flock(lock, LOCK_UN); /* a process that a reload has left behind may share the descriptor */
		close(lock);
	}
}

void round_fini(struct round *round)
{
	labeler_fini(&round->labeler);
	names_fini(&round->state.names);
	arena_fini(&round->arena);
}

enum err round_forget(const struct synced *synced, enum round_patience patience, struct problem *ret_problem)
{
	struct round round = {.synced = synced, .kind = ROUND_WHOLE};
	int lock = -1;
	enum err err = round_lock(synced, patience == ROUND_WAITS ? LOCK_EX : LOCK_EX | LOCK_NB, &lock, ret_problem);
	if (err != ERR_OK)
		return err == ERR_BUSY ? ERR_OK : err;
	err = synced->mistake == NULL ? round_load(&round, ret_problem) : ERR_OK;
	/* A damaged state is forgotten, too, and so is that of a filesystem that may never come back. */
	if (!names_have(&round.state.names, name_is_staged) ||
	    location_confirm(synced, &round.state.location, &(struct problem){0}) == ERR_INVALID) {
		if (names_have(&round.state.names, name_is_done))
			steps_reload(&round);
		state_remove(synced);
		revert_remove_copies(synced);
		err = ERR_OK;
	}
	close(lock);
	round_fini(&round);
	return err;
}

enum err round_acknowledge(const struct synced *synced, const char *below, size_t *ret_count,
                           struct problem *ret_problem)
{
	struct round round = {.synced = synced, .kind = ROUND_WHOLE};
	int lock = -1;
	TRY(round_begin(&round, &lock, ret_problem));
	enum err err = state_load(synced, &round.arena, &round.state, ret_problem);
	*ret_count = 0;
	for (size_t at = 0; at < round.state.names.count; at++) {
		struct name *name = round.state.names.all[at];
		if (name->kept.text != NULL && round_is_below(&round, name, below)) {
			name->kept.text = NULL;
			++*ret_count;
		}
	}
	if (err == ERR_OK)
		err = state_save(synced, &round.state, ret_problem);
	close(lock);
	round_fini(&round);
	return err;
}
