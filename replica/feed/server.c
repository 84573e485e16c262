/* SPDX-License-Identifier: Apache-2.0 */
/* The thread of an upstream. It divides its time between the publisher's rounds, notices, and the two backlogs. */
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/held.h"
#include "base/memory.h"
#include "base/thread.h"
#include "replica/feed/client.h"
#include "replica/feed/port.h"

enum {
	SERVER_SLICE_MS = 2,     /* for each kind of work between two looks at the rounds */
	SERVER_REST_MS_MAX = 20, /* a member rests as long as it has worked on backlogs: Raft needs the processor */
	SERVER_ROUND_PAUSE_MS_MAX = 200,
	SERVER_NOTICES_BYTES_MAX = 1 << 20,
};

struct feed_server {
	struct arena arena;
	struct url *listen;
	size_t listen_count;
	bool is_member;
	struct feed_port *port; /* NULL: it has stopped */
	struct publisher *publisher;
	uint64_t round_ms, rested_ms; /* the earliest times for a round, and for the backlogs */
	struct buffer sending;        /* notices */
	struct bytes unsent;          /* the end of it */
	struct thread thread;
	int wake_fd;
	atomic_bool is_stopping;
	atomic_bool has_changed; /* it stays set until the next round, so further changes cost no system call */

	pthread_mutex_t mutex;
	struct feed_server_stats stats;
	bool has_subscriptions; /* before the first observer follows, so that it misses no notice */
	struct buffer notices;  /* frames */
};

static uint64_t server_round_due_ms(struct feed_server *server)
{
	uint64_t due_ms = atomic_load(&server->has_changed) ? publisher_change_due_ms(server->publisher)
	                                                    : publisher_beat_due_ms(server->publisher);
	return MAX(due_ms, server->round_ms);
}

/* Under constant saves, rounds for many observers would leave no time for new ones. So they get about a third. */
static void server_round(struct feed_server *server)
{
	uint64_t start_ms = clock_steady_ms();
	if (start_ms < server_round_due_ms(server))
		return;
	atomic_store(&server->has_changed, false);
	publisher_round(server->publisher, start_ms);
	uint64_t end_ms = clock_steady_ms();
	server->round_ms = end_ms + MIN(2 * (end_ms - start_ms), SERVER_ROUND_PAUSE_MS_MAX);
}

/* Publishes the statistics, and fetches new notices if the last ones are sent. */
static void server_exchange(struct feed_server *server)
{
	struct feed_server_stats stats = feed_port_stats(server->port);
	bool has_subscriptions = publisher_beat_due_ms(server->publisher) != UINT64_MAX;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&server->mutex);
	server->stats = stats;
	server->has_subscriptions = has_subscriptions;
	if (server->unsent.size != 0)
		return;
	buffer_fini(&server->sending);
	server->sending = server->notices;
	server->unsent = buffer_bytes(&server->sending);
	buffer_init(&server->notices, SERVER_NOTICES_BYTES_MAX);
}

static void server_send_notices(struct feed_server *server)
{
	AUTO_ARENA struct arena arena = {0};
	struct feed_message notice;
	uint64_t end_ms = clock_steady_ms() + SERVER_SLICE_MS;
	while (clock_steady_ms() < end_ms &&
	       feed_message_take(&server->unsent, FEED_NOTICE_BYTES_MAX, &arena, &notice) == ERR_OK)
		publisher_notify(server->publisher, &notice, clock_steady_ms());
}

static void server_work(struct feed_server *server)
{
	uint64_t start_ms = clock_steady_ms(), now_ms = start_ms;
	if (now_ms < server->rested_ms)
		return;
	for (; feed_port_has_backlog(server->port) && now_ms < start_ms + SERVER_SLICE_MS; now_ms = clock_steady_ms())
		feed_port_work(server->port);
	uint64_t end_ms = now_ms + SERVER_SLICE_MS;
	for (; publisher_has_backlog(server->publisher) && now_ms < end_ms; now_ms = clock_steady_ms())
		publisher_work(server->publisher, now_ms);
	if (server->is_member)
		server->rested_ms = now_ms + MIN(now_ms - start_ms, SERVER_REST_MS_MAX);
}

static void *server_run(void *argument)
{
	struct feed_server *server = argument;
	pthread_setname_np(pthread_self(), "feed");
	while (!atomic_load(&server->is_stopping)) {
		server_exchange(server);
		server_send_notices(server);
		server_round(server);
		server_work(server);
		server_exchange(server);
		uint64_t due_ms = server->unsent.size != 0 ? 0 : server_round_due_ms(server);
		if (feed_port_has_backlog(server->port) || publisher_has_backlog(server->publisher))
			due_ms = MIN(due_ms, server->rested_ms);
		feed_port_poll(server->port, due_ms);
	}
	feed_port_free(server->port);
	server->port = NULL;
	return NULL;
}

static struct feed_uplink server_uplink(void *client)
{
	return feed_client_uplink(client);
}

struct feed_server *feed_server_new(const struct feed_server_options *options)
{
	struct feed_server *server = memory_new(sizeof *server);
	*server = (struct feed_server){.listen_count = options->listen_count,
	                               .is_member = options->upstream == NULL,
	                               .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
	                               .mutex = PTHREAD_MUTEX_INITIALIZER};
	buffer_init(&server->notices, SERVER_NOTICES_BYTES_MAX);
	server->listen = arena_zero(&server->arena, options->listen_count, sizeof *server->listen);
	for (size_t at = 0; at < options->listen_count; at++) {
		server->listen[at].host = arena_dup_string(&server->arena, bytes_of_string(options->listen[at].host));
		server->listen[at].port = arena_dup_string(&server->arena, bytes_of_string(options->listen[at].port));
	}
	struct publisher_options publisher = {
	    .self = options->self,
	    .source = options->source,
	    .driver = {.uplink = server->is_member ? NULL : server_uplink, .argument = options->upstream},
	};
	server->port = feed_port_new(options->certificate, publisher);
	server->publisher = feed_port_publisher(server->port);
	return server;
}

enum err feed_server_listen(struct feed_server *server)
{
	return feed_port_listen(server->port, server->listen, server->listen_count, server->wake_fd);
}

enum err feed_server_listen_late(struct feed_server *server, const struct url *url)
{
	return feed_port_listen_at(server->port, url);
}

enum err feed_server_start(struct feed_server *server)
{
	return thread_start(&server->thread, "feed", server_run, server);
}

void feed_server_stop(struct feed_server *server)
{
	atomic_store(&server->is_stopping, true);
	eventfd_write(server->wake_fd, 1);
	thread_join(&server->thread);
}

void feed_server_free(struct feed_server *server)
{
	if (server == NULL)
		return;
	feed_server_stop(server);
	if (server->port != NULL)
		feed_port_free(server->port);
	if (server->wake_fd >= 0)
		close(server->wake_fd);
	buffer_fini(&server->notices);
	buffer_fini(&server->sending);
	arena_fini(&server->arena);
	free(server);
}

void feed_server_wake(struct feed_server *server)
{
	if (!atomic_exchange(&server->has_changed, true))
		eventfd_write(server->wake_fd, 1);
}

void feed_server_notify(struct feed_server *server, const struct feed_notice *notice)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&server->mutex);
	bool is_first = server->notices.size == 0;
	if (server->has_subscriptions && feed_message_put_notice(&server->notices, notice) && is_first)
		eventfd_write(server->wake_fd, 1);
}

struct feed_server_stats feed_server_stats(struct feed_server *server)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&server->mutex);
	return server->stats;
}
