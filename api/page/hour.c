/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/hour.h"

#include "base/check.h"
#include "base/clock.h"

#define HOUR_NS_PER_MINUTE (60 * CLOCK_NS_PER_S)

struct hour_sample hour_sample_of(const struct replica_status *status, uint64_t now_ns)
{
	struct hour_sample sample = {.time_ns = now_ns, .latency = status->latency};
	for (size_t at = 0; at < status->member_count; at++) {
		const struct replica_member_status *member = &status->members[at];
		if (!member->reachable)
			continue;
		if (member->lag > sample.lag)
			sample.lag = member->lag;
		if (member->id != status->leader_id)
			continue;
		sample.sees_cluster = true;
		sample.revision = member->revision > status->revision ? member->revision : status->revision;
	}
	return sample;
}

static uint64_t hour_number(const struct hour *hour, uint64_t time_ns)
{
	return (time_ns - hour->began_ns) / HOUR_NS_PER_MINUTE;
}

static void hour_add_cluster(struct hour *hour, struct hour_minute *minute, const struct hour_sample *sample)
{
	const struct hour_sample *before = &hour->last_seeing;
	bool follows = before->sees_cluster && sample->time_ns - before->time_ns <= HOUR_NS_PER_MINUTE;
	if (follows && sample->revision > before->revision)
		minute->saves += (uint64_t)sample->revision - (uint64_t)before->revision;
	if (sample->lag > minute->lag)
		minute->lag = sample->lag;
	minute->saw_cluster = true;
	hour->last_seeing = *sample;
}

void hour_add(struct hour *hour, const struct hour_sample *sample)
{
	check(sample->time_ns != 0 && sample->time_ns >= hour->last.time_ns);
	if (hour->began_ns == 0)
		hour->began_ns = sample->time_ns;
	uint64_t number = hour_number(hour, sample->time_ns);
	struct hour_minute *minute = &hour->minutes[number % HOUR_MINUTES];
	if (minute->number != number)
		*minute = (struct hour_minute){.number = number};
	minute->is_sampled = true;
	minute->latency.count += sample->latency.count - hour->last.latency.count;
	minute->latency.sum_ns += sample->latency.sum_ns - hour->last.latency.sum_ns;
	if (sample->sees_cluster)
		hour_add_cluster(hour, minute, sample);
	hour->last = *sample;
}

struct hour_minute hour_minute(const struct hour *hour, unsigned age)
{
	uint64_t newest = hour_number(hour, hour->last.time_ns);
	if (age > newest)
		return (struct hour_minute){0};
	const struct hour_minute *minute = &hour->minutes[(newest - age) % HOUR_MINUTES];
	return minute->number == newest - age ? *minute : (struct hour_minute){0};
}
