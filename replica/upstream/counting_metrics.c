/* SPDX-License-Identifier: Apache-2.0 */
/* The observers by profile and zone, for Prometheus. */
#include "replica/upstream/counting.h"

#include "base/clock.h"
#include "base/metric.h"

enum err counting_metrics(const struct replica_status *status, struct buffer *buffer)
{
	if (status->group_count == 0)
		return ERR_OK;
	struct metric_writer writer = {.buffer = buffer};
	const struct census_group *end = status->groups + status->group_count;
	metric_begin(&writer, "etcfs_observers", "gauge",
	             "Observers and relays in the cluster, including those that are gone.");
	for (const struct census_group *group = status->groups; group < end; group++)
		metric_sample(&writer, METRIC_LABELS({"profile", group->profile}, {"zone", group->zone}), group->count);
	metric_begin(&writer, "etcfs_observers_troubled", "gauge", "Observers and relays that have this problem.");
	for (const struct census_group *group = status->groups; group < end; group++)
		for (enum census_flag flag = 0; flag < CENSUS_FLAGS; flag++)
			metric_sample(&writer,
			              METRIC_LABELS({"profile", group->profile}, {"zone", group->zone},
			                            {"trouble", census_flag_name(flag)}),
			              group->flagged[flag]);
	metric_begin(&writer, "etcfs_observers_age_seconds", "gauge",
	             "Seconds since the stalest observer was last up to date, excluding those that are gone.");
	for (const struct census_group *group = status->groups; group < end; group++)
		metric_sample(&writer, METRIC_LABELS({"profile", group->profile}, {"zone", group->zone}),
		              (uint64_t)group->age_ms / CLOCK_MS_PER_S);
	return writer.err;
}
