/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Raises the finding old_mount for services and containers that did not get the current mount (see scan.h).
 *
 * That can only happen when the mount is replaced, so a thread searches right after the start, and then less and less
 * often. While it finds programs, it searches every few seconds, to notice their restart.
 */
#pragma once

#include "replica/replica.h"

struct old_mount_options {
	const char *data_directory, *mount_point;
	const char *copy_directory; /* may be NULL */
};

struct old_mount;
/* Call it between replica_open() and replica_start(). The strings are lent until old_mount_free(). */
struct old_mount *old_mount_new(const struct old_mount_options *options, struct replica *replica);
/* Call it once the mount is in place. */
enum err old_mount_start(struct old_mount *old_mount);
/* These two accept NULL. Free it after replica_stop(). */
void old_mount_stop(struct old_mount *old_mount);
void old_mount_free(struct old_mount *old_mount);
