/* SPDX-License-Identifier: Apache-2.0 */
/* The three places from which etcfs restore takes the files that it writes to the cluster. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* etcfs restore --at */
enum cli_exit restore_from_history(const struct invocation *invocation, struct arena *arena) MUST_USE;
/* etcfs restore --from */
enum cli_exit restore_from_backup(const struct invocation *invocation, struct arena *arena) MUST_USE;
/* etcfs restore --users --at */
enum cli_exit restore_accounts(const struct invocation *invocation, struct arena *arena) MUST_USE;

/* Narrows a request with the whole directory of the accounts down to those of --users [NAME]. */
enum cli_exit restore_select_accounts(const struct invocation *invocation, Etcfs__Control__ImportRequest *request,
                                      struct arena *arena) MUST_USE;
