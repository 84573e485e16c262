/* SPDX-License-Identifier: Apache-2.0 */
/* Drives a subscriber with a thread, a clock and sockets. While idle, it wakes only for heartbeats. */
#include "replica/feed/client.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/held.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "base/role.h"
#include "base/thread.h"
#include "replica/feed/socket.h"
#include "replica/feed/subscriber.h"
#include "replica/peer/peer.h"

enum {
	CLIENT_TICK_MS = 1000,
	CLIENT_TICK_SLACK_MS = 250, /* a heartbeat comes within it, and saves a wake-up */
	CLIENT_NOTICES_BYTES_MAX = 4 << 20,
	CLIENT_SPARES = FEED_VOTERS_MAX + 1,
	DIAL_CONNECT_MS = 1500,     /* the kernel repeats its SYN after a second, and then ever more rarely */
	DIAL_CONNECT_NEXT_MS = 400, /* if the name has another address */
};

/*     CLOSED ──> RESOLVING <──> CONNECTING ──> HANDSHAKING ──> OPEN,  and from each back to CLOSED */
enum dial_state { DIAL_CLOSED, DIAL_RESOLVING, DIAL_CONNECTING, DIAL_HANDSHAKING, DIAL_OPEN };

struct dial {
	char *url; /* NULL: a spare one that is not in use */
	char host[ADDRESS_HOST_BYTES_MAX + 1];
	struct route *route;
	enum dial_state state;
	uint64_t due_ms; /* while it resolves or connects */
	struct feed_socket socket;
	struct buffer output;
	struct feed_log_limit log_limit;
};

struct feed_client {
	struct arena arena;
	struct tls_files *certificate;
	struct feed_sink sink;
	struct subscriber *subscriber;
	struct dial *dials, *followed;
	size_t dial_count;   /* the configured upstreams, then the spare ones: FEED_VOTERS_MAX voters, and `second` */
	struct dial *second; /* see client_review_second() */
	uint64_t next_id;    /* of feed_client_reconnect(); 0: it was not called */
	uint64_t tick_ms;
	struct thread thread;
	int wake_fd;
	atomic_bool is_stopping;

	pthread_mutex_t mutex;
	struct subscriber_view view;
	struct buffer notices; /* frames for the followed upstream */
};

static void buffer_empty(struct buffer *buffer)
{
	size_t size_max = buffer->size_max;
	buffer_fini(buffer);
	buffer_init(buffer, size_max);
}

static void client_publish(struct feed_client *client)
{
	struct subscriber_view view = subscriber_view(client->subscriber);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&client->mutex);
	client->view = view;
	if (!view.status.is_attached)
		buffer_empty(&client->notices);
}

static void dial_flush(struct dial *dial)
{
	buffer_consume(&dial->output, feed_socket_write(&dial->socket, buffer_bytes(&dial->output)));
	if (dial->output.size == 0)
		buffer_empty(&dial->output);
}

/* ---- for the subscriber ---- */

static void client_dial(void *argument, size_t upstream)
{
	struct feed_client *client = argument;
	client->dials[upstream].state = DIAL_RESOLVING;
	client->dials[upstream].due_ms = 0;
}

static void client_send(void *argument, size_t upstream, const struct feed_message *message)
{
	struct feed_client *client = argument;
	struct dial *dial = &client->dials[upstream];
	if (message->kind == FEED_ALIVE && dial->output.size != 0)
		return;
	feed_message_put(&dial->output, message);
	dial_flush(dial);
}

/* While another upstream serves, each reason is logged only once. */
static bool dial_logs(const struct feed_client *client, struct dial *dial, enum feed_reason reason)
{
	if (client->followed != NULL && dial->log_limit.next_ms[reason] != 0)
		return dial == client->followed;
	return feed_log_limit_passes(&dial->log_limit, reason, clock_steady_ms());
}

static void client_close(void *argument, size_t upstream, enum feed_reason reason)
{
	struct feed_client *client = argument;
	struct dial *dial = &client->dials[upstream];
	const struct feed_explanation *why = feed_explain(reason);
	check(dial->state != DIAL_CLOSED);
	if (reason != FEED_REASON_NONE && dial_logs(client, dial, reason))
		log_warn(dial == client->followed ? "upstream_lost" : "upstream_failed",
		         "url=%s reason=\"%s\" remedy=\"%s\"", dial->url, why->reason, why->remedy);
	feed_socket_close(&dial->socket);
	buffer_empty(&dial->output);
	dial->state = DIAL_CLOSED;
	if (dial == client->followed)
		client->followed = NULL;
	client_publish(client);
}

