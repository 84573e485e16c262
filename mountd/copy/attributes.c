/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/calendar.h"
#include "base/metadata.h"
#include "store/object/acl.h"
#include "store/object/owners.h"
#include "store/object/xattr.h"

enum {
	ATTRIBUTES_MODE = 07777,
	ATTRIBUTES_SET_ID = S_ISUID | S_ISGID,
	ATTRIBUTES_LIST_BYTES = 64 << 10,  /* XATTR_LIST_MAX of Linux */
	ATTRIBUTES_VALUE_BYTES = 64 << 10, /* XATTR_SIZE_MAX */
};

void left_out_add(struct left_out *left_out, const struct spot *spot, const char *what, int error)
{
	char link[32], folder[PATH_MAX];
	if (left_out->count++ != 0)
		return;
	if (left_out->about != NULL)
		spot = left_out->about;
	snprintf(link, sizeof link, "/proc/self/fd/%d", spot->directory);
	ssize_t size = readlink(link, folder, sizeof folder - 1);
	folder[size > 0 ? size : 0] = '\0';
	snprintf(left_out->first, sizeof left_out->first, "%s of %.300s/%.100s: %s", what, folder, spot->name,
	         strerror(error));
}

/* ---- extended attributes ---- */

/* The kernel and other programs have more, such as security.selinux. */
static bool attribute_is_ours(const char *name)
{
	return xattr_is_kept(name) || acl_is_name(name);
}

static struct bytes attribute_value(const char *path, const char *name, struct arena *arena)
{
	uint8_t *value = arena_take(arena, ATTRIBUTES_VALUE_BYTES);
	ssize_t size = lgetxattr(path, name, value, ATTRIBUTES_VALUE_BYTES);
	return bytes_of(value, size > 0 ? (size_t)size : 0);
}

/* The names on the disk, each with its zero. A disk without extended attributes has none. */
static struct bytes attribute_names(const char *path, struct arena *arena)
{
	if (llistxattr(path, NULL, 0) <= 0)
		return BYTES_NONE;
	char *names = arena_take(arena, ATTRIBUTES_LIST_BYTES);
	ssize_t size = llistxattr(path, names, ATTRIBUTES_LIST_BYTES);
	return bytes_of(names, size > 0 ? (size_t)size : 0);
}

static const char *names_take(struct bytes *names)
{
	const char *name = (const char *)names->data;
	*names = bytes_from(*names, strlen(name) + 1);
	return name;
}

static size_t names_count_ours(struct bytes names)
{
	size_t count = 0;
	while (names.size != 0)
		count += attribute_is_ours(names_take(&names));
	return count;
}

static bool attributes_are_extended(const char *path, struct bytes wanted, struct arena *arena)
{
	struct bytes names, value, found = attribute_names(path, arena);
	if (wanted.size == 0)
		return names_count_ours(found) == 0;
	if (xattr_names(wanted, XATTR_ROOT, arena, &names) != ERR_OK ||
	    names_count_ours(found) != names_count_ours(names))
		return false;
	while (names.size != 0) {
		const char *name = names_take(&names);
		if (xattr_find(wanted, bytes_of_string(name), &value) != ERR_OK ||
		    !bytes_equal(attribute_value(path, name, arena), value))
			return false;
	}
	return true;
}

/* An attribute can be too large for this filesystem (ext4: 4 KiB for all of a file), which it also reports as a full
 * disk. */
static bool attribute_never_fits(const struct spot *spot, int error)
{
	struct statvfs room;
	if (error == ENOSPC)
		return fstatvfs(spot->directory, &room) == 0 && room.f_bfree > ATTRIBUTES_VALUE_BYTES / 512;
	return error == E2BIG || error == ERANGE || error == EOPNOTSUPP || error == EPERM || error == EINVAL;
}

