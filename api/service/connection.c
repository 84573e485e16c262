/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/connection.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "api/service/address.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"

enum {
	CONNECTION_READ_BYTES = CHANNEL_RECEIVE_BYTES,
	CONNECTION_KEPT_BYTES = 64 << 10, /* larger buffers are freed when they are empty */
	CONNECTION_SWEEP_S = 1,
	CONNECTION_LINGER_MS = 5000,
	CONNECTION_HANDSHAKE_MS_MAX = 10 * 1000, /* as a whole, for clients that say nothing, too */
	CONNECTION_TLS_MAX = 4096,               /* an idle one takes 24 to 41 KiB more than a plain one */
	CONNECTION_SHAKING_MAX = 1024,           /* anybody can begin a handshake, and each takes 40 KiB */
	CONNECTION_SHAKERS_MAX = 2,              /* threads for handshakes: more would take processors from the rest */
	CONNECTION_COMPLAINTS_S = 60,
	CONNECTION_COMPLAINT_BYTES = 1024, /* with the names in a certificate */
	CONNECTION_JUDGED_MAX = 8,         /* certificates per turn of the loop: each takes about 100 µs */
};

/* ---- complaints ---- */

/* False: the log has enough of them for this minute. Says so once. */
static bool connection_set_may_complain(struct connection_set *set)
{
	uint64_t now_ns = clock_steady_ns();
	if (set->complained_ns == 0 || now_ns - set->complained_ns > CONNECTION_COMPLAINTS_S * CLOCK_NS_PER_S) {
		set->complained_ns = now_ns;
		set->complaints = 0;
	}
	if (set->complaints++ == CONNECTION_COMPLAINTS_MAX)
		log_warn("clients_refused_often",
		         "consequence=\"further refusals are not logged for the rest of this minute\"");
	return set->complaints <= CONNECTION_COMPLAINTS_MAX;
}

void connection_set_complain(struct connection_set *set, int fd, const char *event, const char *format, ...)
{
	char text[CONNECTION_COMPLAINT_BYTES];
	va_list arguments;
	if (!connection_set_may_complain(set))
		return;
	va_start(arguments, format);
	log_format_fields(text, sizeof text, format, arguments);
	va_end(arguments);
	struct address address = address_of_client(fd);
	log_warn(event, "address=%s port=%s %s", address.host, address.port, text);
}

/* ---- at the end of the loop's turn ---- */

static void connection_free(struct connection *connection)
{
	buffer_fini(&connection->input);
	buffer_fini(&connection->output);
	channel_fini(&connection->channel);
	if (connection->credentials != NULL)
		credentials_unref(connection->credentials);
	free(connection);
}

static void connection_turn_ends(struct reactor_task *task)
{
	struct connection *connection = CONTAINER_OF(task, struct connection, task);
	connection->deferred = false;
	if (connection->closed) {
		connection_free(connection);
		return;
	}
	connection_flush(connection);
	if (!connection->closed && connection_backlog_bytes(connection) == 0)
		connection->protocol->drained(connection); /* all was sent at once, so no EPOLLOUT follows */
}

static void connection_defer(struct connection *connection)
{
	if (connection->deferred)
		return;
	connection->deferred = true;
	connection->task.run = connection_turn_ends;
	reactor_defer(connection->set->reactor, &connection->task);
}

void connection_flush_later(struct connection *connection)
{
	connection_defer(connection);
}

/* ---- closing ---- */

static void connection_set_sweeping(struct connection_set *set, int seconds)
{
	struct itimerspec every = {.it_interval.tv_sec = seconds, .it_value.tv_sec = seconds};
	int result = timerfd_settime(set->sweeper.fd, 0, &every, NULL);
	check(result == 0);
}

/* The handshake is complete, or the connection ends. */
static void connection_shaken(struct connection *connection)
{
	connection->set->shaking -= connection->shaking;
	connection->shaking = false;
	connection->begun_ns = 0;
}

static void connection_unlink(struct connection *connection)
{
	struct connection_set *set = connection->set;
	LIST_REMOVE(connection, next);
	set->secured -= connection->secured;
	set->count--;
	if (set->count != 0)
		return;
	connection_set_sweeping(set, 0);
	if (set->left != NULL)
		set->left(set);
}

static void connection_release(struct connection *connection)
{
	channel_end(&connection->channel);
	close(connection->source.fd);
	connection_defer(connection); /* it is freed there: an event of this turn may still refer to it */
}

