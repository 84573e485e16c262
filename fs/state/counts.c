/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/counts.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>

/* The operations of fs/op/op.c. */
static const char *const counts_operations[COUNTS_OPCODES] = {
    [0] = "other",
    [FUSE_LOOKUP] = "lookup",
    [FUSE_FORGET] = "forget",
    [FUSE_GETATTR] = "getattr",
    [FUSE_SETATTR] = "setattr",
    [FUSE_READLINK] = "readlink",
    [FUSE_SYMLINK] = "symlink",
    [FUSE_MKNOD] = "mknod",
    [FUSE_MKDIR] = "mkdir",
    [FUSE_UNLINK] = "unlink",
    [FUSE_RMDIR] = "rmdir",
    [FUSE_RENAME] = "rename",
    [FUSE_LINK] = "link",
    [FUSE_OPEN] = "open",
    [FUSE_READ] = "read",
    [FUSE_WRITE] = "write",
    [FUSE_STATFS] = "statfs",
    [FUSE_RELEASE] = "release",
    [FUSE_FSYNC] = "fsync",
    [FUSE_SETXATTR] = "setxattr",
    [FUSE_GETXATTR] = "getxattr",
    [FUSE_LISTXATTR] = "listxattr",
    [FUSE_REMOVEXATTR] = "removexattr",
    [FUSE_FLUSH] = "flush",
    [FUSE_OPENDIR] = "opendir",
    [FUSE_READDIR] = "readdir",
    [FUSE_RELEASEDIR] = "releasedir",
    [FUSE_FSYNCDIR] = "fsyncdir",
    [FUSE_GETLK] = "getlk",
    [FUSE_SETLK] = "setlk",
    [FUSE_SETLKW] = "setlkw",
    [FUSE_CREATE] = "create",
    [FUSE_INTERRUPT] = "interrupt",
    [FUSE_BATCH_FORGET] = "batch_forget",
    [FUSE_FALLOCATE] = "fallocate",
    [FUSE_READDIRPLUS] = "readdirplus",
    [FUSE_RENAME2] = "rename2",
};

void counts_request(struct counts *counts, struct bytes request)
{
	struct fuse_in_header header;
	if (request.size < sizeof header)
		return;
	memcpy(&header, request.data, sizeof header);
	bool is_known = header.opcode < COUNTS_OPCODES && counts_operations[header.opcode] != NULL;
	atomic_fetch_add_explicit(&counts->requests[is_known ? header.opcode : 0], 1, memory_order_relaxed);
}

/* A notification has its positive code in the place of the error. */
void counts_answer(struct counts *counts, const struct iovec *parts)
{
	const struct fuse_out_header *header = parts[0].iov_base;
	if (header->error < 0 && header->error > -COUNTS_ERRNOS)
		atomic_fetch_add_explicit(&counts->errors[-header->error], 1, memory_order_relaxed);
}

static void counts_write_requests(const struct counts *counts, struct metric_writer *writer)
{
	metric_begin(writer, "etcfs_mount_requests_total", "counter", "FUSE requests received.");
	for (size_t at = 0; at < COUNTS_OPCODES; at++)
		if (counts_operations[at] != NULL)
			metric_sample(writer, METRIC_LABELS({"operation", counts_operations[at]}),
			              counts->requests[at]);
}

/* Prometheus sees the first increase only of a counter that it has seen at 0. So the errors that mean trouble are
 * always there. */
static void counts_write_errors(const struct counts *counts, struct metric_writer *writer)
{
	metric_begin(writer, "etcfs_mount_errors_total", "counter",
	             "FUSE requests that returned an error. Most are normal, such as ENOENT.");
	for (int error = 1; error < COUNTS_ERRNOS; error++) {
		const char *name = strerrorname_np(error);
		uint64_t count = counts->errors[error];
		if (name != NULL && (count != 0 || error == EIO || error == EROFS || error == ENOSPC))
			metric_sample(writer, METRIC_LABELS({"error", name}), count);
	}
}

enum err counts_metrics(void *argument, struct buffer *buffer)
{
	const struct counts *counts = argument;
	struct metric_writer writer = {.buffer = buffer};
	counts_write_requests(counts, &writer);
	counts_write_errors(counts, &writer);
	metric_begin(&writer, "etcfs_mount_read_duration_seconds", "histogram",
	             "Time to answer a request that reads a name, attributes, a listing or content.");
	histogram_sample(&writer, NULL, &counts->reads, HISTOGRAM_FROM_16_US);
	metric_begin(&writer, "etcfs_mount_read_waits_total", "counter",
	             "Times that a request had no read lease and waited for the leader or for a commit.");
	metric_sample(&writer, NULL, counts->waits);
	metric_begin(&writer, "etcfs_mount_save_duration_seconds", "histogram",
	             "Time to commit a change to content, a name or attributes.");
	histogram_sample(&writer, NULL, &counts->saves, HISTOGRAM_FROM_125_US);
	metric_begin(&writer, "etcfs_mount_save_failures_total", "counter",
	             "Changes that failed for lack of a quorum or of space, or whose outcome is unknown.");
	metric_sample(&writer, NULL, counts->failed_saves);
	return writer.err;
}
