/* SPDX-License-Identifier: Apache-2.0 */
/* A connection that this node dials and sends on. The diagram of its states is in replica/peer/transport.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "replica/peer/address.h"
#include "replica/peer/dialers.h"
#include "replica/peer/outage.h"
#include "replica/peer/route.h"
#include "replica/peer/stream.h"

enum link_state { LINK_IDLE, LINK_DIALLING, LINK_GREETING, LINK_UP, LINK_WAITING };

enum {
	LINK_READ_BYTES = 4096,       /* usually only a hello comes back */
	LINK_LOST_MS = 1000,          /* a dial that takes this long may never succeed */
	LINK_NO_PORT_MS = 200,        /* between two checks whether the transport has begun to listen */
	LINK_OTHER_ADDRESS_MS = 2000, /* the timeout of a dial if the name has another address */
};

struct link {
	struct transport *transport;
	uint64_t peer;
	char *name;
	atomic_uint turn;
	nng_aio *dialling, *sending, *hearing; /* dialling: also the pause before a dial */
	nng_aio *trying;                       /* has no callback: the sender waits for it, without blocking */
	/* Protects all below; a leaf: released before any call into the library. */
	pthread_mutex_t mutex;
	enum link_state state;
	char *url;  /* as the log shows it */
	char *host; /* that the peer's certificate must cover; NULL: without TLS */
	struct outage outage;
	struct route *route; /* NULL: there is no URL yet */
	struct dialers dialers;
	nng_stream *stream;
	unsigned operations;         /* sends and receives under way on the stream */
	bool failed;                 /* the stream was closed, and is freed after its last operation */
	bool busy;                   /* a send is under way */
	bool resting;                /* do not dial */
	unsigned flushing;           /* calls of link_flush() that have a send under way */
	pthread_cond_t ended;        /* an operation or a flush */
	struct peer_channel channel; /* of the stream */
	struct outbox outbox;
	struct receiver receiver; /* only `hearing` uses it; its incarnation does not change while the link is up */
	uint64_t down_since_ns;
	uint64_t backoff_ms, up_since_ns;
	uint64_t until_ns; /* latest end of the pause, the dial or the greeting; 0: none of them is under way */
	struct random random;
};

uint64_t link_peer(const struct link *link)
{
	return link->peer;
}

/* ---- dialling ---- */

/* The mutex is held. */
static void link_idle(struct link *link)
{
	link->state = LINK_IDLE;
	link->until_ns = 0;
}

/* The mutex is held; this function releases it. */
static void link_pause(struct link *link, uint64_t pause_ms)
{
	bool stopping = atomic_load(&link->transport->stopping);
	link->state = LINK_WAITING;
	link->until_ns = clock_steady_ns() + pause_ms * CLOCK_NS_PER_MS;
	if (stopping)
		link_idle(link);
	pthread_mutex_unlock(&link->mutex);
	nng_aio *dialling = link->dialling;
	stream_give(&link->turn);
	if (!stopping)
		nng_sleep_aio((nng_duration)pause_ms, dialling);
}

/* The time to wait before the next round: doubled each time, with jitter. The mutex is held. */
static uint64_t link_pause_ms(struct link *link)
{
	uint64_t pause_ms = link->backoff_ms / 2 + random_below(&link->random, link->backoff_ms / 2 + 1);
	link->backoff_ms =
	    link->backoff_ms * 2 < TRANSPORT_BACKOFF_MAX_MS ? link->backoff_ms * 2 : TRANSPORT_BACKOFF_MAX_MS;
	return pause_ms;
}

/* Nothing has answered at the present address. The mutex is held. */
static void link_miss(struct link *link, int error)
{
	outage_miss(&link->outage, error);
	route_failed(link->route, stream_error_text(error));
}

/* There is no stream any more, or never was. The mutex is held; this function releases it. */
static void link_wait_and_dial(struct link *link)
{
	bool has_more = route_has_more(link->route);
	if (!has_more && outage_end_round(&link->outage, link->down_since_ns))
		log_warn("peer_unreachable", "name=%s url=%s reason=\"%s\" tried=\"%s\" remedy=\"%s\"", link->name,
		         link->url, link->outage.trouble->reason, route_failures(link->route),
		         link->outage.trouble->remedy);
	link_pause(link, has_more ? ROUTE_WAIT_MS : link_pause_ms(link));
}

