/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data directory of a member looks the same before its first start as when its disk is not mounted. A member that
 * founded an empty cluster then would show no files, and erase its local copy. So it leaves a mark outside that
 * directory: with its certificates, or else next to its configuration file or the directory itself.
 */
#pragma once

#include "mountd/config/config.h"

/* NULL: there is no place for the mark. */
const char *has_run_path(const struct config *config, struct arena *arena);
/* ERR_NOT_FOUND, with the problem: the node has run before, has no data, and has no new order to restore or join. */
enum err has_run_check(const struct config *config, struct problem *ret_problem);
/* Call it when nothing is in the way of the start any more. A failure is logged. */
void has_run_record(const struct config *config);
