/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The port for observers: its listeners and connections, between epoll and a publisher. For the server's thread.
 *
 * A connection is anonymous until its first message. Handshakes, and the checks after a revocation, take about a
 * millisecond each. So they wait in a backlog, like the publisher's long transfers.
 */
#pragma once

#include "replica/feed/publisher.h"

struct feed_port;

/* It completes the publisher's options with the limit, write() and close(). */
struct feed_port *feed_port_new(struct tls_files *certificate, struct publisher_options options);
void feed_port_free(struct feed_port *port);
struct publisher *feed_port_publisher(struct feed_port *port);
/* As feed_server_listen(). A write to the eventfd ends feed_port_poll(). */
enum err feed_port_listen(struct feed_port *port, const struct url *urls, size_t count, int wake_fd);
/* Afterwards, listens on each address of one more URL that this machine has. One other thread may call it. */
enum err feed_port_listen_at(struct feed_port *port, const struct url *url);

/* Waits for events, at most until due_ms, and handles them. */
void feed_port_poll(struct feed_port *port, uint64_t due_ms);
bool feed_port_has_backlog(const struct feed_port *port);
/* One turn of the backlog, if there is any. */
void feed_port_work(struct feed_port *port);
/* Those of the publisher, with the failed handshakes and the unfinished input. */
struct feed_server_stats feed_port_stats(const struct feed_port *port);
