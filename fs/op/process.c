/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/process.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "fs/call/call.h"

enum {
	PROCESS_FDS_MAX = 256, /* to look at: a process with more of them is no shell */
	PROCESS_READER_FDS_MAX = 4096,
	PROCESS_INFO_BYTES = 512, /* of fdinfo: pos, flags, mnt_id and ino come first */
};

static uint64_t fdinfo_number(const char *info, const char *name)
{
	const char *line = strstr(info, name);
	return line ? strtoull(line + strlen(name), NULL, 10) : 0;
}

/* proc(5), fdinfo: "mnt_id:\t<number>", and since Linux 5.14 "ino:\t<number>". Files on other filesystems can have
 * the same inode number. */
static bool fdinfo_is(int32_t thread, int directory, const char *name, const struct process_file *file)
{
	char info[PROCESS_INFO_BYTES];
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	ssize_t size = read(fd, info, sizeof info - 1);
	close(fd);
	if (size <= 0)
		return false;
	info[size] = '\0';
	uint64_t inode = fdinfo_number(info, "\nino:"); /* the id, if version 0.1.0 has told the number */
	return (inode == kv_id_inode(file->id) || inode == file->id) &&
	       fdinfo_number(info, "pos:") >= file->position_min &&
	       mountpoint_device_of(thread, (int)fdinfo_number(info, "\nmnt_id:")) == file->device;
}

bool process_has_file(int32_t thread, const struct process_file *file)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/fdinfo", (int)thread);
	AUTO_DIRECTORY DIR *directory = thread > 0 ? opendir(path) : NULL;
	bool found = false;
	const char *name;
	int left = file->position_min != 0 ? PROCESS_READER_FDS_MAX : PROCESS_FDS_MAX;
	while (!found && left-- > 0 && (name = directory_next(directory)))
		found = fdinfo_is(thread, dirfd(directory), name, file);
	return found;
}

bool process_is_opener(int32_t thread, int32_t opener)
{
	char path[64];
	if (thread == opener || thread <= 0 || opener <= 0)
		return true;
	snprintf(path, sizeof path, "/proc/%d/task/%d", (int)thread, (int)opener);
	return access(path, F_OK) == 0;
}
