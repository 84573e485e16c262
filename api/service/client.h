/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The user behind a connection: of a Unix socket by its credentials, of a TCP connection by its owner
 * (base/tcp_owner.h). Everybody else is a stranger, also if something fails, and never root.
 *
 * The kernel does not know the groups of a TCP client. So they are those that the system's databases give the user. The
 * databases may ask a network, so another thread asks them, and the result is kept for a minute. Another
 * thread also finds the process behind each TCP connection (api/service/holder.h). A container with the host's network
 * reaches the port with ids of its own choice, so it is a stranger. It reaches a Unix socket only if an administrator
 * has given it that socket. All on the api role.
 */
#pragma once

#include "api/service/credentials.h"
#include "api/service/reactor.h"

enum {
	CLIENT_KNOWN_MS = 60 * 1000, /* for new connections; an open one keeps its groups, as a process does */
	CLIENT_USERS_MAX = 256,      /* whose groups are kept */
};

/* Embedded in a connection that waits for its client. */
struct client_wait {
	struct client_check *check;                                               /* set by clients_find() */
	void (*found)(struct client_wait *wait, struct credentials *credentials); /* gets a reference */
};

struct clients;

struct clients *clients_new(struct reactor *reactor);
/* Checks with a TCP listener of this process whether users of TCP connections can be known. If not, it logs a warning
 * with the remedy. */
void clients_check(const struct clients *clients, int listener);
/* Call it at once after accept(2), before anything is read. A reference, or NULL: then wait->found is called later,
 * unless clients_forget() comes first. */
[[nodiscard]] struct credentials *clients_find(struct clients *clients, int fd, struct client_wait *wait);
void clients_forget(struct client_wait *wait);
/* A reference to the credentials of a client whose user is unknown. */
[[nodiscard]] struct credentials *clients_anonymous(struct clients *clients);
/* Waits for the look-ups that have begun. Call it after the loop has ended, and before reactor_settle(). */
void clients_stop(struct clients *clients);
void clients_free(struct clients *clients); /* call it after clients_stop() and reactor_settle() */
