/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a copy of each member's sync list in the cluster, so that it outlasts the machine and is in every backup. The
 * copy is an internal record under the member's name. It is only ever printed: no machine takes a command from it.
 *
 * A replacement or a reinstalled machine has the name, but not the list. So it leaves the record alone while its own
 * list is empty, and afterwards keeps the entries of its predecessors until it has the same ones.
 */
#pragma once

#include "sync/cluster/cluster.h"
#include "sync/cluster/lists.pb-c.h"

/* Each record is directly below this key. */
#define LISTS_DIRECTORY BYTES_LITERAL("\0etcfs.sync/")

struct bytes lists_key(const char *member, struct arena *arena);
/* Writes only if the record has to change. It does nothing on a node that cannot write, on another machine's node, and
 * for a list with a mistake. */
enum err lists_store(struct cluster *cluster, const struct synced_list *list, struct problem *ret_problem);
