/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers which mounts this node has had since the machine booted.
 *
 * Mount tables identify a mount only by its device number, and the kernel reuses these, perhaps for another node on the
 * same machine. But each FUSE mount has a directory in /sys/class/bdi for as long as anything refers to the mount, and
 * that directory's inode number is not reused. So one stat(2) tells whether a dead mount is still around.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { OWN_MOUNTS_MAX = 64 };

struct own_mounts {
	uint64_t devices[OWN_MOUNTS_MAX], serials[OWN_MOUNTS_MAX];
	size_t count;
};

/* Records the current mount in the data directory, and returns the earlier ones that still exist. */
struct own_mounts own_mounts_record(const char *data_directory, dev_t current);
/* Removes the mounts that no longer exist. */
void own_mounts_prune(struct own_mounts *mounts);
bool own_mounts_have(const struct own_mounts *mounts, dev_t device);
