/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner of the socket at the other end of a TCP connection, if that socket is on this machine. The kernel tells it
 * by NETLINK_SOCK_DIAG (sock_diag(7)). The owner is the user who made the socket.
 *
 * The kernel looks for the addresses and ports, not for our connection. So it may describe another socket:
 *  - a listener, if the client is on another machine, and its port is one where a program here listens on all addresses
 *  - what is left of a socket that was closed: it has uid 0
 *  - a newer socket of somebody else, if the client has reset the connection before it was accepted
 * tcp_owner_find() tells these cases apart. Otherwise any user could pass for root.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/err.h"

struct tcp_owner {
	uint32_t uid;
	uint32_t inode; /* of the client's socket */
};

/* Opens the socket for the questions. ERR_UNSUPPORTED: the kernel or a sandbox refuses it. */
enum err tcp_owner_open(int *ret_questions);
/* Whether the kernel answers, shown by this TCP listener of ours. */
bool tcp_owner_is_told(int questions, int listener);
/* Call it at once after accept(2), before anything is read. ERR_NOT_FOUND: the client is on another machine, or has
 * disconnected, or the answer is not certain. Does not block. */
enum err tcp_owner_find(int questions, int fd, struct tcp_owner *ret_owner);

/* Who is at the other end of a connection that has no other proof of identity. */
enum tcp_party {
	TCP_PARTY_REMOTE,  /* It is on another machine, or in another network namespace. */
	TCP_PARTY_TRUSTED, /* It is on this machine, and is root or the user that runs this process. */
	TCP_PARTY_FOREIGN, /* It is another user of this machine. */
	TCP_PARTY_UNKNOWN, /* It may be any user of this machine: it has disconnected, or the kernel does not say. */
};

struct tcp_ends {
	struct sockaddr_storage ours, theirs;
	bool we_dialled;
};

/* For a connection whose descriptor belongs to a library. Does not block. ON_ANY_THREAD */
enum tcp_party tcp_owner_judge(const struct tcp_ends *ends);