void connection_close(struct connection *connection)
{
	if (connection->closed)
		return;
	connection->closed = true;
	if (connection->credentials == NULL)
		clients_forget(&connection->client_wait);
	connection->protocol->closed(connection);
	connection_shaken(connection);
	connection_unlink(connection);
	reactor_remove(connection->set->reactor, &connection->source);
	if (!connection->away)
		connection_release(connection);
}

/* ---- lingering: after the last answer, further input is discarded ---- */

void connection_ignore(struct connection *connection)
{
}

/* Replaces the protocol that has ended. */
static const struct connection_protocol connection_lingering = {.name = "lingering",
                                                                .idle_ms_max = CONNECTION_LINGER_MS,
                                                                .drained = connection_ignore,
                                                                .closed = connection_ignore};

/* Closing a socket with unread input resets the connection, and the client may lose the answer. */
static void connection_linger(struct connection *connection)
{
	connection->protocol->closed(connection);
	connection->protocol = &connection_lingering;
	connection->busy = connection->listens = false;
	connection_shaken(connection);
	connection->moved_ns = clock_steady_ns();
	if (!connection->receiving) /* otherwise the protocol may still consume its request */
		buffer_clear(&connection->input);
	channel_end(&connection->channel);
	if (shutdown(connection->source.fd, SHUT_WR) == 0)
		reactor_change(connection->set->reactor, &connection->source, EPOLLIN);
	else
		connection_close(connection);
}

static void connection_pass_over(struct connection *connection)
{
	uint8_t ignored[CONNECTION_READ_BYTES];
	ssize_t size = recv(connection->source.fd, ignored, sizeof ignored, MSG_DONTWAIT);
	if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR))
		connection_close(connection);
}

static bool connection_lingers(const struct connection *connection)
{
	return connection->protocol == &connection_lingering;
}

void connection_finish(struct connection *connection)
{
	connection->finishing = true;
	connection_flush(connection);
}

/* ---- waiting ---- */

size_t connection_backlog_bytes(const struct connection *connection)
{
	return connection->output.size - connection->output_sent + channel_waiting_bytes(&connection->channel);
}

bool connection_is_busy(const struct connection *connection)
{
	return connection->busy || connection->finishing || connection->closed;
}

static bool connection_reads(const struct connection *connection)
{
	return !connection_is_busy(connection) && !connection->ended && !connection->held &&
	       connection->credentials != NULL;
}

/* While its user is looked up, a connection reads nothing, but notices if the client leaves. */
static uint32_t connection_input_events(const struct connection *connection)
{
	if (connection->credentials == NULL)
		return EPOLLRDHUP | EPOLLET;
	return connection_reads(connection) ? EPOLLIN : 0;
}

static void connection_watch(struct connection *connection)
{
	uint32_t output = connection_backlog_bytes(connection) > 0 ? EPOLLOUT : 0;
	reactor_change(connection->set->reactor, &connection->source, connection_input_events(connection) | output);
}

static bool connection_is_over(const struct connection *connection)
{
	bool quiet = connection_backlog_bytes(connection) == 0;
	return quiet && (connection->finishing || (connection->ended && !connection->busy));
}

static void connection_settle(struct connection *connection)
{
	if (connection->closed || connection_lingers(connection))
		return;
	if (!connection_is_over(connection))
		connection_watch(connection);
	else if (connection->ended)
		connection_close(connection);
	else
		connection_linger(connection);
}

/* Only the api role writes these counters. */
static void connection_count(_Atomic uint64_t *bytes, size_t more)
{
	atomic_store_explicit(bytes, atomic_load_explicit(bytes, memory_order_relaxed) + more, memory_order_relaxed);
}

/* ---- sending ---- */

static void connection_empty(struct buffer *buffer)
{
	if (buffer->capacity <= CONNECTION_KEPT_BYTES) {
		buffer_clear(buffer);
		return;
	}
	size_t size_max = buffer->size_max;
	buffer_fini(buffer);
	buffer_init(buffer, size_max);
}

void connection_take_input(struct connection *connection, size_t size, struct buffer *ret_input)
{
	*ret_input = connection->input;
	buffer_init(&connection->input, ret_input->size_max);
	buffer_put(&connection->input, bytes_from(buffer_bytes(ret_input), size));
}

