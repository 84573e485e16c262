/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/excuses.h"

#include <string.h>

#include "base/check.h"

enum { EXCUSES_MAX = 2048 };

static struct record {
	enum excuse kind;
	const struct machine *machine;
	const char *name, *why;
} records[EXCUSES_MAX];
static size_t record_count;
static const char *counted; /* one on each line */

void excuses_reset(void)
{
	record_count = 0;
	counted = "\n";
}

void checker_excuse(enum excuse kind, const struct machine *machine, const char *name, const char *why)
{
	check(record_count < EXCUSES_MAX);
	records[record_count++] = (struct record){kind, machine, name, why};
}

bool excuses_count(const char *why, bool applies)
{
	if (applies && strstr(counted, FORMAT("\n%s\n", why)) == NULL) {
		counted = FORMAT("%s%s\n", counted, why);
		world_count(TALLY_EXCUSE, why);
	}
	return applies;
}

void excuses_end_machine(void)
{
	world_count(TALLY_EXCUSE, "(machines at rest)");
	if (strcmp(counted, "\n") == 0)
		world_count(TALLY_EXCUSE, "(machines at rest that need none)");
	counted = "\n";
}

/* A directory and its files hold each other, and accounts depend on each other through their IDs. */
static bool excuses_relate(const char *name, const char *other)
{
	return world_is(SHAPE_USERS) || name_is_below(name, other) || name_is_below(other, name);
}

bool excuses_cover(enum excuse kind, const struct machine *machine, const char *name)
{
	for (const struct record *record = records; record < records + record_count; record++)
		if (record->kind >= kind && (record->machine == ALL_MACHINES || record->machine == machine) &&
		    excuses_relate(record->name, name))
			return excuses_count(
			    FORMAT("%s after %s", kind == EXCUSES_HOLDS ? "hold" : "harm", record->why), true);
	return false;
}
