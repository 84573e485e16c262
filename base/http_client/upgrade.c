/* SPDX-License-Identifier: Apache-2.0 */
/* Connections that change to another protocol. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/http_client/connection.h"

enum {
	UPGRADE_HEAD_BYTES_MAX = 64 << 10,
	UPGRADE_WORDS_BYTES_MAX = 200, /* of a refusal */
	UPGRADE_SWITCHES = 101,        /* RFC 9110 §15.2.2 */
	UPGRADE_NOT_FOUND = 404,
};
_Static_assert((int)UPGRADE_HEAD_BYTES_MAX <= (int)CONNECTION_INPUT_BYTES_MAX, "there is room for the next bytes");

static bool upgrade_has_head(const struct buffer *input)
{
	return input->size != 0 && memmem(input->data, input->size, "\r\n\r\n", 4) != NULL;
}

/* The node says why in the body, and ends the connection. */
static enum err upgrade_refused(struct connection *connection, int status)
{
	struct buffer *input = &connection->input;
	if (status == 0 || status == UPGRADE_NOT_FOUND)
		return problem_set(
		    connection->problem,
		    "%s: the server does not accept etcfs commands; it is either an older etcfsd, or not etcfsd at all",
		    connection->remote->endpoint);
	while (input->size < UPGRADE_HEAD_BYTES_MAX && connection_read(connection) == ERR_OK)
		continue;
	const uint8_t *head_end = memmem(input->data, input->size, "\r\n\r\n", 4);
	struct bytes body = bytes_from(buffer_bytes(input), (size_t)(head_end + 4 - input->data));
	const uint8_t *end = body.size != 0 ? memchr(body.data, '\n', body.size) : NULL;
	size_t size = end != NULL ? (size_t)(end - body.data) : body.size;
	return problem_set(connection->problem, "%s: %.*s (HTTP status %d)", connection->remote->endpoint,
	                   (int)(size < UPGRADE_WORDS_BYTES_MAX ? size : UPGRADE_WORDS_BYTES_MAX),
	                   (const char *)body.data, status);
}

static int upgrade_status(const struct buffer *input)
{
	char head[sizeof "HTTP/1.1 101"] = "", minor;
	int status = 0;
	if (input->size >= sizeof head)
		memcpy(head, input->data, sizeof head - 1);
	return sscanf(head, "HTTP/1.%c %3d", &minor, &status) == 2 ? status : 0;
}

static enum err upgrade_ask(struct connection *connection, const struct remote_protocol *protocol)
{
	char request[1024];
	int size = snprintf(request, sizeof request,
	                    "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", protocol->path,
	                    connection->remote->host, protocol->name);
	check(size > 0 && (size_t)size < sizeof request);
	struct buffer *input = &connection->input;
	enum err err = connection_send(connection, bytes_of(request, (size_t)size));
	while (err == ERR_OK && !upgrade_has_head(input) && input->size < UPGRADE_HEAD_BYTES_MAX)
		err = connection_read(connection);
	if (err != ERR_OK)
		return err == ERR_CLOSED ? connection_lost(connection) : err;
	int status = upgrade_has_head(input) ? upgrade_status(input) : 0;
	return status == UPGRADE_SWITCHES ? ERR_OK : upgrade_refused(connection, status);
}

enum err remote_upgrade(const struct remote *remote, const struct remote_protocol *protocol, struct stream *ret_stream,
                        struct problem *ret_problem)
{
	struct connection connection;
	enum err err = connection_init(&connection, remote, ret_problem);
	if (err == ERR_OK)
		err = upgrade_ask(&connection, protocol);
	if (err == ERR_OK) {
		*ret_stream = connection.stream;
		connection.stream = (struct stream){.fd = -1};
	}
	connection_fini(&connection);
	return err;
}