struct buffer *connection_output(struct connection *connection)
{
	if (connection->output_sent != 0)
		buffer_consume(&connection->output, connection->output_sent);
	connection->output_sent = 0;
	return &connection->output;
}

/* False: the connection is broken. */
static bool connection_send(struct connection *connection)
{
	while (connection_backlog_bytes(connection) > 0) {
		ssize_t sent = channel_send(&connection->channel,
		                            bytes_from(buffer_bytes(&connection->output), connection->output_sent));
		if (sent < 0 && errno != EAGAIN && errno != EINTR)
			return false;
		if (sent < 0)
			return true;
		connection->output_sent += (size_t)sent;
		connection_count(&connection->set->sent_bytes, (size_t)sent);
		connection->moved_ns = clock_steady_ns();
	}
	connection->output_sent = 0;
	connection_empty(&connection->output);
	return true;
}

void connection_flush(struct connection *connection)
{
	if (connection->closed)
		return;
	if (connection_send(connection))
		connection_settle(connection);
	else
		connection_close(connection);
}

static void connection_fetched(struct connection *connection)
{
	bool waited = connection_backlog_bytes(connection) > 0;
	connection_flush(connection);
	if (waited && !connection->closed && connection_backlog_bytes(connection) == 0)
		connection->protocol->drained(connection);
}

/* ---- the client ---- */

/* Call it when the user behind the socket is known, and over TLS the handshake is complete. */
static void connection_identify(struct connection *connection)
{
	const struct connection_set *set = connection->set;
	if (set->protocol->serves_etcd)
		connection->credentials = credentials_new_client(
		    connection->credentials, connection->channel.tls,
		    &(struct credentials_rules){.names_users = set->names_users, .admin_names = set->admin_names});
}

/* ---- receiving ---- */

static void connection_hand_over(struct connection *connection)
{
	check(!connection->shaking); /* so the client is identified */
	if (connection->begun_ns == 0 && connection->input.size > 0)
		connection->begun_ns = clock_steady_ns();
	connection->receiving = true;
	if (connection->input.size > 0 && !connection_is_busy(connection))
		connection->protocol->received(connection);
	connection->receiving = false;
	if (connection->closed)
		return;
	if (connection->input.size == 0 || connection_lingers(connection))
		connection_empty(&connection->input);
	connection_settle(connection);
}

static void connection_refuse_tls(struct connection *connection, const char *reason)
{
	connection_set_complain(connection->set, connection->source.fd, "tls_refused", "names=\"%s\" reason=\"%s\"",
	                        tls_names(connection->channel.tls), reason);
}

/* No clear text came, but perhaps a part of the handshake, or the end. */
static void connection_heard(struct connection *connection)
{
	if (channel_has_failed(&connection->channel)) {
		if (connection->shaking) {
			connection_refuse_tls(connection, channel_reason(&connection->channel));
			channel_answer_plain(&connection->channel);
			connection_linger(connection); /* so that the client can read why */
		} else {
			connection_close(connection);
		}
		return;
	}
	connection->ended = connection->ended || channel_has_ended(&connection->channel);
	connection_settle(connection);
}

/* `size` and errno are those of recv(2). */
static void connection_take(struct connection *connection, const uint8_t *read, ssize_t size)
{
	bool nothing = size < 0 && (errno == EAGAIN || errno == EINTR);
	if (nothing || channel_has_failed(&connection->channel)) { /* no answer would arrive, so no request counts */
		connection_heard(connection);
		return;
	}
	if (size < 0 || buffer_append(&connection->input, bytes_of(read, (size_t)size)) != ERR_OK) {
		connection_close(connection);
		return;
	}
	connection_count(&connection->set->received_bytes, (size_t)size);
	connection->ended = size == 0 || channel_has_ended(&connection->channel);
	connection->moved_ns = clock_steady_ns();
	connection_hand_over(connection);
}

/* ---- handshakes ---- */

/* On another thread. */
static void connection_shake(struct aside_work *work)
{
	struct connection *connection = CONTAINER_OF(work, struct connection, shake);
	channel_shake(&connection->channel);
}

/* The client's certificate may have been revoked since the connection began. False: it was, and the connection is
 * closed. */
