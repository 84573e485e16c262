/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/feed_checker.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

enum {
	LATENCY_MS = 1000,
	PROGRESS_MS = 6000,
	FAILOVER_MS = 2000,
	LOOP_MS = 2000,
	AGE_ERROR_MS = 1000,
	FRESH_MS = 2000
};

static uint64_t deliveries, late_deliveries, attachments, failover_ms_max;

static void expect(bool holds, const char *rule)
{
	if (!holds)
		model_violated(rule);
}

static bool machine_is_observer(const struct machine *machine)
{
	return machine >= site.machines + UPSTREAMS;
}

/* Until then, it had all that was committed. */
static uint64_t machine_current_ms(const struct machine *machine)
{
	return machine->model.revision < site.revision ? site.committed_ms[machine->model.revision + 1] : site.now_ms;
}

void feed_checker_applied(const struct machine *machine, int64_t before)
{
	for (int64_t at = before + 1; at <= machine->model.revision && machine_is_observer(machine); at++) {
		if (!model_includes(machine->model.profile, at) || site.committed_ms[at] <= machine->excused_ms)
			continue;
		deliveries++;
		late_deliveries += site.now_ms - site.committed_ms[at] > LATENCY_MS;
	}
}

void feed_checker_aged(const struct machine *machine)
{
	uint64_t age_ms = site.now_ms - machine_current_ms(machine);
	expect(age_ms <= AGE_ERROR_MS || machine_age_ms(machine) >= age_ms - AGE_ERROR_MS, "age");
}

static void observer_expect_served(const struct machine *observer)
{
	failover_ms_max = MAX(failover_ms_max, site.now_ms - observer->served_ms);
	expect(failover_ms_max <= FAILOVER_MS, "failover");
}

void feed_checker_attached(struct machine *machine)
{
	attachments++;
	if (machine_is_observer(machine) && machine_upstream(machine) != NULL) {
		observer_expect_served(machine);
		machine->served_ms = site.now_ms;
	}
}

uint64_t feed_checker_attachments(void)
{
	return attachments;
}

static bool observer_could_follow(const struct machine *observer)
{
	for (const struct machine *at = site.machines; at < site.machines + UPSTREAMS; at++)
		if (at->power == POWER_ON && site_connects(at, observer) &&
		    at->model.revision >= observer->model.revision)
			return observer->power == POWER_ON;
	return false;
}

void feed_checker_sample(void)
{
	for (struct machine *at = site.machines + MEMBERS; at < site.machines + UPSTREAMS; at++) {
		const struct machine *above = machine_upstream(at);
		for (size_t steps = 0; steps < UPSTREAMS && above != NULL && above != at; steps++)
			above = machine_upstream(above);
		if (above != at)
			at->rooted_ms = site.now_ms;
		expect(site.now_ms - at->rooted_ms <= LOOP_MS, "loop");
	}
	for (struct machine *at = site.machines + UPSTREAMS; at < site.machines + site.count; at++) {
		if (at->power != POWER_ON || site.is_cut_off[at->zone])
			at->excused_ms = site.now_ms;
		if (machine_upstream(at) != NULL || !observer_could_follow(at))
			at->served_ms = site.now_ms;
		observer_expect_served(at);
		expect(site.now_ms - MAX(machine_current_ms(at), at->excused_ms) <= PROGRESS_MS, "progress");
	}
}

void feed_checker_expect_zones(void)
{
	size_t strays = 0;
	for (const struct machine *at = site.machines + MEMBERS; at < site.machines + site.count; at++) {
		const struct machine *upstream = machine_upstream(at);
		bool is_right = upstream != NULL && upstream->zone == at->zone &&
		                (upstream >= site.machines + MEMBERS) == machine_is_observer(at);
		expect(is_right || machine_is_observer(at), "zones");
		strays += !is_right;
	}
	expect(strays * 100 <= site.count, "zones");
}

void feed_checker_expect_spread(unsigned tolerance_percent)
{
	for (const struct machine *at = site.machines + MEMBERS; at < site.machines + UPSTREAMS; at++) {
		uint64_t percent = publisher_stats(at->publisher).observers * RELAYS * 100 / (site.count - UPSTREAMS);
		expect(percent >= 100 - tolerance_percent && percent <= 100 + tolerance_percent, "spread");
	}
}

void feed_checker_expect_latency(void)
{
	printf("%" PRIu64 " deliveries, %.2f %% within a second, longest failover %" PRIu64 " ms: ", deliveries,
	       100 - 100.0 * (double)late_deliveries / (double)deliveries, failover_ms_max);
	expect(deliveries != 0 && late_deliveries * 100 <= deliveries, "latency");
}

void feed_checker_expect_complete(void)
{
	for (const struct machine *at = site.machines + MEMBERS; at < site.machines + site.count; at++) {
		expect(at->model.revision == site.revision, "progress");
		expect(machine_age_ms(at) <= FRESH_MS, "age");
	}
}
