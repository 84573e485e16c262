/* SPDX-License-Identifier: Apache-2.0 */
/* A TCP connection with TLS that carries the feed's frames. No call waits. For one thread at a time. */
#pragma once

#include <sys/socket.h>

#include "replica/feed/message.h"

struct feed_socket {
	int fd;                      /* -1: closed */
	struct tls *tls;             /* NULL: it has not begun */
	struct tls_context *context; /* the last one that has judged the other side */
	struct buffer input;         /* clear text */
	size_t input_taken;
};

/* Takes the descriptor. */
void feed_socket_open(struct feed_socket *socket, int fd);
void feed_socket_close(struct feed_socket *socket); /* may be closed */
/* Begins the handshake. `host` is the one that was dialled; NULL: this side has accepted. */
void feed_socket_secure(struct feed_socket *socket, struct tls_files *certificate, const char *host);
bool feed_socket_is_secure(const struct feed_socket *socket);
/* The other side's address, and its subject if the socket is secure. */
struct feed_peer feed_socket_peer(const struct feed_socket *socket);
/* Of a secure socket: whether the other side's certificate is still good. It is verified again only if the context has
 * other CAs or revocations than the last one. */
enum feed_reason feed_socket_verify(struct feed_socket *socket, struct tls_context *context);

/* Reads once, and continues the handshake. Messages from before a failure can still be taken. */
enum feed_reason feed_socket_read(struct feed_socket *socket, size_t *ret_size);
/* As feed_message_take(). The message is lent until the next call. */
enum err feed_socket_take(struct feed_socket *socket, size_t body_bytes_max, struct arena *arena,
                          struct feed_message *ret_message);
/* Returns how many bytes it took. Errors are left to the next read, which may find the reason first. */
size_t feed_socket_write(struct feed_socket *socket, struct bytes bytes);
/* If so, write again when the descriptor is writable, even without bytes. */
bool feed_socket_is_congested(const struct feed_socket *socket);

struct feed_subject feed_subject_of(const struct tls_observer *observer);
/* For poll(2) and epoll_wait(2). */
int feed_timeout_ms(uint64_t due_ms);
