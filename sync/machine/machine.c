/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include "base/clock.h"
#include "base/file.h"
#include "sync/machine/disk.h"
#include "sync/machine/location.h"

enum {
	MACHINE_BOOT_ID_BYTES = 36,
	MACHINE_ID_BYTES = 32,
	MACHINE_RESTORE_SECONDS = 300,
	/* Filesystems refuse writes before they report no free block. On a small one, the limit is a hundredth. */
	MACHINE_FULL_BYTES = 1 << 20,
	MACHINE_FULL_DIVISOR = 100,
};

const char *machine_boot_id(struct arena *arena)
{
	char *text = arena_take(arena, MACHINE_BOOT_ID_BYTES + 1);
	file_peek("/proc/sys/kernel/random/boot_id", text, MACHINE_BOOT_ID_BYTES + 1);
	return text;
}

/* An image has no machine ID until its first boot. If systemd cannot write the new ID to /etc, it mounts a file from
 * /run there, and may never save the ID. */
struct identity machine_identify(struct arena *arena)
{
	struct statfs file, etc;
	char text[MACHINE_ID_BYTES + 2]; /* one more character shows an ID that is too long */
	file_peek(MACHINE_ID, text, sizeof text);
	bool is_valid = strspn(text, "0123456789abcdef") == MACHINE_ID_BYTES;
	return (struct identity){.id = is_valid ? arena_format(arena, "%.*s", MACHINE_ID_BYTES, text) : "",
	                         .boot_id = machine_boot_id(arena),
	                         .is_temporary = statfs(MACHINE_ID, &file) == 0 && file.f_type == TMPFS_MAGIC &&
	                                         statfs("/etc", &etc) == 0 && etc.f_type != TMPFS_MAGIC};
}

/* A restore gives a file a new ctime and an old mtime. Returns when that happened to the file `witness`, in seconds
 * since 1970, or 0 if it has not happened since the mtime of the path's entry in the list. NULL means that entry. */
static int64_t machine_restored_s(const struct synced *synced, const char *witness)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, SYNCED_DIRECTORY "/%s", synced->file);
	struct stat entry, facts;
	if (stat(path, &entry) != 0 || stat(witness != NULL ? witness : path, &facts) != 0)
		return 0;
	bool is_old = facts.st_mtime + 1 < facts.st_ctime && facts.st_mtime <= entry.st_mtime;
	return is_old && disk_ns(facts.st_ctim) > disk_ns(entry.st_mtim) ? facts.st_ctime : 0;
}

/* A backup from before `add` lacks the entry, so other witnesses are needed. rsync skips an unchanged machine-id. */
bool machine_was_restored(const struct synced *synced)
{
	return machine_restored_s(synced, NULL) != 0 || machine_restored_s(synced, MACHINE_ID) != 0 ||
	       machine_restored_s(synced, "/etc") != 0;
}

/* /etc itself is no witness here, because a deployment such as `rsync -a files/ /` also sets its timestamp back. */
bool machine_is_being_restored(const struct synced *synced)
{
	int64_t since_s = clock_wall_ns() / (int64_t)CLOCK_NS_PER_S - MACHINE_RESTORE_SECONDS;
	return machine_restored_s(synced, NULL) > since_s || machine_restored_s(synced, MACHINE_ID) > since_s;
}

void machine_outdate_backups(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	if (!machine_is_being_restored(synced))
		utimensat(AT_FDCWD, arena_format(&arena, SYNCED_DIRECTORY "/%s", synced->file), NULL, 0);
}

static const char *machine_directory(const struct synced *synced, struct arena *arena)
{
	return synced_is_users(synced) ? "/etc" : location_directory(synced->path, arena);
}

uint64_t machine_full_bytes(const char *directory)
{
	struct statvfs disk;
	if (statvfs(directory, &disk) != 0)
		return 0;
	return MIN(MACHINE_FULL_BYTES, disk.f_blocks / MACHINE_FULL_DIVISOR * disk.f_frsize);
}

bool machine_is_full_for_users(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	struct statvfs disk;
	const char *directory = machine_directory(synced, &arena);
	return file_room(directory) < machine_full_bytes(directory) ||
	       (statvfs(directory, &disk) == 0 && disk.f_files != 0 && disk.f_favail == 0);
}

/* Root has a reserve on ext4, but f_bfree also counts blocks that not even root may use. So this tries it. */
bool machine_is_full(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	struct statvfs disk;
	if (!machine_is_full_for_users(synced))
		return false;
	const char *directory = machine_directory(synced, &arena);
	bool has_reserve = statvfs(directory, &disk) == 0 && disk.f_bfree * disk.f_frsize > MACHINE_FULL_BYTES;
	AUTO_FD int fd = has_reserve ? open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
	return fd < 0 || fallocate(fd, 0, 0, MACHINE_FULL_BYTES) != 0;
}

/* After an I/O error, ext4 refuses writes although its mount flags may not say so. */
static const char *machine_try_disk(const char *directory, struct arena *arena)
{
	AUTO_FD int fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	int error = fd < 0 ? errno : 0;
	if (error == EROFS || error == EIO)
		return arena_format(arena, "cannot write to %s: %s; repair or remount the filesystem", directory,
		                    strerror(error));
	struct statvfs disk; /* some filesystems report no sizes at all */
	return error == ENOSPC || (statvfs(directory, &disk) == 0 && disk.f_blocks != 0 && file_room(directory) == 0)
	           ? arena_format(arena, "the filesystem containing %s is full; free up some space", directory)
	           : NULL;
}

const char *machine_find_disk_trouble(const struct synced *synced, struct arena *arena)
{
	const char *directory = synced_is_outside_etc(synced) ? machine_directory(synced, arena) : "/etc";
	return machine_try_disk(STATE_DIRECTORY, arena) ?: machine_try_disk(directory, arena);
}

bool machine_flushes_at_once(size_t file_count)
{
	enum { FSYNCS_MAX = 256 };
	return file_count > FSYNCS_MAX;
}
