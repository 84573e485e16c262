/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file.h"
#include "sync/machine/machine.h"

enum { RESERVE_PLACES = 3, RESERVE_BLOCK_BYTES = 4096, RESERVE_EXCESS = 4 };

struct reserve_place {
	const char *parent, *path;
	dev_t device;
};

/* One for each filesystem. */
static size_t reserve_find(const struct reserve *reserve, struct reserve_place *places, struct arena *arena)
{
	const struct synced *synced = reserve->synced;
	const char *root = reserve->location->is_apart ? reserve->location->root : NULL;
	const char *const all[RESERVE_PLACES][2] = {{STATE_DIRECTORY, "reserve:"},
	                                            {SYNCED_DIRECTORY, ".work/reserve:"},
	                                            {reserve->is_needed_apart ? root : NULL, SYNCED_HIDDEN "reserve:"}};
	size_t count = 0;
	for (size_t at = 0; at < RESERVE_PLACES; at++) {
		struct stat facts;
		bool is_new = all[at][0] != NULL && stat(all[at][0], &facts) == 0;
		for (size_t known = 0; known < count && is_new; known++)
			is_new = places[known].device != facts.st_dev;
		if (is_new)
			places[count++] = (struct reserve_place){
			    all[at][0], arena_format(arena, "%s/%s%s", all[at][0], all[at][1], synced->file),
			    facts.st_dev};
	}
	return count;
}

const char *reserve_state_spares(const struct reserve *reserve, struct arena *arena)
{
	return arena_format(arena, STATE_DIRECTORY "/spare:%s", reserve->synced->file);
}

const char *reserve_file_spares(const struct reserve *reserve, struct arena *arena)
{
	const struct location *location = reserve->location;
	return location->is_apart
	           ? arena_format(arena, "%s/" SYNCED_HIDDEN "spare:%s", location->root, reserve->synced->file)
	           : arena_format(arena, SYNCED_DIRECTORY "/.work/spare:%s", reserve->synced->file);
}

/* XFS refuses to create even an empty file unless a few hundred KiB are free. So that part of the free space does not
 * count, and the reserve is larger by as much. */
static uint64_t reserve_room_at(const struct reserve *reserve, const char *parent)
{
	struct statvfs disk;
	bool lacks_inodes = statvfs(parent, &disk) == 0 && disk.f_files != 0 && disk.f_favail < reserve->files;
	uint64_t room = file_room(parent), unusable = machine_full_bytes(parent);
	return lacks_inodes || room < unusable ? 0 : room - unusable;
}

uint64_t reserve_room(const struct reserve *reserve)
{
	AUTO_ARENA struct arena arena = {0};
	struct reserve_place places[RESERVE_PLACES];
	uint64_t room = UINT64_MAX;
	for (size_t at = reserve_find(reserve, places, &arena); at-- > 0;) {
		uint64_t here = reserve_room_at(reserve, places[at].parent);
		room = MIN(room, here);
	}
	return room;
}

static void reserve_make_directory(const char *path)
{
	if (mkdir(path, 0700) != 0 && errno == ENOENT) {
		synced_ignore_private();
		mkdir(SYNCED_DIRECTORY "/.work", 0700);
		mkdir(path, 0700);
	}
}

/* The file "0" has the blocks, and the others are empty. */
static void reserve_fill(const struct reserve *reserve, const char *path, off_t wanted, struct arena *arena)
{
	reserve_make_directory(path);
	int fd = open(arena_format(arena, "%s/0", path), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	bool has_files = access(arena_format(arena, "%s/%zu", path, reserve->files - 1), F_OK) == 0;
	for (size_t at = 1; at < reserve->files && !has_files; at++)
		mknod(arena_format(arena, "%s/%zu", path, at), S_IFREG | 0600, 0);
	off_t size = lseek(fd, 0, SEEK_END), kept = reserve->keeps_headroom ? RESERVE_HEADROOM_MAX : 0;
	if (size > RESERVE_EXCESS * wanted + kept && ftruncate(fd, wanted) == 0)
		size = wanted;
	for (off_t step = wanted - size; size < wanted && step >= RESERVE_BLOCK_BYTES;
	     step = MIN(step / 2, wanted - size))
		size += posix_fallocate(fd, size, step) == 0 ? step : 0;
	close(fd);
}

static uint64_t reserve_claimable(const struct reserve *reserve, enum reserve_claim claim, const char *parent)
{
	return claim == RESERVE_ANY ? UINT64_MAX : reserve_room_at(reserve, parent);
}

static void reserve_fill_spares(const char *spares, const struct spare_plan *plan, uint64_t room)
{
	if (room == 0)
		return;
	reserve_make_directory(spares);
	spare_keep(spares, plan, room);
}

void reserve_keep(const struct reserve *reserve, enum reserve_claim claim)
{
	AUTO_ARENA struct arena arena = {0};
	struct reserve_place places[RESERVE_PLACES];
	for (size_t at = reserve_find(reserve, places, &arena); at-- > 0;) {
		uint64_t half = reserve_claimable(reserve, claim, places[at].parent) / 2;
		uint64_t wanted = reserve->bytes + reserve->headroom + machine_full_bytes(places[at].parent);
		if (half >= reserve->bytes)
			reserve_fill(reserve, places[at].path, (off_t)MIN(half, wanted), &arena);
	}
	const struct location *location = reserve->location;
	const char *files_parent = location->is_apart ? location->root : SYNCED_DIRECTORY;
	reserve_fill_spares(reserve_state_spares(reserve, &arena), &reserve->for_state,
	                    reserve_claimable(reserve, claim, STATE_DIRECTORY));
	if (!location->is_apart || reserve->is_needed_apart)
		reserve_fill_spares(reserve_file_spares(reserve, &arena), &reserve->for_files,
		                    reserve_claimable(reserve, claim, files_parent));
	spare_keep_names(STATE_DIRECTORY);
	spare_keep_names(SYNCED_DIRECTORY "/.work");
}

/* Some filesystems reuse freed blocks only after their journal has been committed. */
void reserve_release(const struct reserve *reserve)
{
	AUTO_ARENA struct arena arena = {0};
	struct reserve_place places[RESERVE_PLACES];
	for (size_t at = reserve_find(reserve, places, &arena); at-- > 0;) {
		enum err err = file_remove_tree(places[at].path);
		err = err == ERR_OK ? file_sync_directory(places[at].parent) : err;
		(void)err; /* logged */
	}
}

void reserve_remove(const struct synced *synced, const struct location *location)
{
	AUTO_ARENA struct arena arena = {0};
	const struct reserve reserve = {.synced = synced, .location = location, .is_needed_apart = true};
	const char *spares[] = {reserve_state_spares(&reserve, &arena), reserve_file_spares(&reserve, &arena)};
	for (size_t at = 0; at < sizeof spares / sizeof *spares; at++) {
		enum err err = file_remove_tree(spares[at]);
		(void)err; /* logged */
	}
	reserve_release(&reserve);
}
