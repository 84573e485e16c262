/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs check commands on a change before it is committed. They see the new files wherever programs of this machine will
 * find them: on the node's mount, at the paths of etcfs sync, and in bind mounts of either. Nobody else sees them yet.
 *
 * Without --check, the checks of this machine's synced paths and services apply. A change that fails them would be held
 * on every machine, and later changes with it. A change that they cannot see is refused too. `--check true` skips all.
 */
#pragma once

#include "cli/change/plan.h"

/* Whether this machine's synced paths concern the command: root runs it, and not against a remote node. */
bool change_knows_paths(const struct invocation *invocation);
[[nodiscard]] enum cli_exit change_run_checks(struct plan *plan);
