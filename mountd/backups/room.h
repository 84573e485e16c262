/* SPDX-License-Identifier: Apache-2.0 */
/* The space that backups leave free on their filesystem. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/problem.h"

/* Others write there, too, so this leaves them a twentieth, and the node itself more. `has_data`: the node's own data
 * are on this filesystem. */
uint64_t room_reserve(uint64_t size_bytes, bool has_data);
/* Whether the data directory, or a directory in it that has a disk of its own, is on the same filesystem. */
bool room_has_data(int directory, const char *data_directory);
/* The free bytes beyond the reserve; negative if others have used a part of it. INT64_MAX: unknown. */
int64_t room_spare(int directory, bool has_data);
/* ERR_NO_SPACE with the problem, but no remedy: a file that grows by `more_bytes` would not leave enough. `path` names
 * the directory in the problem. */
enum err room_check(int directory, const char *path, bool has_data, uint64_t more_bytes, struct problem *ret_problem);
