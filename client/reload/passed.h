/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers which versions of a unit's files have passed a watcher's checks. The record outlasts a reboot, because a
 * typo typically makes a service fail at boot, and the undo comes afterwards. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* `digest` stands for the files. `checks` ends with NULL; a pass of other checks does not count. */
bool passed_has(const char *unit, const char *const *checks, uint32_t digest);
/* An error is ignored: the unit is then only not started again while its check fails. */
void passed_add(const char *unit, const char *const *checks, uint32_t digest);
