/* SPDX-License-Identifier: Apache-2.0 */
/* Requests, and the bodies of their answers, whatever their framing is: RFC 9112. */
#include <http_parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/http_client/connection.h"
#include "base/memory.h"

enum { ANSWER_POST_BYTES_MAX = 64 << 10 };

struct remote_answer {
	struct connection connection;
	struct http_parser parser;
	struct buffer *body; /* during remote_answer_read() */
	unsigned silences;   /* calls in a row without anything new */
	bool is_done;
};

static int answer_body(struct http_parser *parser, const char *data, size_t size)
{
	struct remote_answer *answer = parser->data;
	return buffer_append(answer->body, bytes_of(data, size)) == ERR_OK ? 0 : -1;
}

static int answer_complete(struct http_parser *parser)
{
	struct remote_answer *answer = parser->data;
	answer->is_done = true;
	http_parser_pause(parser, 1); /* nothing that follows counts */
	return 0;
}

static const struct http_parser_settings answer_settings = {.on_body = answer_body,
                                                            .on_message_complete = answer_complete};

static enum err answer_send(struct remote_answer *answer, const struct remote_request *request)
{
	const char *token = request->token != NULL ? request->token : "";
	char head[8192];
	int size = snprintf(head, sizeof head,
	                    "POST %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nContent-Type: application/json\r\n"
	                    "%s%s%sContent-Length: %zu\r\n\r\n",
	                    request->path, answer->connection.remote->host, token[0] != '\0' ? "Authorization: " : "",
	                    token, token[0] != '\0' ? "\r\n" : "", request->body.size);
	if (size < 0 || (size_t)size >= sizeof head || strpbrk(token, "\r\n") != NULL)
		return problem_set(answer->connection.problem, "%s: the token cannot be sent",
		                   answer->connection.remote->endpoint);
	enum err err = connection_send(&answer->connection, bytes_of(head, (size_t)size));
	return err == ERR_OK ? connection_send(&answer->connection, request->body) : err;
}

enum err remote_ask(const struct remote *remote, const struct remote_request *request,
                    struct remote_answer **ret_answer, struct problem *problem)
{
	struct remote_answer *answer = memory_new(sizeof *answer);
	http_parser_init(&answer->parser, HTTP_RESPONSE);
	answer->parser.data = answer;
	enum err err = connection_init(&answer->connection, remote, problem);
	if (err == ERR_OK)
		err = answer_send(answer, request);
	if (err == ERR_OK)
		*ret_answer = answer;
	else
		remote_answer_close(answer);
	return err;
}

enum err remote_answer_read(struct remote_answer *answer, struct buffer *body, bool *ret_done)
{
	struct connection *connection = &answer->connection;
	*ret_done = false;
	if (!stream_wait(&connection->stream, CONNECTION_SILENCE_MS))
		return ++answer->silences < CONNECTION_SILENCES_MAX ? ERR_OK : connection_silent(connection);
	answer->silences = 0;
	enum err err = connection_read(connection);
	if (err != ERR_OK && err != ERR_CLOSED)
		return err;
	answer->body = body;
	/* Without input, the parser learns that the connection has ended. */
	struct bytes input = buffer_bytes(&connection->input);
	if (input.size > 0 || err == ERR_CLOSED)
		http_parser_execute(&answer->parser, &answer_settings, (const char *)input.data, input.size);
	buffer_clear(&connection->input);
	enum http_errno failure = HTTP_PARSER_ERRNO(&answer->parser);
	if (!answer->is_done && failure != HPE_OK && failure != HPE_INVALID_EOF_STATE)
		return problem_set(connection->problem,
		                   "%s: the response is not valid HTTP; is this an etcd or etcfs client port?",
		                   connection->remote->endpoint);
	if (!answer->is_done && err == ERR_CLOSED)
		return connection_lost(connection);
	*ret_done = answer->is_done;
	return ERR_OK;
}

int remote_answer_status(const struct remote_answer *answer)
{
	return answer->parser.status_code;
}

void remote_answer_close(struct remote_answer *answer)
{
	if (answer == NULL)
		return;
	connection_fini(&answer->connection);
	free(answer);
}

enum err remote_post(const struct remote *remote, const struct remote_request *request, struct arena *arena,
                     struct bytes *ret_body, struct problem *ret_problem)
{
	struct remote_answer *answer;
	struct buffer body;
	bool is_done = false;
	enum err err = remote_ask(remote, request, &answer, ret_problem);
	if (err != ERR_OK)
		return err;
	buffer_init(&body, ANSWER_POST_BYTES_MAX + TLS_READ_BYTES_MAX);
	while (err == ERR_OK && !is_done && body.size < ANSWER_POST_BYTES_MAX)
		err = remote_answer_read(answer, &body, &is_done);
	if (err == ERR_OK)
		*ret_body = arena_dup(arena, buffer_bytes(&body));
	buffer_fini(&body);
	remote_answer_close(answer);
	return err;
}
