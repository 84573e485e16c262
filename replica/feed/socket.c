/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/feed/socket.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"

enum {
	SOCKET_INPUT_BYTES_MAX = FEED_FRAME_BYTES_MAX + TLS_READ_BYTES_MAX,
	SOCKET_UNSENT_BYTES_MAX = 128 << 10, /* in the kernel, which would keep megabytes for a stopped observer */
};

void feed_socket_open(struct feed_socket *socket, int fd)
{
	*socket = (struct feed_socket){.fd = fd};
	buffer_init(&socket->input, SOCKET_INPUT_BYTES_MAX);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){SOCKET_UNSENT_BYTES_MAX}, sizeof(int));
}

void feed_socket_close(struct feed_socket *socket)
{
	if (socket->fd >= 0)
		close(socket->fd);
	if (socket->tls != NULL)
		tls_free(socket->tls);
	tls_context_unref(socket->context);
	buffer_fini(&socket->input);
	*socket = (struct feed_socket){.fd = -1};
}

bool feed_socket_is_congested(const struct feed_socket *socket)
{
	return socket->tls != NULL && tls_output(socket->tls).size != 0;
}

/* False: bytes are left. */
static bool socket_flush(struct feed_socket *socket)
{
	while (feed_socket_is_congested(socket)) {
		struct bytes sealed = tls_output(socket->tls);
		ssize_t sent = send(socket->fd, sealed.data, sealed.size, MSG_NOSIGNAL);
		if (sent < 0)
			return false;
		tls_sent(socket->tls, (size_t)sent);
	}
	return true;
}

void feed_socket_secure(struct feed_socket *socket, struct tls_files *certificate, const char *host)
{
	socket->context = tls_files_context(certificate);
	socket->tls = host != NULL ? tls_connect(socket->context, host) : tls_accept(socket->context);
	socket_flush(socket);
}

bool feed_socket_is_secure(const struct feed_socket *socket)
{
	return socket->tls != NULL && tls_is_certified(socket->tls);
}

struct feed_subject feed_subject_of(const struct tls_observer *observer)
{
	struct feed_subject subject = {.is_relay = observer->is_relay};
	memcpy(subject.profile, observer->profile, strlen(observer->profile));
	return subject;
}

struct feed_peer feed_socket_peer(const struct feed_socket *socket)
{
	struct feed_peer peer = {0};
	struct tls_observer observer;
	struct sockaddr_storage address;
	socklen_t size = sizeof address;
	if (feed_socket_is_secure(socket) && tls_other_observer(socket->tls, &observer)) {
		peer.subject = feed_subject_of(&observer);
		peer.certificate = tls_other_identity(socket->tls);
	}
	if (getpeername(socket->fd, (struct sockaddr *)&address, &size) == 0)
		getnameinfo((struct sockaddr *)&address, size, peer.address, sizeof peer.address, NULL, 0,
		            NI_NUMERICHOST);
	return peer;
}

enum feed_reason feed_socket_verify(struct feed_socket *socket, struct tls_context *context)
{
	if (tls_is_past(tls_other_expiry_s(socket->tls)))
		return FEED_REASON_DATES;
	if (context == socket->context)
		return FEED_REASON_NONE;
	if (!tls_context_judges_as(context, socket->context) && !tls_is_trusted(socket->tls, context))
		return FEED_REASON_DISTRUSTED;
	tls_context_unref(socket->context);
	socket->context = tls_context_ref(context);
	return FEED_REASON_NONE;
}

enum feed_reason feed_socket_read(struct feed_socket *socket, size_t *ret_size)
{
	uint8_t room[TLS_RECEIVE_BYTES_MAX];
	ssize_t received = recv(socket->fd, room, sizeof room, 0);
	*ret_size = received > 0 ? (size_t)received : 0;
	if (received <= 0)
		return received < 0 && (errno == EAGAIN || errno == EINTR) ? FEED_REASON_NONE : FEED_REASON_CLOSED;
	tls_receive(socket->tls, bytes_of(room, (size_t)received));
	for (size_t size; (size = tls_read(socket->tls, room, sizeof room)) != 0;)
		buffer_put(&socket->input, bytes_of(room, size));
	socket_flush(socket);
	if (tls_state(socket->tls) == TLS_FAILED)
		return feed_reason_of_tls(socket->tls);
	if (tls_state(socket->tls) == TLS_OPEN && !feed_socket_is_secure(socket))
		return FEED_REASON_KIND;
	return tls_state(socket->tls) == TLS_ENDED ? FEED_REASON_CLOSED : FEED_REASON_NONE;
}

enum err feed_socket_take(struct feed_socket *socket, size_t body_bytes_max, struct arena *arena,
                          struct feed_message *ret_message)
{
	if (!feed_socket_is_secure(socket) || socket->input.size == 0)
		return ERR_NOT_FOUND;
	struct bytes rest = bytes_from(buffer_bytes(&socket->input), socket->input_taken);
	enum err err = feed_message_take(&rest, body_bytes_max, arena, ret_message);
	socket->input_taken = socket->input.size - rest.size;
	if (err == ERR_NOT_FOUND && socket->input_taken != 0) {
		/* A new buffer, so that a connection does not keep the room of its largest frame. */
		AUTO_BUFFER struct buffer old = socket->input;
		buffer_init(&socket->input, old.size_max);
		buffer_put(&socket->input, rest);
		socket->input_taken = 0;
	}
	return err;
}

size_t feed_socket_write(struct feed_socket *socket, struct bytes bytes)
{
	size_t taken = 0;
	for (size_t size = 1; socket_flush(socket) && taken < bytes.size && size != 0; taken += size)
		size = tls_write(socket->tls, bytes_from(bytes, taken));
	return taken;
}

int feed_timeout_ms(uint64_t due_ms)
{
	uint64_t now_ms = clock_steady_ms();
	return due_ms > now_ms ? (int)MIN(due_ms - now_ms, INT_MAX) : 0;
}
