/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "fs/mount/mount.h"

enum {
	PROCESS_FDS_MAX = 256, /* to look at: a process with more of them is no shell */
	PROCESS_READER_FDS_MAX = 4096,
	PROCESS_INFO_BYTES = 512,     /* of fdinfo: pos, flags, mnt_id and ino come first */
	PROCESS_LIST_BYTES = 16 * 24, /* This holds the directory entries of 16 descriptors. */
	PROCESS_LIST_START = 2 + 3,   /* In /proc/PID/fd, descriptor N is at position 2 + N. */
};

static uint64_t fdinfo_number(const char *info, const char *name)
{
	const char *line = strstr(info, name);
	return line ? strtoull(line + strlen(name), NULL, 10) : 0;
}

/* Sets errno if it returns false. */
static bool fdinfo_read(int directory, const char *name, char ret_info[PROCESS_INFO_BYTES])
{
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	ssize_t size = read(fd, ret_info, PROCESS_INFO_BYTES - 1);
	int error = size < 0 ? errno : ENODATA;
	close(fd);
	ret_info[size > 0 ? size : 0] = '\0';
	errno = error;
	return size > 0;
}

/* proc(5), fdinfo: "mnt_id:\t<number>", and since Linux 5.14 "ino:\t<number>". Files on other filesystems can have
 * the same inode number. */
static enum process_answer fdinfo_is(int32_t thread, int directory, const char *name, const struct process_file *file)
{
	char info[PROCESS_INFO_BYTES];
	if (!fdinfo_read(directory, name, info))
		return errno == EACCES ? PROCESS_IS_HIDDEN : PROCESS_LACKS_FILE;
	uint64_t inode = fdinfo_number(info, "\nino:"); /* the id, if version 0.1.0 has told the number */
	bool is_same = inode == kv_id_inode(file->id) || inode == file->id;
	if ((!is_same && inode != 0) || fdinfo_number(info, "pos:") < file->position_min ||
	    mountpoint_device_of(thread, (int)fdinfo_number(info, "\nmnt_id:")) != file->device)
		return PROCESS_LACKS_FILE;
	return is_same ? PROCESS_HAS_FILE : PROCESS_MAY_HAVE_FILE;
}

/* The kernel sends the ids of this daemon's PID namespace, but /proc may have been mounted for another one. */
static bool process_ids_match(void)
{
	char link[24] = "";
	return readlink("/proc/self", link, sizeof link - 1) > 0 && strtol(link, NULL, 10) == getpid();
}

enum process_answer process_has_file(int32_t thread, const struct process_file *file)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/fdinfo", (int)thread);
	AUTO_DIRECTORY DIR *directory = thread > 0 && process_ids_match() ? opendir(path) : NULL;
	enum process_answer answer = directory != NULL ? PROCESS_LACKS_FILE : PROCESS_IS_HIDDEN;
	const char *name;
	int left = file->position_min != 0 ? PROCESS_READER_FDS_MAX : PROCESS_FDS_MAX;
	while (answer == PROCESS_LACKS_FILE && left-- > 0 && (name = directory_next(directory)))
		answer = fdinfo_is(thread, dirfd(directory), name, file);
	return answer;
}

/* `directory` is /proc/PID/fd, where the mode of each link shows whether the descriptor is writable. That is checked
 * first, because the fdinfo of an inotify descriptor lists all of its watches. The device is not compared, because that
 * is expensive, and a false match only causes the close to be reported separately from the save. */
static bool descriptor_writes(int directory, const char *name, uint64_t id)
{
	char path[64], info[PROCESS_INFO_BYTES];
	struct stat link;
	if (fstatat(directory, name, &link, AT_SYMLINK_NOFOLLOW) != 0 || !(link.st_mode & S_IWUSR))
		return false;
	snprintf(path, sizeof path, "../fdinfo/%.16s", name);
	return fdinfo_read(directory, path, info) && fdinfo_number(info, "\nino:") == kv_id_inode(id);
}

/* This avoids readdir(3), which would make the kernel list a thousand descriptors of a large server. It skips the
 * standard streams, which makes it much faster for most programs, and keeps `command >file 2>&1` an ordinary save. */
bool process_keeps_writing(int32_t thread, uint64_t id)
{
	/* Duplicates are typical of shells. For a worker thread, the search would mostly find the files of the other
	 * workers, and slow down their parallel saves by a tenth. */
	if (tgkill(thread, thread, 0) != 0 && errno == ESRCH)
		return false;
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/fd", (int)thread);
	int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return false;
	_Alignas(struct dirent64) char list[PROCESS_LIST_BYTES + sizeof(struct dirent64)];
	ssize_t size =
	    lseek(directory, PROCESS_LIST_START, SEEK_SET) < 0 ? 0 : getdents64(directory, list, PROCESS_LIST_BYTES);
	bool writes = false;
	for (ssize_t at = 0; at < size && !writes;) {
		const struct dirent64 *entry = (const void *)(list + at);
		writes = descriptor_writes(directory, entry->d_name, id);
		at += entry->d_reclen;
	}
	close(directory);
	return writes;
}

bool process_is_opener(int32_t thread, int32_t opener)
{
	char path[64];
	if (thread == opener || thread <= 0 || opener <= 0)
		return true;
	snprintf(path, sizeof path, "/proc/%d/task/%d", (int)thread, (int)opener);
	return access(path, F_OK) == 0;
}
