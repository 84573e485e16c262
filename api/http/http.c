/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/http.h"

#include <http_parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/exchange.h"
#include "api/http/websocket.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"

enum {
	HTTP_NAME_BYTES_MAX = 32,       /* of the headers that are used */
	HTTP_VALUE_BYTES_MAX = 8 << 10, /* a token can be long */
	HTTP_NO_BODY = 2,               /* http_parser.h: no HTTP follows the headers */
};

/* The state of a connection. */
struct http {
	struct reactor_task task;      /* frees this struct, because the parser may be the caller */
	struct connection *connection; /* NULL: the connection has another protocol, or is closed */
	struct http_parser parser;
	char target[HTTP_TARGET_BYTES_MAX + 1];
	size_t target_size;
	size_t head_bytes;
	char name[HTTP_NAME_BYTES_MAX]; /* of the current header */
	size_t name_size;
	struct buffer value;
	struct arena arena; /* for the tokens of the current request */
	struct http_fields fields;
	struct websocket_offer offer;
	bool in_value;
	unsigned hosts;  /* number of Host headers */
	bool coded;      /* there was a Transfer-Encoding header */
	bool expects;    /* the client waits for "100 Continue" */
	bool keeps;      /* the connection stays open for another request */
	bool bodyless;   /* the answer has no body: HEAD */
	bool whole;      /* the request is complete */
	bool upgrades;   /* the WebSocket offer is accepted, or `leaves` */
	bool leaves;     /* for the protocol of service.upgrade */
	bool asks;       /* there was an Upgrade header with its name */
	bool streaming;  /* the headers of an answer are sent, and pieces follow */
	bool chunked;    /* in chunks; else the end of the connection ends the body */
	int refusal;     /* the status to refuse with; 0: none */
	const char *why; /* for people; NULL: the text for the status */
	struct exchange *exchange;
	size_t answer_bytes; /* unsent, as counted in the total for all clients */
};

static const struct service *http_service(const struct http *http)
{
	return http->connection->set->context;
}

/* ---- out ---- */

/* Appends output. If there is no room, the connection ends. */
static void http_put(struct connection *connection, struct bytes bytes)
{
	if (!connection->finishing && buffer_append(connection_output(connection), bytes) != ERR_OK)
		connection->finishing = true;
}

static void http_put_readers(struct connection *connection, const char *readers)
{
	http_put(connection,
	         BYTES_LITERAL("Access-Control-Allow-Methods: " ACCESS_METHODS "\r\n"
	                       "Access-Control-Allow-Headers: " ACCESS_HEADERS "\r\nAccess-Control-Allow-Origin: "));
	http_put(connection, bytes_of_string(readers));
	http_put(connection, BYTES_LITERAL("\r\n"));
}

/* framing: the headers that tell the length of the body. */
static void http_put_head(struct connection *connection, const struct http_response *response, const char *framing)
{
	char head[512];
	int size = snprintf(head, sizeof head, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n%s%s%s%s", response->status,
	                    http_reason(response->status),
	                    response->content_type != NULL ? response->content_type : "text/plain; charset=utf-8",
	                    framing, response->allow != NULL ? "Allow: " : "",
	                    response->allow != NULL ? response->allow : "", response->allow != NULL ? "\r\n" : "");
	check(size > 0 && (size_t)size < sizeof head);
	http_put(connection, bytes_of(head, (size_t)size));
	if (response->headers != NULL)
		http_put(connection, bytes_of_string(response->headers));
	if (response->readers != NULL)
		http_put_readers(connection, response->readers);
	http_put(connection, BYTES_LITERAL("\r\n"));
}

/* Sets the unsent bytes in the total for all clients. */
static void http_count(struct http *http, const struct connection *connection, size_t waits)
{
	exchange_count(connection->set->context, &http->answer_bytes, waits);
}

/* The exchange is finished: continues with the next request, or ends the connection. */
static void http_over(struct http *http)
{
	struct connection *connection = http->connection;
	http->exchange = NULL;
	http->streaming = false;
	if (!http->keeps || !http->whole) /* the rest of this request would be read as the next one */
		connection->finishing = true;
	connection_resume(connection);
	if (http->connection != NULL)
		http_count(http, http->connection, connection_backlog_bytes(http->connection));
}