static void client_attached(void *argument, size_t upstream)
{
	struct feed_client *client = argument;
	char name[NAME_PLAIN_BYTES_MAX + 1];
	client->followed = &client->dials[upstream];
	route_succeeded(client->followed->route);
	client_publish(client);
	const struct feed_peer *peer = &client->view.status.upstream;
	log_info("upstream_followed", "url=%s name=%s kind=%s zone=%s", client->followed->url,
	         name_plain(peer->name, name), peer->subject.is_relay ? "relay" : "member", peer->zone);
}

/* ---- connections ---- */

static void dial_fail(struct feed_client *client, struct dial *dial, enum feed_reason reason)
{
	if (reason != FEED_REASON_NONE && dial->state != DIAL_CLOSED)
		subscriber_closed(client->subscriber, dial - client->dials, reason, clock_steady_ms());
}

static void dial_skip_address(struct feed_client *client, struct dial *dial)
{
	feed_socket_close(&dial->socket);
	if (route_has_more(dial->route))
		client_dial(client, dial - client->dials);
	else
		dial_fail(client, dial, FEED_REASON_UNREACHABLE);
}

/* The URL has an address, so no name server is asked. */
static bool dial_connect(struct dial *dial, const char *url)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
	char host[ADDRESS_HOST_BYTES_MAX + 1];
	struct addrinfo *info;
	address_next_host(url, host);
	if (getaddrinfo(host, strrchr(url, ':') + 1, &hints, &info) != 0)
		return false;
	int fd = socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	bool has_begun = fd >= 0 && (connect(fd, info->ai_addr, info->ai_addrlen) == 0 || errno == EINPROGRESS);
	freeaddrinfo(info);
	if (fd >= 0)
		feed_socket_open(&dial->socket, fd);
	return has_begun;
}

static void dial_resolve(struct feed_client *client, struct dial *dial)
{
	const char *url;
	enum route_step step = route_next(dial->route, &url);
	if (step == ROUTE_WAIT) {
		dial->due_ms = clock_steady_ms() + ROUTE_WAIT_MS;
	} else if (step == ROUTE_NOWHERE) {
		dial_fail(client, dial, FEED_REASON_NO_ADDRESS);
	} else if (dial_connect(dial, url)) {
		dial->state = DIAL_CONNECTING;
		dial->due_ms =
		    clock_steady_ms() + (route_has_more(dial->route) ? DIAL_CONNECT_NEXT_MS : DIAL_CONNECT_MS);
	} else {
		dial_skip_address(client, dial);
	}
}

static void dial_read(struct feed_client *client, struct dial *dial)
{
	size_t size, upstream = dial - client->dials;
	enum feed_reason reason = feed_socket_read(&dial->socket, &size);
	if (size != 0)
		subscriber_heard(client->subscriber, upstream, clock_steady_ms());
	if (dial->state == DIAL_HANDSHAKING && reason == FEED_REASON_NONE && feed_socket_is_secure(&dial->socket)) {
		struct feed_peer proven = feed_socket_peer(&dial->socket);
		dial->state = DIAL_OPEN;
		subscriber_connected(client->subscriber, upstream, &proven);
	}
	enum err err = ERR_OK;
	while (dial->state == DIAL_OPEN && err == ERR_OK && !atomic_load(&client->is_stopping)) {
		AUTO_ARENA struct arena arena = {0};
		struct feed_message message;
		err = feed_socket_take(&dial->socket, dial == client->followed ? FEED_PIECE_BYTES_MAX : 0, &arena,
		                       &message);
		if (err == ERR_OK)
			subscriber_receive(client->subscriber, upstream, &message, clock_steady_ms());
	}
	dial_fail(client, dial, err == ERR_PROTOCOL ? FEED_REASON_PROTOCOL : reason);
}

static void dial_step(struct feed_client *client, struct dial *dial, int events, uint64_t now_ms)
{
	if (dial->state == DIAL_RESOLVING) {
		dial_resolve(client, dial);
	} else if (dial->state == DIAL_CONNECTING && (events & (POLLOUT | POLLERR | POLLHUP)) == POLLOUT) {
		dial->state = DIAL_HANDSHAKING;
		feed_socket_secure(&dial->socket, client->certificate, dial->host);
	} else if (dial->state == DIAL_CONNECTING && (events != 0 || now_ms >= dial->due_ms)) {
		dial_skip_address(client, dial);
	} else if (dial->state >= DIAL_HANDSHAKING && events != 0) {
		dial_flush(dial);
		dial_read(client, dial);
	}
}

/* ---- addresses ---- */

