/* SPDX-License-Identifier: Apache-2.0 */
/* libfuse, at the version of its interface that fs/ uses. */
#pragma once

#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>

#include "base/idmap.h"

/* The kernel gets owners only through these wrappers, which translate them to this machine's ids. */

static inline struct stat kernel_stat(struct stat stat)
{
	stat.st_uid = idmap_local(&idmap_of_cluster, IDMAP_USER, stat.st_uid);
	stat.st_gid = idmap_local(&idmap_of_cluster, IDMAP_GROUP, stat.st_gid);
	return stat;
}

static inline struct fuse_entry_param kernel_entry(struct fuse_entry_param entry)
{
	entry.attr = kernel_stat(entry.attr);
	return entry;
}

static inline int kernel_reply_attr(fuse_req_t req, const struct stat *stat, double timeout_s)
{
	const struct stat local = kernel_stat(*stat);
	return fuse_reply_attr(req, &local, timeout_s);
}

static inline int kernel_reply_entry(fuse_req_t req, const struct fuse_entry_param *entry)
{
	const struct fuse_entry_param local = kernel_entry(*entry);
	return fuse_reply_entry(req, &local);
}

static inline int kernel_reply_create(fuse_req_t req, const struct fuse_entry_param *entry,
                                      const struct fuse_file_info *info)
{
	const struct fuse_entry_param local = kernel_entry(*entry);
	return fuse_reply_create(req, &local, info);
}

static inline size_t kernel_add_direntry_plus(fuse_req_t req, char *buffer, size_t size, const char *name,
                                              const struct fuse_entry_param *entry, off_t next)
{
	const struct fuse_entry_param local = kernel_entry(*entry);
	return fuse_add_direntry_plus(req, buffer, size, name, &local, next);
}
