/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/groups.h"

#include <stdlib.h>
#include <string.h>

#include "base/map.h"

struct groups {
	struct census_group **all;
	size_t count;
};

static void group_add(struct census_group *group, const struct census_group *other)
{
	group->count += other->count;
	group->relays += other->relays;
	group->overflows |= other->overflows;
	group->age_ms = other->age_ms > group->age_ms ? other->age_ms : group->age_ms;
	for (size_t flag = 0; flag < CENSUS_FLAGS; flag++)
		group->flagged[flag] += other->flagged[flag];
}

static struct census_group group_of(const struct census_report *report)
{
	if (report->is_overflow)
		return (struct census_group){.overflows = true};
	struct census_group group = {.count = 1, .relays = report->is_relay};
	for (size_t flag = 0; flag < CENSUS_FLAGS; flag++)
		group.flagged[flag] = (report->flags & CENSUS_BIT(flag)) != 0;
	group.age_ms = group.flagged[CENSUS_GONE] == 0 ? census_report_age_ms(report) : 0;
	return group;
}

static int group_compare(const void *left, const void *right)
{
	const struct census_group *one = *(struct census_group *const *)left,
	                          *other = *(struct census_group *const *)right;
	int order = strverscmp(one->profile, other->profile);
	return order != 0 ? order : strverscmp(one->zone, other->zone);
}

static struct groups groups_of(const struct census *census, struct arena *arena)
{
	struct groups groups = {0};
	struct map by_name = {0};
	struct census_walk walk;
	census_walk_begin(census, 0, &walk);
	for (struct census_report report; census_walk_next(&walk, &report);) {
		if (report.is_forgotten)
			continue;
		uint64_t hash = census_hash(census, &(struct census_key){report.key.profile, report.zone, 0});
		struct census_group *group = map_find(&by_name, hash), one = group_of(&report);
		if (group == NULL) {
			group = arena_take(arena, sizeof *group);
			*group = (struct census_group){.profile = report.key.profile, .zone = report.zone};
			map_set(&by_name, hash, group);
			groups.all = arena_more(arena, groups.all, groups.count, sizeof(void *));
			groups.all[groups.count++] = group;
		}
		group_add(group, &one);
	}
	map_fini(&by_name);
	if (groups.count > 1)
		qsort(groups.all, groups.count, sizeof(void *), group_compare);
	return groups;
}

static void groups_fold_zones(struct groups *groups, size_t zones_max)
{
	size_t kept = 0, zones = 0;
	for (size_t at = 0; at < groups->count; at++) {
		struct census_group *last = kept != 0 ? groups->all[kept - 1] : NULL;
		zones = last != NULL && strcmp(last->profile, groups->all[at]->profile) == 0 ? zones + 1 : 1;
		if (last != NULL && zones > zones_max) {
			last->zone = CENSUS_OTHERS;
			group_add(last, groups->all[at]);
		} else {
			groups->all[kept++] = groups->all[at];
		}
	}
	groups->count = kept;
}

void census_sum(const struct census *census, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	struct groups groups = groups_of(census, &arena);
	for (size_t zones = CENSUS_GROUPS_MAX / 2; zones != 0 && groups.count > CENSUS_GROUPS_MAX; zones /= 2)
		groups_fold_zones(&groups, zones);
	while (groups.count > CENSUS_GROUPS_MAX) {
		struct census_group *last = groups.all[CENSUS_GROUPS_MAX - 1];
		last->profile = last->zone = CENSUS_OTHERS;
		group_add(last, groups.all[--groups.count]);
	}
	for (size_t at = 0; at < groups.count; at++)
		census_group_encode(groups.all[at], buffer);
}

size_t census_groups_decode(struct bytes bytes, struct arena *arena, const struct census_group **ret_groups)
{
	struct cursor cursor = cursor_over(bytes);
	struct census_group *all = NULL, group;
	size_t count = 0;
	while (count < CENSUS_GROUPS_MAX && census_group_decode(&cursor, arena, &group)) {
		all = arena_more(arena, all, count, sizeof *all);
		all[count++] = group;
	}
	*ret_groups = all;
	return count;
}
