/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The least that a read through FUSE can cost with etcfs's promises: one constant file, with direct I/O, and a single
 * thread that polls. Usage, as root: floor MOUNT_POINT. The file is MOUNT_POINT/file. It exits when it is unmounted.
 */
#define FUSE_USE_VERSION 314

#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/busy_poll.h"

enum { FLOOR_FILE = FUSE_ROOT_ID + 1, FLOOR_FILE_BYTES = 255, FLOOR_CACHE_S = 3600 };

static struct stat floor_stat(fuse_ino_t id)
{
	return (struct stat){.st_ino = id,
	                     .st_mode = id == FLOOR_FILE ? S_IFREG | 0644 : S_IFDIR | 0755,
	                     .st_nlink = 1,
	                     .st_size = FLOOR_FILE_BYTES};
}

static void floor_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	const struct fuse_entry_param entry = {.ino = FLOOR_FILE,
	                                       .attr = floor_stat(FLOOR_FILE),
	                                       .attr_timeout = FLOOR_CACHE_S,
	                                       .entry_timeout = FLOOR_CACHE_S};
	if (strcmp(name, "file") == 0)
		fuse_reply_entry(req, &entry);
	else
		fuse_reply_err(req, ENOENT);
}

static void floor_getattr(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	const struct stat stat = floor_stat(id);
	fuse_reply_attr(req, &stat, FLOOR_CACHE_S);
}

static void floor_open(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	info->direct_io = info->noflush = 1;
	fuse_reply_open(req, info);
}

static void floor_read(fuse_req_t req, fuse_ino_t id, size_t size, off_t offset, struct fuse_file_info *info)
{
	static const char content[FLOOR_FILE_BYTES];
	size_t rest = offset < FLOOR_FILE_BYTES ? FLOOR_FILE_BYTES - (size_t)offset : 0;
	fuse_reply_buf(req, content, size < rest ? size : rest);
}

int main(int count, char **words)
{
	static const struct fuse_lowlevel_ops operations = {
	    .lookup = floor_lookup, .getattr = floor_getattr, .open = floor_open, .read = floor_read};
	char *options[] = {words[0], (char *)"-odefault_permissions,allow_other"};
	struct fuse_args arguments = FUSE_ARGS_INIT(2, options);
	struct fuse_session *session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
	if (count != 2 || session == NULL || fuse_session_mount(session, words[1]) != 0) {
		fputs("usage, as root: floor MOUNT_POINT\n", stderr);
		return EXIT_FAILURE;
	}
	struct fuse_buf buffer = {0};
	while (fuse_session_receive_buf(session, &buffer) > 0) {
		fuse_session_process_buf(session, &buffer);
		busy_poll(fuse_session_fd(session));
	}
	free(buffer.mem);
	fuse_session_destroy(session);
	fuse_opt_free_args(&arguments);
	return EXIT_SUCCESS;
}
