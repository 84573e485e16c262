/* SPDX-License-Identifier: Apache-2.0 */
/* What `etcfs service` asks systemd, and what it changes there. Names lack ".service". Errors are printed. */
#pragma once

#include "cli/common/command.h"
#include "client/reload/services.h"

/* Resolves an alias, such as sshd for ssh. Otherwise returns the name itself. */
const char *units_real_name(const char *name, struct arena *arena);
/* Refuses a service that is missing, that starts before the mount exists, or that cannot pick up its files. */
[[nodiscard]] enum cli_exit units_check(const struct local_service *service, struct arena *arena);
/* Runs `systemctl QUESTION` for the service's reload unit. */
bool units_watcher_is(const char *question, const char *name, struct arena *arena);
/* Writes the drop-ins, and enables and starts the reload unit. Leaves a running watcher alone if nothing differs. */
[[nodiscard]] enum cli_exit units_install(const struct local_service *service, struct arena *arena, bool *ret_changed);
[[nodiscard]] enum cli_exit units_remove(const struct local_service *service, struct arena *arena);