/* The mutex is held; this function releases it. */
static void link_dial_at(struct link *link, const char *url)
{
	nng_stream_dialer *dialer = NULL;
	int error = dialers_get(&link->dialers, url, &dialer);
	if (error != 0) {
		link_miss(link, error);
		link_wait_and_dial(link);
		return;
	}
	nng_duration timeout_ms = route_has_more(link->route) ? LINK_OTHER_ADDRESS_MS : TRANSPORT_DIAL_TIMEOUT_MS;
	nng_aio *dialling = link->dialling;
	nng_aio_set_timeout(dialling, timeout_ms);
	link->state = LINK_DIALLING;
	link->until_ns = clock_steady_ns() + (uint64_t)timeout_ms * CLOCK_NS_PER_MS;
	pthread_mutex_unlock(&link->mutex);
	stream_give(&link->turn);
	nng_stream_dialer_dial(dialer, dialling);
}

/* The mutex is held; this function releases it. */
static void link_dial(struct link *link)
{
	const char *url = NULL;
	if (link->transport->options.dials_late && atomic_load(&link->transport->port_count) == 0) {
		link_pause(link, LINK_NO_PORT_MS);
		return;
	}
	switch (route_next(link->route, &url)) {
	case ROUTE_DIAL:
		link_dial_at(link, url);
		return;
	case ROUTE_WAIT:
		link_pause(link, ROUTE_WAIT_MS);
		return;
	case ROUTE_NOWHERE:
		outage_miss_name(&link->outage);
		link_wait_and_dial(link);
		return;
	}
}

/* The mutex is held. */
static bool link_may_dial(const struct link *link)
{
	return !atomic_load(&link->transport->stopping) && !link->resting;
}

/* Ends the connection. The first to notice a failure calls it. The mutex is held. True: report the peer as
 * unreachable. */
static bool link_fail(struct link *link)
{
	if (link->stream == NULL || link->failed)
		return false;
	link->failed = true;
	bool was_up = link->state == LINK_UP;
	nng_stream_close(link->stream);
	return was_up;
}

/* An operation on the stream has ended. After the last operation of a failed stream, the link dials again. The mutex is
 * held; this function releases it. */
static void link_operation_ended(struct link *link, bool report)
{
	struct transport *transport = link->transport;
	uint64_t peer = link->peer;
	check(link->operations > 0);
	link->operations--;
	pthread_cond_signal(&link->ended);
	if (link->failed && link->operations == 0) {
		nng_stream *stream = link->stream;
		link->stream = NULL;
		peer_channel_fini(&link->channel);
		peer_channel_init(&link->channel);
		link->failed = link->busy = false;
		if (link->until_ns == 0) /* it was up */
			link->down_since_ns = clock_steady_ns();
		transport_count(transport, peer, TRANSPORT_FRAMES_DROPPED,
		                link->outbox.queue_frames + link->outbox.out_frames);
		outbox_fini(&link->outbox);
		outbox_init(&link->outbox);
		link_wait_and_dial(link);
		nng_stream_free(stream);
	} else {
		pthread_mutex_unlock(&link->mutex);
		stream_give(&link->turn);
	}
	if (report) {
		transport->options.lost(transport->options.argument, peer);
		stream_give(&link->turn);
	}
}

/* An operation on a closed stream never ends (nng 1.5, tcp_doread and tcp_dowrite). So after starting an operation,
 * check whether the stream was closed meanwhile. The check counts as an operation itself, so the stream exists until it
 * is done. */
static void link_begin_look(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	link->operations++;
	pthread_mutex_unlock(&link->mutex);
}

static void link_look(struct link *link, nng_aio *handed_over)
{
	pthread_mutex_lock(&link->mutex);
	if (link->failed)
		nng_aio_cancel(handed_over);
	link_operation_ended(link, false);
}

/* ---- sending ---- */

static void link_send_rest(struct link *link)
{
	nng_iov iov = peer_channel_rest(&link->channel, &link->outbox);
	nng_aio_set_iov(link->sending, 1, &iov);
	nng_stream *stream = link->stream;
	nng_aio *sending = link->sending;
	link_begin_look(link);
	stream_give(&link->turn);
	nng_stream_send(stream, sending);
	link_look(link, sending);
}

