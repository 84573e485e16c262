/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the simulator of whole nodes itself. Plants the faults of base/bug.h, one at a time, and requires that each is
 * found within a number of seeds.
 *
 *     stack_bugs [--trace] [NAME [SEED]]
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/check.h"
#include "tests/sim/stack_counters.h"
#include "tests/sim/stack_jobs.h"
#include "tests/sim/stack_world.h"

enum { BUGS_SEEDS_MAX = 1000 };

enum bug bug_planted;

static const struct {
	enum bug bug;
	const char *name;
} bugs[] = {
    {BUG_NO_SYNC, "no-sync"},
    {BUG_WRITTEN_BEFORE_SYNC, "written-before-sync"},
    {BUG_SENT_BEFORE_DURABLE, "sent-before-durable"},
    {BUG_TRIM_BEYOND_FLUSHED, "trim-beyond-flushed"},
    {BUG_INSTALL_KEEPS_LOG, "install-keeps-log"},
    {BUG_INSTALL_NOT_NOTED, "install-not-noted"},
    {BUG_APPLIED_APART, "applied-apart"},
    {BUG_FAMILY_LEFT_OUT, "family-left-out"},
    {BUG_SESSION_FORGOTTEN, "session-forgotten"},
    {BUG_SESSION_NOT_LOADED, "session-not-loaded"},
    {BUG_NEVER_IN_DOUBT, "never-in-doubt"},
    {BUG_BARRIER_IGNORES_APPLIED, "barrier-ignores-applied"},
    {BUG_BARRIER_JOINS_ROUND, "barrier-joins-round"},
    {BUG_LEASE_WITHOUT_CLOCK, "lease-without-clock"},
    {BUG_LEASE_KEPT_IN_VAIN, "lease-kept-in-vain"},
    {BUG_COMMIT_NOT_NOTED, "commit-not-noted"},
    {BUG_COMMIT_NOT_SYNCED, "commit-not-synced"},
    {BUG_CONTENT_DROPPED_EARLY, "content-dropped-early"},
    {BUG_CONVERTED_UNWRITTEN, "converted-unwritten"},
    {BUG_READER_HEARD, "reader-heard"},
    {BUG_PARENTS_UNTOUCHED, "parents-untouched"},
    {BUG_WITNESS_UNCHECKED, "witness-unchecked"},
    {BUG_ONE_BRANCH_TOUCHED, "one-branch-touched"},
    {BUG_LEASE_END_UNTOUCHED, "lease-end-untouched"},
    {BUG_CLOCKS_NEVER_STOP, "clocks-never-stop"},
    {BUG_TRANSFER_WITH_READ_LEASES, "transfer-with-read-leases"},
    {BUG_RETURN_WITH_CACHES, "return-with-caches"},
    {BUG_GRANT_AFTER_RETURN, "grant-after-return"},
    {BUG_READ_LEASE_FROM_GRANT, "read-lease-from-grant"},
    {BUG_READ_LEASE_BEHIND, "read-lease-behind"},
    {BUG_SHOWN_FOR_LATER_LEASES, "shown-for-later-leases"},
    {BUG_SHOWN_TOO_SHORTLY, "shown-too-shortly"},
    {BUG_SUBTREE_NOT_RECALLED, "subtree-not-recalled"},
    {BUG_SUBTREE_BEHIND, "subtree-behind"},
    {BUG_SUBTREE_KEPT, "subtree-kept"},
    {BUG_EXCLUSION_IGNORED, "exclusion-ignored"},
    {BUG_EXCLUDED_FILE_CACHED, "excluded-file-cached"},
    {BUG_EXCLUDED_FILE_CREATED, "excluded-file-created"},
    {BUG_EXCLUDED_FROM_EARLIER_LEASES, "excluded-from-earlier-leases"},
    {BUG_EXCLUSION_ENDS_BEHIND, "exclusion-ends-behind"},
    {BUG_SUSPENSION_IGNORED, "suspension-ignored"},
    {BUG_SUSPENDED_KEY_CACHED, "suspended-key-cached"},
    {BUG_SUSPENSION_WITHOUT_PARENT, "suspension-without-parent"},
    {BUG_SUSPENSION_FOR_TREES, "suspension-for-trees"},
    {BUG_SUSPENSIONS_NOT_COUNTED, "suspensions-not-counted"},
    {BUG_RESUMED_BEHIND, "resumed-behind"},
    {BUG_RESUMED_IN_DOUBT, "resumed-in-doubt"},
    {BUG_MARKER_UNGUARDED, "marker-unguarded"},
};

static bool bugs_is_found(size_t at)
{
	struct jobs jobs = {.first = 1, .last = BUGS_SEEDS_MAX, .count = jobs_of_machine()};
	bug_planted = bugs[at].bug;
	struct jobs_outcome outcome = jobs_run(&jobs);
	if (outcome.good)
		printf("%-24s NOT FOUND in %d seeds\n", bugs[at].name, BUGS_SEEDS_MAX);
	else
		printf("%-24s found by seed %ju\n", bugs[at].name, (uintmax_t)outcome.seed);
	return !outcome.good;
}

/* For use by hand: runs one seed with all its output. */
static int bugs_show(size_t at, const char *seed)
{
	struct jobs jobs = {.count = 1};
	jobs.first = jobs.last = strtoull(seed, NULL, 10);
	bug_planted = bugs[at].bug;
	return jobs_run(&jobs).good ? 0 : 1;
}

static void bugs_hush(void)
{
	int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
	check(nowhere >= 0);
	dup2(nowhere, STDERR_FILENO);
	close(nowhere);
}

int main(int argc, char **argv)
{
	unsigned missed = 0;
	world_traces = argc > 1 && strcmp(argv[1], "--trace") == 0;
	const char *name = argc > 1 + world_traces ? argv[1 + world_traces] : NULL;
	const char *seed = argc > 2 + world_traces ? argv[2 + world_traces] : NULL;
	jobs_skip();
	counters_share();
	if (seed == NULL)
		bugs_hush();
	for (size_t i = 0; i < sizeof bugs / sizeof bugs[0]; i++) {
		if (name != NULL && strcmp(name, bugs[i].name) != 0)
			continue;
		if (seed != NULL)
			return bugs_show(i, seed);
		missed += !bugs_is_found(i);
	}
	printf("%u not found\n", missed);
	return missed != 0;
}
