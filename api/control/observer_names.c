/* SPDX-License-Identifier: Apache-2.0 */
/* How rollouts name observers. Machines from one image often have the same host name. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/control/control.h"

static int observer_order(const void *left, const void *right)
{
	const Etcfs__Control__Observer *one = *(Etcfs__Control__Observer *const *)left,
	                               *other = *(Etcfs__Control__Observer *const *)right;
	int order = strcmp(one->profile, other->profile);
	return order != 0 ? order : strcmp(one->name, other->name);
}

void control_mark_namesakes(Etcfs__Control__Observer **observers, size_t count)
{
	if (count > 1)
		qsort(observers, count, sizeof(void *), observer_order);
	for (size_t at = 1; at < count; at++)
		if (observer_order(&observers[at - 1], &observers[at]) == 0)
			observers[at - 1]->has_namesake = observers[at]->has_namesake = true;
}

char *control_observer_label(const Etcfs__Control__Observer *observer, struct arena *arena)
{
	return observer->has_namesake
	           ? arena_format(arena, "%s/%s@%s", observer->profile, observer->name, observer->address)
	           : arena_format(arena, "%s/%s", observer->profile, observer->name);
}

char *control_observer_key(const char *profile, const char *name, uint32_t tag, struct arena *arena)
{
	return tag != 0 ? arena_format(arena, "%s/%s#%08" PRIx32, profile, name, tag)
	                : arena_format(arena, "%s/%s", profile, name);
}

bool control_observer_has(const Etcfs__Control__Observer *observer, const char *trouble)
{
	for (size_t at = 0; at < observer->n_troubles; at++)
		if (strcmp(observer->troubles[at], trouble) == 0)
			return true;
	return false;
}
