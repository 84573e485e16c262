/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/rollout/promises.h"

#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "tests/sim/rollout/coordinator.h"
#include "tests/sim/sync/events.h"
#include "tests/sim/sync/node.h"

/* A trouble still shows in a machine's reports for a while after it has ended, at most until sync's next retry. */
#define PROMISES_AFTERMATH_NS (70 * SECONDS)
#define PROMISES_HARMLESS (TROUBLE_HELD | TROUBLE_SLOW | TROUBLE_BOOTING)
#define PROMISES_ABSENT (TROUBLE_OFF | TROUBLE_CUT_OFF | TROUBLE_BOOTING | TROUBLE_PAUSED | TROUBLE_STANDBY)

static struct promises {
	struct change {
		enum change_kind kind;
		int64_t saved_ns;
		int64_t works_since_ns; /* on any machine that has opted in; 0: it never has */
		unsigned approvals, promotions;
		size_t installed, installed_afresh; /* the latter on machines that no earlier attempt had reached */
		bool is_approved;                   /* it has been the plan's good state */
	} changes[CHANGES_IN_RUN_MAX];
	unsigned count;
} promises;

static struct seen {
	uint64_t disk_changes;
	unsigned has, runs; /* the changes on its disk and in its service */
	bool has_had[CHANGES_IN_RUN_MAX];
	bool was_sent[CHANGES_IN_RUN_MAX]; /* by a rollout, unlike an edit that was made on it */
	bool had_place;                    /* for an earlier one, even if it could not install it */
	bool has_place;                    /* its gate has been open for the present change */
	unsigned edit;       /* the last change that was made on it, unless that has been published; 0: none */
	bool was_given;      /* an unapproved change, since the last one that was approved */
	unsigned exposed_to; /* the change at whose save it still had that one, or was broken by it */
} seens[MACHINES_MAX];

void promises_reset(void)
{
	promises = (struct promises){.changes[0].is_approved = true, .count = 1};
	memset(seens, 0, machine_count * sizeof *seens);
}

const char *promises_cluster_text(void)
{
	return view_get(node_keys(), FORMAT("%s" CHANGED_NAME, world.setup.key)).content;
}

const char *promises_machine_text(const struct machine *machine)
{
	return disk_text(&machine->disk, view_path(CHANGED_NAME));
}

static struct change *change_at(const Etcfs__Control__Fingerprint *fingerprint)
{
	const struct view keys = node_keys_at(fingerprint->revision);
	return &promises.changes[change_number(view_get(keys, FORMAT("%s" CHANGED_NAME, world.setup.key)).content)];
}

/* ---- installations ---- */

/* The number of machines that the change has earned the right to reach. */
static size_t change_places(const struct change *change, const Etcfs__Control__Plan *plan)
{
	int64_t worked_ns = change->works_since_ns != 0 ? world.now_ns - change->works_since_ns : 0;
	int64_t passes = worked_ns / ((BAKE_S - 1) * SECONDS) + change->promotions;
	unsigned approvals = change->approvals;
	size_t places = 0;
	for (size_t at = 0; at < plan->n_stages; at++) {
		const Etcfs__Control__Stage *stage = plan->stages[at];
		if (stage->needs_approval && approvals-- == 0)
			break;
		if (stage->needs_approval)
			continue;
		places = MAX(places + 1, stage->machines + (machine_count * stage->percent + 99) / 100);
		if (passes-- == 0)
			break;
	}
	return places;
}

/* Counts how often each excuse keeps a promise from being broken. NULL: there is none. */
static bool promises_accept(const char *excuse)
{
	if (excuse != NULL)
		world_count("excuse", excuse);
	return excuse != NULL;
}

/* Leaves out the machines that have had one of these troubles lately. */
static size_t change_count_exposed(unsigned number, unsigned troubles)
{
	int64_t since_ns = promises.changes[number].saved_ns - PROMISES_AFTERMATH_NS;
	size_t count = 0;
	for (EACH_MACHINE(machine))
		count += seens[machine - machines].exposed_to == number &&
		         (troubles_since(machine, since_ns) & troubles) == 0;
	return count;
}

static void promises_see_installation(const struct machine *machine, unsigned number)
{
	struct seen *seen = &seens[machine - machines];
	struct change *change = &promises.changes[number];
	size_t places = change_places(change, coordinator_plan());
	if (++change->installed > places)
		world_fail(PROMISE_STAGE_SIZE,
		           "%s installs change %u as machine %zu, but the change has earned %zu places", machine->label,
		           number, change->installed, places);
	bool is_fresh = !seen->was_given && !seen->had_place;
	change->installed_afresh += is_fresh;
	seen->was_given = seen->was_sent[number] = true;
	if (!is_fresh || places >= machine_count ||
	    change->installed_afresh + change_count_exposed(number, 0) <= places)
		return;
	if (change->installed_afresh + change_count_exposed(number, PROMISES_ABSENT) > places)
		world_fail(PROMISE_SAME_MACHINES,
		           "%s installs change %u instead of a machine that an earlier attempt has reached",
		           machine->label, number);
	promises_accept("a fresh machine is chosen, because an exposed one was unavailable");
}

