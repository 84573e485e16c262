/* SPDX-License-Identifier: Apache-2.0 */
#include "base/http_client/connection.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum {
	CONNECTION_STEP_S = 10, /* for each step of a new connection */
	/* The kernel's keepalive detects a dead node, also while nothing changes. */
	CONNECTION_PROBE_S = 30,
	CONNECTION_PROBE_AGAIN_S = 10,
	CONNECTION_PROBES_MAX = 4,
};

/* ---- TCP ---- */

/* socket(7): the time for connect(2), too. 0: no limit. */
static void connection_set_wait(int fd, int seconds)
{
	const struct timeval wait = {.tv_sec = seconds};
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
}

static void connection_set_options(int fd)
{
	static const struct {
		int level, name, value;
	} options[] = {
	    {IPPROTO_TCP, TCP_NODELAY, 1},
	    {SOL_SOCKET, SO_KEEPALIVE, 1},
	    {IPPROTO_TCP, TCP_KEEPIDLE, CONNECTION_PROBE_S},
	    {IPPROTO_TCP, TCP_KEEPINTVL, CONNECTION_PROBE_AGAIN_S},
	    {IPPROTO_TCP, TCP_KEEPCNT, CONNECTION_PROBES_MAX},
	};
	for (size_t at = 0; at < sizeof options / sizeof *options; at++)
		setsockopt(fd, options[at].level, options[at].name, &options[at].value, sizeof options[at].value);
}

/* Tries each address of the host. Returns an errno, or 0. */
static int connection_try(const struct addrinfo *list, int *ret_fd)
{
	int error = EADDRNOTAVAIL;
	for (const struct addrinfo *at = list; at != NULL; at = at->ai_next) {
		int fd = socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC, at->ai_protocol);
		if (fd < 0) { /* such as a kernel without IPv6 */
			error = at == list ? errno : error;
			continue;
		}
		connection_set_options(fd);
		connection_set_wait(fd, CONNECTION_STEP_S);
		if (connect(fd, at->ai_addr, at->ai_addrlen) == 0) {
			connection_set_wait(fd, 0);
			*ret_fd = fd;
			return 0;
		}
		if (error != ECONNREFUSED) /* it says more than a family without a route */
			error = errno == EINPROGRESS ? ETIMEDOUT : errno;
		close(fd);
	}
	return error;
}

static enum err connection_dial(const struct remote *remote, int *ret_fd, struct problem *problem)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *list;
	int failure = getaddrinfo(remote->url.host, remote->url.port, &hints, &list);
	if (failure != 0)
		return problem_set(problem, "%s: %s", remote->endpoint, gai_strerror(failure));
	int error = connection_try(list, ret_fd);
	freeaddrinfo(list);
	if (error == 0)
		return ERR_OK;
	enum err err = problem_set(
	    problem,
	    error == ECONNREFUSED ? "%s: %s; is etcfsd running and listening on that address (--listen-client-urls)?"
	                          : "%s: %s",
	    remote->endpoint, strerror(error));
	return error == ECONNREFUSED ? ERR_UNREACHABLE : err;
}

/* ---- TLS ---- */

/* The remedies for a fault: of the node's certificate, and of this client's. connection_option() continues some. */
static const char *const connection_faults[TLS_FAULTS][2] = {
    [TLS_FAULT_NO_CERTIFICATE] = {"the node has no certificate",
                                  "the node requires a client certificate (see 'etcfs cert user'); specify one with"},
    [TLS_FAULT_CA] = {"the node's certificate was issued by an untrusted CA; specify the cluster's ca.crt with",
                      "the node does not trust the CA that issued this client's certificate; use a certificate from a "
                      "CA in the node's --trusted-ca-file"},
    [TLS_FAULT_EXPIRED] =
        {"the node's certificate has expired; renew it with 'etcfs cert node', or correct this machine's clock",
         "this client's certificate has expired; renew it with 'etcfs cert user', or correct the node's clock"},
    [TLS_FAULT_NOT_YET_VALID] = {"the node's certificate is not valid yet; check the clocks on both machines",
                                 "this client's certificate is not valid yet; check the clocks on both machines"},
    [TLS_FAULT_REVOKED] = {"the node's certificate has been revoked", "this client's certificate has been revoked"},
    [TLS_FAULT_HOST] = {"the node's certificate is not valid for this host name or address; use one that the "
                        "certificate lists, or add it with 'etcfs cert node NAME HOST'",
                        NULL},
    [TLS_FAULT_USE] =
        {"the node's certificate is not valid for server authentication",
         "the node does not accept this client's certificate on this port; use one of its --listen-client-urls rather "
         "than a peer URL, and a certificate that allows client authentication (extendedKeyUsage)"},
    [TLS_FAULT_VERSION] = {"the node and this client have no TLS version in common",
                           "the node and this client have no TLS version in common"},
    [TLS_FAULT_PLAIN] =
        {"this port does not speak TLS; use http://, or add an https URL to the node's --listen-client-urls", NULL},
    [TLS_FAULT_BAD_CERTIFICATE] = {NULL,
                                   "the node rejected this client's certificate; see the node's log for the reason"},
};

