/* SPDX-License-Identifier: Apache-2.0 */
/* A new connection to a server, from the first packet to the head of an answer. */
#pragma once

#include "base/http_client/remote.h"

enum {
	CONNECTION_INPUT_BYTES_MAX = 64 << 10, /* that the caller may leave in the input before it reads on */
	/* A server may prepare a long answer first. The kernel finds out if it is gone. */
	CONNECTION_SILENCES_MAX = 600,
	CONNECTION_SILENCE_MS = 1000,
};

struct connection {
	const struct remote *remote;
	struct stream stream;
	struct buffer input;
	struct problem *problem;
	int wait_s; /* for the next bytes */
};

/* Connects, with TLS if the URL wants it. Free it with connection_fini(), also after an error. */
enum err connection_init(struct connection *connection, const struct remote *remote, struct problem *problem);
void connection_fini(struct connection *connection);
enum err connection_send(struct connection *connection, struct bytes bytes);
/* Reads more into the input. ERR_OK, perhaps with nothing new. ERR_CLOSED, without a problem: there will be no more. */
enum err connection_read(struct connection *connection);
/* The problem of a connection that ended too early, and of one without an answer. */
enum err connection_lost(const struct connection *connection);
enum err connection_silent(const struct connection *connection);
