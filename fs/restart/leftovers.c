/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/restart/leftovers.h"

#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "fs/restart/broken.h"

#define REQUEST_IS_RESENT (UINT64_C(1) << 63) /* FUSE_UNIQUE_RESEND of Linux 6.9 */

enum { LEFTOVERS_HELPERS_MAX = 8 /* one for each crash that they outlive */, LEFTOVERS_SEARCH_MS = 2000 };

struct dying_helper {
	pid_t pid;
	int pidfd; /* Readable once the process has ended, after which its pid may belong to another one. */
	atomic_bool has_ended;
	struct ledger_entry entry;
};

struct leftovers {
	enum leftovers_source source;
	uint64_t last_handle; /* Open files up to this number are from earlier daemons. */
	struct dying_helper helpers[LEFTOVERS_HELPERS_MAX];
	size_t helper_count;
	uint64_t next_search_ms; /* When broken_review() runs again. */
};

struct leftovers *leftovers_new(struct fs *fs, enum leftovers_source source)
{
	struct leftovers *leftovers = memory_new(sizeof *leftovers);
	leftovers->source = source;
	leftovers->last_handle = fs->handles_given;
	return leftovers;
}

void leftovers_free(struct leftovers *leftovers)
{
	for (size_t i = 0; leftovers != NULL && i < leftovers->helper_count; i++)
		close(leftovers->helpers[i].pidfd);
	free(leftovers);
}

/* ---- helpers ---- */

static bool process_ends_within(int pidfd, int timeout_ms)
{
	return poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, timeout_ms) > 0;
}

bool leftovers_add_helper(struct fs *fs, pid_t pid)
{
	struct leftovers *leftovers = fs->leftovers;
	if (leftovers->helper_count == LEFTOVERS_HELPERS_MAX)
		return false;
	int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
	if (pidfd < 0)
		return errno == ESRCH;
	struct dying_helper *helper = &leftovers->helpers[leftovers->helper_count++];
	helper->pid = pid;
	helper->pidfd = pidfd;
	ledger_put(fs->ledger, &helper->entry, LEDGER_RECORD(HELPER_PID, .helper_pid = pid));
	return true;
}

void leftovers_review(struct fs *fs)
{
	for (size_t i = 0; fs->leftovers != NULL && i < fs->leftovers->helper_count; i++) {
		struct dying_helper *helper = &fs->leftovers->helpers[i];
		if (helper->has_ended || !process_ends_within(helper->pidfd, 0))
			continue;
		helper->has_ended = true;
		ledger_remove(fs->ledger, &helper->entry);
	}
	if (fs->leftovers != NULL && clock_steady_ms() >= fs->leftovers->next_search_ms) {
		broken_review(fs);
		fs->leftovers->next_search_ms = clock_steady_ms() + LEFTOVERS_SEARCH_MS;
	}
}

bool leftovers_await_helpers(const struct leftovers *leftovers, uint64_t until_ns)
{
	for (size_t i = 0; leftovers != NULL && i < leftovers->helper_count; i++)
		while (!process_ends_within(leftovers->helpers[i].pidfd, 1))
			if (clock_steady_ns() >= until_ns)
				return false;
	return true;
}

static bool leftovers_has_helper(const struct leftovers *leftovers, pid_t pid)
{
	for (size_t i = 0; i < leftovers->helper_count; i++)
		if (leftovers->helpers[i].pid == pid && !leftovers->helpers[i].has_ended)
			return true;
	return false;
}

/* ---- requests ---- */

/* The number of the open file that the request uses, or 0. */
static uint64_t request_handle(const struct fuse_in_header *header)
{
	const void *body = header + 1;
	const struct fuse_setattr_in *setattr = body;
	const struct fuse_getattr_in *getattr = body;
	switch (header->opcode) {
	case FUSE_READ:
	case FUSE_WRITE:
	case FUSE_FLUSH:
	case FUSE_FSYNC:
	case FUSE_FALLOCATE:
	case FUSE_RELEASE:
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
	case FUSE_RELEASEDIR:
		return *(const uint64_t *)body; /* each of these bodies begins with `fh` */
	case FUSE_SETATTR:
		return setattr->valid & FATTR_FH ? setattr->fh : 0;
	case FUSE_GETATTR:
		return getattr->getattr_flags & FUSE_GETATTR_FH ? getattr->fh : 0;
	default:
		return 0;
	}
}

static bool request_is_change(const struct fuse_in_header *header)
{
	switch (header->opcode) {
	case FUSE_SETATTR:
	case FUSE_SYMLINK:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
	case FUSE_RENAME:
	case FUSE_RENAME2:
	case FUSE_LINK:
	case FUSE_CREATE:
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
	case FUSE_WRITE:
	case FUSE_FALLOCATE:
		return true;
	default:
		return false;
	}
}

static bool request_repeats_change(const struct leftovers *leftovers, const struct fuse_in_header *header)
{
	return leftovers->source == LEFTOVERS_OF_CRASH && header->unique & REQUEST_IS_RESENT &&
	       request_is_change(header) && !HAS_BUG(RESENT_CHANGE_EXECUTED);
}

/* For a request that uses an open file of an earlier daemon. The file is unknown if this repeats its RELEASE. */
static int leftovers_check_file(struct fs *fs, const struct fuse_in_header *header, uint64_t number)
{
	struct handle *handle = handle_of(fs, &(struct fuse_file_info){.fh = number});
	if (handle == NULL)
		return EIO;
	if (header->opcode == FUSE_RELEASE || header->opcode == FUSE_RELEASEDIR)
		return 0;
	if (request_repeats_change(fs->leftovers, header)) /* later writes would be saved without this one */
		broken_add(fs, handle);
	if (handle->state == HANDLE_DORMANT)
		handle_wake(handle);
	if (handle->state != HANDLE_BROKEN)
		return 0;
	/* A service that keeps appending to its log must not prevent the rotation that makes it open the log again. */
	if (request_is_change(header) && handle->stage != NULL &&
	    (!handle->append || header->unique & REQUEST_IS_RESENT))
		incomplete_mark(handle->stage);
	return EIO;
}

/* Returns the errno for the request, or 0 if it is safe. */
static int leftovers_check(struct fs *fs, const struct fuse_in_header *header)
{
	/* With most other errors for a LOOKUP, the kernel would drop the name and the mounts below it. */
	if (leftovers_has_helper(fs->leftovers, (pid_t)header->pid) && !HAS_BUG(DEAD_HELPER_OBEYED))
		return ENOMEM;
	uint64_t number = request_handle(header);
	if (number != 0 && number <= fs->leftovers->last_handle)
		return leftovers_check_file(fs, header, number);
	return request_repeats_change(fs->leftovers, header) ? EIO : 0;
}

bool leftovers_refuse(struct fs *fs, struct bytes request)
{
	const struct fuse_in_header *header = (const void *)request.data;
	int error = fs->leftovers != NULL ? leftovers_check(fs, header) : 0;
	if (error == 0)
		return false;
	const struct fuse_out_header answer = {.len = sizeof answer, .error = -error, .unique = header->unique};
	if (write(fuse_session_fd(fs->session), &answer, sizeof answer) < 0)
		log_debug("refusal_unsent", "reason=\"%s\"", strerror(errno));
	return true;
}
