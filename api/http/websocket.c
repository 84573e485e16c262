/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/websocket.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/exchange.h"
#include "api/http/http.h"
#include "api/http/websocket_frame.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/crypto.h"
#include "base/memory.h"

enum {
	WEBSOCKET_INPUT_BYTES_MAX =
	    4096, /* data is passed on as it arrives: the longest input that waits is a control frame */
	WEBSOCKET_PONGS_BYTES_MAX = 4096, /* with more unsent output than this, pings are ignored */
	WEBSOCKET_DIGEST_BYTES = 20,      /* of SHA-1 */
	WEBSOCKET_ACCEPT_BYTES = 29,      /* the same in base64, with a terminating zero */
};

/* The state of a connection. */
struct websocket {
	struct connection *connection;
	struct exchange *exchange; /* NULL: it is finished */
	struct websocket_reader reader;
	bool whole;          /* the request is complete, and further messages are ignored */
	bool within;         /* a message was begun, and continues */
	size_t answer_bytes; /* unsent, as counted in the total for all clients */
};

/* ---- the offer ---- */

/* Copies it as a string; "" if it is too long. */
static void field_copy(struct bytes value, char *ret_text, size_t text_size)
{
	size_t size = value.size < text_size ? value.size : 0;
	if (size != 0) /* data may be NULL */
		memcpy(ret_text, value.data, size);
	ret_text[size] = '\0';
}

static void field_protocol(struct websocket_offer *offer, struct bytes value, struct arena *arena)
{
	const struct bytes before = BYTES_LITERAL("Bearer,");
	bool has_token = bytes_have_prefix(value, before);
	offer->bears = has_token || http_is(value, "Bearer");
	if (!has_token)
		return;
	struct bytes token = bytes_from(value, before.size);
	while (token.size != 0 && token.data[0] == ' ')
		token = bytes_from(token, 1);
	offer->token = arena_dup(arena, token);
}

void websocket_field(struct websocket_offer *offer, struct bytes name, struct bytes value, struct arena *arena)
{
	if (http_is(name, "upgrade"))
		offer->upgrades = http_is(value, "websocket");
	else if (http_is(name, "sec-websocket-version"))
		offer->is_of_13 = http_is(value, "13");
	else if (http_is(name, "sec-websocket-protocol"))
		field_protocol(offer, value, arena);
	else if (http_is(name, "sec-websocket-key"))
		field_copy(value, offer->key, sizeof offer->key);
	else if (http_is(name, "host"))
		field_copy(value, offer->host, sizeof offer->host);
	else if (http_is(name, "origin"))
		field_copy(value.size < sizeof offer->origin ? value : BYTES_LITERAL("null"), offer->origin,
		           sizeof offer->origin);
}

bool websocket_is_offered(const struct websocket_offer *offer, const struct service *service, struct bytes target)
{
	return offer->upgrades && service->routes->takes_websocket != NULL && service->routes->takes_websocket(target);
}

int websocket_judge(const struct websocket_offer *offer, const struct access *access, const char **ret_why)
{
	if (!offer->is_of_13 || strlen(offer->key) != WEBSOCKET_KEY_BYTES) {
		*ret_why = "a WebSocket needs Sec-WebSocket-Version: 13 and a Sec-WebSocket-Key (RFC 6455)\n";
		return 400;
	}
	uint8_t digest[WEBSOCKET_DIGEST_BYTES];
	if (EVP_Digest("", 0, digest, NULL, EVP_sha1(), NULL) != 1) {
		*ret_why = "a WebSocket needs SHA-1, which OpenSSL refuses on this node; use a plain HTTP request\n";
		return 400;
	}
	int status = access_judge(access, offer->host, offer->origin, ret_why);
	return status == 200 ? 101 : status;
}

