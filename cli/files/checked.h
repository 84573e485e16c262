/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The option --check of edit, apply and together. The command sees the new files wherever programs of this machine will
 * find them: on the node's mount, and at the paths of etcfs sync. Nobody else sees them yet.
 */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* These do nothing without --check. They print why it has failed. */

/* Afterwards the request fails if somebody else changes the files that were checked. */
enum cli_exit checked_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                            struct arena *arena) MUST_USE;
enum cli_exit checked_amend(const struct invocation *invocation, const Etcfs__Control__AmendRequest *request,
                            struct arena *arena) MUST_USE;
