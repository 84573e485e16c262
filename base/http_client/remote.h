/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client port of another server, and requests to it by HTTP/1.1 or gRPC, with or without TLS. It is for threads
 * that may wait. Each error comes with the problem, which begins with the URL.
 *
 * ERR_UNREACHABLE: nothing listens there, perhaps for a moment. ERR_INVALID: another attempt would not help.
 */
#pragma once

#include "base/http_client/stream.h"
#include "base/problem.h"
#include "base/url.h"

/* PEM files for https. NULL: the CAs of the system, and no certificate. The names of the options are for messages. */
struct remote_files {
	const char *ca, *cert, *key;
	const char *crl;                      /* a revocation list, which need not exist */
	const char *ca_option, *cert_options; /* "--cacert", "--cert and --key" */
};

struct remote {
	const char *endpoint; /* as given */
	struct url url;
	const char *host;            /* with the port */
	struct tls_context *context; /* NULL: an http URL */
	struct remote_files files;
};

/* Connects to nobody yet. Borrows the URL, the names of the files, and the arena. ERR_INVALID. */
enum err remote_open(const char *url, const struct remote_files *files, struct arena *arena, struct remote *ret_remote,
                     struct problem *ret_problem);
/* The same for remote_call(), and for nothing else. */
enum err remote_open_grpc(const char *url, const struct remote_files *files, struct arena *arena,
                          struct remote *ret_remote, struct problem *ret_problem);
void remote_close(struct remote *remote);

/* Connects, and changes to another protocol: RFC 9110 §7.8. The path and the name of the protocol are the server's. */
struct remote_protocol {
	const char *path, *name;
};
enum err remote_upgrade(const struct remote *remote, const struct remote_protocol *protocol, struct stream *ret_stream,
                        struct problem *ret_problem);

/* A POST of JSON, or a call of gRPC with its packed message. */
struct remote_request {
	const char *path;
	struct bytes body;
	const char *token; /* of a login to etcd; NULL or "": none */
};
/* Returns the body of the answer, whatever its status is, as far as it has at most 64 KiB. */
enum err remote_post(const struct remote *remote, const struct remote_request *request, struct arena *arena,
                     struct bytes *ret_body, struct problem *ret_problem);

/* The same for a long answer. It borrows the remote and the problem until remote_answer_close(). */
struct remote_answer;
enum err remote_ask(const struct remote *remote, const struct remote_request *request,
                    struct remote_answer **ret_answer, struct problem *problem);
/* Waits for more of the body, but at most a second, and appends it: at most TLS_READ_BYTES_MAX. *ret_done: that was
 * all. */
enum err remote_answer_read(struct remote_answer *answer, struct buffer *body, bool *ret_done);
int remote_answer_status(const struct remote_answer *answer); /* 0: not known yet */
void remote_answer_close(struct remote_answer *answer);       /* may be NULL */

/* Each function sets the problem if it returns an error, which ends the call. */
struct remote_listener {
	enum err (*message)(void *argument, struct bytes packed);
	enum err (*refusal)(void *argument, const char *words); /* the call has ended with a bad status */
	enum err (*silence)(void *argument);                    /* nothing has arrived for a second */
	void *argument;
};
/* A call of gRPC with any number of answers. ERR_PROTOCOL: no answer of gRPC has come, so try HTTP/1.1. Programs that
 * use it link nghttp2. */
enum err remote_call(const struct remote *remote, const struct remote_request *request,
                     const struct remote_listener *listener, struct problem *ret_problem);