/* Moves the queue into the output if that is sent. The mutex is held. True: the caller releases it, and sends the rest.
 * While the peer is greeted, there is only the hello, and what TLS has to say. */
static bool link_begin_send(struct link *link)
{
	bool is_connected = link->state == LINK_UP || link->state == LINK_GREETING;
	if (!is_connected || link->failed || link->busy || !peer_channel_wants(&link->channel, &link->outbox))
		return false;
	if (outbox_is_sent(&link->outbox))
		outbox_turn(&link->outbox);
	link->busy = true;
	link->operations++;
	return true;
}

/* Handles the result of a send: all, a part, or nothing was sent. */
static void link_send_ended(struct link *link, int error, size_t size)
{
	pthread_mutex_lock(&link->mutex);
	bool is_broken = link->state == LINK_UP && !atomic_load(&link->channel.is_open);
	if (error != 0 || link->failed || is_broken) {
		bool report = link_fail(link);
		link_operation_ended(link, report);
		return;
	}
	transport_count(link->transport, link->peer, TRANSPORT_BYTES_SENT, size);
	bool more = peer_channel_sent(&link->channel, &link->outbox, size);
	if (!more) {
		if (outbox_is_sent(&link->outbox)) {
			atomic_fetch_add(&link->transport->frames_sent, link->outbox.out_frames);
			link->outbox.out_frames = 0;
		}
		link->busy = false;
		link->operations--;
		more = link_begin_send(link);
	}
	pthread_mutex_unlock(&link->mutex);
	if (more)
		link_send_rest(link);
	else
		stream_give(&link->turn);
}

static void link_sent(void *argument)
{
	struct link *link = argument;
	stream_take(&link->turn);
	int error = nng_aio_result(link->sending);
	link_send_ended(link, error, error == 0 ? nng_aio_count(link->sending) : 0);
}

/* Usually the socket takes all data at once. Then no callback is needed, which would wake a thread of the library for
 * nothing. If the socket takes nothing, the send is cancelled, and repeated with a callback. */
static void link_try_send(struct link *link)
{
	stream_take(&link->turn);
	nng_iov iov = peer_channel_rest(&link->channel, &link->outbox);
	nng_aio_set_iov(link->trying, 1, &iov);
	nng_stream_send(link->stream, link->trying);
	nng_aio_cancel(link->trying);
	nng_aio_wait(link->trying);
	size_t size = nng_aio_count(link->trying);
	/* Since nng 1.12, a cancelled send reports NNG_ECANCELED even if it was done before. So check the size
	 * first. */
	int error = size != 0 ? 0 : nng_aio_result(link->trying);
	if (error == NNG_ECANCELED)
		link_send_rest(link);
	else
		link_send_ended(link, error, size);
}

enum err link_send(struct link *link, struct bytes frame)
{
	pthread_mutex_lock(&link->mutex);
	bool is_up = link->state == LINK_UP && !link->failed;
	enum err err = is_up ? outbox_add(&link->outbox, frame) : ERR_UNREACHABLE;
	pthread_mutex_unlock(&link->mutex);
	return err;
}

void link_flush(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	bool begun = link_begin_send(link);
	link->flushing += begun;
	pthread_mutex_unlock(&link->mutex);
	if (!begun)
		return;
	link_try_send(link);
	pthread_mutex_lock(&link->mutex);
	link->flushing--;
	pthread_cond_signal(&link->ended);
	pthread_mutex_unlock(&link->mutex);
}

/* ---- the answer ---- */

static void link_hear(struct link *link)
{
	nng_iov iov = receiver_space(&link->receiver);
	nng_aio_set_iov(link->hearing, 1, &iov);
	nng_stream *stream = link->stream;
	nng_aio *hearing = link->hearing;
	link_begin_look(link);
	stream_give(&link->turn);
	nng_stream_recv(stream, hearing);
	link_look(link, hearing);
}

/* Notes that TLS is the reason why the peer cannot be reached. */
static void link_complain(struct link *link, const struct refusal *refusal)
{
	char names[TLS_NAMES_BYTES_MAX];
	pthread_mutex_lock(&link->mutex);
	peer_channel_names(&link->channel, names);
	if (outage_refuse(&link->outage, refusal))
		log_warn("peer_tls_failed", "name=%s url=%s certificate=\"%s\" reason=\"%s\" remedy=\"%s\"", link->name,
		         link->url, names, refusal->reason, refusal->remedy);
	pthread_mutex_unlock(&link->mutex);
}

