/* SPDX-License-Identifier: Apache-2.0 */
/* Answers questions about a round, during it and afterwards. */
#include "sync/round/round.h"

#include "base/bug.h"
#include "base/clock.h"
#include "client/reload/checks.h"

struct policy round_policy(struct round *round)
{
	return (struct policy){.synced = round->synced,
	                       .rules = round->source.kind->rules,
	                       .state = &round->state,
	                       .names = &round->state.names,
	                       .arena = &round->arena,
	                       .now_ms = clock_steady_ms(),
	                       .now_ns = clock_wall_ns(),
	                       .choice = round->choice,
	                       .cluster = round->cluster != NULL ? &round->cluster->facts : NULL,
	                       .accounts = round->source.accounts,
	                       .has_listed_cluster = round_has_cluster(round),
	                       .has_decided = round->phase >= PHASE_DECIDED,
	                       .is_first = round_is_first(round),
	                       .is_adding = round->is_adding,
	                       .is_dry_run = round->kind == ROUND_DRY_RUN,
	                       .is_watched = round->watcher != NULL,
	                       .is_offline = round->waits.code == CAUSE_NO_NODE || round->waits.code == CAUSE_NO_QUORUM,
	                       .is_reachable = round->source.is_reachable,
	                       .has_checks = checks_count(round->synced) != 0,
	                       .ask = &source_questions,
	                       .source = &round->source};
}

void round_wait(struct round *round, enum err err, const struct problem *problem)
{
	bool is_race = err == ERR_BUSY || err == ERR_CONFLICT || err == ERR_STALE_SESSION;
	enum cause_code outage = round->cluster == NULL ? CAUSE_NO_NODE : CAUSE_NO_QUORUM;
	if (round->waits.code == CAUSE_NONE)
		round->waits = cause_with(&round->arena, is_race ? CAUSE_CHANGING : outage, problem->text);
}

bool round_has_local(const struct round *round)
{
	return round->phase >= PHASE_RECORDED;
}

bool round_has_cluster(const struct round *round)
{
	return round->phase >= PHASE_CLUSTER_LISTED;
}

bool round_is_first(const struct round *round)
{
	return round->source.is_first;
}

const char *round_show(const struct round *round, const struct name *name, struct arena *arena)
{
	return source_kind_of(round->synced)->rules->show(round->synced, name, arena);
}

/* A reload such as `nginx -s reload` fails on a declared standby. It stays due, so that the machine passes no stage,
 * and so that it is repeated after a failover. But there is nothing for the administrator to fix. */
struct cause round_trouble(const struct round *round)
{
	const struct state *state = &round->state;
	bool is_expected = state->trouble.code == CAUSE_RELOAD_FAILED && state->verification.is_standby &&
	                   round->synced->stopped_if != NULL;
	return is_expected ? NO_CAUSE : state->trouble;
}

struct cause round_cause(const struct round *round)
{
	return round_trouble(round).code != CAUSE_NONE ? round->state.trouble : round->waits;
}

struct cause round_summarize(const struct round *round, struct arena *arena)
{
	const struct state *state = &round->state;
	if (round->finding.code != CAUSE_NONE && round_trouble(round).code == CAUSE_NONE)
		return round->finding;
	if (state->trouble.code != round_trouble(round).code)
		return cause_of(CAUSE_STANDBY);
	if (state->trouble.code != CAUSE_NONE ||
	    (round->waits.code != CAUSE_NONE && !verify_has_failed(&state->verification)))
		return round_cause(round);
	if (state->verification.phase != VERIFY_IDLE)
		return verify_cause(state, arena);
	if (names_have(&state->names, name_awaits_stage))
		return (struct cause){CAUSE_AWAITS_STAGE, round->cluster->facts.gate.reason};
	return NO_CAUSE;
}

static bool round_has_failed_check(const struct name *name)
{
	return cause_is(name->decision.cause, CLASS_CHECK);
}

bool round_has_failed_command(const struct round *round)
{
	const struct state *state = &round->state;
	return state->trouble.code == CAUSE_RELOAD_FAILED || cause_is(state->trouble, CLASS_CHECK) ||
	       names_have(&state->names, round_has_failed_check);
}

const char *round_output(const struct round *round)
{
	const struct state *state = &round->state;
	if (round->finding.code == CAUSE_CHECK_FAILING)
		return round->finding_output;
	if (state->trouble.code == CAUSE_NONE && verify_has_failed(&state->verification))
		return state->verification.output;
	return round_has_failed_command(round) ? state->output : NULL;
}

enum path_state round_state(const struct round *round)
{
	const struct state *state = &round->state;
	if (state->trouble.code == CAUSE_RELOAD_FAILED)
		return PATH_RELOAD_FAILED;
	if (round_has_failed_command(round) || verify_has_failed(&state->verification))
		return PATH_CHECK_FAILED;
	if (round->finding.code != CAUSE_NONE)
		return round->finding.code == CAUSE_RELOAD_FAILED ? PATH_RELOAD_FAILED : PATH_CHECK_FAILED;
	if (state_has_holds(state))
		return HAS_BUG(SYNC_PENDING_UNREPORTED) ? PATH_SAME : PATH_HELD;
	bool waits = round->waits.code != CAUSE_NONE || names_have(&state->names, name_is_pending) ||
	             verify_is_running(&state->verification);
	return waits ? PATH_WAITING : PATH_SAME;
}
