/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner of the socket at the other end of a TCP connection, if that socket is on this machine. The kernel tells it
 * by NETLINK_SOCK_DIAG (sock_diag(7)). The owner is the user who made the socket.
 *
 * The kernel looks for the addresses and ports, not for our connection. So it may describe another socket:
 *  - a listener, if the client is on another machine, and its port is one where a program here listens on all addresses
 *  - what is left of a socket that was closed: it has uid 0
 *  - a newer socket of somebody else, if the client has reset the connection before it was accepted
 * owner_find() tells these cases apart. Otherwise any user could pass for root.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct owner {
	uint32_t uid;
	uint32_t inode; /* of the client's socket */
};

/* Opens the socket for the questions. ERR_UNSUPPORTED: the kernel or a sandbox refuses it. */
enum err owner_open(int *ret_questions) MUST_USE;
/* Whether the kernel answers, shown by this TCP listener of ours. */
bool owner_is_told(int questions, int listener);
/* Call it at once after accept(2), before anything is read. ERR_NOT_FOUND: the client is on another machine, or has
 * disconnected, or the answer is not certain. Does not block. */
enum err owner_find(int questions, int fd, struct owner *ret_owner) MUST_USE;