/* The peer was not greeted: notes why. error: of the library, or 0. */
static void link_explain(struct link *link, int error)
{
	pthread_mutex_lock(&link->mutex);
	bool by_us = link->failed; /* this node has closed the connection, for example because the URL has changed */
	bool is_silent = stream_is_silent(error);
	if (is_silent && !by_us)
		link_miss(link, error);
	link->outage.is_answered = link->outage.is_answered || !is_silent;
	pthread_mutex_unlock(&link->mutex);
	const struct refusal *refusal = by_us ? peer_channel_refusal(&link->channel)
	                                      : stream_refusal(&link->channel, buffer_bytes(&link->receiver.in), error);
	if (refusal != NULL)
		link_complain(link, refusal);
}

/* ERR_WRONG_MEMBER: another member answered, or one of the two refuses the other. */
static enum err link_judge_answer(struct link *link, struct bytes body)
{
	AUTO_ARENA struct arena arena = {0};
	struct transport *transport = link->transport;
	Peer__Envelope *envelope = NULL;
	enum err err = frame_unpack(body, &arena, &envelope);
	if (err != ERR_OK)
		return err;
	if (!stream_hello_is_good(transport, envelope, link->peer)) {
		pthread_mutex_lock(&link->mutex);
		if (envelope->cluster != transport->options.cluster)
			link->outage.trouble = outage_of_cluster(transport->options.cluster, envelope->cluster);
		pthread_mutex_unlock(&link->mutex);
		return ERR_WRONG_MEMBER;
	}
	if (!peer_channel_is_trusted_now(&link->channel, transport->options.security.files)) {
		link_complain(link, &security_distrust);
		return ERR_WRONG_MEMBER;
	}
	if (envelope->hello->verdict == TRANSPORT_NOT_COVERED) {
		link_complain(link, security_refusal(TLS_FAULT_HOST, true));
		return ERR_WRONG_MEMBER;
	}
	enum transport_verdict verdict = stream_judge(transport, envelope->hello);
	if (verdict == TRANSPORT_WELCOME)
		transport->options.judged(transport->options.argument, envelope->hello);
	if (verdict != TRANSPORT_WELCOME || envelope->hello->verdict != TRANSPORT_WELCOME)
		return ERR_WRONG_MEMBER;
	outdated_note_hello(transport, envelope->hello);
	receiver_set_peer(&link->receiver, envelope->hello);
	return ERR_OK;
}

/* A peer that sends messages here cannot dial this node. Ignore an earlier start of that member that still answers at
 * its old address. */
static enum err link_hear_frame(struct link *link, struct bytes body)
{
	struct receiver *receiver = &link->receiver;
	return stream_peer_hello(link->transport, receiver->peer, receiver->life) ? receiver_deliver(receiver, body)
	                                                                          : ERR_OK;
}

/* Reads all frames that have arrived. ERR_NOT_FOUND: the answer has not arrived yet. */
static enum err link_read(struct link *link)
{
	struct bytes body = BYTES_NONE;
	enum err err;
	while ((err = receiver_next(&link->receiver, &body)) == ERR_OK) {
		err = link->receiver.peer == 0 ? link_judge_answer(link, body) : link_hear_frame(link, body);
		if (err != ERR_OK)
			return err;
	}
	return err == ERR_NOT_FOUND && link->receiver.peer != 0 ? ERR_OK : err;
}

/* The mutex is held. */
static void link_is_greeted(struct link *link)
{
	link->state = LINK_UP;
	link->backoff_ms = TRANSPORT_BACKOFF_MIN_MS;
	link->up_since_ns = clock_steady_ns();
	link->until_ns = 0;
	link->outage = (struct outage){0};
	route_succeeded(link->route);
	nng_aio_set_timeout(link->hearing, NNG_DURATION_INFINITE);
	atomic_fetch_add(&link->transport->connections_made, 1);
	log_info("peer_connected", "name=%s peer=%016" PRIx64 " url=%s", link->name, link->peer, link->url);
}

/* Handles what the stream has received. */
static enum err link_take(struct link *link, size_t size)
{
	enum err err = receiver_filled(&link->receiver, size);
	if (err == ERR_OK)
		err = link_read(link);
	if (receiver_take_delivered(&link->receiver)) /* rare: only while the peer cannot dial this node */
		link->transport->options.delivered(link->transport->options.argument, TRANSPORT_LOAN_NONE);
	if (link->channel.tls != NULL)
		link_flush(link); /* the next part of the handshake, an alert, or the hello */
	return err;
}

