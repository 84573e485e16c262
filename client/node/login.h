/* SPDX-License-Identifier: Apache-2.0 */
/* The user of the cluster that the commands run for: --user NAME[:PASSWORD], or ETCFS_USER. */
#pragma once

#include "base/http_client/remote.h"
#include "client/terminal/invocation.h"

/* Logs in, unless this process did so a moment ago. *ret_token is "" without a user, and if users are not enabled. Asks
 * a person for a missing password. Reports the reason on EXIT_USAGE, EXIT_FAILED and EXIT_NO_CONNECTION. But if the
 * daemon ends meanwhile, and `lost` is not NULL, it only sets that. Gives up within a second after `timeout_ms`, unless
 * that is 0. */
[[nodiscard]] enum cli_exit login_token(const struct invocation *invocation, const struct remote *remote,
                                        uint32_t timeout_ms, bool *lost, const char **ret_token);
/* The user who has logged in, or NULL. */
const char *login_name(void);
