/* SPDX-License-Identifier: Apache-2.0 */
/* One run: a fleet with a plan, a few changes while its machines have troubles, and a last change when all is well. */
#include "tests/sim/sync/story.h"

#include <string.h>

#include "base/check.h"
#include "tests/sim/rollout/coordinator.h"
#include "tests/sim/rollout/promises.h"
#include "tests/sim/sync/node.h"
#include "tests/sim/sync/process.h"

enum {
	STORY_CHANGES = 4,
	STORY_ROLLOUT_S = 5 * TIMEOUT_S, /* if no machine can try a change, its rollout waits forever */
	STORY_SPECIAL_SEEDS = 1000,      /* of so many, one has flaky tests, and one has the largest fleet */
	STORY_FLAKY_SEED = 50,
	STORY_FLAKY_MACHINES = 10,
	STORY_FLAKY_CHANGES = 100,
	STORY_FLAKY_PASSES_MIN = 95,
};

const unsigned story_usual_seeds = 100;
const struct planted story_bugs[] = {
    PLANTED(STAGES_UNFIT_REPLACED, PROMISE_STAGE_SIZE),
    PLANTED(STAGES_FAILING_MACHINE_PASSES, PROMISE_STAGE_SIZE),
    PLANTED(STAGES_TEST_NOT_REPEATED, PROMISE_STAGE_SIZE),
    PLANTED(STAGES_APPROVAL_SKIPPED, PROMISE_ALWAYS_ASKS),
    PLANTED(STAGES_EXPOSED_FORGOTTEN, PROMISE_SAME_MACHINES),
    PLANTED(STAGES_ANY_HOLD_BLOCKS, PROMISE_FAIR),
    {0},
};

/* The coordinator polls less often when there are many machines. */
static void story_wait(int64_t duration_ns)
{
	for (int64_t until_ns = world.now_ns + duration_ns; world.now_ns < until_ns;) {
		processes_run(machine_count > 100 ? SECONDS : SECONDS / 4);
		troubles_advance();
		promises_advance();
		coordinator_step();
	}
}

static struct machine *story_pick(void)
{
	return &machines[world_one_in(2) ? 0 : world_below((unsigned)machine_count)];
}

/* ---- setting up ---- */

static void story_add_path(struct machine *machine)
{
	world.setup.is_staged = machine == machines || machine->is_flaky || !world_one_in(12);
	check(machine_run(machine, "add", NULL));
}

static void story_make_plan(void)
{
	enum { ASK, ALL = -100 }; /* other positive numbers are machines, and negative ones percent */
	static const int plans[][4] = {{1, ALL},           {1, ASK, ALL}, {2, -50, ALL},
	                               {1, -10, ASK, ALL}, {1, -10, ALL}, {ASK, 1, ALL}};
	const int *sizes = plans[machines->is_flaky ? 4 : world_below(COUNT_OF(plans))];
	Etcfs__Control__Stage stages[COUNT_OF(*plans)], *list[COUNT_OF(*plans)];
	size_t count = 0;
	do {
		int size = sizes[count];
		stages[count] = (Etcfs__Control__Stage){.base = PROTO_BASE(etcfs__control__stage),
		                                        .machines = size > 0 ? (uint32_t)size : 0,
		                                        .percent = size < 0 ? (uint32_t)-size : 0,
		                                        .needs_approval = size == ASK};
		list[count] = &stages[count];
		world_trace("setup", "stage %zu: %d", count + 1, size);
	} while (sizes[count++] != ALL);
	coordinator_begin((Etcfs__Control__Plan){.stages = list,
	                                         .n_stages = count,
	                                         .bake_ms = BAKE_S * UINT64_C(1000),
	                                         .timeout_ms = TIMEOUT_S * UINT64_C(1000),
	                                         .approval_ms = APPROVAL_S * UINT64_C(1000)});
}