static void http_put_answer(struct http *http, const struct http_response *response)
{
	char framing[96];
	bool closes = !http->keeps || !http->whole;
	int size = snprintf(framing, sizeof framing, "Content-Length: %zu\r\n%s", response->body.size,
	                    closes ? "Connection: close\r\n" : "");
	check(size > 0 && (size_t)size < sizeof framing);
	http_put_head(http->connection, response, framing);
	if (!http->bodyless)
		http_put(http->connection, response->body);
}

static void http_answer(void *link, const struct http_response *response)
{
	struct http *http = link;
	http_put_answer(http, response);
	http_over(http);
}

static void http_put_piece(struct http *http, struct bytes piece)
{
	char size[24];
	int digits = snprintf(size, sizeof size, "%zx\r\n", piece.size);
	if (piece.size == 0 || http->bodyless)
		return;
	if (http->chunked)
		http_put(http->connection, bytes_of(size, (size_t)digits));
	http_put(http->connection, piece);
	if (http->chunked)
		http_put(http->connection, BYTES_LITERAL("\r\n"));
}

static void http_begin(void *link, const struct http_response *head)
{
	struct http *http = link;
	http->streaming = true;
	http_put_head(http->connection, head,
	              http->chunked ? "Transfer-Encoding: chunked\r\n" : "Connection: close\r\n");
	http_put_piece(http, head->body);
	connection_flush_later(http->connection);
}

static enum err http_send(void *link, struct bytes piece)
{
	struct http *http = link;
	if (piece.size > HTTP_ANSWER_BYTES_MAX - connection_backlog_bytes(http->connection))
		return ERR_TOO_LARGE;
	http_put_piece(http, piece);
	connection_flush_later(http->connection);
	return ERR_OK;
}

static void http_end(void *link)
{
	struct http *http = link;
	if (http->chunked && !http->bodyless)
		http_put(http->connection, BYTES_LITERAL("0\r\n\r\n"));
	http->keeps = http->keeps && http->chunked;
	http_over(http);
}

static size_t http_backlog_bytes(const void *link)
{
	return connection_backlog_bytes(((const struct http *)link)->connection);
}

/* After a complete request, further input waits for the answer. */
static void http_read_on(void *link)
{
	struct http *http = link;
	http->connection->held = http->whole;
	connection_flush_later(http->connection);
}

static const struct exchange_carrier http_carrier = {
    .answer = http_answer,
    .begin = http_begin,
    .send = http_send,
    .end = http_end,
    .backlog_bytes = http_backlog_bytes,
    .read_on = http_read_on,
};

static const char *http_refusal_text(int status)
{
	switch (status) {
	case 400:
		return "invalid HTTP/1.1 request\n";
	case 413:
		return "the body is too large\n";
	case 503:
		return "too many concurrent uploads; try again later\n";
	default:
		return "";
	}
}

/* Refuses a request at any point. */
static void http_refuse(struct http *http, int status)
{
	const char *why = http->why != NULL ? http->why : http_refusal_text(status);
	const struct http_response response = {.status = status, .body = bytes_of_string(why)};
	exchange_abandon(&http->exchange);
	http->keeps = false;
	if (!http->streaming)
		http_put_answer(http, &response);
	http_over(http);
}

/* ---- callbacks of the parser ---- */

/* There may be very many connections without a request. */
static void http_forget(struct http *http)
{
	buffer_fini(&http->value);
	buffer_init(&http->value, HTTP_VALUE_BYTES_MAX);
	arena_fini(&http->arena);
	arena_init(&http->arena);
}

static int http_on_begin(http_parser *parser)
{
	struct http *http = parser->data;
	check(http->exchange == NULL);
	http->target_size = http->head_bytes = http->name_size = 0;
	http_forget(http);
	http->in_value = http->expects = http->whole = http->coded = http->asks = false;
	http->hosts = 0;
	http->fields = (struct http_fields){0};
	http->offer = (struct websocket_offer){0};
	return 0;
}

static int http_refuses(struct http *http, int status)
{
	http->refusal = status;
	return -1;
}

static int http_on_target(http_parser *parser, const char *data, size_t size)
{
	struct http *http = parser->data;
	if (size > HTTP_TARGET_BYTES_MAX - http->target_size)
		return http_refuses(http, 414);
	memcpy(http->target + http->target_size, data, size);
	http->target_size += size;
	return 0;
}

