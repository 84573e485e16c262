/* SPDX-License-Identifier: Apache-2.0 */
/* The three places from which etcfs restore takes the files that it writes to the cluster. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* etcfs restore --at */
[[nodiscard]] enum cli_exit restore_from_history(const struct invocation *invocation, struct arena *arena);
/* etcfs restore --from */
[[nodiscard]] enum cli_exit restore_from_backup(const struct invocation *invocation, struct arena *arena);
/* etcfs restore --users --at */
[[nodiscard]] enum cli_exit restore_accounts(const struct invocation *invocation, struct arena *arena);

/* Narrows a request with the whole directory of the accounts down to those of --users [NAME]. */
[[nodiscard]] enum cli_exit restore_select_accounts(const struct invocation *invocation,
                                                    Etcfs__Control__ImportRequest *request, struct arena *arena);