static void story_begin(size_t count, bool is_flaky)
{
	world.setup =
	    (struct setup){SHAPE_DIRECTORY,   "/etc/app",         "/app",           CHANGED_NAME,    .file_mode = 0644,
	                   .has_check = true, .has_reload = true, .has_unit = true, .has_test = true};
	machine_count = count;
	troubles_reset();
	promises_reset();
	coordinator_reset();
	for (EACH_MACHINE(machine)) {
		machine_install(machine, FORMAT("m%td", machine - machines));
		machine->is_flaky = is_flaky;
		disk_write(&machine->disk, "/etc/passwd", "root:x:0:0:root:/root:/bin/sh\n", 0644);
		disk_write(&machine->disk, "/etc/group", "root:x:0:\n", 0644);
		disk_write(&machine->disk, view_path(CHANGED_NAME), change_text(0, CHANGE_GOOD), 0644);
		disk_write(&machine->disk, view_path(OTHER_NAME), "package\n", 0644);
		machine_boot(machine);
		machine_start_service(machine);
	}
	processes_run(3 * SECONDS);
	story_add_path(machines);
	processes_run(2 * SECONDS);
	for (struct machine *machine = machines + 1; machine < machines + machine_count; machine++)
		story_add_path(machine);
	processes_run(5 * SECONDS);
	story_make_plan();
}

/* ---- changes ---- */

/* A trouble comes to one machine, to about half of them, or to all. */
static void story_trouble(void)
{
	enum trouble trouble = 1U << world_below(TROUBLE_CHOICES);
	unsigned spread = world_below(3);
	const struct machine *one = story_pick();
	for (EACH_MACHINE(machine))
		if (spread == 0 ? machine == one : world_one_in(spread))
			trouble_begin(machine, trouble);
}

static void story_heal(unsigned troubles)
{
	for (EACH_MACHINE(machine))
		troubles_end(machine, troubles);
}

/* A change that fails late needs a bake time, and there is none if no machine but its author's is waiting for it. */
static bool story_may_edit(const struct machine *machine, enum change_kind kind)
{
	const unsigned hindrances = TROUBLE_PAUSED | TROUBLE_BOOTING | TROUBLE_FULL | TROUBLE_OFF | TROUBLE_CUT_OFF;
	size_t others = 0;
	for (EACH_MACHINE(other))
		others += other != machine && synced_is_staged(&other->entries->synced);
	return (troubles_of(machine) & hindrances) == 0 && machine->command == NULL &&
	       strcmp(promises_machine_text(machine), promises_cluster_text()) == 0 &&
	       (kind != CHANGE_FAILS_LATER || others != 0);
}

static void story_save(enum change_kind kind, struct machine *author)
{
	author = author != NULL && story_may_edit(author, kind) ? author : NULL;
	const char *text = promises_see_change(kind, author);
	world_trace(author != NULL ? author->label : "mount", "saves %s", text);
	if (author == NULL) {
		node_put(CHANGED_NAME, S_IFREG | 0644, "", text);
		return;
	}
	disk_replace(&author->disk, view_path(CHANGED_NAME), text);
	for (unsigned second = 0; second < 30 && strcmp(text, promises_cluster_text()) != 0; second++)
		story_wait(SECONDS);
}

static void story_save_any(void)
{
	enum change_kind kind = world_one_in(2) ? CHANGE_GOOD : 1 + world_below(CHANGE_KINDS - 1);
	story_save(kind, world_one_in(3) ? story_pick() : NULL);
}

static void story_interfere(void)
{
	unsigned choice = world_below(6);
	if (choice == 0)
		coordinator_replace();
	else if (choice == 1)
		story_heal(1U << world_below(TROUBLE_CHOICES));
	else if (choice == 2)
		trouble_begin(story_pick(), TROUBLE_BOOTING);
	else if (choice == 3)
		story_trouble();
	else
		story_save_any();
}

/* The administrator approves only good changes, and may be away. */
static void story_follow(unsigned interferences, bool approves)
{
	for (unsigned second = 0; second < STORY_ROLLOUT_S && coordinator_is_busy(); second++) {
		story_wait(SECONDS);
		if (interferences != 0 && world_one_in(8)) {
			interferences--;
			story_interfere();
		}
		if (coordinator_plan()->phase == ETCFS__CONTROL__STAGE_PHASE__approval && approves &&
		    change_kind(promises_cluster_text()) == CHANGE_GOOD && (interferences == 0 || world_one_in(4)))
			coordinator_promote();
	}
}

static void story_change(void)
{
	for (unsigned count = world_below(3); count > 0; count--) {
		story_trouble();
		story_wait(12 * SECONDS);
	}
	story_save_any();
	story_follow(world_below(3), !world_one_in(5));
	if (coordinator_plan()->phase == ETCFS__CONTROL__STAGE_PHASE__stopped && world_one_in(3) &&
	    change_kind(promises_cluster_text()) == CHANGE_GOOD && coordinator_promote())
		story_follow(0, true);
	story_wait(APPROVAL_S * SECONDS);
	/* A slow machine publishes its edit late, so the time for the revert counts from the cluster's last change. */
	for (int64_t revision = 0; revision != node_revision();) {
		revision = node_revision();
		story_wait(40 * SECONDS);
	}
	promises_check_undone();
	if (world_one_in(2))
		story_heal(world_one_in(2) ? TROUBLES_ALL : TROUBLES_ALL & ~TROUBLE_DEAD);
}