/* Keep as much as fits. Longer names and values are not among those that are used. */
static void http_collect_name(struct http *http, struct bytes bytes)
{
	size_t room = sizeof http->name - http->name_size, size = bytes.size < room ? bytes.size : room;
	memcpy(http->name + http->name_size, bytes.data, size);
	http->name_size += size;
}

static void http_collect_value(struct http *http, struct bytes bytes)
{
	size_t room = http->value.size_max - http->value.size;
	buffer_put(&http->value, bytes_of(bytes.data, bytes.size < room ? bytes.size : room));
}

static bool http_header_has(const struct http *http, const char *name)
{
	return http_is(bytes_of(http->name, http->name_size), name);
}

static bool http_header_is(const struct http *http, const char *name, const char *value)
{
	return http_header_has(http, name) && http_is(buffer_bytes(&http->value), value);
}

/* Refuses headers that a proxy could read differently, and so see two requests in one: RFC 9112 §11.2. */
static int http_judge_header(struct http *http)
{
	bool codes = http_header_has(http, "transfer-encoding");
	bool strange = codes && (http->coded || !http_header_is(http, "transfer-encoding", "chunked"));
	http->coded = http->coded || codes;
	http->hosts += http_header_has(http, "host");
	http->why = strange ? "the only Transfer-Encoding that is supported is chunked\n" : http->why;
	return strange ? 501 : 0;
}

/* Returns the status to refuse with, or 0. */
static int http_header_ends(struct http *http)
{
	int status = http_judge_header(http);
	http->expects = http->expects || http_header_is(http, "expect", "100-continue");
	const char *upgrade = http_service(http)->upgrade.name;
	http->asks = http->asks || (upgrade != NULL && http_header_is(http, "upgrade", upgrade));
	struct bytes name = bytes_of(http->name, http->name_size), value = buffer_bytes(&http->value);
	http_field(&http->fields, name, value, &http->arena);
	websocket_field(&http->offer, name, value, &http->arena);
	http->name_size = 0;
	buffer_clear(&http->value);
	http->in_value = false;
	return status;
}

static int http_count_head(struct http *http, size_t size)
{
	http->head_bytes += size;
	return http->head_bytes > HTTP_HEAD_BYTES_MAX ? http_refuses(http, 431) : 0;
}

static int http_on_name(http_parser *parser, const char *data, size_t size)
{
	struct http *http = parser->data;
	int status = http->in_value ? http_header_ends(http) : 0;
	if (status != 0 || memchr(data, ' ', size) != NULL) /* RFC 9112 §5.1 */
		return http_refuses(http, status != 0 ? status : 400);
	http_collect_name(http, bytes_of(data, size));
	return http_count_head(http, size);
}

static int http_on_value(http_parser *parser, const char *data, size_t size)
{
	struct http *http = parser->data;
	http->in_value = true;
	http_collect_value(http, bytes_of(data, size));
	return http_count_head(http, size);
}

/* Pages must not use this protocol, whatever --cors says. */
static int http_on_leave(struct http *http)
{
	const struct service *service = http_service(http);
	const struct connection_protocol *next = service->upgrade.protocol;
	int status = access_judge(&service->access, http->offer.host, "", &http->why);
	if (status == 200 && http->offer.origin[0] != '\0') {
		http->why = "web pages may not access this path\n";
		status = 403;
	} else if (status == 200 && connection_set_count(http->connection->set, next) >= SERVICE_UPGRADED_MAX) {
		http->why = "too many clients of this kind are connected; try again later\n";
		status = 503;
	}
	http->upgrades = http->leaves = status == 200;
	return http->leaves ? HTTP_NO_BODY : http_refuses(http, status);
}

static int http_on_offer(struct http *http)
{
	const struct service *service = http_service(http);
	int status = websocket_judge(&http->offer, &service->access, &http->why);
	http->upgrades = status == 101;
	return http->upgrades ? HTTP_NO_BODY : http_refuses(http, status);
}

/* RFC 9112 §3.2.2: a target as sent to a proxy. Its host replaces the Host header. */
static void http_take_authority(struct http *http)
{
	const struct bytes scheme = BYTES_LITERAL("http://");
	struct bytes target = bytes_of(http->target, http->target_size);
	if (!bytes_have_prefix(target, scheme))
		return;
	struct bytes rest = bytes_from(target, scheme.size);
	const uint8_t *path = memchr(rest.data, '/', rest.size);
	size_t size = path != NULL ? (size_t)(path - rest.data) : rest.size;
	websocket_field(&http->offer, BYTES_LITERAL("host"), bytes_of(rest.data, size), &http->arena);
	http->target_size = rest.size - size;
	memmove(http->target, rest.data + size, http->target_size);
}

