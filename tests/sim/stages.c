/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulates staged rollouts on 1,000 machines, one second at a time, with the product's api/rollout/stages.c and a
 * model of the store and of etcfs sync. Coordinators crash, a deposed leader's decision arrives late, the quorum is
 * lost, machines are off, partitioned or already broken, and further changes arrive in the middle of a rollout.
 *
 *     stages            a few seeds
 *     stages N          N seeds, and then each planted bug, which must break the rule that is named for it
 *     stages N FIRST    N seeds, beginning with FIRST
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/rollout/stages.h"
#include "base/bug.h"
#include "base/proto.h"
#include "base/random.h"

#define RULE_CONTAINED "no failing change gets past the first stage"
#define RULE_TRIED "a revert removes only the change that has failed"
#define RULE_TRUST "only a trusted machine causes a revert"
#define RULE_FAIR "a good change is reverted only after a whole timeout with a quorum"
#define RULE_FORWARD "a rollout never goes back to an earlier state"
#define RULE_REPORTED "no change is lost without a report"
#define RULE_ENDS "every run ends converged or with a finding"

enum {
	MACHINES = 1000,
	MEMBERS = 5,
	CHANGES_MAX = 32,
	SECOND_MS = 1000,
	BAKE_S = 8,
	TIMEOUT_S = 20,
	FAULTS_S = 300,
	CALM_S = 150,
	LATE_MAX = 4, /* decisions under way */
	USUAL_SEEDS = 6,
	BUG_SEEDS_MAX = 300,
};

enum bug bug_planted;

enum change_kind { CHANGE_GOOD, CHANGE_FAILS, CHANGE_FAILS_LATER, CHANGE_CUTS_OFF, CHANGE_KINDS };

struct change {
	enum change_kind kind;
	char hash[12];
	unsigned installed; /* by machines that worked before */
	unsigned stage;     /* the highest that it has reached */
	bool is_over;
};

struct machine {
	char name[16];
	bool is_broken;     /* its test fails with any files */
	bool is_unaffected; /* it excepts the files that change */
	unsigned has, rejected, installed_s, busy_until_s, away_until_s;
	uint64_t answered;
	Etcfs__Control__Followed followed;
};

struct decision {
	struct arena arena;
	Etcfs__Control__PlanChangeRequest *change; /* NULL: the place is free */
	unsigned due_s;
};

enum event { EVENT_FINISHED, EVENT_REVERTED, EVENT_STOPPED, EVENT_SILENCE, EVENT_RESTARTED, EVENT_REFUSED, EVENTS };
static unsigned events[EVENTS];

struct world {
	struct random random;
	unsigned now_s, quorum_s, stored_quorum_s; /* the last two count only the time with a quorum */
	unsigned outage_until_s, coordinator_from_s;
	const char *broken_rule;

	int64_t revision, plan_revision;
	struct change changes[CHANGES_MAX];
	unsigned change_count, current;
	struct arena arena; /* of the plan */
	Etcfs__Control__Plan *plan;

	struct stages_timers timers;
	uint64_t asked, question; /* the coordinator's number of its question, and the machines' */
	struct decision decisions[LATE_MAX];
	struct machine machines[MACHINES];
};

static unsigned world_below(struct world *world, unsigned bound)
{
	return (unsigned)random_below(&world->random, bound);
}

static void world_require(struct world *world, bool holds, const char *rule)
{
	if (!holds && world->broken_rule == NULL)
		world->broken_rule = rule;
}

static unsigned change_of(const Etcfs__Control__Fingerprint *fingerprint)
{
	return (unsigned)strtoul(fingerprint->hash, NULL, 10);
}

/* ---- the store ---- */

static void world_change(struct world *world)
{
	struct change *change = &world->changes[world->current = world->change_count++];
	change->kind = world->current != 0 && world_below(world, 2) ? world_below(world, CHANGE_KINDS) : CHANGE_GOOD;
	snprintf(change->hash, sizeof change->hash, "%u", world->current);
	world->revision++;
}

