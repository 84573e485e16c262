/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/reserve.h"

#include <sys/param.h>
#include <sys/statvfs.h>

enum { RESERVE_PART = 10, RESERVE_TREES = 2, RESERVE_ENTRY_BYTES = 512 /* for the name and the inode */ };

/* Some filesystems report no total, as btrfs does for inodes. */
static uint64_t allowance_of(uint64_t total, uint64_t available, uint64_t reserve_max)
{
	uint64_t reserve = MIN(total / RESERVE_PART, reserve_max);
	if (total == 0)
		return UINT64_MAX;
	return available > reserve ? (available - reserve) / RESERVE_TREES : 0;
}

struct allowance allowance_measure(int directory, uint64_t store_bytes)
{
	struct statvfs disk;
	if (fstatvfs(directory, &disk) != 0 || disk.f_frsize == 0)
		return ALLOWANCE_UNLIMITED;
	uint64_t free_bytes = disk.f_bavail * disk.f_frsize;
	return (struct allowance){
	    .bytes = allowance_of(disk.f_blocks * disk.f_frsize, free_bytes - MIN(free_bytes, store_bytes),
	                          RESERVE_BYTES_MAX),
	    .inodes = allowance_of(disk.f_files, disk.f_favail, RESERVE_INODES_MAX),
	    .block_bytes = disk.f_frsize,
	};
}

uint64_t allowance_cost(const struct allowance *allowance, const struct object *object)
{
	uint64_t size = object->record.attr.size + (object->is_directory ? 0 : object->record.value.size);
	return (size / allowance->block_bytes + 1) * allowance->block_bytes + RESERVE_ENTRY_BYTES;
}

bool allowance_take(struct allowance *allowance, uint64_t cost_bytes)
{
	if (allowance->inodes == 0 || allowance->bytes < cost_bytes)
		return false;
	allowance->inodes--;
	allowance->bytes -= cost_bytes;
	return true;
}