void promises_see_place(const struct machine *machine)
{
	seens[machine - machines].has_place = true;
}

void checker_see_sync(const struct process *process)
{
	const struct machine *machine = process->machine;
	struct seen *seen = &seens[machine - machines];
	if (seen->disk_changes == machine->disk.changes)
		return;
	seen->disk_changes = machine->disk.changes;
	seen->has = change_number(promises_machine_text(machine));
	if (!seen->has_had[seen->has] && !promises.changes[seen->has].is_approved && process->intent != INTENT_PULL &&
	    synced_is_staged(&machine->entries->synced))
		promises_see_installation(machine, seen->has);
	seen->has_had[seen->has] = true;
}

void checker_see_reload(const struct machine *machine)
{
	seens[machine - machines].runs = change_number(promises_machine_text(machine));
	troubles_see_load(&machines[machine - machines]);
}

void promises_advance(void)
{
	for (EACH_MACHINE(machine)) {
		struct change *change = &promises.changes[seens[machine - machines].runs];
		if (change->kind == CHANGE_GOOD && change->works_since_ns == 0 && machine->is_up &&
		    !machine->has_outage && synced_is_staged(&machine->entries->synced))
			change->works_since_ns = world.now_ns;
	}
}

/* ---- the administrator and the coordinator ---- */

const char *promises_see_change(enum change_kind kind, const struct machine *author)
{
	unsigned number = promises.count++;
	check(number < CHANGES_IN_RUN_MAX);
	if (kind == CHANGE_GOOD)
		world_count("excuses are counted among", "good changes");
	promises.changes[number] = (struct change){.kind = kind, .saved_ns = world.now_ns};
	if (author != NULL) {
		seens[author - machines].has_had[number] = true;
		seens[author - machines].edit = number;
	}
	return change_text(number, kind);
}

void checker_see_cluster(struct view old_keys, const struct process *sender)
{
	unsigned number = change_number(promises_cluster_text());
	if (number == change_number(view_get(old_keys, FORMAT("%s" CHANGED_NAME, world.setup.key)).content))
		return;
	for (EACH_MACHINE(machine)) {
		struct seen *seen = &seens[machine - machines];
		seen->had_place |= seen->has_place;
		seen->edit = seen->edit != number ? seen->edit : 0;
		bool has_attempt = seen->was_sent[seen->has] && !promises.changes[seen->has].is_approved;
		if (seen->was_given && (has_attempt || seen->was_sent[troubles_killed_by(machine)]))
			seen->exposed_to = number;
	}
}

void promises_see_promotion(const Etcfs__Control__Plan *plan)
{
	struct change *change = change_at(plan->trying);
	if (plan->stages[plan->stage - 1]->needs_approval)
		change->approvals++;
	else
		change->promotions++;
}

void promises_see_plan(const Etcfs__Control__Plan *plan)
{
	struct change *change = change_at(plan->good);
	unsigned questions = 0;
	if (change->is_approved)
		return;
	for (size_t at = 0; at < plan->n_stages; at++)
		questions += plan->stages[at]->needs_approval;
	if (change->approvals < questions)
		world_fail(PROMISE_ALWAYS_ASKS, "change %td has become final without approval",
		           change - promises.changes);
	if (change->kind != CHANGE_GOOD && change->promotions == 0)
		world_fail(PROMISE_STAGE_SIZE, "the bad change %td has passed all stages", change - promises.changes);
	change->is_approved = true;
	world_count("rollout", "finished");
	for (EACH_MACHINE(machine)) {
		struct seen *seen = &seens[machine - machines];
		seen->was_given = seen->had_place = seen->has_place = false;
	}
}

/* An edit that has failed its test, or has become a conflict, keeps its machine from passing. */
static bool promises_has_own_edit(const struct machine *machine, const struct change *change)
{
	const struct seen *seen = &seens[machine - machines];
	return seen->edit != 0 &&
	       (seen->has == seen->edit || promises.changes[seen->edit].saved_ns >= change->saved_ns);
}

/* If the machine disappears, its disk fills up or its test begins to fail, nobody can tell that the change is not the
 * cause. */
static const char *machine_excuse_revert(const struct machine *machine, const struct change *change)
{
	unsigned had = troubles_since(machine, change->saved_ns - PROMISES_AFTERMATH_NS);
	unsigned begun = troubles_begun_since(machine, change->saved_ns - 10 * SECONDS);
	if (machine->is_flaky)
		return "a good change is reverted by a flaky test";
	if ((had & (TROUBLE_OFF | TROUBLE_CUT_OFF)) != 0)
		return "a good change is reverted by a machine that disappeared";
	if ((begun & (TROUBLE_OUTAGE | TROUBLE_DEAD | TROUBLE_STANDBY | TROUBLE_FULL)) != 0)
		return "a good change is reverted by a machine that broke during the rollout";
	return NULL;
}

