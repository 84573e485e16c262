/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs lease, and the leases of etcfs put. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* Grants a lease, in the arena. ttl: as people write it. */
[[nodiscard]] enum cli_exit lease_grant(const struct invocation *invocation, const char *ttl, struct arena *arena,
                                        const Etcfs__Control__LeaseResponse **ret_response);
/* Prints the reason on EXIT_USAGE. */
[[nodiscard]] enum cli_exit lease_check_id(const char *id);
