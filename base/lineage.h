/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The id of a cluster that `etcfs recover` has made without losing a change. Its revisions mean the same as those of
 * the cluster before it, so whoever remembers one of them can carry on.
 *
 * The upper half of such an id is random, and the lower half is a checksum of the upper half and the former id. The
 * relation therefore needs no record, and reaches every member, relay and observer with the id itself. Two clusters
 * that continue the same one do not continue each other.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* A new id for a cluster that continues `former`. Never 0. ON_ANY_THREAD */
uint64_t lineage_next(uint64_t former);
/* Whether `cluster` is `former`, or directly continues it. ON_ANY_THREAD */
bool lineage_includes(uint64_t cluster, uint64_t former);
