/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One HTTP request from its headers to the end of its answer, for any version of HTTP. A handler in api/gateway/
 * processes it. A carrier transports request and answer (api/http/http.c, api/http/websocket.c, api/grpc/http.c).
 *
 *     headed ──pieces of the body──> whole ──> answered
 *       ├──── refused at once ─────────────────┤
 *       └──── the client disconnects: completions that the handler waits for still come, and are ignored
 *
 * The handler answers with exchange_answer(), or with exchange_begin(), exchange_send() …, exchange_end(). All on the
 * api role.
 */
#pragma once

#include "api/service/service.h"
#include "base/buffer.h"

enum {
	EXCHANGE_BODIES_BYTES_MAX = 64 << 20, /* of all incomplete requests together */
};

struct exchange;

enum { HTTP_FIELD_BYTES_MAX = 31 };

/* The headers that handlers need, collected by the carriers. Of several with the same name, the first counts. */
struct http_fields {
	char timeout[HTTP_FIELD_BYTES_MAX + 1]; /* Grpc-Timeout, truncated; "" if missing */
	bool says_leader, requires_leader;      /* Grpc-Metadata-hasleader: whether it is present, and "true" */
	/* Grpc-Metadata-Token, and Authorization: in the carrier's arena; empty if missing. */
	struct bytes token, authorization;
};
/* Whether a name or a value is this text, in capitals or not. */
bool http_is(struct bytes bytes, const char *text);
void http_field(struct http_fields *fields, struct bytes name, struct bytes value, struct arena *arena);
/* The token of a user: from the header that counts, with or without "Bearer " before it. */
struct bytes http_token(const struct http_fields *fields);

/* The headers of a request. In the exchange's arena. */
struct http_request {
	const char *method;        /* "GET" */
	const char *path;          /* without the query */
	const char *query;         /* "" if missing */
	const char *host, *origin; /* of these headers; "" if missing */
	struct bytes token;        /* see http_token() */
};

/* The same, as the carrier received it. */
struct http_head {
	const char *method;
	struct bytes target; /* path and query */
	const char *host, *origin;
	struct credentials *credentials; /* of the connection */
	struct bytes token;
};

struct http_response {
	int status;
	const char *content_type; /* NULL: text/plain */
	const char *allow;        /* for a 405; or NULL */
	const char *headers;      /* more of them, each with CR LF, only over HTTP/1.1; or NULL */
	const char *readers;      /* from access_readers(); set by exchange_answer() and exchange_begin() */
	struct bytes body;
};

/* All calls get the exchange's link, which is invalid after `answer` and `end`. */
struct exchange_carrier {
	void (*answer)(void *link, const struct http_response *response); /* sends a whole answer */
	void (*begin)(void *link,
	              const struct http_response *head);  /* begins an answer in pieces; the first is the body */
	enum err (*send)(void *link, struct bytes piece); /* ERR_TOO_LARGE: the piece will never fit */
	void (*end)(void *link);
	size_t (*backlog_bytes)(const void *link);
	void (*read_on)(void *link); /* the handler accepts more of the body again */
};

enum exchange_body {
	EXCHANGE_BODY_PASSED_OVER, /* read and discarded */
	EXCHANGE_BODY_KEPT,        /* kept until it is complete */
	EXCHANGE_BODY_STREAMED,    /* passed on in pieces: it may never end, and the answer does not wait for its end */
};

struct exchange_handler {
	enum exchange_body body;
	size_t body_bytes_max;                       /* in all, or for STREAMED kept at once */
	bool listens;                                /* stop when the client closes its sending side */
	void (*headed)(struct exchange *exchange);   /* STREAMED: before the body */
	void (*received)(struct exchange *exchange); /* STREAMED: consumes what it can of exchange->body */
	void (*whole)(struct exchange *exchange);
	void (*drained)(struct exchange *exchange); /* all output is sent. May be NULL */
	void (*leaving)(struct exchange *exchange); /* the server stops: end endless answers. May be NULL */
	/* The exchange is answered, or its client has disconnected. No other call follows. May be NULL */
	void (*ended)(struct exchange *exchange);
};

struct exchange {
	struct reactor_task task; /* for the handler */
	const struct service *service;
	struct credentials *credentials; /* a reference */
	const struct exchange_carrier *carrier;
	void *link; /* NULL: the client has disconnected, or has its answer */
	const struct exchange_handler *handler;
	struct arena arena;
	struct http_request request;
	struct http_fields fields; /* set by the carrier before exchange_headed() */
	uint64_t begun_ns;
	const char *readers;           /* from access_readers(), or NULL */
	struct http_response response; /* prepared by the handler */
	struct buffer body;
	size_t body_bytes; /* received so far */
	bool held;         /* STREAMED: the handler accepts no more of the body until exchange_read_on() */
	void *state;       /* for the handler */
	enum err err;      /* the result of a completion */
	unsigned references;
};

/* Which handler serves which path: api/gateway/ knows. In struct service. */
struct exchange_routes {
	void (*choose)(struct exchange *exchange);    /* sets the handler, and the readers */
	bool (*takes_websocket)(struct bytes target); /* NULL: no path does */
};

/* ---- for carriers ---- */

const char *http_reason(int status); /* "Not Found" */

/* The head is copied. */
struct exchange *exchange_new(const struct service *service, const struct exchange_carrier *carrier, void *link,
                              const struct http_head *head);
void exchange_headed(struct exchange *exchange);
/* Passes on a piece of the body. ERR_TOO_LARGE, ERR_BUSY: it was not accepted. */
enum err exchange_received(struct exchange *exchange, struct bytes piece);
void exchange_whole(struct exchange *exchange);
void exchange_drained(struct exchange *exchange);
void exchange_leave(struct exchange *exchange);
/* The client has disconnected, or its request is refused. Sets *exchange to NULL, which it may be already. */
void exchange_abandon(struct exchange **exchange);
/* Sets the unsent bytes of one answer in the total for all clients. *counted is the previous value. */
void exchange_count(const struct service *service, size_t *counted, size_t waits);

/* ---- for handlers ---- */

void exchange_answer(struct exchange *exchange);
/* Answers with a text, for people or scripts. */
void exchange_text(struct exchange *exchange, int status, const char *text);
void exchange_begin(struct exchange *exchange);
enum err exchange_send(struct exchange *exchange, struct bytes piece);
void exchange_end(struct exchange *exchange);
size_t exchange_backlog_bytes(const struct exchange *exchange);
/* Keeps the exchange in memory while the handler waits for a completion. */
void exchange_ref(struct exchange *exchange);
void exchange_unref(struct exchange *exchange);
void exchange_read_on(struct exchange *exchange);
/* Frees the first `size` bytes of the body. */
void exchange_consume(struct exchange *exchange, size_t size);
