/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front.h"

#include <string.h>

#include "api/grpc/grpc.h"
#include "api/http/http.h"

enum { FRONT_TLS_HANDSHAKE = 0x16 }; /* RFC 8446 §5.1: the type of the first record */

static void front_notice_tls(struct connection *connection)
{
	if (connection->input.data[0] == FRONT_TLS_HANDSHAKE) /* HTTP/1.1 answers that this is no request */
		connection_set_complain(connection->set, connection->source.fd, "client_speaks_tls",
		                        "reason=\"this URL is http\" "
		                        "remedy=\"use http:// in the client, or https:// in %s\"",
		                        connection->protocol->option);
}

/* RFC 9113 §3.4: the preface begins with the method PRI, which no HTTP/1.1 request has. */
static void front_received(struct connection *connection)
{
	const size_t preface = sizeof GRPC_PREFACE - 1;
	front_notice_tls(connection);
	size_t size = connection->input.size < preface ? connection->input.size : preface;
	bool like = memcmp(connection->input.data, GRPC_PREFACE, size) == 0;
	if (like && size < preface)
		return; /* too few bytes to decide */
	connection_become(connection, like ? &grpc_protocol : &http_protocol);
	connection->protocol->received(connection);
}

const struct connection_protocol front_protocol = {
    .name = "client",
    .option = "--listen-client-urls",
    .connections_max = 16384, /* each etcd client keeps one open all the time */
    .input_bytes_max = sizeof GRPC_PREFACE,
    .output_bytes_max = sizeof GRPC_PREFACE,
    .request_ms_max = 10 * 1000,
    .idle_ms_max = 60 * 1000,
    .stalled_ms_max = 30 * 1000,
    .serves_etcd = true,
    .opened = connection_ignore,
    .received = front_received,
    .drained = connection_ignore,
    .closed = connection_ignore,
};

static void front_metrics_received(struct connection *connection)
{
	front_notice_tls(connection);
	connection_become(connection, &http_protocol);
	connection->protocol->received(connection);
}

const struct connection_protocol front_metrics_protocol = {
    .name = "metrics",
    .option = "--listen-metrics-urls",
    .alpn = "\x08http/1.1",
    .connections_max = 256, /* a few probes and scrapers; each can leave HTTP_AHEAD_BYTES_MAX unread */
    .idle_ms_max = 10 * 1000,
    .is_for_probes = true,
    .opened = connection_ignore,
    .received = front_metrics_received,
    .drained = connection_ignore,
    .closed = connection_ignore,
};
