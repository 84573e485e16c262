/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the node of a command that names none: the node of the mount that the command runs in, or else the one in
 * ./default.etcfs, or else the one that this machine is configured with. Any user can prepare the first two, so such a
 * node is used only if root or the caller runs it.
 */
#pragma once

#include "base/arena.h"

#define LOCATE_SITE_SOCKET "/var/lib/etcfs/control.sock" /* the socket of a node that etcfs setup has created */

enum locate_trust {
	LOCATE_TRUSTED,    /* The caller or this machine's configuration names the socket. */
	LOCATE_UNVERIFIED, /* Each connection must pass locate_trusts_listener(). */
	LOCATE_FOREIGN,    /* Another user owns the socket, or can replace it. */
};

struct located {
	const char *socket;
	enum locate_trust trust;
};

/* `mount_socket` is that of the mount that the command works on. If it is NULL, the working directory decides. */
struct located locate_node(const char *mount_socket, struct arena *arena);
/* The control socket according to this machine's configuration. It need not exist. */
const char *locate_configured_socket(struct arena *arena);
bool locate_trusts_listener(int fd);
/* Whether a daemon supplies the user.etcfs.* attributes of this file. On other filesystems, the file's owner can set
 * them to anything. If not, errno is ENODATA. */
bool locate_is_on_mount(const char *path);