static void link_heard(void *argument)
{
	struct link *link = argument;
	stream_take(&link->turn);
	int error = nng_aio_result(link->hearing);
	enum err err = error != 0 ? stream_err(error) : link_take(link, nng_aio_count(link->hearing));
	if (err != ERR_OK && err != ERR_NOT_FOUND && link->receiver.peer == 0 &&
	    !atomic_load(&link->transport->stopping))
		link_explain(link, error);
	pthread_mutex_lock(&link->mutex);
	if (link->failed || (err != ERR_OK && err != ERR_NOT_FOUND)) {
		bool report = link_fail(link);
		link_operation_ended(link, report);
		return;
	}
	if (err == ERR_OK && link->state == LINK_GREETING)
		link_is_greeted(link);
	pthread_mutex_unlock(&link->mutex);
	link_hear(link);
}

/* ---- dialled ---- */

/* There is a connection: say hello, and wait for the answer. The mutex is held; this function releases it. */
static void link_greet(struct link *link, nng_stream *stream)
{
	link->stream = stream;
	link->state = LINK_GREETING;
	link->until_ns = clock_steady_ns() + TRANSPORT_HELLO_TIMEOUT_MS * CLOCK_NS_PER_MS;
	link->operations = 2;
	link->busy = true;
	if (link->host != NULL)
		peer_channel_connect(&link->channel, link->transport->options.security.files, link->host);
	stream_hello(link->transport, link->peer, TRANSPORT_WELCOME, &link->outbox.out);
	receiver_fini(&link->receiver);
	receiver_init(&link->receiver, link->transport, &link->channel, LINK_READ_BYTES);
	pthread_mutex_unlock(&link->mutex);
	nng_aio_set_timeout(link->hearing, TRANSPORT_HELLO_TIMEOUT_MS);
	link_send_rest(link);
	link_hear(link);
}

/* Any user can listen on the port of a member that has stopped. The mutex is held; this function releases it. */
static void link_turn_down(struct link *link, nng_stream *stream, const struct refusal *refusal)
{
	outage_miss_user(&link->outage, refusal);
	route_failed(link->route, "not trusted");
	link_wait_and_dial(link);
	nng_stream_close(stream);
	nng_stream_free(stream);
}

static void link_dialled(void *argument)
{
	struct link *link = argument;
	stream_take(&link->turn);
	int error = nng_aio_result(link->dialling);
	pthread_mutex_lock(&link->mutex);
	if (link->state == LINK_WAITING) {                        /* the pause is over */
		bool over = error == 0 || error == NNG_ETIMEDOUT; /* by the library's clock, or by link_review() */
		if (over && link_may_dial(link)) {
			link_dial(link);
			return;
		}
		link_idle(link);
		pthread_mutex_unlock(&link->mutex);
		stream_give(&link->turn);
		return;
	}
	nng_stream *stream = nng_aio_get_output(link->dialling, 0); /* may exist although the dial was just given up */
	const struct refusal *refusal = stream != NULL && link->host == NULL ? stream_judge_dialled(stream) : NULL;
	if (stream != NULL && (link->resting || atomic_load(&link->transport->stopping))) {
		link_idle(link);
		pthread_mutex_unlock(&link->mutex);
		nng_stream_close(stream);
		nng_stream_free(stream);
	} else if (refusal != NULL) {
		link_turn_down(link, stream, refusal);
	} else if (stream != NULL) {
		link_greet(link, stream);
	} else {
		if (error == 0) /* once an aio has slept, nng reports each of its timeouts as success */
			error = NNG_ETIMEDOUT;
		if (error != NNG_ECLOSED) /* by dialers_close() */
			link_miss(link, error);
		link_wait_and_dial(link);
	}
}

/* ---- new and free ---- */

