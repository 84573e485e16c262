/* SPDX-License-Identifier: Apache-2.0 */
/* One call of gRPC on a connection of its own: "gRPC over HTTP2" in gRPC's documentation, RFC 9113. */
#include <ctype.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/http_client/connection.h"

enum {
	GRPC_HEAD_BYTES = 5,              /* of a message: whether it is compressed, and its size, big-endian */
	GRPC_MESSAGE_BYTES_MAX = 4 << 20, /* gRPC's default */
	GRPC_WINDOW_BYTES = 16 << 20,     /* that the server may send ahead */
	GRPC_WORDS_BYTES_MAX = 400,
};

struct grpc {
	struct connection connection;
	nghttp2_session *session;
	const struct remote_listener *listener;
	struct buffer request, answer; /* the parts that are not yet sent, and not yet given to the listener */
	bool is_grpc;                  /* by the type of the answer */
	bool has_status, is_good, is_closed;
	char words[GRPC_WORDS_BYTES_MAX];
};

/* ---- calls of nghttp2 ---- */

static ssize_t grpc_give(nghttp2_session *session, int32_t stream, uint8_t *room, size_t size, uint32_t *flags,
                         nghttp2_data_source *source, void *argument)
{
	struct buffer *request = &((struct grpc *)argument)->request;
	if (size >= request->size) {
		size = request->size;
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	}
	memcpy(room, request->data, size);
	buffer_consume(request, size);
	return (ssize_t)size;
}

/* The server's words are percent-encoded. */
static void grpc_take_words(struct grpc *grpc, struct bytes text)
{
	size_t size = 0;
	for (size_t at = 0; at < text.size && size + 1 < sizeof grpc->words; at++) {
		const uint8_t *next = text.data + at;
		bool is_code = next[0] == '%' && at + 2 < text.size && isxdigit(next[1]) && isxdigit(next[2]);
		grpc->words[size++] =
		    (char)(is_code ? strtoul((const char[]){(char)next[1], (char)next[2], '\0'}, NULL, 16) : next[0]);
		at += is_code ? 2 : 0;
	}
	grpc->words[size] = '\0';
}

static int grpc_on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name_data,
                          size_t name_size, const uint8_t *value_data, size_t value_size, uint8_t flags, void *argument)
{
	struct grpc *grpc = argument;
	struct bytes name = bytes_of(name_data, name_size), value = bytes_of(value_data, value_size);
	if (bytes_equal(name, BYTES_LITERAL("content-type")))
		grpc->is_grpc = bytes_have_prefix(value, BYTES_LITERAL("application/grpc"));
	if (bytes_equal(name, BYTES_LITERAL("grpc-message")))
		grpc_take_words(grpc, value);
	if (bytes_equal(name, BYTES_LITERAL("grpc-status"))) {
		grpc->has_status = true;
		grpc->is_good = bytes_equal(value, BYTES_LITERAL("0"));
	}
	return 0;
}

static int grpc_on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t size,
                        void *argument)
{
	struct grpc *grpc = argument;
	bool is_taken = grpc->is_grpc && buffer_append(&grpc->answer, bytes_of(data, size)) == ERR_OK;
	return is_taken ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int grpc_on_close(nghttp2_session *session, int32_t stream, uint32_t code, void *argument)
{
	((struct grpc *)argument)->is_closed = true;
	return 0;
}

/* ---- the request ---- */

static void grpc_new_session(struct grpc *grpc)
{
	const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
	                                           {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, GRPC_WINDOW_BYTES}};
	nghttp2_session_callbacks *callbacks;
	check(nghttp2_session_callbacks_new(&callbacks) == 0);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, grpc_on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, grpc_on_data);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, grpc_on_close);
	check(nghttp2_session_client_new(&grpc->session, callbacks, grpc) == 0);
	nghttp2_session_callbacks_del(callbacks);
	check(nghttp2_submit_settings(grpc->session, 0, settings, sizeof settings / sizeof *settings) == 0);
	check(nghttp2_session_set_local_window_size(grpc->session, 0, 0, GRPC_WINDOW_BYTES) == 0);
}

