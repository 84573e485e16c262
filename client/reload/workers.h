/* SPDX-License-Identifier: Apache-2.0 */
/* nginx and HAProxy are reloaded by a signal, so systemd reports a success even if they go on with their old files, as
 * they do if a new port is in use. But they start new worker processes only if they have loaded the new files. */
#pragma once

#include <stdint.h>

/* Whether this is the main process of such a service, and all of its workers have started before `since_ms`, by the
 * steady clock. */
bool workers_are_old(uint32_t main_pid, uint64_t since_ms);
