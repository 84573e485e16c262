/* SPDX-License-Identifier: Apache-2.0 */
/* A gRPC client on nghttp2. A test controls each step of a call, and can stop anywhere. */
#pragma once

#include <nghttp2/nghttp2.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "base/arena.h"
#include "base/buffer.h"

struct client {
	int fd;
	nghttp2_session *session;
	struct arena arena;
	struct client_call *newest;
	bool closed;         /* by the server */
	size_t closed_count; /* calls */
	uint32_t goaway;     /* its error code; UINT32_MAX: none received */
	unsigned settings;
};

struct client_call {
	struct client *client;
	struct client_call *older;
	int32_t id;
	struct buffer sends; /* unsent data */
	bool sends_end;      /* the request ends after it */
	struct buffer came;
	struct bytes *messages;
	size_t message_count;
	int http_status, code; /* -1: none received */
	char message[1024];
	bool plain;          /* the answer is not gRPC, but text */
	const char *readers; /* access-control-allow-origin */
	const char *text;    /* set when the stream is closed */
	bool closed;
	size_t closed_as;    /* 1: the first call of its client that has ended */
	uint32_t error_code; /* of the stream */
};

void client_open(struct client *client, int fd);
void client_close(struct client *client);
/* extra: name, value, ..., NULL; an existing name gets the new value. */
struct client_call *client_begin(struct client *client, const char *path, const char *const *extra);
void client_send(struct client_call *call, const ProtobufCMessage *message);
void client_send_raw(struct client_call *call, struct bytes bytes);
void client_end(struct client_call *call);
void client_reset(struct client_call *call);
void client_ping(struct client *client);
/* Sends small unsent requests by one system call, so that the server gets none long before the others. */
void client_send_at_once(struct client *client);
/* Sends unsent data, and receives once. False: the server has disconnected. */
bool client_turn(struct client *client);
/* Sends and receives until the condition is true. Fails the test if the server disconnects before, or is silent for
 * some seconds. */
void client_until_closed(struct client_call *call);
bool client_until_over(struct client_call *call); /* false: the server disconnected before */
void client_until_messages(struct client_call *call, size_t count);
void client_until_hung_up(struct client *client);
/* The next line of a plain answer, without its newline. */
const char *client_line(struct client_call *call);
/* One unary call from beginning to end. */
struct client_call *client_ask(struct client *client, const char *path, const ProtobufCMessage *request);
const void *client_message(const struct client_call *call, size_t at, const ProtobufCMessageDescriptor *type);
