/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/standbys.h"

#include "base/clock.h"
#include "base/proto.h"

/* After a failover, the machine that has taken over can take a minute to report that. */
enum { STANDBYS_INTERVAL_MS = 60 * 1000, STANDBYS_RECOVERY_MS = 4000 };

/* A member that does not answer has a finding of its own. */
static bool standbys_may_be_active(const Etcfs__Control__MachineReport *report)
{
	for (size_t at = 0; report != NULL && at < report->n_paths; at++)
		if (!report->paths[at]->is_standby)
			return true;
	return report == NULL;
}

/* No machine reaches this revision, so none runs a round for the question. Observers send no reports unless they are
 * asked, so each one that has the path counts as active. */
static bool standbys_lack_active(struct round *round)
{
	Etcfs__Control__RolloutRequest request = {.base = PROTO_BASE(etcfs__control__rollout_request),
	                                          .path = proto_data(bytes_of_string(round->synced->key)),
	                                          .revision = INT64_MAX};
	const Etcfs__Control__ObserversRequest first = {.base = PROTO_BASE(etcfs__control__observers_request),
	                                                .rollout = &request};
	const struct cluster_call of_members = {"rollout", &request.base, false, &round->arena};
	const struct cluster_call of_observers = {"observers", &first.base, false, &round->arena};
	const Etcfs__Control__RolloutResponse *members;
	const Etcfs__Control__ObserversResponse *page;
	struct problem ignored;
	if (round->cluster->facts.is_observer || cluster_ask(round->cluster, &of_members, &members, &ignored) != ERR_OK)
		return false;
	for (size_t at = 0; at < members->n_machines; at++)
		if (!members->machines[at]->self && standbys_may_be_active(members->machines[at]->report))
			return false;
	return !members->may_have_observers || (cluster_ask(round->cluster, &of_observers, &page, &ignored) == ERR_OK &&
	                                        page->n_observers == 0 && page->next == 0 && !page->partial);
}

void standbys_survey(struct standbys *standbys, struct round *round)
{
	uint64_t now_ms = clock_steady_ms();
	if (round->synced->stopped_if == NULL || round_summarize(round, &round->arena).code != CAUSE_STANDBY) {
		*standbys = (struct standbys){0};
	} else if (now_ms >= standbys->due_ms && round->cluster != NULL && round->waits.code == CAUSE_NONE) {
		standbys->lack_active = standbys->due_ms != 0 && standbys_lack_active(round);
		standbys->due_ms = now_ms + (standbys->lack_active ? STANDBYS_RECOVERY_MS : STANDBYS_INTERVAL_MS);
	}
}

void standbys_report(const struct standbys *standbys, Etcfs__Control__Followed *path)
{
	if (!standbys->lack_active || !path->is_standby)
		return;
	path->cause = (char *)cause_rows[CAUSE_ALL_STANDBYS].code;
	path->reason = (char *)cause_rows[CAUSE_ALL_STANDBYS].message;
	path->lacks_active = true;
}
