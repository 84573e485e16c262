/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client's connection: a socket, an input and an output buffer, and timeouts. The protocol interprets the bytes. All
 * calls are on the api role.
 *
 * A client chooses how slowly bytes come and go, so each wait has a timeout: for the rest of a request, for the next
 * request, and for the client to read an answer. Nothing is read while a request is in progress (busy), or before the
 * user behind the connection is known (api/service/client.h).
 *
 * Other threads do the TLS handshakes, so these hold up no other client.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

#include "api/service/aside.h"
#include "api/service/channel.h"
#include "api/service/client.h"
#include "api/service/reactor.h"
#include "base/buffer.h"

enum { CONNECTION_COMPLAINTS_MAX = 100 };

struct connection;

struct connection_protocol {
	const char *name;
	const char *option;      /* that has the addresses of such a set, for remedies */
	const char *alpn;        /* as for tls_offer(); NULL: the protocols of the TLS context */
	size_t connections_max;  /* of a set whose first protocol this is */
	size_t input_bytes_max;  /* of one request */
	size_t output_bytes_max; /* of unsent output */
	uint64_t request_ms_max; /* from the first byte of a request to its last */
	uint64_t idle_ms_max;    /* between requests; 0: for ever */
	uint64_t stalled_ms_max; /* without progress in sending the output */
	bool serves_etcd;        /* all protocols of such a set are etcd's: the callers obey roles */
	/* A probe that fails gets the node killed. So all clients of such a set are anonymous, because looking up a
	 * user may wait for a network. And if the set is full, its oldest connection makes room for a new one. */
	bool is_for_probes;
	void (*opened)(struct connection *connection);
	/* Called for new input: takes whole requests off it (buffer_consume) until connection_is_busy(). */
	void (*received)(struct connection *connection);
	/* All output has been sent; a stream may continue. */
	void (*drained)(struct connection *connection);
	/* The program stops: the protocol answers requests that have begun, begins no new ones, and then ends the
	 * connection. NULL: the connection is closed. */
	void (*leaving)(struct connection *connection);
	/* Called about once a second; may close the connection. May be NULL. */
	void (*swept)(struct connection *connection, uint64_t now_ns);
	/* The connection is closed, or the protocol is done with it. Its memory is freed after the call. */
	void (*closed)(struct connection *connection);
};

/* For a protocol that has nothing to do at one of these points. */
void connection_ignore(struct connection *connection);

struct connection_set;

struct connection {
	struct reactor_source source;
	struct channel channel;
	struct reactor_task task; /* runs at the end of the loop's turn: sends the output, or frees the connection */
	struct connection_set *set;
	const struct connection_protocol *protocol; /* the set's, or the one of connection_become() */
	/* A reference; NULL: not known yet. They are complete when received() is called for the first time. */
	struct credentials *credentials;
	struct client_wait client_wait;
	struct aside_work shake; /* a step of the handshake */
	struct reactor_task shook;
	unsigned judged; /* the number of the judge that has accepted the client */
	LIST_ENTRY(connection) next;
	struct buffer input, output;
	size_t output_sent; /* bytes at the front of the output that are sent */
	uint64_t begun_ns;  /* when the handshake or the first byte of the current request began; 0: there is none */
	uint64_t moved_ns;  /* when a byte was last received or sent */
	bool busy;          /* a request is in progress */
	bool listens;       /* a request is in progress, and more input is still handed over */
	bool held;          /* the protocol accepts no more input for now: nothing is read */
	bool receiving;     /* the protocol's received() runs */
	bool ended;         /* the client has closed its sending side */
	bool finishing;     /* close it when all output is sent */
	bool closed;
	bool secured;  /* it counts in the set's `secured` */
	bool shaking;  /* it counts in the set's `shaking` */
	bool away;     /* another thread has the channel, for the handshake */
	bool deferred; /* its task is queued */
	void *state;   /* the protocol's */
};