static nghttp2_nv grpc_header(const char *name, const char *value)
{
	return (nghttp2_nv){(uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static void grpc_submit(struct grpc *grpc, const struct remote_request *request)
{
	const struct remote *remote = grpc->connection.remote;
	const char *token = request->token != NULL ? request->token : "";
	const nghttp2_nv headers[] = {grpc_header(":method", "POST"),
	                              grpc_header(":scheme", remote->url.tls ? "https" : "http"),
	                              grpc_header(":authority", remote->host),
	                              grpc_header(":path", request->path),
	                              grpc_header("content-type", "application/grpc"),
	                              grpc_header("te", "trailers"),
	                              grpc_header("token", token)};
	const nghttp2_data_provider provider = {.read_callback = grpc_give};
	buffer_put_u8(&grpc->request, 0);
	for (int shift = 24; shift >= 0; shift -= 8)
		buffer_put_u8(&grpc->request, (uint8_t)(request->body.size >> shift));
	buffer_put(&grpc->request, request->body);
	size_t count = sizeof headers / sizeof *headers - (token[0] == '\0');
	check(nghttp2_submit_request(grpc->session, NULL, headers, count, &provider, NULL) > 0);
}

static enum err grpc_send(struct grpc *grpc)
{
	const uint8_t *data;
	enum err err = ERR_OK;
	for (ssize_t size; err == ERR_OK && (size = nghttp2_session_mem_send(grpc->session, &data)) > 0;)
		err = connection_send(&grpc->connection, bytes_of(data, (size_t)size));
	return err;
}

/* ---- the answer ---- */

static enum err grpc_invalid(const struct grpc *grpc)
{
	return problem_set(grpc->connection.problem, "%s: the response is not valid gRPC",
	                   grpc->connection.remote->endpoint);
}

static enum err grpc_deliver(struct grpc *grpc)
{
	struct bytes rest = buffer_bytes(&grpc->answer);
	enum err err = ERR_OK;
	while (err == ERR_OK && rest.size >= GRPC_HEAD_BYTES) {
		size_t size = 0;
		for (size_t at = 1; at < GRPC_HEAD_BYTES; at++)
			size = size << 8 | rest.data[at];
		if (rest.data[0] != 0 || size > GRPC_MESSAGE_BYTES_MAX)
			return grpc_invalid(grpc);
		if (rest.size < GRPC_HEAD_BYTES + size)
			break;
		err = grpc->listener->message(grpc->listener->argument, bytes_of(rest.data + GRPC_HEAD_BYTES, size));
		rest = bytes_from(rest, GRPC_HEAD_BYTES + size);
	}
	buffer_consume(&grpc->answer, grpc->answer.size - rest.size);
	return err;
}

static enum err grpc_receive(struct grpc *grpc)
{
	struct connection *connection = &grpc->connection;
	enum err err = connection_read(connection);
	if (err != ERR_OK)
		return err == ERR_CLOSED ? connection_lost(connection) : err;
	ssize_t used = nghttp2_session_mem_recv(grpc->session, connection->input.data, connection->input.size);
	buffer_clear(&connection->input);
	if (used < 0 || (!grpc->is_closed && nghttp2_session_want_read(grpc->session) == 0))
		return grpc_invalid(grpc);
	return grpc_deliver(grpc);
}

static enum err grpc_end(struct grpc *grpc)
{
	if (!grpc->has_status)
		return connection_lost(&grpc->connection);
	if (!grpc->is_good)
		return grpc->listener->refusal(grpc->listener->argument, grpc->words);
	return grpc->answer.size == 0 ? ERR_OK : grpc_invalid(grpc);
}

static enum err grpc_run(struct grpc *grpc)
{
	enum err err = ERR_OK;
	for (unsigned silences = 0; err == ERR_OK && !grpc->is_closed;) {
		err = grpc_send(grpc);
		if (err != ERR_OK || grpc->is_closed)
			break;
		silences = stream_wait(&grpc->connection.stream, CONNECTION_SILENCE_MS) ? 0 : silences + 1;
		if (silences == CONNECTION_SILENCES_MAX)
			return connection_silent(&grpc->connection);
		err = silences == 0 ? grpc_receive(grpc) : grpc->listener->silence(grpc->listener->argument);
		if (err != ERR_OK && silences != 0)
			return err;
	}
	if (!grpc->is_grpc)
		return problem_of(ERR_PROTOCOL, grpc->connection.problem, "%s: this port does not speak gRPC",
		                  grpc->connection.remote->endpoint);
	return err == ERR_OK ? grpc_end(grpc) : err;
}

enum err remote_call(const struct remote *remote, const struct remote_request *request,
                     const struct remote_listener *listener, struct problem *ret_problem)
{
	struct grpc grpc = {.listener = listener};
	buffer_init(&grpc.request, GRPC_HEAD_BYTES + request->body.size);
	buffer_init(&grpc.answer, GRPC_HEAD_BYTES + GRPC_MESSAGE_BYTES_MAX + TLS_READ_BYTES_MAX);
	enum err err = connection_init(&grpc.connection, remote, ret_problem);
	if (err == ERR_OK) {
		grpc_new_session(&grpc);
		grpc_submit(&grpc, request);
		err = grpc_run(&grpc);
		nghttp2_session_del(grpc.session);
	}
	connection_fini(&grpc.connection);
	buffer_fini(&grpc.request);
	buffer_fini(&grpc.answer);
	return err;
}