static const char *connection_option(const struct remote *remote, enum tls_fault fault, bool by_other)
{
	if (fault == TLS_FAULT_CA && !by_other)
		return remote->files.ca_option;
	return fault == TLS_FAULT_NO_CERTIFICATE && by_other ? remote->files.cert_options : "";
}

static enum err connection_tls_problem(const struct remote *remote, const struct tls *tls, struct problem *problem)
{
	bool by_other;
	enum tls_fault fault = tls_fault(tls, &by_other);
	if (fault == TLS_FAULT_BAD_CERTIFICATE && remote->files.cert == NULL)
		fault = TLS_FAULT_NO_CERTIFICATE; /* etcd 3.4 does not tell them apart */
	const char *words = connection_faults[fault][by_other];
	const char *option = connection_option(remote, fault, by_other);
	return problem_set(problem, "%s: %s%s%s", remote->endpoint, words != NULL ? words : tls_reason(tls),
	                   option[0] != '\0' ? " " : "", option);
}

enum err connection_silent(const struct connection *connection)
{
	return problem_set(connection->problem,
	                   "%s: no response from the server; check the port, and that the server is not suspended",
	                   connection->remote->endpoint);
}

enum err connection_lost(const struct connection *connection)
{
	const struct tls *tls = connection->stream.tls;
	if (tls != NULL && tls_state(tls) == TLS_FAILED)
		return connection_tls_problem(connection->remote, tls, connection->problem);
	enum err ignored = problem_set(connection->problem, "%s: the node closed the connection; it may have stopped",
	                               connection->remote->endpoint);
	(void)ignored;
	return ERR_UNREACHABLE;
}

enum err connection_read(struct connection *connection)
{
	if (!stream_wait(&connection->stream, connection->wait_s * 1000))
		return connection_silent(connection);
	ssize_t got = stream_read(&connection->stream, &connection->input);
	if (got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR)))
		return ERR_OK;
	return got == 0 ? ERR_CLOSED : connection_lost(connection);
}

enum err connection_send(struct connection *connection, struct bytes bytes)
{
	if (stream_write(&connection->stream, bytes))
		return ERR_OK;
	enum err err = ERR_OK; /* the server may have said why before it closed the connection */
	while (err == ERR_OK) {
		buffer_clear(&connection->input);
		err = connection_read(connection);
	}
	return err == ERR_CLOSED ? connection_lost(connection) : err;
}

static enum err connection_shake(struct connection *connection)
{
	struct stream *stream = &connection->stream;
	stream->tls = tls_connect(connection->remote->context, connection->remote->url.host);
	enum err err = connection_send(connection, BYTES_NONE);
	while (err == ERR_OK && tls_state(stream->tls) == TLS_HANDSHAKING)
		err = connection_read(connection);
	return err == ERR_CLOSED ? connection_lost(connection) : err;
}

enum err connection_init(struct connection *connection, const struct remote *remote, struct problem *problem)
{
	*connection =
	    (struct connection){.remote = remote, .stream.fd = -1, .problem = problem, .wait_s = CONNECTION_STEP_S};
	buffer_init(&connection->input, CONNECTION_INPUT_BYTES_MAX + TLS_READ_BYTES_MAX);
	enum err err = connection_dial(remote, &connection->stream.fd, problem);
	return err == ERR_OK && remote->context != NULL ? connection_shake(connection) : err;
}

void connection_fini(struct connection *connection)
{
	buffer_fini(&connection->input);
	stream_close(&connection->stream);
}
