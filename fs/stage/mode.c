/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/mode.h"

#include "base/clock.h"

bool mode_needs_groups(uint32_t mode)
{
	return (mode & (S_ISGID | S_IXGRP)) == S_ISGID;
}

uint32_t mode_after_write(const struct attr *attr, const struct caller *writer)
{
	if (writer->uid == 0)
		return attr->mode;
	bool keeps_group = mode_needs_groups(attr->mode) && caller_is_of_group(writer, attr->gid);
	return attr->mode & ~(uint32_t)(keeps_group ? S_ISUID : S_ISUID | S_ISGID);
}

/* chown(2): set-gid without group execution was a flag for mandatory locks, not a privilege. */
static uint32_t mode_after_chown(uint32_t mode)
{
	mode &= ~(uint32_t)S_ISUID;
	if (mode & S_IXGRP)
		mode &= ~(uint32_t)S_ISGID;
	return mode;
}

/* A time outside the range becomes the nearest one within, as on a local filesystem (Linux: timestamp_truncate()). */
static int64_t ns_of(struct timespec time)
{
	int64_t ns;
	if (__builtin_mul_overflow((int64_t)time.tv_sec, (int64_t)CLOCK_NS_PER_S, &ns) ||
	    __builtin_add_overflow(ns, (int64_t)time.tv_nsec, &ns))
		return time.tv_sec < 0 ? INT64_MIN : INT64_MAX;
	return ns;
}

void mode_set_attr(struct attr *attr, const struct stat *asked, int to_set, int64_t now_ns)
{
	if (to_set & FUSE_SET_ATTR_UID)
		attr->uid = asked->st_uid;
	if (to_set & FUSE_SET_ATTR_GID)
		attr->gid = asked->st_gid;
	/* chown(2): clear the set-id bits, unless the same call sets the mode. */
	if (to_set & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID) && !(to_set & FUSE_SET_ATTR_MODE) && S_ISREG(attr->mode))
		attr->mode = mode_after_chown(attr->mode);
	if (to_set & FUSE_SET_ATTR_ATIME)
		attr->atime_ns = to_set & FUSE_SET_ATTR_ATIME_NOW ? now_ns : ns_of(asked->st_atim);
	if (to_set & FUSE_SET_ATTR_MTIME)
		attr->mtime_ns = to_set & FUSE_SET_ATTR_MTIME_NOW ? now_ns : ns_of(asked->st_mtim);
	attr->ctime_ns = now_ns;
}
