/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `etcfs setup --read-only`. Root on the new machine can change its options, so they cannot make it a member that only
 * reads: the cluster has to know that before the machine gets its key. The options only ensure that the machine does
 * not join in another way by mistake.
 */
#pragma once

#include "client/node/setup_node.h"

/* Changes the options of a node that joins, so that it only takes the place that was added for it at `url`. */
void setup_reader_restrict(struct setup_node *node, const char *url, struct arena *arena);
/* Whether a machine of this name would only read if it joined now. False if that daemon does not answer. */
bool setup_reader_is_forced(const char *data_directory, const char *name, struct arena *arena);
/* Adds the member through the daemon with this data directory, unless it is there and only reads. ERR_INVALID with the
 * problem. */
enum err setup_reader_add(const char *data_directory, const char *name, const char *url, struct arena *arena,
                          struct problem *ret_problem);