/* RFC 6455 §4.2.2: computes Sec-WebSocket-Accept from the client's key. */
static void offer_accept(const char *key, char ret_accept[WEBSOCKET_ACCEPT_BYTES])
{
	char text[WEBSOCKET_KEY_BYTES + 37];
	uint8_t digest[WEBSOCKET_DIGEST_BYTES];
	int size = snprintf(text, sizeof text, "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
	int good = EVP_Digest(text, (size_t)size, digest, NULL, EVP_sha1(), NULL);
	crypto_require(good == 1, "SHA-1");
	base64_write(bytes_of(digest, sizeof digest), ret_accept);
}

/* ---- out ---- */

static enum err websocket_put(struct websocket *websocket, enum websocket_opcode opcode, struct bytes payload)
{
	struct connection *connection = websocket->connection;
	if (connection->finishing)
		return ERR_OK; /* the end was sent already */
	connection_flush_later(connection);
	return websocket_write(connection_output(connection), opcode, payload);
}

/* Sends a close frame; nothing follows it. why: for people. */
static void websocket_close(struct websocket *websocket, enum websocket_status status, const char *why)
{
	char payload[WEBSOCKET_CONTROL_BYTES_MAX];
	int size = snprintf(payload, sizeof payload, "%c%c%s", status >> 8, status & 0xff, why);
	check(size >= 2 && (size_t)size < sizeof payload);
	enum err ignored = websocket_put(websocket, WEBSOCKET_CLOSE, bytes_of(payload, (size_t)size));
	(void)ignored; /* then the client only sees the end of the connection */
	websocket->connection->finishing = true;
}

/* Writes a line as a message, or the rest of one. */
static enum err websocket_put_line(struct websocket *websocket, struct bytes line)
{
	enum websocket_opcode opcode = websocket->within ? WEBSOCKET_CONTINUATION : WEBSOCKET_TEXT;
	if (line.size != 0 && line.data[line.size - 1] == '\n')
		line.size--;
	if (line.size == 0 && !websocket->within)
		return ERR_OK;
	websocket->within = false;
	return websocket_put(websocket, opcode, line);
}

/* Writes a piece of a line; a newline ends the message. */
static enum err websocket_put_piece(struct websocket *websocket, struct bytes piece)
{
	struct connection *connection = websocket->connection;
	enum websocket_opcode opcode = websocket->within ? WEBSOCKET_CONTINUATION : WEBSOCKET_TEXT;
	if (piece.size != 0 && piece.data[piece.size - 1] == '\n')
		return websocket_put_line(websocket, piece);
	if (piece.size == 0 || connection->finishing)
		return ERR_OK;
	websocket->within = true;
	connection_flush_later(connection);
	return websocket_write_part(connection_output(connection), opcode, piece);
}

static void websocket_count(struct websocket *websocket, size_t waits)
{
	exchange_count(websocket->connection->set->context, &websocket->answer_bytes, waits);
}

static void websocket_end(void *link)
{
	struct websocket *websocket = link;
	websocket->exchange = NULL;
	enum err ignored = websocket_put_line(websocket, BYTES_NONE); /* ends a message that came in pieces */
	(void)ignored;
	websocket_close(websocket, WEBSOCKET_NORMAL, "");
	websocket_count(websocket, connection_backlog_bytes(websocket->connection));
}

static void websocket_answer(void *link, const struct http_response *response)
{
	struct websocket *websocket = link;
	enum err err = websocket_put_line(websocket, response->body);
	websocket->exchange = NULL;
	if (err == ERR_OK)
		websocket_close(websocket, WEBSOCKET_NORMAL, "");
	else
		websocket_close(websocket, WEBSOCKET_TOO_LARGE, "the answer is too large");
	websocket_count(websocket, connection_backlog_bytes(websocket->connection));
}

static enum err websocket_send(void *link, struct bytes piece)
{
	return websocket_put_piece(link, piece);
}

static void websocket_begin_answer(void *link, const struct http_response *head)
{
	enum err err = websocket_put_piece(link, head->body);
	check(err == ERR_OK); /* the gateway writes no larger pieces */
}

static size_t websocket_backlog_bytes(const void *link)
{
	return connection_backlog_bytes(((const struct websocket *)link)->connection);
}

static void websocket_read_on(void *link)
{
	struct connection *connection = ((struct websocket *)link)->connection;
	connection->held = false;
	connection_flush_later(connection);
}

static const struct exchange_carrier websocket_carrier = {
    .answer = websocket_answer,
    .begin = websocket_begin_answer,
    .send = websocket_send,
    .end = websocket_end,
    .backlog_bytes = websocket_backlog_bytes,
    .read_on = websocket_read_on,
};

/* ---- in ---- */

static void websocket_refuse(struct websocket *websocket, enum websocket_status status, const char *why)
{
	exchange_abandon(&websocket->exchange);
	websocket_close(websocket, status, why);
}

static void websocket_is_whole(struct websocket *websocket)
{
	websocket->whole = true;
	connection_listen(websocket->connection);
	exchange_whole(websocket->exchange);
}

static void websocket_take(struct websocket *websocket, struct bytes bytes)
{
	enum err err = exchange_received(websocket->exchange, bytes);
	if (websocket->exchange != NULL && websocket->exchange->held)
		websocket->connection->held = true;
	if (err == ERR_BUSY)
		websocket_refuse(websocket, WEBSOCKET_TRY_AGAIN_LATER, "too many requests: try again later");
	else if (err != ERR_OK)
		websocket_refuse(websocket, WEBSOCKET_TOO_LARGE, "the message is too large");
}

static void websocket_data(struct websocket *websocket, const struct websocket_piece *piece)
{
	if (websocket->exchange == NULL || websocket->whole)
		return;
	websocket_take(websocket, piece->payload);
	if (websocket->exchange == NULL || !piece->ends)
		return;
	if (websocket->exchange->handler->body == EXCHANGE_BODY_STREAMED)
		websocket_take(websocket, BYTES_LITERAL("\n"));
	else
		websocket_is_whole(websocket);
}

/* RFC 6455 §5.5.1: answers with the same status, if there is one. */
static void websocket_closes(struct websocket *websocket, struct bytes payload)
{
	struct bytes status = payload.size >= 2 ? bytes_of(payload.data, 2) : BYTES_NONE;
	exchange_abandon(&websocket->exchange);
	enum err ignored = websocket_put(websocket, WEBSOCKET_CLOSE, status);
	(void)ignored;
	websocket->connection->finishing = true;
}

static void websocket_pings(struct websocket *websocket, struct bytes payload)
{
	if (connection_backlog_bytes(websocket->connection) > WEBSOCKET_PONGS_BYTES_MAX)
		return; /* RFC 6455 §5.5.3: only the newest ping needs an answer */
	enum err ignored = websocket_put(websocket, WEBSOCKET_PONG, payload);
	(void)ignored;
}

static void websocket_handle(struct websocket *websocket, const struct websocket_piece *piece)
{
	switch (piece->opcode) {
	case WEBSOCKET_CLOSE:
		websocket_closes(websocket, piece->payload);
		return;
	case WEBSOCKET_PING:
		websocket_pings(websocket, piece->payload);
		return;
	case WEBSOCKET_PONG:
		return;
	case WEBSOCKET_CONTINUATION:
	case WEBSOCKET_TEXT:
	case WEBSOCKET_BINARY:
		websocket_data(websocket, piece);
	}
}

/* ---- the connection ---- */

static void websocket_opened(struct connection *connection)
{
	struct websocket *websocket = memory_new(sizeof *websocket);
	websocket->connection = connection;
	connection->state = websocket;
}

static void websocket_received(struct connection *connection)
{
	struct websocket *websocket = connection->state;
	struct buffer *input = &connection->input;
	size_t at = 0, used = 1;
	while (used != 0 && !connection_is_busy(connection)) {
		struct websocket_piece piece;
		const char *why;
		enum err err =
		    websocket_read(&websocket->reader, input->data + at, input->size - at, &piece, &used, &why);
		if (err != ERR_OK)
			websocket_refuse(websocket, WEBSOCKET_PROTOCOL_ERROR, why);
		else if (used != 0)
			websocket_handle(websocket, &piece);
		at += used;
	}
	buffer_consume(input, at);
}

static void websocket_drained(struct connection *connection)
{
	struct websocket *websocket = connection->state;
	websocket_count(websocket, 0);
	if (websocket->exchange != NULL)
		exchange_drained(websocket->exchange);
}

static void websocket_leaving(struct connection *connection)
{
	struct websocket *websocket = connection->state;
	if (websocket->exchange != NULL)
		exchange_leave(websocket->exchange);
}

static void websocket_closed(struct connection *connection)
{
	struct websocket *websocket = connection->state;
	exchange_abandon(&websocket->exchange);
	websocket_count(websocket, 0);
	connection->state = NULL;
	free(websocket);
}

static const struct connection_protocol websocket_protocol = {
    .name = "websocket",
    .input_bytes_max = WEBSOCKET_INPUT_BYTES_MAX,
    .output_bytes_max = HTTP_ANSWER_BYTES_MAX + (2 << 20),
    .request_ms_max = 10 * 1000,
    .idle_ms_max = 60 * 1000,
    .stalled_ms_max = 30 * 1000,
    .opened = websocket_opened,
    .received = websocket_received,
    .drained = websocket_drained,
    .leaving = websocket_leaving,
    .closed = websocket_closed,
};

void websocket_begin(struct connection *connection, const struct websocket_offer *offer, struct bytes target)
{
	char head[256], accept[WEBSOCKET_ACCEPT_BYTES];
	offer_accept(offer->key, accept);
	int size = snprintf(head, sizeof head,
	                    "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
	                    "Sec-WebSocket-Accept: %s\r\n%s\r\n",
	                    accept, offer->bears ? "Sec-WebSocket-Protocol: Bearer\r\n" : "");
	check(size > 0 && (size_t)size < sizeof head);
	connection_become(connection, &websocket_protocol);
	struct websocket *websocket = connection->state;
	buffer_put(connection_output(connection), bytes_of(head, (size_t)size));
	connection_flush_later(connection);
	const struct http_head request = {.method = "POST",
	                                  .target = target,
	                                  .host = offer->host,
	                                  .origin = offer->origin,
	                                  .credentials = connection->credentials,
	                                  .token = offer->token};
	websocket->exchange = exchange_new(connection->set->context, &websocket_carrier, websocket, &request);
	enum exchange_body body = websocket->exchange->handler->body;
	if (body == EXCHANGE_BODY_STREAMED)
		connection_listen(connection);
	exchange_headed(websocket->exchange);
	if (body == EXCHANGE_BODY_PASSED_OVER && websocket->exchange != NULL)
		websocket_is_whole(websocket);
	websocket_received(connection);
}