/* Returns the status to refuse with, or 0. */
static int http_judge_head(struct http *http, const http_parser *parser)
{
	int status = http_header_ends(http);
	bool has_host = parser->http_major == 1 && parser->http_minor == 0 ? http->hosts <= 1 : http->hosts == 1;
	if (status != 0)
		return status;
	if (parser->http_major == 1 && !has_host)
		http->why = "a request needs exactly one Host header\n"; /* RFC 9112 §3.2 */
	return parser->http_major == 1 && has_host ? 0 : 400;
}

static int http_on_head(http_parser *parser)
{
	struct http *http = parser->data;
	struct connection *connection = http->connection;
	bool later = parser->http_minor > 0;
	int refusal = http_judge_head(http, parser);
	if (refusal != 0)
		return http_refuses(http, refusal);
	http_take_authority(http);
	if (parser->upgrade && http->asks && parser->method == HTTP_GET &&
	    bytes_equal(bytes_of(http->target, http->target_size), bytes_of_string(http_service(http)->upgrade.path)))
		return http_on_leave(http);
	http->upgrades =
	    parser->upgrade && parser->method == HTTP_GET &&
	    websocket_is_offered(&http->offer, connection->set->context, bytes_of(http->target, http->target_size));
	if (http->upgrades)
		return http_on_offer(http);
	parser->upgrade = parser->method == HTTP_CONNECT; /* RFC 9110 §7.8: other upgrades may be ignored */
	if (parser->upgrade)
		return http_refuses(http, 405);
	http->keeps = http_should_keep_alive(parser) != 0 && connection->set->left == NULL;
	http->bodyless = parser->method == HTTP_HEAD;
	http->chunked = later;
	const struct http_head head = {.method = http_method_str((enum http_method)parser->method),
	                               .target = bytes_of(http->target, http->target_size),
	                               .host = http->offer.host,
	                               .origin = http->offer.origin,
	                               .credentials = connection->credentials,
	                               .token = http_token(&http->fields)};
	http->exchange = exchange_new(connection->set->context, &http_carrier, http, &head);
	http->exchange->fields = http->fields;
	http_forget(http);
	const struct exchange_handler *handler = http->exchange->handler;
	bool sized = (parser->flags & F_CHUNKED) == 0 && parser->content_length != UINT64_MAX;
	if (sized && parser->content_length > handler->body_bytes_max && handler->body != EXCHANGE_BODY_STREAMED)
		return http_refuses(http, 413);
	connection->begun_ns = clock_steady_ns(); /* the body has its own timeout */
	if (http->expects && later) {
		http_put(connection, BYTES_LITERAL("HTTP/1.1 100 Continue\r\n\r\n"));
		connection_flush_later(connection);
	}
	if (handler->body == EXCHANGE_BODY_STREAMED)
		connection_listen(connection);
	exchange_headed(http->exchange);
	return 0;
}

static int http_on_body(http_parser *parser, const char *data, size_t size)
{
	struct http *http = parser->data;
	if (http->exchange == NULL)
		return 0; /* it is already answered */
	enum err err = exchange_received(http->exchange, bytes_of(data, size));
	if (http->exchange != NULL && http->exchange->held)
		http->connection->held = true;
	if (err == ERR_OK)
		return 0;
	return http_refuses(http, err == ERR_BUSY ? 503 : 413);
}

/* Stops the parser here. The next request waits. */
static int http_on_whole(http_parser *parser)
{
	((struct http *)parser->data)->whole = true;
	http_parser_pause(parser, 1);
	return 0;
}

static const http_parser_settings http_settings = {
    .on_message_begin = http_on_begin,
    .on_url = http_on_target,
    .on_header_field = http_on_name,
    .on_header_value = http_on_value,
    .on_headers_complete = http_on_head,
    .on_body = http_on_body,
    .on_message_complete = http_on_whole,
};

/* ---- the connection ---- */

static void http_opened(struct connection *connection)
{
	struct http *http = memory_new(sizeof *http);
	http->connection = connection;
	http_parser_init(&http->parser, HTTP_REQUEST);
	http->parser.data = http;
	connection->state = http;
}