struct link *link_new(struct transport *transport, uint64_t peer, const char *name)
{
	struct link *link = memory_new(sizeof *link);
	*link = (struct link){.transport = transport,
	                      .peer = peer,
	                      .name = memory_dup_string(name),
	                      .backoff_ms = TRANSPORT_BACKOFF_MIN_MS,
	                      .down_since_ns = clock_steady_ns()};
	random_init(&link->random, random_from_system());
	pthread_mutex_init(&link->mutex, NULL);
	pthread_cond_init(&link->ended, NULL);
	outbox_init(&link->outbox);
	peer_channel_init(&link->channel);
	receiver_init(&link->receiver, transport, &link->channel, LINK_READ_BYTES);
	int failed = nng_aio_alloc(&link->dialling, link_dialled, link) |
	             nng_aio_alloc(&link->sending, link_sent, link) | nng_aio_alloc(&link->hearing, link_heard, link) |
	             nng_aio_alloc(&link->trying, NULL, NULL);
	check(failed == 0); /* fails only without memory */
	_Static_assert((int)TRANSPORT_BACKOFF_MAX_MS < (int)LINK_OTHER_ADDRESS_MS,
	               "the timeout must not cut pauses short");
	nng_aio_set_timeout(link->dialling, TRANSPORT_DIAL_TIMEOUT_MS);
	return link;
}

/* The mutex is held. */
static void link_set_url(struct link *link, const char *urls, const char *url, bool has_tls)
{
	char host[ADDRESS_HOST_BYTES_MAX + 1];
	address_next_host(urls, host);
	free(link->url);
	free(link->host);
	link->url = memory_dup_string(url);
	link->host = has_tls ? memory_dup_string(host) : NULL;
	link->outage = (struct outage){0};
	link->resting = false;
}

enum err link_direct(struct link *link, const char *urls)
{
	bool has_tls = security_dials_tls(&link->transport->options.security, urls);
	AUTO_FREE char *url = address_with_scheme(urls, has_tls ? "https" : "tcp");
	pthread_mutex_lock(&link->mutex);
	bool same = link->url != NULL && strcmp(link->url, url) == 0, rests = link->resting;
	pthread_mutex_unlock(&link->mutex);
	if (same && !rests)
		return ERR_OK;
	struct route *route = route_new(urls);
	if (route == NULL) {
		log_error("peer_address_invalid", "name=%s url=%s error=\"it needs a host and a port\"", link->name,
		          url);
		return ERR_ADDRESS_INVALID;
	}
	pthread_mutex_lock(&link->mutex);
	route_free(link->route);
	link->route = route;
	if (!same) /* closed ones keep their memory, and a link may rest often */
		dialers_close(&link->dialers);
	link_set_url(link, urls, url, has_tls);
	bool report = link_fail(link);
	if (link->state == LINK_IDLE && link_may_dial(link))
		link_dial(link);
	else
		pthread_mutex_unlock(&link->mutex);
	if (report)
		link->transport->options.lost(link->transport->options.argument, link->peer);
	return ERR_OK;
}

/* The operation that must be aborted because its time is over, although the library has not noticed. NULL: none. The
 * mutex is held. */
static nng_aio *link_overdue(struct link *link, uint64_t now_ns)
{
	if (!stream_is_overdue(link->until_ns, now_ns))
		return NULL;
	return link->state == LINK_GREETING ? link->hearing : link->dialling;
}

void link_review(struct link *link, uint64_t now_ns)
{
	struct stream_peer peer = stream_peer_get(link->transport, link->peer);
	uint64_t silence_ns = TRANSPORT_SILENCE_MS * CLOCK_NS_PER_MS;
	pthread_mutex_lock(&link->mutex);
	bool up = link->state == LINK_UP;
	bool silent = up && now_ns > link->up_since_ns + silence_ns && now_ns > peer.heard_ns + silence_ns;
	/* The peer has started again, maybe elsewhere, and nobody at the old address can end this connection. Wait a
	 * moment first: if a data directory was copied, the earlier start may be the one that answers. */
	bool gone = up && now_ns > link->up_since_ns + TRANSPORT_BACKOFF_MAX_MS * CLOCK_NS_PER_MS &&
	            link->receiver.life.incarnation < peer.life.incarnation;
	/* No fault yet: the peer has usually renewed its files. If not, the next handshake fails with the reason. */
	bool expired = up && peer_channel_has_expired(&link->channel);
	bool report = (silent || gone || expired) && link_fail(link);
	nng_aio *overdue = link_overdue(link, now_ns);
	pthread_mutex_unlock(&link->mutex);
	if (overdue != NULL)
		nng_aio_abort(overdue, NNG_ETIMEDOUT);
	if (report && silent)
		log_warn("peer_silent", "name=%s peer=%016" PRIx64 " ms=%d", link->name, link->peer,
		         TRANSPORT_SILENCE_MS);
	if (report)
		link->transport->options.lost(link->transport->options.argument, link->peer);
}

