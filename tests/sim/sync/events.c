/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/events.h"

#include "base/check.h"

enum { EVENTS_CHOICES_MAX = 256, EVENTS_TRIES = 8 };

static const struct event *choices[EVENTS_CHOICES_MAX];
static unsigned choice_count;
static int64_t retry_ns;

/* The first event of a table is always enabled. */
static void events_choose_from(const struct event *table, unsigned one_in)
{
	for (const struct event *event = table; event->name != NULL; event++) {
		bool is_enabled = world_one_in(one_in) || event == table;
		for (unsigned at = 0; at < event->weight && is_enabled && world_is(event->shapes); at++) {
			check(choice_count < EVENTS_CHOICES_MAX);
			choices[choice_count++] = event;
		}
	}
}

void events_reset(void)
{
	choice_count = 0;
	retry_ns = 0;
}

void events_choose(void)
{
	events_choose_from(edit_events, 2);
	events_choose_from(account_events, 1 + world_below(2));
	events_choose_from(fault_events, 2 + world_below(8));
}

static void events_excuse(const struct event *event, const struct machine *machine, struct view changes)
{
	if (event->reach == REACH_FILES_EVERYWHERE || event->reach == REACH_CLUSTER)
		machine = ALL_MACHINES;
	if (event->reach >= REACH_MACHINE)
		checker_excuse(event->reach == REACH_SERVICE ? EXCUSES_HARM : EXCUSES_HOLDS, machine, ALL_FILES,
		               event->name);
	else if (event->reach != REACH_NONE)
		for (EACH_FILE(file, changes))
			checker_excuse(EXCUSES_HOLDS, machine, file->name, event->name);
}

void events_run_one(struct machine *machine)
{
	const struct view files = checker_view(machine), published = checker_cluster_view(machine);
	for (unsigned tries = 0; tries < EVENTS_TRIES; tries++) {
		const struct event *event = choices[world_below(choice_count)];
		if (!event->run(machine))
			continue;
		world_trace(machine->label, "EVENT %s", event->name);
		world_count("event", event->name);
		const struct view changes = view_changes(files, checker_view(machine));
		events_excuse(event, machine,
		              changes.count != 0 ? changes : view_changes(published, checker_cluster_view(machine)));
		world.changed_ns = world.now_ns;
		return;
	}
}

void events_expect_retry(void)
{
	retry_ns = world.now_ns + 65 * SECONDS;
}

int64_t events_retry_ns(void)
{
	return retry_ns;
}
