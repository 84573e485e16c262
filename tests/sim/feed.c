/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulator of the feed: three zones, each with a member, three relays and a third of the observers. All observers
 * start at once. Then each fault happens once, in an order and at places that the seed decides.
 *
 *     feed                         one run with 1,000 observers, and the planted faults
 *     feed OBSERVERS SEED [LAST]   one run for each seed
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bug.h"
#include "tests/sim/feed_checker.h"

enum {
	SAMPLE_MS = 100,
	SAVE_MS = 300, /* each profile has about one change in a second */
	START_MS = 8000,
	FAULT_MS = 8000,
	REPAIR_MS = 4000,
	RETURN_MS = 20000,
	BALANCE_MS = 240000,
	OBSERVERS_MANY = 1000,
	OBSERVERS_FEW = 450,
	PLANTED_SEEDS_MAX = 5,
};

enum fault {
	FAULT_RELAY_OFF,
	FAULT_RELAY_PAUSED,
	FAULT_ZONE_DARK,
	FAULT_MEMBER_OFF,
	FAULT_MEMBER_ALONE,
	FAULT_ZONE_CUT_OFF,
	FAULT_ZONE_HEADLESS,
	FAULT_OBSERVERS,
	FAULT_RELAY_KILLED, /* the last one, so that a relay has to get its observers back */
	FAULTS,
};

struct run {
	size_t observers;
	uint64_t seed;
	enum bug bug;
	const char *rule; /* that the planted fault must violate */
};

static const struct {
	enum bug bug;
	const char *name, *rule;
} planted[] = {
#define PLANTED(name, rule)                                                                                            \
	{                                                                                                              \
		BUG_FEED_##name, #name, rule                                                                           \
	}
    PLANTED(POSITION_OF_HELLO, "order"),  PLANTED(TRANSFER_KEPT, "transfers"), PLANTED(SHARED_BY_ALL, "profile"),
    PLANTED(OUTDATED_SHARED, "progress"), PLANTED(EMPTY_SKIPPED, "order"),     PLANTED(LOOP_ALLOWED, "loop"),
    PLANTED(AGE_FROM_ARRIVAL, "age"),     PLANTED(DIALS_IN_TURN, "failover"),  PLANTED(STALE_KEPT, "progress"),
    PLANTED(ZONE_IGNORED, "zones"),       PLANTED(FIRST_LISTED, "spread"),     PLANTED(LOAD_IGNORED, "spread"),
};

enum bug bug_planted;
static const char *expected_rule;
static bool is_saving = true;

static _Noreturn void run_end(bool has_passed)
{
	fflush(stdout);
	_exit(!has_passed);
}

void model_violated(const char *rule)
{
	printf("the rule \"%s\" is violated at %" PRIu64 " ms\n", rule, site.now_ms);
	run_end(expected_rule != NULL && strcmp(rule, expected_rule) == 0);
}

static void pass(uint64_t duration_ms)
{
	for (uint64_t end_ms = site.now_ms + duration_ms; site.now_ms < end_ms;) {
		uint64_t start_ms = site.now_ms;
		site_run_until(start_ms + random_below(&site.random, SAMPLE_MS));
		if (is_saving && start_ms % SAVE_MS == 0)
			site_commit();
		site_run_until(start_ms + SAMPLE_MS);
		feed_checker_sample();
	}
}

static void fault_begin(enum fault fault)
{
	struct machine *relay = &site.machines[MEMBERS + random_below(&site.random, RELAYS)];
	struct machine *member = &site.machines[relay->zone];
	switch (fault) {
	case FAULT_RELAY_OFF:
		machine_set_power(relay, POWER_OFF);
		relay->model.revision -= 10; /* they were not on its disk */
		break;
	case FAULT_RELAY_PAUSED:
		machine_set_power(relay, POWER_PAUSED);
		break;
	case FAULT_RELAY_KILLED:
		machine_set_power(relay, POWER_KILLED);
		break;
	case FAULT_ZONE_DARK:
		for (size_t at = relay->zone; at < UPSTREAMS; at += ZONES)
			machine_set_power(&site.machines[at], POWER_OFF);
		break;
	case FAULT_MEMBER_OFF:
		machine_set_power(member, POWER_OFF);
		break;
	case FAULT_MEMBER_ALONE:
		member->lacks_quorum = true;
		break;
	case FAULT_ZONE_HEADLESS:
		machine_set_power(member, POWER_KILLED);
		machine_set_power(relay, POWER_KILLED);
		site.is_cut_off[relay->zone] = true;
		break;
	case FAULT_ZONE_CUT_OFF:
		site.is_cut_off[relay->zone] = true;
		break;
	case FAULT_OBSERVERS:
		for (size_t at = UPSTREAMS; at < site.count; at += 10)
			machine_set_power(&site.machines[at], random_below(&site.random, POWER_ON));
		break;
	case FAULTS:
		break;
	}
}

