/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The methods of api/rpc/call.h for clients that speak JSON over HTTP: POST to a method's path below /v3/, with the
 * request as JSON. It behaves like grpc-gateway in etcd. The answer of a unary call is its message. Each answer of a
 * stream is a line {"result":{…}}. An error is {"code":…,"message":…}, or in a stream a last line {"error":{…}}. The
 * requests of a bidirectional stream follow each other in the body, which may stay open as long as the stream.
 *
 * Errors also have the members of etcd up to 3.5 (`error`; in streams `grpc_code`, `http_code`, `http_status`), because
 * older clients read them.
 *
 * Sources: grpc-gateway v2's runtime (statuses, the format of streams and errors), etcd's embed/serve.go (names and
 * options).
 */
#pragma once

#include "api/http/http.h"

enum {
	GATEWAY_BODY_BYTES_MAX = 4 << 20, /* the largest message, with its bytes in base64 */
	GATEWAY_ANSWER_BYTES_MAX = 1 << 30,
	GATEWAY_SMALL_BYTES = 4 << 20,   /* never refused because of other answers: twice the largest value */
	GATEWAY_PIECE_BYTES = 256 << 10, /* a larger answer is passed on in such pieces, as the client reads it */
};

/* True: the target is below /v3/, or below its old name. */
bool gateway_has(struct bytes target);
/* NULL: the path does not belong to the gateway. */
const struct exchange_handler *gateway_handler_of(struct exchange *exchange);

/* All paths of the client port: for struct service. */
extern const struct exchange_routes gateway_routes;
/* Those of the metrics port: metrics, health, version and the page. */
extern const struct exchange_routes gateway_metrics_routes;