/* False: it is not a valid URL. */
static bool dial_set_url(struct dial *dial, const char *url)
{
	dial->route = route_new(url);
	if (dial->route == NULL)
		return false;
	dial->url = memory_dup_string(url);
	address_next_host(url, dial->host);
	return true;
}

static void dial_clear_url(struct dial *dial)
{
	route_free(dial->route);
	free(dial->url);
	dial->route = NULL;
	dial->url = NULL;
	dial->log_limit = (struct feed_log_limit){0};
}

static bool voters_have(const struct feed_voters *voters, const char *url)
{
	for (size_t at = 0; at < voters->count; at++)
		if (strcmp(voters->urls[at], url) == 0)
			return true;
	return false;
}

static void client_add_voter(struct feed_client *client, const char *url)
{
	struct dial *unused = NULL;
	for (struct dial *dial = client->dials; dial < client->second; dial++) {
		if (dial->url == NULL)
			unused = dial;
		else if (strcmp(dial->url, url) == 0)
			return;
	}
	if (unused != NULL && dial_set_url(unused, url))
		subscriber_enable(client->subscriber, unused - client->dials);
}

/* A former voter stays while it is followed: it may be the only member that this observer can reach. */
void feed_client_set_voters(struct feed_client *client, const struct feed_voters *voters)
{
	for (size_t at = client->dial_count - CLIENT_SPARES; &client->dials[at] != client->second; at++) {
		struct dial *dial = &client->dials[at];
		if (dial->url == NULL || dial == client->followed || voters_have(voters, dial->url))
			continue;
		subscriber_disable(client->subscriber, at);
		dial_clear_url(dial);
	}
	for (size_t at = 0; at < voters->count; at++)
		client_add_voter(client, voters->urls[at]);
}

/* A DNS name or a load balancer may stand for several upstreams. So while the followed one is stale, its URL is also a
 * spare upstream. Each probe of that spare tries the name's next address, or lets the balancer choose again. */
static void client_review_second(struct feed_client *client)
{
	struct dial *second = client->second;
	const char *url = client->followed != NULL && client->view.is_stale ? client->followed->url : NULL;
	if (second == client->followed)
		return;
	if (second->url != NULL && (url == NULL || strcmp(url, second->url) != 0)) {
		subscriber_disable(client->subscriber, second - client->dials);
		dial_clear_url(second);
	}
	if (second->url == NULL && url != NULL && dial_set_url(second, url))
		subscriber_enable(client->subscriber, second - client->dials);
}

/* ---- the thread ---- */

static void client_check_certificates(struct feed_client *client)
{
	struct tls_context *context = tls_files_context(client->certificate);
	struct tls_observer own;
	if (tls_context_observer(context, &own)) {
		struct feed_subject subject = feed_subject_of(&own);
		subscriber_set_subject(client->subscriber, &subject, clock_steady_ms());
	}
	for (struct dial *dial = client->dials; dial < client->dials + client->dial_count; dial++)
		if (dial->state == DIAL_OPEN)
			dial_fail(client, dial, feed_socket_verify(&dial->socket, context));
	tls_context_unref(context);
}

static void client_send_notices(struct feed_client *client)
{
	struct dial *dial = client->followed;
	if (dial == NULL || dial->output.size != 0)
		return;
	pthread_mutex_lock(&client->mutex);
	struct buffer empty = dial->output;
	dial->output = client->notices;
	client->notices = empty;
	pthread_mutex_unlock(&client->mutex);
	dial_flush(dial);
}

/* Returns the time at which it has looked at all sockets. */
static uint64_t client_poll(struct feed_client *client, uint64_t due_ms)
{
	struct pollfd fds[FEED_UPSTREAMS_MAX + CLIENT_SPARES + 1];
	size_t count = client->dial_count;
	for (size_t at = 0; at < count; at++) {
		const struct dial *dial = &client->dials[at];
		bool writes =
		    dial->state == DIAL_CONNECTING || dial->output.size != 0 || feed_socket_is_congested(&dial->socket);
		fds[at] = (struct pollfd){.fd = dial->socket.fd, .events = writes ? POLLIN | POLLOUT : POLLIN};
		if (dial->state == DIAL_RESOLVING || dial->state == DIAL_CONNECTING)
			due_ms = MIN(due_ms, dial->due_ms);
	}
	fds[count] = (struct pollfd){.fd = client->wake_fd, .events = POLLIN};
	while (poll(fds, count + 1, feed_timeout_ms(due_ms)) < 0 && errno == EINTR)
		continue;
	uint64_t now_ms = clock_steady_ms();
	if (fds[count].revents != 0)
		eventfd_read(client->wake_fd, &(eventfd_t){0});
	for (size_t at = 0; at < count; at++)
		dial_step(client, &client->dials[at], fds[at].revents, now_ms);
	return now_ms;
}