/* All connections of one protocol. `context` is the protocol's. */
struct connection_set {
	struct reactor *reactor;
	struct clients *clients;
	const struct connection_protocol *protocol;
	void *context;
	LIST_HEAD(, connection) all;
	size_t count, count_max; /* at most half of the process's descriptors: the store needs some, too */
	size_t shaking;          /* connections whose TLS handshake is not complete */
	size_t secured;          /* connections over TLS */
	uint64_t complained_ns;  /* when the present minute of connection_set_complain() began */
	unsigned complaints;     /* in this minute */
	bool names_users;        /* the common name in a client's certificate is its user, as with --client-cert-auth */
	const char *const *admin_names;  /* as in struct api_options */
	struct aside *shakers;           /* the threads for handshakes; NULL: stopped */
	const struct tls_context *judge; /* see connection_set_judge(); NULL: no connection has TLS */
	unsigned judges;                 /* counts those with other rules */
	struct reactor_task judging;
	bool is_judging;
	_Atomic uint64_t received_bytes, sent_bytes; /* since the process started; any thread may read them */
	struct reactor_source sweeper;               /* a timer that runs while there are connections */
	void (*left)(struct connection_set *set);    /* set by connection_set_leave(); else NULL */
};

enum err connection_set_init(struct connection_set *set, struct reactor *reactor, struct clients *clients,
                             const struct connection_protocol *protocol, void *context); /* ERR_LIMIT: no descriptors */
/* The traffic metrics, under etcd's names; for replica_add_metrics(). ON_ANY_THREAD */
enum err connection_set_metrics(void *set, struct buffer *buffer);
/* Closes all connections. Call these after the loop has stopped; reactor_free() frees the connections' memory. */
void connection_set_close(struct connection_set *set);
void connection_set_fini(struct connection_set *set);

/* Ends all connections as soon as their current answers are sent. Calls `left` when none remains, perhaps at once. */
void connection_set_leave(struct connection_set *set, void (*left)(struct connection_set *set));
/* All connections have sent their last answer, though some clients may not have disconnected yet. */
bool connection_set_is_served(const struct connection_set *set);

/* Connections begin with this TLS context from now on. If it has other CAs or another list of revoked certificates than
 * the former one, closes the connections of clients that it would not accept, a few in each turn of the loop. A context
 * must last until this call with the next one returns. */
void connection_set_judge(struct connection_set *set, const struct tls_context *context);
/* How many connections have this protocol now. */
size_t connection_set_count(const struct connection_set *set, const struct connection_protocol *protocol);

/* Logs a warning that anybody who can connect can cause, with the address of the client behind the descriptor. There
 * are at most CONNECTION_COMPLAINTS_MAX a minute, so that strangers cannot fill the log. */
void connection_set_complain(struct connection_set *set, int fd, const char *event, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Takes the non-blocking descriptor. Closes it at once if there are too many connections. `tls` NULL: without TLS. */
void connection_open(struct connection_set *set, int fd, const struct tls_context *tls);
/* Changes the protocol, and keeps the input. Call it from received(), which then calls the new protocol's
 * received(). */
void connection_become(struct connection *connection, const struct connection_protocol *protocol);
void connection_close(struct connection *connection);
/* Closes it when all output is sent. The client can read that output even if it sends more data meanwhile. */
void connection_finish(struct connection *connection);

/* The request is complete: nothing is read until connection_resume(), which sends the answer and hands over the
 * remaining input. Within received(), connection_resume() leaves that to the caller. */
void connection_pause(struct connection *connection);
/* A request is in progress, and its client may send more for it, or cancel it by disconnecting. New input is handed
 * over until connection_resume(). Only the timeout of the output applies. */
void connection_listen(struct connection *connection);
void connection_resume(struct connection *connection);
bool connection_is_busy(const struct connection *connection);

/* Moves the input to the caller, without copying its first `size` bytes. The bytes after them stay with the
 * connection. */
void connection_take_input(struct connection *connection, size_t size, struct buffer *ret_input);
/* The buffer to append output to. Bytes that were sent are removed first, so the whole limit is free for unsent
 * output. */
struct buffer *connection_output(struct connection *connection);
/* Sends the output. */
void connection_flush(struct connection *connection);
/* The same at the end of the loop's turn, for callers that a closing connection could free. `drained` follows if all
 * output was sent. */
void connection_flush_later(struct connection *connection);
/* The size of the unsent output. */
size_t connection_backlog_bytes(const struct connection *connection);