static void world_store(struct world *world, const Etcfs__Control__Plan *plan)
{
	struct arena arena = {0};
	if (plan->trying != NULL) {
		struct change *change = &world->changes[change_of(plan->trying)];
		world_require(world, change->kind == CHANGE_GOOD || plan->stage == 1, RULE_CONTAINED);
		world_require(world, !change->is_over && plan->stage >= change->stage, RULE_FORWARD);
		change->stage = plan->stage;
	}
	world_require(world, world->changes[change_of(plan->good)].kind == CHANGE_GOOD, RULE_CONTAINED);
	world->changes[change_of(plan->good)].is_over = true;
	world->plan = control_copy(&plan->base, &arena);
	arena_fini(&world->arena);
	world->arena = arena;
	world->plan_revision = ++world->revision;
	world->stored_quorum_s = world->quorum_s;
}

static void world_revert(struct world *world, Etcfs__Control__Plan *plan, struct arena *arena)
{
	const char *machine = plan->failure->machine;
	world_require(world, world->current == change_of(plan->trying), RULE_TRIED);
	/* A stopped rollout that nobody approves in time is reverted. Its failure still names the machine. */
	bool is_unapproved =
	    world->plan->phase == ETCFS__CONTROL__STAGE_PHASE__stopped && plan->stages[1]->needs_approval;
	world_require(world, machine[0] != 'w' || plan->trusts_all || is_unapproved, RULE_TRUST);
	world_require(world,
	              world->changes[world->current].kind != CHANGE_GOOD ||
	                  world->quorum_s - world->stored_quorum_s >= TIMEOUT_S,
	              RULE_FAIR);
	world->changes[world->current].is_over = true;
	world->current = change_of(plan->good);
	plan->failure->is_reverted = true;
	stages_interrupt(plan, arena);
	events[EVENT_REVERTED]++;
}

static void world_deliver(struct world *world, struct decision *decision)
{
	Etcfs__Control__Plan *plan = decision->change->plan;
	if (stages_may_store(decision->change, world->plan_revision, world->changes[world->current].hash)) {
		bool stops = plan->phase == ETCFS__CONTROL__STAGE_PHASE__stopped;
		events[EVENT_SILENCE] += stops && strstr(plan->failure->reason, "responding") != NULL;
		events[EVENT_FINISHED] += change_of(plan->good) != change_of(world->plan->good);
		events[EVENT_RESTARTED] += plan->stage == 1 && world->plan->stage > 1;
		if (decision->change->action == ETCFS__CONTROL__PLAN_ACTION__revert)
			world_revert(world, plan, &decision->arena);
		else
			events[EVENT_STOPPED] += stops;
		world_store(world, plan);
	} else {
		events[EVENT_REFUSED]++;
	}
	arena_fini(&decision->arena);
	*decision = (struct decision){0};
}

/* ---- machines ---- */

static void machine_test(struct world *world, struct machine *machine)
{
	enum change_kind kind = world->changes[machine->has].kind;
	bool has_lasted = world->now_s >= machine->installed_s + BAKE_S - 1;
	bool fails = !machine->is_unaffected && kind != CHANGE_GOOD && (kind != CHANGE_FAILS_LATER || has_lasted);
	if (fails && !machine->is_broken) {
		machine->rejected = machine->has;
		machine->has = change_of(world->plan->good);
	}
}

static void machine_install(struct world *world, struct machine *machine)
{
	struct change *change = &world->changes[world->current];
	machine->has = world->current;
	machine->installed_s = world->now_s;
	machine->busy_until_s = world->now_s + 1 + world_below(world, 3);
	machine->followed.state = ETCFS__CONTROL__FOLLOWED_STATE__waiting;
	machine->followed.awaits_stage = false;
	change->installed += !machine->is_broken;
	world_require(world, change->kind == CHANGE_GOOD || change->installed <= world->plan->stages[0]->machines,
	              RULE_CONTAINED);
	if (change->kind == CHANGE_CUTS_OFF && !machine->is_broken)
		machine->away_until_s = world->now_s + 3 * TIMEOUT_S;
	machine_test(world, machine);
}