/* A standby gets a place only as a last resort. */
static bool promises_has_healthy_machine(const struct change *change)
{
	for (EACH_MACHINE(machine))
		if (synced_is_staged(&machine->entries->synced) && !promises_has_own_edit(machine, change) &&
		    (troubles_since(machine, change->saved_ns - PROMISES_AFTERMATH_NS) & ~PROMISES_HARMLESS) == 0)
			return true;
	return false;
}

/* Older problems can only stop a rollout, and a hold on another file or a boot not even that. */
static const char *machine_excuse_stop(const struct machine *machine, const struct change *change)
{
	unsigned had = troubles_since(machine, change->saved_ns - PROMISES_AFTERMATH_NS);
	unsigned begun = troubles_begun_since(machine, change->saved_ns - 10 * SECONDS);
	if (machine->is_flaky || (had & ~(PROMISES_HARMLESS | TROUBLE_STANDBY)) != 0)
		return "a good change is stopped by a machine that is in trouble";
	if (promises_has_own_edit(machine, change))
		return "a good change is stopped by a machine with an edit of its own";
	if ((had & TROUBLE_STANDBY) == 0)
		return NULL;
	if ((begun & TROUBLE_STANDBY) != 0 || (had & TROUBLE_BOOTING) != 0)
		return "a good change is stopped by a machine that was not known to be a standby";
	return promises_has_healthy_machine(change)
	           ? NULL
	           : "a good change is stopped by a standby, with no healthy machine left";
}

static const struct machine *promises_find_machine(const char *label)
{
	const struct machine *machine = machines;
	while (strcmp(machine->label, label) != 0)
		check(++machine < machines + machine_count);
	return machine;
}

/* A revert needs an excuse for the machine that it blames, and a stop for every machine of the stage. */
static bool promises_excuse_failure(const Etcfs__Control__Plan *plan, const Etcfs__Control__StageFailure *failure)
{
	const struct change *change = change_at(plan->trying);
	const char *excuse = NULL;
	if (failure->is_reverted)
		return promises_accept(machine_excuse_revert(promises_find_machine(failure->machine), change));
	for (size_t at = 0; at < plan->n_machines + plan->n_excused; at++) {
		const char *label = at < plan->n_machines ? plan->machines[at] : plan->excused[at - plan->n_machines];
		excuse = machine_excuse_stop(promises_find_machine(label), change);
		if (excuse == NULL)
			break;
	}
	return promises_accept(excuse);
}

void promises_see_failure(const Etcfs__Control__Plan *plan, const Etcfs__Control__StageFailure *failure)
{
	const struct change *change = change_at(plan->trying);
	bool is_unapproved = strstr(failure->reason, "not approved") != NULL;
	world_count(failure->is_reverted ? "reverted" : "stopped", failure->reason);
	if (change->kind == CHANGE_GOOD && !is_unapproved && !promises_excuse_failure(plan, failure))
		world_fail(PROMISE_FAIR, "the good change %td was %s: %s: %s", change - promises.changes,
		           failure->is_reverted ? "reverted" : "stopped", failure->machine, failure->reason);
}

/* A change that has filled the disk must be undone too. A disk that was full before is the machine's own trouble. */
void promises_check_undone(void)
{
	unsigned wanted = change_number(promises_cluster_text());
	for (EACH_MACHINE(machine)) {
		const struct seen *seen = &seens[machine - machines];
		const struct change *change = &promises.changes[seen->has];
		unsigned had = troubles_since(machine, change->saved_ns - PROMISES_AFTERMATH_NS);
		if (!promises.changes[wanted].is_approved || change->is_approved)
			continue;
		if (change->kind == CHANGE_FILLS_DISK)
			had &= ~(troubles_begun_since(machine, change->saved_ns) & TROUBLE_FULL);
		if (seen->has == seen->edit && strstr(machine->entries->report_text, ": conflict") != NULL)
			promises_accept("an unapproved edit stays on its machine as a conflict");
		else if ((had & ~(TROUBLE_HELD | TROUBLE_SLOW)) != 0)
			promises_accept("an unapproved change stays on a machine that is in trouble");
		else
			world_fail(PROMISE_UNDONE, "%s still has change %u, and reports %s", machine->label, seen->has,
			           machine->entries->report_text);
	}
}

/* ---- what the model reports for the promises of sync alone, which are not checked here ---- */

void checker_see_restore(struct view old_keys)
{
}

void checker_see_passed_check(struct machine *machine, struct view files)
{
}

void checker_see_boot(const struct machine *machine)
{
}

void checker_see_report(struct machine *machine)
{
}

void checker_see_command(const struct process *process, enum cli_exit status)
{
}

void checker_see_lost_answer(const struct machine *machine)
{
}

void checker_see_consent(struct machine *machine, const char *below)
{
}

void checker_pardon(const struct machine *machine, const char *what)
{
}

void checker_excuse(enum excuse kind, const struct machine *machine, const char *name, const char *why)
{
}

void events_expect_retry(void)
{
}

void checker_excuse_edits(const struct machine *machine, const char *why)
{
}
