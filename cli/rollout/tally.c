/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/rollout/tally.h"

#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/name.h"
#include "base/proto.h"

/* All have the target of the whole path: thousands of keys of their choice would each cost a search of the history. */
static int64_t tally_newest(void *argument, struct bytes scope, int64_t until)
{
	const struct verdict_goal *goal = argument;
	return goal->newest(goal->argument, goal->path, until);
}

/* NULL: it is not refused. */
static const char *observer_refusal(const Etcfs__Control__Observer *observer)
{
	const char *trouble = observer->n_troubles != 0 ? observer->troubles[0] : "";
	if (strcmp(trouble, "no_profile") == 0)
		return "the relay's profile does not include all of the observer's paths; add them with 'etcfs profile "
		       "add'";
	if (strcmp(trouble, "ahead") == 0)
		return "the observer is ahead of the cluster, perhaps because the cluster was rolled back or lost its "
		       "data; if data was lost, restore a backup; otherwise stop etcfsd on the observer, empty its "
		       "data directory, and start it again";
	return strcmp(trouble, "unserved") == 0 ? "run 'etcfs status' on the observer to see why" : NULL;
}

/* An observer chooses its name, and a relay can choose the address, so only plain ones become part of a command. */
static const char *observer_forget_name(const Etcfs__Control__Observer *observer, struct arena *arena)
{
	const char *address = observer->address;
	bool is_plain = address[strspn(address, "0123456789abcdef.:")] == '\0';
	const char *name =
	    arena_format(arena, "%s/%s", observer->profile, name_is_plain(observer->name) ? observer->name : "NAME");
	return observer->has_namesake ? arena_format(arena, "%s@%s", name, is_plain ? address : "ADDRESS") : name;
}

/* NULL: its report counts. Members that have crashed may have lost its last reports. */
static char *observer_silence(const Etcfs__Control__Observer *observer, struct arena *arena)
{
	if (observer->gone)
		return arena_format(arena,
		                    "the observer has not reported recently (last seen %" PRId64
		                    " s ago, via %s); run 'etcfs status' on %s to see whether etcfsd is running and "
		                    "can connect. If the machine "
		                    "is retired, run: etcfs rollout --forget %s",
		                    observer->silent_ms / (int64_t)CLOCK_MS_PER_S, observer->upstream,
		                    observer->address, observer_forget_name(observer, arena));
	if (observer_refusal(observer) != NULL)
		return arena_format(arena, "the observer is running on %s, but %s refuses its connection: %s",
		                    observer->address, observer->upstream, observer_refusal(observer));
	if (control_observer_has(observer, "cloned"))
		return arena_format(arena,
		                    "several machines, including %s, share this observer's name and data directory, so "
		                    "their results cannot be told apart; run 'etcfs health' to see what to do",
		                    observer->address);
	if (observer->report == NULL)
		return arena_format(arena,
		                    "the observer has not responded; run 'etcfs status' on %s and on its upstream %s",
		                    observer->address, observer->upstream);
	return NULL;
}

/* The path may have entered its profile after the target, so its store must have the goal's revision. */
static void tally_judge(Etcfs__Control__RolloutSummary *rows, const Etcfs__Control__Observer *observer,
                        const struct verdict_goal *goal, struct arena *arena)
{
	Etcfs__Control__MachineReport instead = ETCFS__CONTROL__MACHINE_REPORT__INIT;
	const struct verdict_goal whole = {goal->path, goal->revision, tally_newest, (void *)goal};
	Etcfs__Control__Machine machine = {.base = PROTO_BASE(etcfs__control__machine),
	                                   .name = control_observer_label(observer, arena),
	                                   .report = &instead};
	char *silence = observer_silence(observer, arena);
	if (silence != NULL)
		instead.trouble = silence;
	else if (observer->report->revision >= goal->revision)
		machine.report = observer->report;
	verdict_add(rows, &machine, &whole, arena);
}