static void machine_run(struct world *world, struct machine *machine)
{
	Etcfs__Control__Followed *followed = &machine->followed;
	bool has_news = followed->seen != world->revision || machine->answered != world->question;
	if (!has_news || world->now_s < machine->away_until_s || world->now_s < machine->busy_until_s)
		return;
	const Etcfs__Control__Gate gate = stages_gate(world->plan, world->changes[world->current].hash, machine->name);
	if (machine->is_unaffected || !followed->is_staged)
		machine->has = world->current;
	bool differs = machine->has != world->current && machine->rejected != world->current;
	if (differs && !gate.is_closed) {
		machine_install(world, machine);
		return;
	}
	if (gate.repeats_test && machine->answered != world->question)
		machine_test(world, machine);
	followed->awaits_stage = differs;
	followed->was_failing = machine->is_broken;
	followed->state = differs ? ETCFS__CONTROL__FOLLOWED_STATE__waiting
	                  : machine->is_broken || machine->rejected == world->current
	                      ? ETCFS__CONTROL__FOLLOWED_STATE__check_failed
	                      : ETCFS__CONTROL__FOLLOWED_STATE__done;
	followed->seen = world->revision;
	machine->answered = world->question;
}

/* ---- the coordinator ---- */

static void world_survey(struct world *world, struct stages_machine *ret_machines)
{
	if (world->asked != world->timers.question)
		world->question++;
	world->asked = world->timers.question;
	for (size_t at = 0; at < MACHINES; at++) {
		struct machine *machine = &world->machines[at];
		Etcfs__Control__Followed *followed = &machine->followed;
		Etcfs__Control__MachineReport report = ETCFS__CONTROL__MACHINE_REPORT__INIT;
		report.paths = &followed;
		report.n_paths = 1;
		followed->has_answered = machine->answered == world->question;
		ret_machines[at] = stages_judge(&(struct stages_change){.plan = world->plan}, machine->name,
		                                at < MEMBERS, world->now_s < machine->away_until_s ? NULL : &report);
	}
}

static void world_crash_coordinator(struct world *world)
{
	world->timers = (struct stages_timers){0};
	world->asked = 0;
	world->coordinator_from_s = world->now_s + 1 + world_below(world, 5);
}

/* Sometimes the leader is deposed with its decision under way, or a change arrives just before the decision. */
static void world_coordinate(struct world *world, bool has_quorum)
{
	static struct stages_machine machines[MACHINES];
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__Fingerprint current = {.base = PROTO_BASE(etcfs__control__fingerprint),
	                                       .hash = world->changes[world->current].hash,
	                                       .revision = world->revision};
	struct stages_input input = {.plan = world->plan,
	                             .revision = world->plan_revision,
	                             .current = &current,
	                             .machines = machines,
	                             .lacks_reports = !has_quorum,
	                             .now_ms = (uint64_t)world->now_s * SECOND_MS};
	if (stages_prepare(&world->timers, &input) && has_quorum) {
		world_survey(world, machines);
		input.machine_count = MACHINES;
	}
	const Etcfs__Control__PlanChangeRequest *change = stages_step(&world->timers, &input, &arena);
	struct decision *decision = world->decisions;
	while (decision < world->decisions + LATE_MAX && decision->change != NULL)
		decision++;
	if (change == NULL || !has_quorum || decision == world->decisions + LATE_MAX)
		return;
	decision->change = control_copy(&change->base, &decision->arena);
	decision->due_s = world->now_s;
	if (world->now_s < FAULTS_S && world_below(world, 8) == 0) {
		decision->due_s += world_below(world, 2 * TIMEOUT_S);
		world_crash_coordinator(world);
	} else if (world->now_s < FAULTS_S && world_below(world, 16) == 0 && world->change_count < CHANGES_MAX) {
		world_change(world);
	}
}

/* ---- runs ---- */