static void repair(size_t count)
{
	memset(site.is_cut_off, 0, sizeof site.is_cut_off);
	for (size_t at = 0; at < count; at++) {
		site.machines[at].lacks_quorum = false;
		machine_set_power(&site.machines[at], POWER_ON);
	}
}

static void run_faults(void)
{
	enum fault faults[FAULTS] = {[FAULT_RELAY_KILLED] = FAULT_RELAY_KILLED};
	for (enum fault fault = 0; fault < FAULT_RELAY_KILLED; fault++) {
		size_t at = random_below(&site.random, fault + 1);
		faults[fault] = faults[at];
		faults[at] = fault;
	}
	site.has_resets = true;
	for (size_t at = 0; at < FAULTS; at++) {
		fault_begin(faults[at]);
		pass(FAULT_MS);
		repair(site.count);
		pass(REPAIR_MS);
	}
	site.has_resets = false;
}

static void run_story(const struct run *run)
{
	site_init(run->seed, run->observers);
	while (site.revision < 30)
		site_commit();
	repair(UPSTREAMS);
	pass(REPAIR_MS);
	repair(site.count);
	pass(START_MS);
	feed_checker_expect_zones();
	feed_checker_expect_spread(60);
	run_faults();
	pass(RETURN_MS);
	feed_checker_expect_latency();
	feed_checker_expect_zones();
	pass(BALANCE_MS);
	feed_checker_expect_spread(15);
	uint64_t before = feed_checker_attachments();
	pass(RETURN_MS);
	if (feed_checker_attachments() - before > run->observers / 100)
		model_violated("calm");
	is_saving = false;
	pass(REPAIR_MS);
	feed_checker_expect_complete();
}

/* In a process of its own, which frees nothing. */
static bool run_passes(struct run run)
{
	int status;
	printf("%zu observers, seed %" PRIu64 ": ", run.observers, run.seed);
	fflush(stdout);
	pid_t child = fork();
	if (child != 0)
		return child > 0 && waitpid(child, &status, 0) == child && status == 0;
	bug_planted = run.bug;
	expected_rule = run.rule;
	run_story(&run);
	puts("all rules hold");
	run_end(run.rule == NULL);
}

static bool planted_is_found(size_t at)
{
	for (uint64_t seed = 1; seed <= PLANTED_SEEDS_MAX; seed++) {
		printf("with the fault %s, ", planted[at].name);
		if (run_passes((struct run){OBSERVERS_FEW, seed, planted[at].bug, planted[at].rule}))
			return true;
	}
	printf("FAIL: the rule \"%s\" does not find the fault %s\n", planted[at].rule, planted[at].name);
	return false;
}

int main(int count, char **words)
{
	bool passes = true;
	if (count == 1) {
		passes &= run_passes((struct run){.observers = OBSERVERS_MANY, .seed = 1});
		for (size_t at = 0; at < sizeof planted / sizeof *planted; at++)
			passes &= planted_is_found(at);
		return !passes;
	}
	struct run run = {.observers = strtoul(words[1], NULL, 10)};
	if (count < 3 || count > 4 || run.observers < OBSERVERS_FEW) {
		fprintf(stderr, "usage: %s [OBSERVERS SEED [LAST]], with at least %d observers\n", words[0],
		        OBSERVERS_FEW);
		return 2;
	}
	for (run.seed = strtoull(words[2], NULL, 10); run.seed <= strtoull(words[count - 1], NULL, 10); run.seed++)
		passes &= run_passes(run);
	return !passes;
}
