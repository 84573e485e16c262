/* SPDX-License-Identifier: Apache-2.0 */
/* POSIX rules for the attributes of changed files. store/object/attr.h has those that the commands share. */
#pragma once

#include <stdint.h>
#include <sys/stat.h>

#include "base/caller.h"
#include "fs/replay/replay.h"
#include "store/object/attr.h"

/* The mode after a write or a truncation (Linux: setattr_should_drop_suidgid()). Root keeps the set-id bits. A member
 * of the file's group keeps a set-group-ID bit without group execution, which is no privilege. */
uint32_t mode_after_write(const struct attr *attr, const struct caller *writer);
/* Whether the result of mode_after_write() depends on the writer's groups. */
bool mode_needs_groups(uint32_t mode);
/* Applies the changes that setattr asks for (FUSE_SET_ATTR_…, except the size and the mode). */
void mode_set_attr(struct attr *attr, const struct stat *asked, int to_set, int64_t now_ns);
