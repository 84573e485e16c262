/* SPDX-License-Identifier: Apache-2.0 */
/* The background thread, for work that belongs to no request: answers interrupted and overdue calls, lets waiting
 * lock requests continue, commits content that has been staged for a second, and notices that the filesystem was
 * unmounted. */
#pragma once

#include "base/err.h"
#include "fs/call/call.h"

struct background;

struct background *background_new(struct fs *fs);
enum err background_start(struct background *background);
void background_stop(struct background *background);
void background_free(struct background *background);