static void world_disturb(struct world *world)
{
	if (world_below(world, 100) == 0)
		world_crash_coordinator(world);
	if (world_below(world, 150) == 0)
		world->outage_until_s = world->now_s + world_below(world, 2 * TIMEOUT_S);
	unsigned first = world_below(world, world_below(world, 2) ? MACHINES : MEMBERS);
	unsigned count = world_below(world, 100) == 0 ? MACHINES / 10 : world_below(world, 20) == 0;
	unsigned until_s = world->now_s + world_below(world, 2 * TIMEOUT_S);
	for (unsigned at = first; at < first + count && at < MACHINES; at++)
		if (world->machines[at].away_until_s < until_s)
			world->machines[at].away_until_s = until_s;
}

static void world_administer(struct world *world)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__Plan plan = *world->plan;
	if (plan.phase == ETCFS__CONTROL__STAGE_PHASE__approval && change_of(plan.trying) == world->current &&
	    world_below(world, TIMEOUT_S) == 0) {
		stages_promote(&plan, &arena);
		world_store(world, &plan);
	}
	if (world->now_s < FAULTS_S && world->change_count < CHANGES_MAX &&
	    world_below(world, plan.stage == 0 ? 10 : 80) == 0)
		world_change(world);
}

static void world_tick(struct world *world)
{
	if (++world->now_s < FAULTS_S)
		world_disturb(world);
	bool has_quorum = world->now_s >= world->outage_until_s;
	world->quorum_s += has_quorum;
	if (world->now_s >= world->coordinator_from_s)
		world_coordinate(world, has_quorum);
	if (!has_quorum)
		return;
	for (struct decision *decision = world->decisions; decision < world->decisions + LATE_MAX; decision++)
		if (decision->change != NULL && decision->due_s <= world->now_s)
			world_deliver(world, decision);
	world_administer(world);
	for (size_t at = 0; at < MACHINES; at++)
		machine_run(world, &world->machines[at]);
}

static void world_init(struct world *world, uint64_t seed)
{
	random_init(&world->random, seed);
	bool has_members = world_below(world, 4) != 0, asks = world_below(world, 4) == 0;
	for (unsigned at = 0; at < MACHINES; at++) {
		struct machine *machine = &world->machines[at];
		snprintf(machine->name, sizeof machine->name, "%s%u", at < MEMBERS ? "n" : "web/", at);
		etcfs__control__followed__init(&machine->followed);
		machine->followed.key = proto_data(BYTES_LITERAL("/app"));
		machine->followed.is_connected = true;
		machine->followed.is_staged = at < MEMBERS ? has_members : world_below(world, 50) != 0;
		machine->is_broken = world_below(world, at < MEMBERS ? 5 : 100) == 0;
		machine->is_unaffected = !machine->is_broken && world_below(world, 200) == 0;
		machine->rejected = CHANGES_MAX;
		machine->away_until_s = world_below(world, 50) == 0 ? FAULTS_S : 0;
	}
	world_change(world);
	Etcfs__Control__Stage stages[] = {
	    {.base = PROTO_BASE(etcfs__control__stage), .machines = 1 + world_below(world, 2)},
	    {.base = PROTO_BASE(etcfs__control__stage), .percent = asks ? 0 : 10, .needs_approval = asks},
	    {.base = PROTO_BASE(etcfs__control__stage), .percent = 100}};
	Etcfs__Control__Fingerprint good = {.base = PROTO_BASE(etcfs__control__fingerprint),
	                                    .hash = world->changes[0].hash};
	world_store(world,
	            &(Etcfs__Control__Plan){.base = PROTO_BASE(etcfs__control__plan),
	                                    .path = (char *)"/app",
	                                    .stages = (Etcfs__Control__Stage *[]){&stages[0], &stages[1], &stages[2]},
	                                    .n_stages = 3,
	                                    .bake_ms = (uint64_t)BAKE_S * SECOND_MS,
	                                    .timeout_ms = (uint64_t)TIMEOUT_S * SECOND_MS,
	                                    .approval_ms = (uint64_t)TIMEOUT_S * SECOND_MS,
	                                    .trusts_all = world_below(world, 4) == 0,
	                                    .good = &good});
}

