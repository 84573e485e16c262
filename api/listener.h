/* SPDX-License-Identifier: Apache-2.0 */
/* A listening socket for one protocol. */
#pragma once

#include "api/api.h"
#include "api/certificate.h"
#include "api/service/service.h"

struct listener {
	struct reactor_source source;
	struct connection_set *set;
	const struct certificate *certificate; /* NULL: without TLS */
	int reserve; /* a spare descriptor: closed to accept and refuse a connection when no other is free */
	char *path;  /* of a Unix socket; or NULL */
};

/* Binds and listens; accepts connections once the loop runs. Logged with the remedy. ERR_ADDRESS_IN_USE,
 * ERR_ADDRESS_INVALID, ERR_PERMISSION, ERR_LIMIT. */
enum err listener_open(struct listener *listener, struct connection_set *set, const struct api_address *address);
/* listener_open() takes the first address of a name that this machine has. This takes its other ones, as far as they
 * are free, and returns their number. */
enum { LISTENER_OTHERS_MAX = 7 };
size_t listener_open_others(struct listener listeners[LISTENER_OTHERS_MAX], struct connection_set *set,
                            const struct api_address *address);
enum err listener_open_control(struct listener *listener, struct connection_set *set, const char *path);
void listener_close(struct listener *listener);
/* The same, and removes the file of a Unix socket. Without that, the next daemon replaces the file. */
void listener_remove(struct listener *listener);
