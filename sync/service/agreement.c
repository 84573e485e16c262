/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/agreement.h"

#include <string.h>
#include <sys/param.h>

#include "api/control/scope.h"
#include "base/clock.h"
#include "base/crc32c.h"
#include "base/log.h"
#include "base/proto.h"
#include "base/random.h"
#include "base/visible.h"

enum {
	AGREEMENT_LOOK_MS = 250, /* between two looks at the answers, plus the age of the question */
	AGREEMENT_ANSWERS_MS = 60 * 1000,
	AGREEMENT_INTERVAL_MS = 2000,
	AGREEMENT_INTERVAL_MAX_MS = 15 * 60 * 1000,
};

/* One look at the reports. */
struct tally {
	struct round *round;
	bool has_asked;
	const struct name *names[UPGRADES_MAX]; /* that no report has ruled out */
	size_t count;
	bool has_passed_self; /* in the order of the members */
	const char *obstacle; /* why the last name was ruled out; NULL: another member takes care of it */
	const char *awaited;  /* NULL: all answers have come */
};

static void tally_fail(struct tally *tally, const char *obstacle)
{
	tally->obstacle = tally->count != 0 ? obstacle : tally->obstacle;
	tally->count = 0;
}

static void tally_add_path(struct tally *tally, const char *machine, const Etcfs__Control__Followed *path)
{
	struct arena *arena = &tally->round->arena;
	const char *top = tally->round->synced->key;
	for (size_t at = tally->count; at-- > 0;) {
		const char *key = name_path(tally->names[at], top, arena);
		if (!scope_holds(proto_bytes(path->key), bytes_of_string(key)) ||
		    !control_follows(path, bytes_of_string(key), &(struct bytes){0}))
			continue;
		if (tally->has_asked && path->is_connected && !path->has_answered) {
			tally->awaited = machine;
		} else if (!path->is_connected ||
		           !upgrades_include(path->upgrades, path->n_upgrades, tally->names[at]->facts.upgrade)) {
			tally->obstacle =
			    arena_format(arena, "%s does not report the same upgrade of %s", machine, key);
			tally->names[at] = tally->names[--tally->count];
		} else if (!tally->has_passed_self && path->publishes_upgrades &&
		           bytes_equal(proto_bytes(path->key), bytes_of_string(top))) {
			tally->names[at] = tally->names[--tally->count];
		}
	}
}

/* Without a report, nobody knows what the machine syncs. */
static void tally_add(struct tally *tally, const char *machine, const Etcfs__Control__MachineReport *report)
{
	if (report == NULL || report->trouble[0] != '\0')
		tally_fail(tally, arena_format(&tally->round->arena, "%s has not answered", machine));
	for (size_t at = 0; report != NULL && at < report->n_paths; at++)
		if (report->paths[at]->by == ETCFS__CONTROL__FOLLOWED_BY__sync)
			tally_add_path(tally, machine, report->paths[at]);
}

static enum err tally_run(struct tally *tally, Etcfs__Control__RolloutRequest *request, struct problem *problem)
{
	struct cluster *cluster = tally->round->cluster;
	struct arena *arena = &tally->round->arena;
	const Etcfs__Control__RolloutResponse *members;
	Etcfs__Control__ObserversRequest pages = {.base = PROTO_BASE(etcfs__control__observers_request),
	                                          .rollout = request};
	TRY(cluster_ask(cluster, &(struct cluster_call){"rollout", &request->base, false, arena}, &members, problem));
	for (size_t at = 0; at < members->n_machines; at++) {
		tally->has_passed_self |= members->machines[at]->self;
		if (tally->has_asked || !members->machines[at]->self) /* this round has not reported yet */
			tally_add(tally, members->machines[at]->name, members->machines[at]->report);
	}
	for (bool has_more = tally->has_asked && members->may_have_observers; has_more && tally->count != 0;
	     has_more = pages.after != 0) {
		const Etcfs__Control__ObserversResponse *page;
		TRY(cluster_ask(cluster, &(struct cluster_call){"observers", &pages.base, false, arena}, &page,
		                problem));
		if (page->partial || page->n_uncounted != 0)
			tally->awaited = "an observer";
		for (size_t at = 0; at < page->n_observers; at++) {
			const Etcfs__Control__Observer *observer = page->observers[at];
			bool is_silent = observer->gone || control_observer_has(observer, "cloned");
			if (observer->report == NULL && !is_silent)
				tally->awaited = control_observer_label(observer, arena);
			else
				tally_add(tally, control_observer_label(observer, arena),
				          is_silent ? NULL : observer->report);
		}
		pages.after = page->next;
	}
	return ERR_OK;
}

