/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A standby cannot run its test, so it goes by the last reports of the other members that sync the same key.
 *
 *  1. A member counts as active unless it says that it is a standby. That includes one that does not answer, because it
 *     may have rejected the change just before the failure that the standby is there for.
 *  2. Members without a test count only if no active member has one.
 *  3. Observers take no part. They cannot read the members' reports, and send their own only when they are asked.
 */
#include "sync/round/phases.h"

#include <sys/param.h>

#include "base/proto.h"

struct actives {
	bool exist;
	int64_t passed_revision; /* the highest up to which one of them has passed all changes; 0: none */
};

static bool actives_hold_change(struct round *round, const Etcfs__Control__Followed *path)
{
	FOR_EACH_NAME(name, &round->state.names)
		for (size_t at = 0; at < path->n_files && name_is_to_apply(name); at++)
			if (bytes_equal(proto_bytes(path->files[at]->key),
			                bytes_of_string(name_path(name, round->synced->key, &round->arena))))
				return true;
	return false;
}

/* A report that has a reason is about more than its held files, and it may list only some of those. */
static bool actives_has_passed(struct round *round, const Etcfs__Control__Followed *path)
{
	if (path->state != ETCFS__CONTROL__FOLLOWED_STATE__held)
		return path->state == ETCFS__CONTROL__FOLLOWED_STATE__done;
	return path->reason[0] == '\0' && path->held == path->n_files && !actives_hold_change(round, path);
}

static void actives_add(struct actives *tested, struct actives *untested, struct round *round,
                        const Etcfs__Control__MachineReport *report)
{
	tested->exist |= report == NULL;
	for (size_t at = 0; report != NULL && at < report->n_paths; at++) {
		const Etcfs__Control__Followed *path = report->paths[at];
		if (path->by != ETCFS__CONTROL__FOLLOWED_BY__sync || path->is_standby || path->is_former ||
		    !bytes_equal(proto_bytes(path->key), bytes_of_string(round->synced->key)))
			continue;
		struct actives *actives = path->lacks_test ? untested : tested;
		actives->exist = true;
		if (path->is_connected && actives_has_passed(round, path))
			actives->passed_revision = MAX(actives->passed_revision, path->seen);
	}
}

/* No machine reaches this revision, so none runs a round for the question. */
static struct actives actives_survey(struct round *round)
{
	const Etcfs__Control__RolloutRequest request = {.base = PROTO_BASE(etcfs__control__rollout_request),
	                                                .path = proto_data(bytes_of_string(round->synced->key)),
	                                                .revision = INT64_MAX};
	const struct cluster_call call = {"rollout", &request.base, false, &round->arena};
	const Etcfs__Control__RolloutResponse *members;
	struct actives tested = {0}, untested = {0};
	if (cluster_ask(round->cluster, &call, &members, &(struct problem){0}) != ERR_OK)
		return (struct actives){.exist = true};
	for (size_t at = 0; at < members->n_machines; at++)
		if (!members->machines[at]->self)
			actives_add(&tested, &untested, round, members->machines[at]->report);
	return tested.exist ? tested : untested;
}

/* The revision of the key's newest change. 0: it is older than the history. INT64_MAX: the node has not answered. */
static int64_t actives_find_newest(struct round *round)
{
	Etcfs__Control__LogRequest request = {.base = PROTO_BASE(etcfs__control__log_request),
	                                      .path = proto_data(bytes_of_string(round->synced->key)),
	                                      .limit = 1,
	                                      .seeks = true};
	const struct cluster_call call = {"log", &request.base, false, &round->arena};
	const Etcfs__Control__LogResponse *page;
	do {
		if (cluster_ask(round->cluster, &call, &page, &(struct problem){0}) != ERR_OK)
			return INT64_MAX;
		request.before = page->next;
	} while (page->n_changes == 0 && page->next != 0);
	return page->n_changes != 0 ? page->changes[0]->revision : 0;
}

/* The history is read after the reports. So if a member has passed a correction that this round has not listed yet, the
 * newest change is later than the listing. */
void actives_await(struct round *round)
{
	const struct policy policy = round_policy(round);
	bool has_change = false;
	FOR_EACH_NAME(name, policy.names)
		has_change |= verify_may_await_active(&policy, name);
	if (!has_change || policy.cluster->is_observer || !commands_find_stopped(round))
		return;
	const struct actives actives = actives_survey(round);
	int64_t revision = MIN(actives.passed_revision, round->state.revision);
	if (actives.exist && (revision == 0 || actives_find_newest(round) > revision))
		verify_await_active(&policy);
}
