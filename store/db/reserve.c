/* SPDX-License-Identifier: Apache-2.0 */
#include "store/db/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"

static uint64_t reserve_size(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? (uint64_t)status.st_size : 0;
}

/* When users have filled an ext4 filesystem, it still has the blocks that it keeps for root. The count of free blocks
 * also includes some that nobody gets, so only an attempt can tell. */
bool reserve_finds_room(const char *directory, uint64_t bytes)
{
	struct statvfs status;
	if (file_room(directory) >= bytes)
		return true;
	if (statvfs(directory, &status) != 0 || status.f_bfree == status.f_bavail ||
	    (uint64_t)status.f_bfree * status.f_frsize < bytes)
		return false;
	AUTO_FD int fd = open(directory, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
	return fd >= 0 && fallocate(fd, 0, 0, (off_t)bytes) == 0;
}

void reserve_give(const char *directory)
{
	AUTO_FREE char *path = memory_format("%s/reserve", directory);
	uint64_t room = file_room(directory);
	if (room >= RESERVE_BYTES)
		return;
	bool gives = unlink(path) == 0;
	log_warn("disk_full",
	         "path=%s free_bytes=%" PRIu64
	         " reason=\"%s\" remedy=\"free up space on this disk; no data has been lost\"",
	         directory, room, gives ? "the store uses its reserve" : "the store has no reserve");
}

enum err reserve_check(const char *directory)
{
	if (reserve_finds_room(directory, RESERVE_OPEN_BYTES))
		return ERR_OK;
	log_error("disk_full",
	          "path=%s free_bytes=%" PRIu64 " reason=\"opening the store needs more\" remedy=\"free %d MiB on this "
	          "disk, and restart the node; no data has been lost\"",
	          directory, file_room(directory), RESERVE_BYTES >> 20);
	return ERR_NO_SPACE;
}

/* Half of the free space is left for those who write now, but what an opening needs comes first. */
static uint64_t reserve_wanted(uint64_t room)
{
	if (room >= (uint64_t)2 * RESERVE_BYTES)
		return RESERVE_BYTES;
	if (room / 2 >= RESERVE_BYTES_MIN)
		return room / 2;
	return room < RESERVE_BYTES_MIN ? room : RESERVE_BYTES_MIN;
}

void reserve_take(const char *directory, uint64_t left_bytes)
{
	AUTO_FREE char *path = memory_format("%s/reserve", directory);
	uint64_t size = reserve_size(path);
	if (size >= RESERVE_BYTES)
		return;
	uint64_t room = file_room(directory);
	uint64_t wanted = room > left_bytes ? reserve_wanted(room - left_bytes + size) : 0;
	if (wanted <= size)
		return;
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return; /* there is no space even for an empty file: the next call tries again */
	/* If the space is not enough, fallocate() changes nothing, and the reserve stays as it was. */
	if (fallocate(fd, 0, 0, (off_t)wanted) != 0 && errno == EOPNOTSUPP)
		log_debug("reserve_unsupported", "path=%s", path);
	close(fd);
}