void link_renew(struct link *link, uint64_t now_ns)
{
	pthread_mutex_lock(&link->mutex);
	bool old = link->state == LINK_UP && now_ns > link->up_since_ns + TRANSPORT_SILENCE_MS * CLOCK_NS_PER_MS;
	bool report = old && link_fail(link);
	pthread_mutex_unlock(&link->mutex);
	if (!report)
		return;
	log_warn("peer_deaf",
	         "name=%s peer=%016" PRIx64 " reason=\"it reports that it receives nothing from this node\"",
	         link->name, link->peer);
	link->transport->options.lost(link->transport->options.argument, link->peer);
}

void link_judge(struct link *link, const struct tls_context *context)
{
	pthread_mutex_lock(&link->mutex);
	bool is_bad = link->state == LINK_UP && !link->failed && !peer_channel_is_trusted(&link->channel, context);
	bool report = is_bad && link_fail(link);
	pthread_mutex_unlock(&link->mutex);
	if (!report)
		return;
	link_complain(link, &security_distrust);
	link->transport->options.lost(link->transport->options.argument, link->peer);
}

const struct refusal *link_trouble(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	const struct refusal *trouble = !link->resting ? link->outage.trouble : NULL;
	pthread_mutex_unlock(&link->mutex);
	return trouble;
}

enum stream_proof link_proof(struct link *link)
{
	struct transport *transport = link->transport;
	enum stream_proof proof = STREAM_ABSENT;
	pthread_mutex_lock(&link->mutex);
	if (link->state == LINK_UP && !link->failed) {
		pthread_mutex_lock(&transport->mutex);
		proof = binding_proof(transport, &link->channel, link->peer);
		pthread_mutex_unlock(&transport->mutex);
	}
	pthread_mutex_unlock(&link->mutex);
	return proof;
}

void link_rest(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	bool report = !link->resting && link_fail(link);
	link->resting = true;
	pthread_mutex_unlock(&link->mutex);
	if (report)
		link->transport->options.lost(link->transport->options.argument, link->peer);
}

bool link_is_resting(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	bool resting = link->resting;
	pthread_mutex_unlock(&link->mutex);
	return resting;
}

bool link_is_up(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	bool up = link->state == LINK_UP && !link->failed;
	pthread_mutex_unlock(&link->mutex);
	return up;
}

bool link_is_lost(struct link *link, uint64_t now_ns)
{
	pthread_mutex_lock(&link->mutex);
	bool up = link->state == LINK_UP && !link->failed;
	bool lost = !up && !link->resting && now_ns > link->down_since_ns + LINK_LOST_MS * CLOCK_NS_PER_MS;
	pthread_mutex_unlock(&link->mutex);
	return lost;
}

/* transport->stopping is set, so nothing is dialled any more. An operation that begins after nng_aio_stop() never ends
 * (nng 1.5, nni_aio_begin), and a callback may be about to begin one. So wait for all of them first. */
void link_stop(struct link *link)
{
	pthread_mutex_lock(&link->mutex);
	if (link->stream != NULL && !link->failed)
		link_fail(link);
	while (link->flushing != 0 || link->operations != 0)
		pthread_cond_wait(&link->ended, &link->mutex);
	pthread_mutex_unlock(&link->mutex);
	nng_aio_stop(link->dialling);
	nng_aio_stop(link->trying);
	nng_aio_stop(link->sending);
	nng_aio_stop(link->hearing);
	stream_take(&link->turn);
	check(link->operations == 0);
}

void link_free(struct link *link)
{
	dialers_fini(&link->dialers);
	nng_aio_free(link->dialling);
	nng_aio_free(link->sending);
	nng_aio_free(link->trying);
	nng_aio_free(link->hearing);
	outbox_fini(&link->outbox);
	peer_channel_fini(&link->channel);
	receiver_fini(&link->receiver);
	route_free(link->route);
	pthread_cond_destroy(&link->ended);
	pthread_mutex_destroy(&link->mutex);
	free(link->url);
	free(link->host);
	free(link->name);
	free(link);
}