static void world_check_end(struct world *world)
{
	const Etcfs__Control__Plan *plan = world->plan;
	bool has_report = plan->failure != NULL && plan->failure->reason != NULL;
	bool has_converged =
	    plan->phase == ETCFS__CONTROL__STAGE_PHASE__idle && change_of(plan->good) == world->current;
	for (size_t at = 0; at < MACHINES; at++)
		has_converged &= world->machines[at].has == world->current;
	world_require(world, has_converged || (plan->phase == ETCFS__CONTROL__STAGE_PHASE__stopped && has_report),
	              RULE_ENDS);
	world_require(world, world->current == world->change_count - 1 || (has_report && plan->failure->is_reverted),
	              RULE_REPORTED);
}

/* Returns the first rule that was broken, or NULL. */
static const char *simulate(uint64_t seed)
{
	static struct world world;
	memset(&world, 0, sizeof world);
	world_init(&world, seed);
	while (world.now_s < FAULTS_S + CALM_S && world.broken_rule == NULL)
		world_tick(&world);
	world_check_end(&world);
	for (size_t at = 0; at < LATE_MAX; at++)
		arena_fini(&world.decisions[at].arena);
	arena_fini(&world.arena);
	return world.broken_rule;
}

static bool find_planted_bugs(void)
{
	static const struct {
		enum bug bug;
		const char *name, *rule;
	} bugs[] = {
#define PLANTED(name, rule) {BUG_STAGES_##name, #name, rule}
	    PLANTED(ANY_CHANGE_ADMITTED, RULE_CONTAINED), PLANTED(SECOND_CHANGE_CONTINUES, RULE_CONTAINED),
	    PLANTED(OLD_REPORT_COUNTS, RULE_CONTAINED),   PLANTED(FAILING_MACHINE_PASSES, RULE_CONTAINED),
	    PLANTED(SILENCE_PASSES, RULE_CONTAINED),      PLANTED(TEST_NOT_REPEATED, RULE_CONTAINED),
	    PLANTED(OBSERVER_REVERTS, RULE_TRUST),        PLANTED(OUTAGE_COUNTS, RULE_FAIR),
	    PLANTED(STALE_PLAN_STORED, RULE_FORWARD),     PLANTED(REVERT_UNGUARDED, RULE_TRIED),
	};
	bool are_found = true;
	for (size_t at = 0; at < sizeof bugs / sizeof *bugs; at++) {
		uint64_t seed = 1;
		bug_planted = bugs[at].bug;
		for (const char *rule;
		     seed <= BUG_SEEDS_MAX && ((rule = simulate(seed)) == NULL || strcmp(rule, bugs[at].rule) != 0);)
			seed++;
		printf("%s: %s after %" PRIu64 " seeds\n", bugs[at].name, seed <= BUG_SEEDS_MAX ? "found" : "NOT FOUND",
		       seed);
		are_found &= seed <= BUG_SEEDS_MAX;
	}
	return are_found;
}

int main(int argc, char **argv)
{
	uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : USUAL_SEEDS;
	uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
	for (uint64_t seed = first; seed < first + count; seed++) {
		const char *rule = simulate(seed);
		if (rule != NULL) {
			printf("this rule was broken: %s\nto repeat the run: %s 1 %" PRIu64 "\n", rule, argv[0], seed);
			return EXIT_FAILURE;
		}
	}
	printf("%" PRIu64
	       " seeds: %u finished, %u reverted, %u stopped, %u failed by silence, %u restarted, %u stale decisions\n",
	       count, events[EVENT_FINISHED], events[EVENT_REVERTED], events[EVENT_STOPPED], events[EVENT_SILENCE],
	       events[EVENT_RESTARTED], events[EVENT_REFUSED]);
	bool is_varied = true;
	for (enum event event = 0; event < EVENTS; event++)
		is_varied &= events[event] != 0;
	return argc != 2 || (is_varied && find_planted_bugs()) ? EXIT_SUCCESS : EXIT_FAILURE;
}