static void *client_run(void *argument)
{
	struct feed_client *client = argument;
	role_take(&role_apply);
	for (uint64_t now_ms = clock_steady_ms(); !atomic_load(&client->is_stopping);) {
		bool ticks = now_ms >= client->tick_ms;
		if (client->next_id != 0)
			subscriber_restart(client->subscriber, client->next_id, now_ms);
		client->next_id = 0;
		client_review_second(client);
		if (ticks)
			client_check_certificates(client);
		uint64_t due_ms = subscriber_step(client->subscriber, now_ms);
		client_publish(client);
		if (ticks) {
			client->tick_ms = now_ms + CLIENT_TICK_MS;
			client->sink.tick(client->sink.argument);
		}
		client_send_notices(client);
		now_ms = client_poll(client, MIN(due_ms, client->tick_ms + CLIENT_TICK_SLACK_MS));
	}
	for (size_t at = 0; at < client->dial_count; at++)
		if (client->dials[at].state != DIAL_CLOSED)
			subscriber_closed(client->subscriber, at, FEED_REASON_NONE, clock_steady_ms());
	return NULL;
}

void feed_client_reconnect(struct feed_client *client, uint64_t id)
{
	client->next_id = id;
}

/* ---- for other threads ---- */

struct feed_client *feed_client_new(const struct feed_client_options *options)
{
	struct feed_client *client = memory_new(sizeof *client);
	*client = (struct feed_client){.certificate = options->certificate,
	                               .sink = options->sink,
	                               .dial_count = options->upstream_count + CLIENT_SPARES,
	                               .wake_fd = -1,
	                               .mutex = PTHREAD_MUTEX_INITIALIZER};
	buffer_init(&client->notices, CLIENT_NOTICES_BYTES_MAX);
	client->dials = arena_zero(&client->arena, client->dial_count, sizeof *client->dials);
	client->second = &client->dials[client->dial_count - 1];
	for (size_t at = 0; at < client->dial_count; at++) {
		struct dial *dial = &client->dials[at];
		if (at < options->upstream_count)
			check(dial_set_url(dial, feed_url_text(&options->upstreams[at], &client->arena)));
		dial->socket.fd = -1;
		buffer_init(&dial->output, CLIENT_NOTICES_BYTES_MAX);
	}
	client->subscriber = subscriber_new(&(struct subscriber_options){
	    .self = options->self,
	    .upstream_count = options->upstream_count,
	    .spare_count = CLIENT_SPARES,
	    .seed = random_from_system(),
	    .age = {options->age_ms, clock_steady_ms()},
	    .driver = {client_dial, client_send, client_close, client_attached, client},
	    .sink = options->sink,
	});
	client_publish(client);
	return client;
}

enum err feed_client_start(struct feed_client *client)
{
	client->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (client->wake_fd < 0) {
		log_error("feed_failed", "reason=\"%s\" remedy=\"raise the open file limit\"", strerror(errno));
		return ERR_LIMIT;
	}
	return thread_start(&client->thread, "observer", client_run, client);
}

void feed_client_stop(struct feed_client *client)
{
	atomic_store(&client->is_stopping, true);
	if (client->thread.runs)
		eventfd_write(client->wake_fd, 1);
	thread_join(&client->thread);
}

void feed_client_free(struct feed_client *client)
{
	if (client == NULL)
		return;
	feed_client_stop(client);
	for (size_t at = 0; at < client->dial_count; at++)
		dial_clear_url(&client->dials[at]);
	if (client->wake_fd >= 0)
		close(client->wake_fd);
	subscriber_free(client->subscriber);
	buffer_fini(&client->notices);
	arena_fini(&client->arena);
	free(client);
}

bool feed_client_notify(struct feed_client *client, const struct feed_notice *notice)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&client->mutex);
	bool is_first = client->notices.size == 0;
	if (!client->view.status.is_attached || !feed_message_put_notice(&client->notices, notice))
		return false;
	if (is_first)
		eventfd_write(client->wake_fd, 1);
	return true;
}

struct feed_client_status feed_client_status(struct feed_client *client)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&client->mutex);
	struct feed_client_status status = client->view.status;
	status.age_ms = feed_age_at(client->view.age, clock_steady_ms());
	return status;
}

struct feed_uplink feed_client_uplink(struct feed_client *client)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&client->mutex);
	struct feed_uplink uplink = client->view.uplink;
	uplink.own_id = client->view.status.id;
	uplink.age_ms = feed_age_at(client->view.age, clock_steady_ms());
	return uplink;
}
