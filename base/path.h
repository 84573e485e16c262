/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns a path into a descriptor without letting another user redirect it. Whoever can write to a directory can replace
 * any name in it by a symbolic link at any moment, so a path is resolved once, and all further work uses descriptors.
 *
 *  1. In a path that the user has specified, a link of root or of this user is followed. Another user's link is
 *     followed only to something that this other user owns. Otherwise the error is ENOLINK. A link also counts as
 *     another user's if they can write to its directory, and it has changed since it was created.
 *  2. Below such a path, the names come from the cluster or from a listing, and no link is followed.
 *
 * openat2(2) has no mode for the first rule, and systemd's RestrictSUIDSGID= blocks that call. Nothing is logged here:
 * a failure leaves its reason in errno. ON_ANY_THREAD
 */
#pragma once

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "base/arena.h"

/* A name in an open directory. The name need not exist. */
struct path_place {
	int directory; /* O_PATH; -1: none */
	char name[NAME_MAX + 1];
	bool is_magic; /* it is a link in /proc that only the kernel can follow, such as a descriptor of a pipe */
};

void path_place_close(struct path_place *place); /* errno stays */
#define AUTO_PLACE __attribute__((cleanup(path_place_close)))

/* Finds where a path leads, by rule 1. A relative path begins at `directory`. ret_place is also set after a failure. */
bool path_find(int directory, const char *path, struct path_place *ret_place);
/* The same, but the last name is not followed. */
bool path_find_name(int directory, const char *path, struct path_place *ret_place);
/* Like openat(2) and fstatat(2). They do not follow a link that has appeared at the place since. */
int path_place_open(const struct path_place *place, int flags, mode_t mode);
bool path_place_stat(const struct path_place *place, struct stat *ret_facts);

/* Like openat(2) with O_CLOEXEC, by rule 1. */
int path_open(int directory, const char *path, int flags, mode_t mode);
/* Like openat(2) with O_CLOEXEC, by rule 2. A link fails with ELOOP or ENOTDIR. */
int path_open_direct(int directory, const char *path, int flags);
/* Opens a regular file for reading, wherever its links lead, but never a device. The content may be a secret of root's
 * that another user has linked to, so the caller must not disclose it. */
int path_open_regular(const char *path, struct stat *ret_facts);
/* Like mkdir(2), by rule 1. */
bool path_make_directory(const char *path, mode_t mode);

struct path_link {
	char target[PATH_MAX];
	bool is_trusted; /* By rule 1, the link is root's or this user's. */
};
/* Reads a link without accessing its target. The directories above it must not be links. */
bool path_read_link(const char *path, struct path_link *ret_link);

/* Removes "//", ".", ".." and a '/' at the end from an absolute path, without looking at any file. */
const char *path_clean(const char *path, struct arena *arena);

/* Like strerror(3), but explains ENOLINK. */
const char *path_strerror(int error);
