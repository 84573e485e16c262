/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sums a table up by profile and zone. An observer chooses its zone itself, so the groups are limited: if there are too
 * many, the profiles with the most zones have their last ones in one group, CENSUS_OTHERS. Nobody is left out.
 */
#pragma once

#include "replica/census/table.h"

/* Appends at most CENSUS_GROUPS_MAX groups, in the order of their names. They fit into a batch. */
void census_sum(const struct census *census, struct buffer *buffer);
/* Reads them from any bytes, into the arena. Returns their number. */
size_t census_groups_decode(struct bytes bytes, struct arena *arena, const struct census_group **ret_groups);
