/* SPDX-License-Identifier: Apache-2.0 */
/* Enables and starts etcfs-sync.service. These functions set session->has_changed, and respect --dry-run. */
#pragma once

#include "cli/sync/session.h"

/* Waits until the unit has started. Without a running systemd, it only prints a hint. */
[[nodiscard]] enum cli_exit unit_start(struct session *session);
/* The same, but it also works early in a boot, in a chroot, and on the image of --root. */
[[nodiscard]] enum cli_exit unit_enable(struct session *session);