static Etcfs__Control__RolloutGroup *tally_group(Etcfs__Control__RolloutObservers *tally,
                                                 const Etcfs__Control__Observer *observer, struct arena *arena)
{
	Etcfs__Control__RolloutGroup *group = tally->n_groups != 0 ? tally->groups[tally->n_groups - 1] : NULL;
	if (group != NULL && strcmp(group->profile, observer->profile) == 0 && strcmp(group->zone, observer->zone) == 0)
		return group;
	group = arena_take(arena, sizeof *group);
	*group = (Etcfs__Control__RolloutGroup){
	    .base = PROTO_BASE(etcfs__control__rollout_group), .profile = observer->profile, .zone = observer->zone};
	tally->groups = arena_more(arena, tally->groups, tally->n_groups, sizeof(void *));
	return tally->groups[tally->n_groups++] = group;
}

/* An observer counts once, by the worst of its rows. */
static void group_count(Etcfs__Control__RolloutGroup *group, Etcfs__Control__RolloutRow *const *rows, size_t count)
{
	bool has_failed = false, is_silent = false, is_done = true;
	for (size_t at = 0; at < count; at++) {
		has_failed |= verdict_is_failure(rows[at]);
		is_silent |= verdict_is_silent(rows[at]);
		is_done &= verdict_is_done(rows[at]);
	}
	group->count++;
	++*(has_failed ? &group->failed : is_silent ? &group->silent : is_done ? &group->done : &group->waiting);
}

Etcfs__Control__RolloutObservers *tally_of(const Etcfs__Control__ObserversResponse *list,
                                           const struct verdict_goal *goal, struct arena *arena)
{
	if (list->n_observers == 0 && list->n_uncounted == 0 && !list->partial)
		return NULL;
	Etcfs__Control__RolloutSummary all = ETCFS__CONTROL__ROLLOUT_SUMMARY__INIT;
	Etcfs__Control__RolloutObservers *tally = arena_take(arena, sizeof *tally);
	*tally = (Etcfs__Control__RolloutObservers){.base = PROTO_BASE(etcfs__control__rollout_observers),
	                                            .uncounted = list->uncounted,
	                                            .n_uncounted = list->n_uncounted,
	                                            .partial = list->partial};
	for (size_t at = 0; at < list->n_observers; at++) {
		size_t before = all.n_rows;
		tally_judge(&all, list->observers[at], goal, arena);
		group_count(tally_group(tally, list->observers[at], arena), all.rows + before, all.n_rows - before);
	}
	tally->rows = all.rows;
	tally->n_rows = all.n_rows;
	tally->use = all.use;
	return tally;
}

bool tally_has_failed(const Etcfs__Control__RolloutObservers *tally)
{
	for (size_t at = 0; tally != NULL && at < tally->n_groups; at++)
		if (tally->groups[at]->failed != 0)
			return true;
	return tally != NULL && tally->n_uncounted != 0;
}

bool tally_has_ended(const Etcfs__Control__RolloutObservers *tally)
{
	for (size_t at = 0; tally != NULL && at < tally->n_groups; at++)
		if (tally->groups[at]->waiting + tally->groups[at]->silent != 0)
			return false;
	return tally == NULL || !tally->partial;
}

void tally_shorten(Etcfs__Control__RolloutObservers *tally, struct arena *arena)
{
	if (tally == NULL || tally->n_rows == 0)
		return;
	Etcfs__Control__RolloutRow **kept = arena_zero(arena, tally->n_rows, sizeof(void *));
	size_t count = 0;
	for (size_t at = 0; at < tally->n_rows; at++)
		if (verdict_is_failure(tally->rows[at]))
			kept[count++] = tally->rows[at];
	for (size_t at = 0; at < tally->n_rows; at++)
		if (!verdict_is_failure(tally->rows[at]) && tally->rows[at]->reason[0] != '\0')
			kept[count++] = tally->rows[at];
	tally->rows = kept;
	tally->n_rows = count;
}
