/* SPDX-License-Identifier: Apache-2.0 */
/* Opens Unix sockets, for clients and for the daemon. */
#include "api/control/control.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static enum err control_err_of_errno(int error)
{
	switch (error) {
	case ENOENT:
	case ENOTDIR:
		return ERR_NOT_FOUND;
	case ECONNREFUSED:
		return ERR_UNREACHABLE;
	case EAGAIN:
		return ERR_BUSY;
	case EADDRINUSE:
		return ERR_ADDRESS_IN_USE;
	default:
		return err_from_errno(error);
	}
}

/* unix(7): sun_path has 108 bytes. A longer path is opened through a descriptor of its directory: *ret_directory, which
 * the caller closes after use, or -1. */
static enum err control_address(const char *path, struct sockaddr_un *ret_address, int *ret_directory)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int directory = -1;
	int length = snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
	if (length >= (int)sizeof address.sun_path) {
		char copy[PATH_MAX]; /* no allocation: signal handlers connect, too */
		if (snprintf(copy, sizeof copy, "%s", path) >= (int)sizeof copy)
			return ERR_ADDRESS_INVALID;
		const char *slash = strrchr(path, '/');
		directory = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
		int error = errno;
		if (directory >= 0)
			length = snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory,
			                  slash != NULL ? slash + 1 : path);
		if (directory < 0)
			return control_err_of_errno(error);
	}
	*ret_directory = directory;
	*ret_address = address;
	if (length < (int)sizeof address.sun_path)
		return ERR_OK;
	close(directory);
	return ERR_ADDRESS_INVALID;
}

/* access: for a socket that listens. */
typedef enum err control_use(int fd, const struct sockaddr_un *address, const struct control_access *access);

/* Opens a socket, and connects or binds it to the path. */
static enum err control_open(const char *path, const struct control_access *access, control_use *use, int *ret_fd)
{
	struct sockaddr_un address;
	int directory = -1;
	enum err err = control_address(path, &address, &directory);
	if (err != ERR_OK)
		return err;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	err = fd < 0 ? control_err_of_errno(errno) : use(fd, &address, access);
	if (directory >= 0)
		close(directory);
	if (err == ERR_OK)
		*ret_fd = fd;
	else if (fd >= 0)
		close(fd);
	return err;
}

static enum err control_reach(int fd, const struct sockaddr_un *address, const struct control_access *access)
{
	return connect(fd, (const struct sockaddr *)address, sizeof *address) == 0 ? ERR_OK
	                                                                           : control_err_of_errno(errno);
}

enum err control_connect(const char *path, int *ret_fd)
{
	return control_open(path, NULL, control_reach, ret_fd);
}

/* Creates the socket under another name, and renames it once it listens with its mode and group. So clients never find
 * a socket that is not ready, and no other user can open it. */
static enum err control_bind(int fd, const struct sockaddr_un *address, const struct control_access *access)
{
	struct sockaddr_un fresh = *address;
	size_t size = strlen(fresh.sun_path);
	fresh.sun_path[size - 1] = fresh.sun_path[size - 1] == '~' ? '-' : '~';
	unlink(fresh.sun_path);
	if (bind(fd, (const struct sockaddr *)&fresh, sizeof fresh) == 0 &&
	    chown(fresh.sun_path, (uid_t)-1, access->group) == 0 && chmod(fresh.sun_path, access->mode) == 0 &&
	    listen(fd, SOMAXCONN) == 0 && rename(fresh.sun_path, address->sun_path) == 0)
		return ERR_OK;
	enum err err = control_err_of_errno(errno);
	unlink(fresh.sun_path);
	return err;
}

enum err control_listen(const char *path, const struct control_access *access, int *ret_fd)
{
	return control_open(path, access, control_bind, ret_fd);
}