/* Lists the extended attributes that the disk has, and those that it should have. False: these are damaged. */
static bool attributes_plan_extended(const char *path, struct bytes wanted, struct arena *arena,
                                     struct metadata *metadata)
{
	struct bytes names = attribute_names(path, arena);
	while (names.size != 0) {
		const char *name = names_take(&names);
		if (!attribute_is_ours(name))
			continue;
		metadata->stale = arena_more(arena, metadata->stale, metadata->stale_count, sizeof name);
		metadata->stale[metadata->stale_count++] = name;
	}
	if (wanted.size != 0 && xattr_names(wanted, XATTR_ROOT, arena, &names) != ERR_OK)
		return false;
	while (names.size != 0) {
		struct metadata_xattr xattr = {.name = names_take(&names)};
		if (xattr_find(wanted, bytes_of_string(xattr.name), &xattr.value) != ERR_OK)
			continue;
		metadata->xattrs = arena_more(arena, metadata->xattrs, metadata->xattr_count, sizeof xattr);
		metadata->xattrs[metadata->xattr_count++] = xattr;
	}
	return true;
}

/* ---- all ---- */

bool attributes_permit_same(const struct spot *spot, const struct stat *status, const struct attr *attr)
{
	AUTO_ARENA struct arena arena = {0};
	const struct attr local = owners_translate(attr, idmap_local, &idmap_of_cluster, &arena);
	attr = &local;
	return ((attr->mode ^ status->st_mode) & ATTRIBUTES_MODE) == 0 && attr->uid == status->st_uid &&
	       attr->gid == status->st_gid &&
	       attributes_are_extended(metadata_path(spot->directory, spot->name, &arena), attr->xattrs, &arena);
}

bool attributes_are_as_old(const struct stat *status, const struct attr *attr)
{
	struct timespec modified = calendar_timespec(attr->mtime_ns);
	return modified.tv_sec == status->st_mtim.tv_sec && modified.tv_nsec == status->st_mtim.tv_nsec;
}

enum err attributes_set_times(const struct spot *spot, const struct attr *attr, struct trouble *trouble)
{
	if (metadata_set_times(spot->directory, spot->name, attr->atime_ns, attr->mtime_ns))
		return ERR_OK;
	return trouble_at(trouble, "utimensat", spot->directory, spot->name);
}

struct attributes_call {
	const struct spot *spot;
	struct left_out *left_out;
	struct trouble *trouble;
	enum err err;
};

/* metadata_goes_on */
static bool attributes_go_on(void *argument, struct metadata_failure failure)
{
	static const char *const calls[] = {[METADATA_OWNER] = "chown",
	                                    [METADATA_XATTR] = "setxattr",
	                                    [METADATA_MODE] = "chmod",
	                                    [METADATA_TIMES] = "utimensat"};
	struct attributes_call *call = argument;
	const struct spot *spot = call->spot;
	int error = errno;
	if (failure.step == METADATA_XATTR && attribute_never_fits(spot, error)) {
		left_out_add(call->left_out, spot, failure.xattr, error);
		return true;
	}
	/* The sandbox of the systemd unit refuses set-user-ID and set-group-ID bits. */
	if (failure.step == METADATA_MODE && error == EPERM && (failure.mode & ATTRIBUTES_SET_ID) != 0 &&
	    fchmodat(spot->directory, spot->name, failure.mode & ~(mode_t)ATTRIBUTES_SET_ID, 0) == 0) {
		left_out_add(call->left_out, spot, "the set-ID bits", EPERM);
		return true;
	}
	call->err = trouble_at(call->trouble, calls[failure.step], spot->directory, spot->name);
	/* The quota of one user must not stop the files of the others. */
	if (failure.step == METADATA_OWNER && error == EDQUOT)
		call->trouble->refusal = EDQUOT;
	return false;
}

enum err attributes_set(const struct spot *spot, const struct attr *attr, struct left_out *left_out,
                        struct trouble *trouble)
{
	AUTO_ARENA struct arena arena = {0};
	const struct attr local = owners_translate(attr, idmap_local, &idmap_of_cluster, &arena);
	attr = &local;
	struct attributes_call call = {.spot = spot, .left_out = left_out, .trouble = trouble};
	struct metadata metadata = {.uid = attr->uid,
	                            .gid = attr->gid,
	                            .mode = attr->mode,
	                            .accessed_ns = attr->atime_ns,
	                            .modified_ns = attr->mtime_ns};
	if (!attributes_plan_extended(metadata_path(spot->directory, spot->name, &arena), attr->xattrs, &arena,
	                              &metadata))
		return trouble_set(trouble, ERR_CORRUPT, "the extended attributes of a file are damaged",
		                   "save the file again");
	return metadata_set(spot->directory, spot->name, &metadata, attributes_go_on, &call) ? ERR_OK : call.err;
}
