/* SPDX-License-Identifier: Apache-2.0 */
#include "client/node/locate.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/owner.h"
#include "base/places.h"
#include "client/node/setup_node.h"

#define LOCATE_DEFAULT_DIRECTORY "default.etcfs"
#define LOCATE_DEFAULT_SOCKET LOCATE_DEFAULT_DIRECTORY "/control.sock"

static bool socket_may_exist(const char *path)
{
	struct stat status;
	return lstat(path, &status) == 0 || errno == EACCES;
}

static bool sockets_are_same(const char *left, const char *right)
{
	struct stat one, other;
	return stat(left, &one) == 0 && stat(right, &other) == 0 && one.st_dev == other.st_dev &&
	       one.st_ino == other.st_ino;
}

bool locate_is_on_mount(const char *path)
{
	struct statfs status;
	if (statfs(path, &status) == 0 && status.f_type == FUSE_SUPER_MAGIC)
		return true;
	errno = ENODATA;
	return false;
}

/* Returns NULL if the working directory is not on an etcfs mount. */
static const char *locate_mount_socket(struct arena *arena)
{
	char path[PATH_MAX];
	ssize_t size = getxattr(".", "user.etcfs.control", path, sizeof path);
	return size > 0 && locate_is_on_mount(".") ? arena_dup_string(arena, bytes_of(path, (size_t)size)) : NULL;
}

const char *locate_configured_socket(struct arena *arena)
{
	struct bytes text;
	struct setup_node node;
	struct problem problem;
	if (access(PLACES_CONFIG_FILE, R_OK) != 0 ||
	    file_read(PLACES_CONFIG_FILE, SETUP_CONFIG_BYTES_MAX, arena, &text) != ERR_OK ||
	    setup_node_read(text, PLACES_CONFIG_FILE, arena, &node, &problem) != ERR_OK || node.data_directory == NULL)
		return LOCATE_SITE_SOCKET;
	/* A relative data-dir begins at the service's working directory, which is /, and not at this command's. */
	const char *named =
	    arena_format(arena, "%s%s/control.sock", node.data_directory[0] == '/' ? "" : "/", node.data_directory);
	return socket_may_exist(named) || !socket_may_exist(LOCATE_SITE_SOCKET) ? named : LOCATE_SITE_SOCKET;
}

struct located locate_node(const char *mount_socket, struct arena *arena)
{
	const char *found = mount_socket ?: locate_mount_socket(arena);
	bool is_replaceable = false;
	/* After su(1), the working directory may be unsearchable. That is no sign of a node in it. */
	if (found == NULL && access(".", X_OK) == 0 && socket_may_exist(LOCATE_DEFAULT_SOCKET)) {
		found = LOCATE_DEFAULT_SOCKET;
		is_replaceable = owner_is_foreign(LOCATE_DEFAULT_DIRECTORY);
	}
	if (found != NULL && !is_replaceable && !owner_is_foreign(found))
		return (struct located){found, LOCATE_UNVERIFIED};
	const char *configured = locate_configured_socket(arena);
	if (found == NULL || sockets_are_same(found, configured))
		return (struct located){configured, LOCATE_TRUSTED};
	return (struct located){found, LOCATE_FOREIGN};
}

bool locate_trusts_listener(int fd)
{
	struct ucred listener;
	socklen_t size = sizeof listener;
	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &size) == 0 && owner_is_trusted(listener.uid);
}
