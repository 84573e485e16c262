/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/rollout/coordinator.h"

#include <inttypes.h>
#include <string.h>

#include "tests/sim/rollout/promises.h"
#include "tests/sim/sync/node.h"
#include "tests/sim/sync/story.h"

/* The versions of the plan, newest first. */
struct stored {
	const Etcfs__Control__Plan *plan;
	int64_t revision;
	const struct stored *before;
};

static struct coordinator {
	const struct stored *stored; /* NULL: there is no plan yet */
	struct stages_timers timers;
	uint64_t asked, question; /* the coordinator's number of its question, and the machines' */
} coordinator;

static Etcfs__Control__Fingerprint *fingerprint_at(int64_t revision, struct arena *arena)
{
	const struct view keys = node_keys_at(revision);
	Etcfs__Control__Fingerprint *fingerprint = arena_take(arena, sizeof *fingerprint);
	uint64_t hash = 0;
	for (EACH_FILE(key, keys))
		hash = hash_text(hash + key->hash, key->name);
	*fingerprint = (Etcfs__Control__Fingerprint){.base = PROTO_BASE(etcfs__control__fingerprint),
	                                             .hash = arena_format(arena, "%" PRIx64, hash),
	                                             .revision = revision};
	return fingerprint;
}

/* The plan and the keys change in one revision. */
static void coordinator_store(const Etcfs__Control__Plan *plan, struct view keys)
{
	struct stored *stored = arena_take(&world.arena, sizeof *stored);
	*stored = (struct stored){control_copy(&plan->base, &world.arena), node_revision() + 1, coordinator.stored};
	coordinator.stored = stored;
	const char *names = "";
	for (size_t at = 0; at < plan->n_machines && world.trace != NULL; at++)
		names = FORMAT("%s %s", names, plan->machines[at]);
	world_show("plan", "phase %d, stage %u, %u places:%s", plan->phase, plan->stage, plan->wanted, names);
	promises_see_plan(stored->plan);
	node_put_all(keys);
	for (EACH_MACHINE(machine))
		if (machine_is_online(machine))
			machine_notify(machine, NULL);
}

void coordinator_reset(void)
{
	coordinator = (struct coordinator){0};
}

void coordinator_begin(Etcfs__Control__Plan settings)
{
	settings.base = (ProtobufCMessage)PROTO_BASE(etcfs__control__plan);
	settings.path = (char *)world.setup.key;
	settings.good = fingerprint_at(node_revision(), &world.arena);
	coordinator_store(&settings, node_keys());
}

const Etcfs__Control__Plan *coordinator_plan(void)
{
	return coordinator.stored->plan;
}

void coordinator_replace(void)
{
	coordinator.timers = (struct stages_timers){0};
	coordinator.asked = 0;
}

bool coordinator_is_busy(void)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__Plan *plan = coordinator_plan();
	const char *hash = fingerprint_at(node_revision(), &arena)->hash;
	if (plan->phase == ETCFS__CONTROL__STAGE_PHASE__stopped)
		return strcmp(plan->trying->hash, hash) != 0;
	return plan->phase != ETCFS__CONTROL__STAGE_PHASE__idle || strcmp(plan->good->hash, hash) != 0;
}

bool coordinator_promote(void)
{
	Etcfs__Control__Plan plan = *coordinator_plan();
	if (plan.trying == NULL || strcmp(plan.trying->hash, fingerprint_at(node_revision(), &world.arena)->hash) != 0)
		return false;
	world_trace("story", "$ etcfs rollout promote");
	promises_see_promotion(&plan);
	stages_promote(&plan, &world.arena);
	coordinator_store(&plan, node_keys());
	return true;
}

Etcfs__Control__Gate *story_gate(const struct machine *machine, int64_t revision, struct arena *arena)
{
	const struct stored *stored = coordinator.stored;
	while (stored != NULL && stored->revision > revision)
		stored = stored->before;
	if (stored == NULL)
		return NULL;
	Etcfs__Control__Gate *gate = arena_take(arena, sizeof *gate);
	*gate = stages_gate(stored->plan, fingerprint_at(revision, arena)->hash, machine->label);
	if (gate->repeats_test)
		promises_see_place(machine);
	gate->reason = (char *)"the change has not been released to this machine yet";
	return gate;
}

/* ---- steps ---- */

static bool coordinator_changes(void *argument, struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	const char *name = arena_dup_string(&arena, key);
	return view_get(node_keys_at(coordinator_plan()->good->revision), name).hash !=
	       view_get(node_keys(), name).hash;
}

/* Completes the worker's report as the sync service and the machine's daemon do. */
static struct stages_machine coordinator_judge(const struct machine *machine)
{
	const struct stages_change change = {coordinator_plan(), coordinator_changes, NULL};
	Etcfs__Control__Followed followed = *machine->entries->report, *paths[] = {&followed};
	const Etcfs__Control__MachineReport report = {.paths = paths, .n_paths = 1, .trouble = (char *)""};
	followed.key = proto_data(bytes_of_string(world.setup.key));
	followed.is_connected = machine->serves;
	followed.is_staged = synced_is_staged(&machine->entries->synced);
	followed.is_paused = machine->entries->synced.is_paused;
	followed.has_answered = followed.question == coordinator.question;
	return stages_judge(&change, machine->label, true,
	                    machine->is_up && machine_is_online(machine) ? &report : NULL);
}

static struct stages_machine *coordinator_survey(struct arena *arena)
{
	struct stages_machine *judged = arena_zero(arena, machine_count, sizeof *judged);
	coordinator.question += coordinator.asked != coordinator.timers.question;
	coordinator.asked = coordinator.timers.question;
	for (EACH_MACHINE(machine)) {
		if (machine->question != coordinator.question && machine_is_online(machine)) {
			machine->question = coordinator.question;
			machine_notify(machine, NULL);
		}
		judged[machine - machines] = coordinator_judge(machine);
	}
	return judged;
}

void coordinator_step(void)
{
	AUTO_ARENA struct arena arena = {0};
	struct stages_input input = {.plan = coordinator_plan(),
	                             .revision = coordinator.stored->revision,
	                             .current = fingerprint_at(node_revision(), &arena),
	                             .now_ms = (uint64_t)(world.now_ns / MS)};
	if (stages_prepare(&coordinator.timers, &input)) {
		input.machines = coordinator_survey(&arena);
		input.machine_count = machine_count;
	}
	const Etcfs__Control__PlanChangeRequest *change = stages_step(&coordinator.timers, &input, &arena);
	if (change == NULL)
		return;
	Etcfs__Control__Plan *plan = change->plan;
	bool reverts = change->action == ETCFS__CONTROL__PLAN_ACTION__revert;
	if (plan->phase == ETCFS__CONTROL__STAGE_PHASE__stopped) {
		world_show("plan", "%s: %s: %s", reverts ? "reverts" : "stops", plan->failure->machine,
		           plan->failure->reason);
		plan->failure->is_reverted = reverts;
		promises_see_failure(input.plan, plan->failure);
	}
	if (reverts)
		stages_interrupt(plan, &arena);
	coordinator_store(plan, reverts ? node_keys_at(plan->good->revision) : node_keys());
}