static bool connection_judge(struct connection *connection)
{
	const struct connection_set *set = connection->set;
	const struct tls *tls = connection->channel.tls;
	bool is_trusted = connection->judged == set->judges || tls == NULL || tls_is_trusted(tls, set->judge);
	connection->judged = set->judges;
	if (is_trusted)
		return true;
	connection_refuse_tls(connection, "the certificate was revoked, or its CA is no longer trusted");
	connection_close(connection);
	return false;
}

static void connection_shook(struct reactor_task *task)
{
	uint8_t read[CONNECTION_READ_BYTES];
	struct connection *connection = CONTAINER_OF(task, struct connection, shook);
	connection->away = false;
	if (connection->closed) {
		connection_release(connection);
	} else if (connection->channel.lost) {
		connection_close(connection);
	} else if (channel_is_shaking(&connection->channel) || channel_has_failed(&connection->channel)) {
		connection_heard(connection);
	} else if (connection_judge(connection)) {
		connection_shaken(connection);
		connection_identify(connection);
		connection_take(connection, read, channel_receive_rest(&connection->channel, read));
	}
}

static void connection_continue_handshake(struct connection *connection)
{
	connection->shake.run = connection_shake;
	connection->shake.then = &connection->shook;
	connection->shook.run = connection_shook;
	connection->away = true;
	reactor_change(connection->set->reactor, &connection->source, 0);
	if (aside_begin(connection->set->shakers, &connection->shake) == ERR_OK)
		return;
	connection_shake(&connection->shake); /* no thread can start */
	connection_shook(&connection->shook);
}

static void connection_receive(struct connection *connection)
{
	uint8_t read[CONNECTION_READ_BYTES];
	if (connection->shaking)
		connection_continue_handshake(connection);
	else
		connection_take(connection, read, channel_receive(&connection->channel, read));
}

static void connection_set_judge_some(struct reactor_task *task)
{
	struct connection_set *set = CONTAINER_OF(task, struct connection_set, judging);
	size_t count = 0;
	for (struct connection *connection = LIST_FIRST(&set->all), *next; connection != NULL; connection = next) {
		next = LIST_NEXT(connection, next);
		if (connection->judged == set->judges || connection->shaking)
			continue; /* the end of the handshake judges it */
		if (++count > CONNECTION_JUDGED_MAX)
			break;
		connection_judge(connection);
	}
	set->is_judging = count > CONNECTION_JUDGED_MAX;
	if (set->is_judging)
		reactor_post(set->reactor, &set->judging);
}

void connection_set_judge(struct connection_set *set, const struct tls_context *context)
{
	bool is_alike = set->judge == NULL || tls_context_judges_as(context, set->judge);
	set->judge = context;
	set->judges += !is_alike;
	if (is_alike || set->is_judging)
		return;
	set->is_judging = true;
	set->judging.run = connection_set_judge_some;
	reactor_post(set->reactor, &set->judging);
}

/* ---- requests ---- */

void connection_pause(struct connection *connection)
{
	connection->busy = true;
	connection->begun_ns = 0;
}

void connection_listen(struct connection *connection)
{
	connection->listens = true;
	connection->begun_ns = 0;
}

void connection_resume(struct connection *connection)
{
	connection->busy = connection->listens = connection->held = false;
	connection->finishing = connection->finishing || connection->set->left != NULL;
	connection->begun_ns = 0;
	connection->moved_ns = clock_steady_ns();
	connection_flush(connection);
	if (!connection->closed && !connection->receiving)
		connection_hand_over(connection);
}

