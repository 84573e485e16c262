/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/backups/room.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/directory.h"

enum { ROOM_PART = 20, ROOM_DATA_PART_MAX = 4, ROOM_MIB_SHIFT = 20 };
#define ROOM_BYTES_MAX (UINT64_C(10) << 30)
/* Of the node: the log grows by segments of 16 MiB, and the store needs space to compact itself. */
#define ROOM_DATA_BYTES (UINT64_C(256) << 20)

uint64_t room_reserve(uint64_t size_bytes, bool has_data)
{
	uint64_t part = size_bytes / ROOM_PART, data = size_bytes / ROOM_DATA_PART_MAX;
	part = part < ROOM_BYTES_MAX ? part : ROOM_BYTES_MAX;
	data = data < ROOM_DATA_BYTES ? data : ROOM_DATA_BYTES;
	return has_data && data > part ? data : part;
}

bool room_has_data(int directory, const char *data_directory)
{
	struct stat here, there;
	AUTO_DIRECTORY DIR *data = opendir(data_directory);
	if (data == NULL || fstat(directory, &here) != 0)
		return false;
	bool found = fstat(dirfd(data), &there) == 0 && there.st_dev == here.st_dev;
	for (const char *name; !found && (name = directory_next(data)) != NULL;)
		found = name[0] != '.' && fstatat(dirfd(data), name, &there, 0) == 0 && there.st_dev == here.st_dev;
	return found;
}

int64_t room_spare(int directory, bool has_data)
{
	struct statvfs status;
	if (fstatvfs(directory, &status) != 0 || status.f_blocks == 0)
		return INT64_MAX;
	return (int64_t)((uint64_t)status.f_bavail * status.f_frsize -
	                 room_reserve((uint64_t)status.f_blocks * status.f_frsize, has_data));
}

enum err room_check(int directory, const char *path, bool has_data, uint64_t more_bytes, struct problem *ret_problem)
{
	struct statvfs status;
	if (fstatvfs(directory, &status) != 0 || status.f_blocks == 0)
		return ERR_OK; /* unknown: the filesystem itself says when it is full */
	uint64_t free_bytes = (uint64_t)status.f_bavail * status.f_frsize;
	uint64_t reserve = room_reserve((uint64_t)status.f_blocks * status.f_frsize, has_data);
	if (free_bytes >= reserve && free_bytes - reserve >= more_bytes)
		return ERR_OK;
	return problem_of(ERR_NO_SPACE, ret_problem,
	                  "not enough space for a backup in %s: %" PRIu64
	                  " MiB are left after what it has written, and %" PRIu64 " MiB must stay free for %s",
	                  path, free_bytes >> ROOM_MIB_SHIFT, reserve >> ROOM_MIB_SHIFT,
	                  has_data ? "this node's own data" : "other programs");
}