/* ---- the end ---- */

static bool story_has_arrived(const char *text)
{
	for (EACH_MACHINE(machine))
		if (strcmp(promises_machine_text(machine), text) != 0)
			return false;
	return !coordinator_is_busy() && coordinator_plan()->phase == ETCFS__CONTROL__STAGE_PHASE__idle;
}

/* A bad edit stays in place, and is held, if the previous files fail their test too. */
static bool story_has_unwanted_edit(const struct machine *machine)
{
	for (size_t at = 0; at < machine->entries->report->n_files; at++)
		if (strcmp(machine->entries->report->files[at]->cause, "edit-fails-test") == 0)
			return change_kind(promises_machine_text(machine)) != CHANGE_GOOD;
	return strstr(machine->entries->report_text, "/etc/app" CHANGED_NAME ": conflict") != NULL;
}

/* A service that is started with bad files fails again, so the repair begins with good ones. An edit that was made
 * while its machine could not publish it may have become a conflict, which the administrator discards. If that
 * conflict keeps the rollout from ending, the administrator eventually stops waiting. */
static void story_repair(void)
{
	story_save(CHANGE_GOOD, NULL);
	for (unsigned attempt = 0; attempt < 4; attempt++) {
		story_heal(TROUBLES_ALL);
		story_follow(0, true);
		story_wait(40 * SECONDS);
		if (coordinator_plan()->phase == ETCFS__CONTROL__STAGE_PHASE__stopped && coordinator_promote())
			story_follow(0, true);
		for (EACH_MACHINE(machine))
			if ((coordinator_plan()->phase == ETCFS__CONTROL__STAGE_PHASE__idle || attempt == 2) &&
			    story_has_unwanted_edit(machine))
				machine_run(machine, "pull", CHANGED_NAME);
	}
	story_wait(5 * SECONDS);
	story_heal(TROUBLES_ALL); /* the last pull may have replaced files with which the service could not start */
	story_wait(75 * SECONDS);
}

static void story_end(void)
{
	story_repair();
	story_save(CHANGE_GOOD, NULL);
	const char *text = promises_cluster_text();
	story_follow(0, true);
	story_wait(15 * SECONDS);
	const struct machine *machine = machines;
	while (machine + 1 < machines + machine_count && strcmp(promises_machine_text(machine), text) == 0)
		machine++;
	if (!story_has_arrived(text))
		world_fail(PROMISE_ARRIVES, "the last change has not arrived; %s reports %s", machine->label,
		           machine->entries->report_text);
}

static void story_run_flaky(void)
{
	unsigned passes = 0;
	story_begin(STORY_FLAKY_MACHINES, true);
	for (unsigned count = 1; count <= STORY_FLAKY_CHANGES; count++) {
		story_save(CHANGE_GOOD, NULL);
		const char *text = promises_cluster_text();
		story_follow(0, true);
		story_wait(20 * SECONDS);
		passes += story_has_arrived(text);
		if (count % 10 == 0) {
			story_save(CHANGE_FAILS, NULL);
			story_follow(0, true);
			story_wait(20 * SECONDS);
		}
	}
	outcome_count(world.outcome, "flaky: good changes", STORY_FLAKY_CHANGES);
	outcome_count(world.outcome, "flaky: good changes that have passed", passes);
	if (passes < STORY_FLAKY_PASSES_MIN)
		world_fail(PROMISE_FLAKY, "only %u of %d good changes have passed", passes, STORY_FLAKY_CHANGES);
}

void story_run(uint64_t seed)
{
	static const size_t sizes[] = {1, 2, 2, 2, 3, 3, 4, 5, 8};
	world_begin(seed);
	if (seed % STORY_SPECIAL_SEEDS == STORY_FLAKY_SEED) {
		story_run_flaky();
	} else {
		size_t count = world_one_in(50) ? 30 : sizes[world_below(COUNT_OF(sizes))];
		story_begin(seed % STORY_SPECIAL_SEEDS == 0 ? MACHINES_MAX : count, false);
		for (unsigned change = 0; change < STORY_CHANGES; change++)
			story_change();
		story_end();
	}
	for (EACH_MACHINE(machine))
		world.outcome->rounds += machine->rounds;
}
