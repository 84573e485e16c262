/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers a watcher's job until the watcher has seen it end, so that a restarted watcher does not repeat it. The
 * record lasts until the next boot. Errors are ignored: the job is then repeated. */
#pragma once

#include "base/bytes.h"

/* Call it just before the job is sent. `path` is the watched one, and `checksum` stands for its files. */
void sent_note(const char *unit, struct bytes path, uint32_t checksum);
void sent_forget(const char *unit, struct bytes path);
/* Whether a job was noted for these files, and the unit has changed its state since, so that systemd has got it. */
bool sent_has(const char *unit, struct bytes path, uint32_t checksum);