/* A member asks its followers only when it has reached the request's revision, and it never reaches INT64_MAX. */
static struct tally agreement_look(const struct agreement *agreement, struct round *round)
{
	struct tally tally = {.round = round, .has_asked = agreement->question != 0};
	Etcfs__Control__RolloutRequest request = {.base = PROTO_BASE(etcfs__control__rollout_request),
	                                          .path = proto_data(bytes_of_string(round->synced->key)),
	                                          .id = agreement->question,
	                                          .revision = tally.has_asked ? agreement->revision : INT64_MAX};
	struct problem problem;
	FOR_EACH_NAME(name, &round->state.names)
		if (upgrades_include(agreement->held.ids, agreement->held.count, name->facts.upgrade) &&
		    tally.count < UPGRADES_MAX)
			tally.names[tally.count++] = name;
	const char *obstacle = upgrades_check_plans(round);
	if (obstacle == NULL && tally_run(&tally, &request, &problem) != ERR_OK)
		obstacle = arena_format(&round->arena, "%s", problem.text);
	if (obstacle == NULL && tally.awaited != NULL && clock_steady_ms() > agreement->asked_ms + AGREEMENT_ANSWERS_MS)
		obstacle = arena_format(&round->arena, "%s has not answered", tally.awaited);
	if (obstacle != NULL)
		tally_fail(&tally, obstacle);
	return tally;
}

static void agreement_log(struct agreement *agreement, struct round *round, const char *obstacle)
{
	if (obstacle == NULL || agreement->logged == crc32c(0, bytes_of_string(obstacle)))
		return;
	agreement->logged = crc32c(0, bytes_of_string(obstacle));
	log_info("sync_upgrade_waits", "path=%s reason=\"%s\"", round->synced->path,
	         visible_string(obstacle, &round->arena));
}

uint64_t agreement_seek(struct agreement *agreement, struct round *round)
{
	const struct upgrades held = upgrades_of(round);
	uint64_t now_ms = clock_steady_ms();
	agreement->agreed.count = 0;
	if (held.count == 0 || !upgrades_may_publish(round)) {
		agreement->question = 0;
		return UINT64_MAX;
	}
	if (memcmp(&held, &agreement->held, sizeof held) != 0)
		*agreement = (struct agreement){.held = held, .interval_ms = AGREEMENT_INTERVAL_MS};
	if (now_ms < agreement->due_ms)
		return agreement->due_ms;
	struct tally tally = agreement_look(agreement, round);
	agreement_log(agreement, round, tally.obstacle);
	if (!tally.has_asked && tally.count == 0) {
		agreement->due_ms = now_ms + AGREEMENT_LOOK_MS;
		return UINT64_MAX;
	}
	if (!tally.has_asked) {
		agreement->question = random_from_system();
		agreement->revision = round->state.revision;
		agreement->asked_ms = now_ms;
		return now_ms;
	}
	if (tally.count != 0 && tally.awaited != NULL)
		return agreement->due_ms = now_ms + AGREEMENT_LOOK_MS + (now_ms - agreement->asked_ms);
	for (size_t at = 0; at < tally.count; at++)
		agreement->agreed.ids[agreement->agreed.count++] = tally.names[at]->facts.upgrade;
	agreement->question = 0;
	agreement->due_ms = now_ms + agreement->interval_ms;
	agreement->interval_ms = MIN(2 * agreement->interval_ms, (uint64_t)AGREEMENT_INTERVAL_MAX_MS);
	return tally.count != 0 ? now_ms : agreement->due_ms;
}