/* A client may also close its side after a request, and still want the answer. */
static bool connection_is_abandoned(const struct connection *connection, uint32_t events)
{
	char byte;
	if ((events & EPOLLRDHUP) != 0 && recv(connection->source.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
		return true;
	return (events & (EPOLLHUP | EPOLLERR)) != 0 && (events & EPOLLIN) == 0;
}

static void connection_ready(struct reactor_source *source, uint32_t events)
{
	struct connection *connection = (struct connection *)source;
	if (!connection->closed && connection_lingers(connection)) {
		connection_pass_over(connection);
		return;
	}
	if (!connection->closed && connection_is_abandoned(connection, events))
		connection_close(connection);
	if (!connection->closed && (events & EPOLLOUT) != 0)
		connection_fetched(connection);
	if (!connection->closed && (events & EPOLLIN) != 0)
		connection_receive(connection);
}

/* ---- opening ---- */

/* A request that has arrived is read first, so that it is answered. A connection that waits for its user leaves after
 * that. */
static void connection_leave(struct connection *connection)
{
	if (connection_reads(connection) && !connection->shaking && !connection_lingers(connection))
		connection_receive(connection);
	if (connection->closed || connection_lingers(connection) || connection->credentials == NULL)
		return;
	if (connection->protocol->leaving != NULL)
		connection->protocol->leaving(connection);
	else
		connection_close(connection);
}

static void connection_is_known(struct client_wait *wait, struct credentials *credentials)
{
	struct connection *connection = CONTAINER_OF(wait, struct connection, client_wait);
	connection->credentials = credentials;
	if (!connection->shaking)
		connection_identify(connection);
	connection_watch(connection);
	if (connection->set->left != NULL)
		connection_leave(connection);
}

static void connection_set_close_oldest(struct connection_set *set)
{
	struct connection *oldest = LIST_FIRST(&set->all);
	while (oldest != NULL && LIST_NEXT(oldest, next) != NULL)
		oldest = LIST_NEXT(oldest, next);
	if (oldest != NULL)
		connection_close(oldest);
}

void connection_open(struct connection_set *set, int fd, const struct tls_context *tls)
{
	if (set->protocol->is_for_probes && set->count >= set->count_max)
		connection_set_close_oldest(set);
	bool full = set->shaking >= CONNECTION_SHAKING_MAX || set->secured >= CONNECTION_TLS_MAX;
	if (set->count >= set->count_max || (tls != NULL && full)) {
		connection_set_complain(set, fd, "connection_refused", "protocol=%s connections=%zu handshakes=%zu",
		                        set->protocol->name, set->count, set->shaking);
		close(fd);
		return;
	}
	struct connection *connection = memory_new(sizeof *connection);
	*connection = (struct connection){.source = {.fd = fd, .ready = connection_ready},
	                                  .set = set,
	                                  .protocol = set->protocol,
	                                  .client_wait.found = connection_is_known,
	                                  .secured = tls != NULL,
	                                  .shaking = tls != NULL,
	                                  .judged = set->judges,
	                                  .begun_ns = tls != NULL ? clock_steady_ns() : 0,
	                                  .moved_ns = clock_steady_ns()};
	channel_init(&connection->channel, fd, tls);
	if (tls != NULL && set->protocol->alpn != NULL)
		tls_offer(connection->channel.tls, set->protocol->alpn);
	connection->credentials = set->protocol->is_for_probes
	                              ? clients_anonymous(set->clients)
	                              : clients_find(set->clients, fd, &connection->client_wait);
	if (reactor_add(set->reactor, &connection->source, connection_input_events(connection)) != ERR_OK) {
		if (connection->credentials == NULL)
			clients_forget(&connection->client_wait);
		close(fd);
		connection_free(connection);
		return;
	}
	buffer_init(&connection->input, set->protocol->input_bytes_max + CONNECTION_READ_BYTES);
	buffer_init(&connection->output, set->protocol->output_bytes_max);
	LIST_INSERT_HEAD(&set->all, connection, next);
	if (set->count == 0)
		connection_set_sweeping(set, CONNECTION_SWEEP_S);
	set->count++;
	set->secured += connection->secured;
	set->shaking += connection->shaking;
	if (connection->credentials != NULL && !connection->shaking)
		connection_identify(connection);
	connection->protocol->opened(connection);
}

void connection_become(struct connection *connection, const struct connection_protocol *protocol)
{
	check(connection->state == NULL);
	connection->protocol = protocol;
	connection->input.size_max = protocol->input_bytes_max + CONNECTION_READ_BYTES;
	connection->output.size_max = protocol->output_bytes_max;
	protocol->opened(connection);
}

/* ---- timeouts ---- */

static bool connection_is_overdue(const struct connection *connection, uint64_t now_ns)
{
	const struct connection_protocol *protocol = connection->protocol;
	uint64_t still_ms = (now_ns - connection->moved_ns) / CLOCK_NS_PER_MS;
	if (connection->shaking)
		return (now_ns - connection->begun_ns) / CLOCK_NS_PER_MS > CONNECTION_HANDSHAKE_MS_MAX;
	if (connection_backlog_bytes(connection) > 0)
		return still_ms > protocol->stalled_ms_max;
	if (connection->busy || connection->listens)
		return false;
	if (connection->begun_ns != 0)
		return (now_ns - connection->begun_ns) / CLOCK_NS_PER_MS > protocol->request_ms_max;
	return protocol->idle_ms_max != 0 && still_ms > protocol->idle_ms_max;
}

static bool connection_has_expired(const struct connection *connection)
{
	return connection->channel.tls != NULL && tls_is_past(tls_other_expiry_s(connection->channel.tls));
}

static void connection_sweep(struct reactor_source *source, uint32_t events)
{
	struct connection_set *set = CONTAINER_OF(source, struct connection_set, sweeper);
	uint64_t expirations, now_ns = clock_steady_ns();
	if (read(source->fd, &expirations, sizeof expirations) < 0)
		return;
	for (struct connection *connection = LIST_FIRST(&set->all), *next; connection != NULL; connection = next) {
		next = LIST_NEXT(connection, next);
		if (connection->away)
			continue;
		if (connection_is_overdue(connection, now_ns)) {
			if (connection->shaking)
				connection_refuse_tls(connection, channel_reason(&connection->channel));
			else
				log_debug("connection_overdue", "protocol=%s", connection->protocol->name);
			connection_close(connection);
		} else if (connection_has_expired(connection)) {
			connection_refuse_tls(
			    connection, "the certificate, or one of its CAs, has expired since the client connected");
			connection_close(connection);
		} else if (connection->protocol->swept != NULL) {
			connection->protocol->swept(connection, now_ns);
		}
	}
}

static size_t connection_set_count_max(const struct connection_protocol *protocol)
{
	struct rlimit files;
	bool known = getrlimit(RLIMIT_NOFILE, &files) == 0;
	return known && files.rlim_cur / 2 < protocol->connections_max ? files.rlim_cur / 2 : protocol->connections_max;
}

enum err connection_set_init(struct connection_set *set, struct reactor *reactor, struct clients *clients,
                             const struct connection_protocol *protocol, void *context)
{
	*set = (struct connection_set){.reactor = reactor,
	                               .clients = clients,
	                               .protocol = protocol,
	                               .context = context,
	                               .count_max = connection_set_count_max(protocol)};
	set->sweeper = (struct reactor_source){.fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK),
	                                       .ready = connection_sweep};
	if (set->sweeper.fd < 0) {
		log_error("api_timer_failed", "reason=\"%s\"", strerror(errno));
		return ERR_LIMIT;
	}
	enum err err = reactor_add(reactor, &set->sweeper, EPOLLIN);
	if (err == ERR_OK)
		set->shakers = aside_new(reactor, CONNECTION_SHAKERS_MAX);
	else
		close(set->sweeper.fd);
	return err;
}

enum err connection_set_metrics(void *argument, struct buffer *buffer)
{
	struct connection_set *set = argument;
	const struct metric metrics[] = {
	    {"etcd_network_client_grpc_received_bytes_total", "counter", "Bytes received from clients.",
	     set->received_bytes},
	    {"etcd_network_client_grpc_sent_bytes_total", "counter", "Bytes sent to clients.", set->sent_bytes},
	};
	return metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
}

void connection_set_leave(struct connection_set *set, void (*left)(struct connection_set *set))
{
	set->left = left;
	if (set->count == 0)
		left(set);
	for (struct connection *connection = LIST_FIRST(&set->all), *next; connection != NULL; connection = next) {
		next = LIST_NEXT(connection, next);
		connection_leave(connection);
	}
}

bool connection_set_is_served(const struct connection_set *set)
{
	for (const struct connection *connection = LIST_FIRST(&set->all); connection != NULL;
	     connection = LIST_NEXT(connection, next))
		if (!connection_lingers(connection))
			return false;
	return true;
}

size_t connection_set_count(const struct connection_set *set, const struct connection_protocol *protocol)
{
	size_t count = 0;
	const struct connection *connection;
	LIST_FOREACH(connection, &set->all, next)
	{
		count += connection->protocol == protocol;
	}
	return count;
}

void connection_set_close(struct connection_set *set)
{
	if (set->shakers != NULL)
		aside_free(set->shakers);
	set->shakers = NULL;
	while (!LIST_EMPTY(&set->all))
		connection_close(LIST_FIRST(&set->all));
}

void connection_set_fini(struct connection_set *set)
{
	connection_set_close(set);
	reactor_remove(set->reactor, &set->sweeper);
	close(set->sweeper.fd);
}