static void http_is_whole(struct http *http)
{
	if (http->exchange == NULL)
		return;
	if (http->exchange->handler->listens)
		connection_listen(http->connection);
	else
		connection_pause(http->connection);
	exchange_whole(http->exchange);
}

static void http_free(struct reactor_task *task)
{
	struct http *http = (struct http *)task;
	buffer_fini(&http->value);
	arena_fini(&http->arena);
	free(http);
}

static void http_leave(struct connection *connection)
{
	struct http *http = connection->state;
	connection->state = NULL;
	http->connection = NULL;
	http->task.run = http_free;
	reactor_defer(connection->set->reactor, &http->task);
}

static void http_become(struct connection *connection, const struct upgrade *upgrade)
{
	char head[128];
	int size =
	    snprintf(head, sizeof head,
	             "HTTP/1.1 101 Switching Protocols\r\nUpgrade: %s\r\nConnection: Upgrade\r\n\r\n", upgrade->name);
	check(size > 0 && (size_t)size < sizeof head);
	connection_become(connection, upgrade->protocol);
	buffer_put(connection_output(connection), bytes_of(head, (size_t)size));
	connection_flush_later(connection);
	upgrade->protocol->received(connection);
}

/* Passes the connection to WebSocket, or to our own protocol. */
static void http_upgrade(struct http *http)
{
	struct connection *connection = http->connection;
	const struct upgrade *upgrade = http->leaves ? &http_service(http)->upgrade : NULL;
	http_count(http, connection, 0);
	http_leave(connection);
	if (upgrade != NULL)
		http_become(connection, upgrade);
	else
		websocket_begin(connection, &http->offer, bytes_of(http->target, http->target_size));
}

/* Parses the input. False: no more can be parsed now. */
static bool http_take(struct http *http)
{
	struct connection *connection = http->connection;
	size_t used = http_parser_execute(&http->parser, &http_settings, (const char *)connection->input.data,
	                                  connection->input.size);
	enum http_errno error = HTTP_PARSER_ERRNO(&http->parser);
	if (connection_is_busy(connection))
		return false; /* the request was answered, and the connection ends */
	if (error == HPE_HEADER_OVERFLOW)
		http->refusal = 431;
	if ((error != HPE_OK && error != HPE_PAUSED) || (http->parser.upgrade && !http->upgrades)) {
		http_refuse(http, http->refusal != 0 ? http->refusal : 400);
		return false;
	}
	buffer_consume(&connection->input, used);
	if (!http->whole)
		return false;
	http_parser_pause(&http->parser, 0);
	if (http->upgrades)
		http_upgrade(http);
	else
		http_is_whole(http);
	return !http->upgrades;
}

static void http_received(struct connection *connection)
{
	struct http *http = connection->state;
	while (!connection_is_busy(connection) && connection->input.size > 0) {
		bool waits = http->exchange != NULL && http->whole;
		if (waits || (http->exchange == NULL && connection_backlog_bytes(connection) > HTTP_AHEAD_BYTES_MAX)) {
			connection->held = true;
			return;
		}
		if (!http_take(http))
			return;
	}
}

static void http_drained(struct connection *connection)
{
	struct http *http = connection->state;
	http_count(http, connection, 0);
	if (http->exchange != NULL) {
		exchange_drained(http->exchange);
	} else if (connection->held) {
		connection_resume(connection);
	}
}

static void http_leaving(struct connection *connection)
{
	struct http *http = connection->state;
	http->keeps = false;
	if (http->exchange != NULL)
		exchange_leave(http->exchange);
	else if (connection->begun_ns == 0 && connection_backlog_bytes(connection) == 0)
		connection_close(connection);
	else if (connection->begun_ns == 0)
		connection_finish(connection);
}

static void http_closed(struct connection *connection)
{
	struct http *http = connection->state;
	exchange_abandon(&http->exchange);
	http_count(http, connection, 0);
	http_leave(connection);
}

const struct connection_protocol http_protocol = {
    .name = "http",
    .input_bytes_max = HTTP_HEAD_BYTES_MAX + HTTP_TARGET_BYTES_MAX,
    .output_bytes_max = HTTP_ANSWER_BYTES_MAX + (2 << 20),
    .request_ms_max = 10 * 1000,
    .idle_ms_max = 60 * 1000,
    .stalled_ms_max = 30 * 1000,
    .opened = http_opened,
    .received = http_received,
    .drained = http_drained,
    .leaving = http_leaving,
    .closed = http_closed,
};
