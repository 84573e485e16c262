/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/peer_client.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/wait.h"
#include "replica/peer/address.h"
#include "replica/peer/stream.h"

enum { PEER_CLIENT_WHY_BYTES = 320 };

struct peer_client {
	struct peer_client_options options;
	struct peer_channel channel; /* of the present connection */
	struct outbox outbox;
	struct buffer answer;
	char why[PEER_CLIENT_WHY_BYTES];
	const struct refusal *refusal;
	int error; /* of the library, for the first operation on the present connection that failed; or 0 */
	nng_aio *aio;
	pthread_mutex_t mutex; /* protects `done` */
	pthread_cond_t woken;
	bool done;
};

/* ---- waiting ---- */

static void peer_client_done(void *argument)
{
	struct peer_client *client = argument;
	pthread_mutex_lock(&client->mutex);
	client->done = true;
	pthread_cond_signal(&client->woken);
	pthread_mutex_unlock(&client->mutex);
}

/* Waits until the operation has ended. Aborts it if options.look() says so, or after the timeout, which uses the steady
 * clock: the library's clock may be set. Returns the library's error. */
static int peer_client_wait(struct peer_client *client, uint64_t timeout_ms)
{
	const struct peer_client_options *options = &client->options;
	uint64_t until_ns = clock_steady_ns() + timeout_ms * CLOCK_NS_PER_MS;
	bool ended = false;
	pthread_mutex_lock(&client->mutex);
	while (!client->done) {
		uint64_t look_ns = clock_steady_ns() + PEER_CLIENT_LOOK_MS * CLOCK_NS_PER_MS;
		wait_until(&client->woken, &client->mutex, look_ns < until_ns || ended ? look_ns : until_ns);
		if (client->done)
			break;
		pthread_mutex_unlock(&client->mutex);
		bool given_up = options->look(options->argument), late = clock_steady_ns() >= until_ns;
		if ((given_up || late) && !ended) {
			ended = true;
			nng_aio_abort(client->aio, given_up ? NNG_ECANCELED : NNG_ETIMEDOUT);
		}
		pthread_mutex_lock(&client->mutex);
	}
	client->done = false;
	pthread_mutex_unlock(&client->mutex);
	nng_aio_wait(client->aio);
	int error = nng_aio_result(client->aio);
	if (client->error == 0)
		client->error = error;
	return error;
}

void peer_client_pause(struct peer_client *client, uint64_t pause_ms)
{
	nng_sleep_aio((nng_duration)pause_ms, client->aio);
	peer_client_wait(client, pause_ms);
}

/* ---- asking ---- */

/* NULL: it has failed, and client->error says why. */
static nng_stream *peer_client_dial(struct peer_client *client, const char *address)
{
	nng_stream_dialer *dialer = NULL;
	client->error = stream_dialer_new(address, &dialer);
	if (client->error != 0)
		return NULL;
	nng_stream_dialer_dial(dialer, client->aio);
	peer_client_wait(client, PEER_CLIENT_DIAL_TIMEOUT_MS);
	nng_stream *stream = nng_aio_get_output(client->aio, 0); /* may exist although the dial was just given up */
	nng_stream_dialer_close(dialer);
	nng_stream_dialer_free(dialer);
	return stream;
}

/* Tries each address of the host. NULL: none has taken the connection, or the caller gave up. */
static nng_stream *peer_client_connect(struct peer_client *client, struct route *route)
{
	nng_stream *stream = NULL;
	do {
		const char *address = NULL;
		enum route_step step = route_next(route, &address);
		if (step == ROUTE_WAIT)
			peer_client_pause(client, ROUTE_WAIT_MS);
		else if (step == ROUTE_DIAL && (stream = peer_client_dial(client, address)) == NULL)
			route_failed(route, stream_error_text(client->error));
	} while (stream == NULL && route_has_more(route) && !client->options.look(client->options.argument));
	snprintf(client->why, sizeof client->why, "%s", stream == NULL ? route_failures(route) : "");
	client->error = 0;
	return stream;
}

/* Sends all that can be sent now. */
static enum err peer_client_send(struct peer_client *client, nng_stream *stream)
{
	while (peer_channel_wants(&client->channel, &client->outbox)) {
		nng_iov iov = peer_channel_rest(&client->channel, &client->outbox);
		nng_aio_set_iov(client->aio, 1, &iov);
		nng_stream_send(stream, client->aio);
		int error = peer_client_wait(client, PEER_CLIENT_DIAL_TIMEOUT_MS);
		if (error != 0)
			return stream_err(error);
		peer_channel_sent(&client->channel, &client->outbox, nng_aio_count(client->aio));
	}
	return ERR_OK;
}

/* ERR_NOT_FOUND: more bytes are needed. */
static enum err peer_client_read(const struct peer_client *client, struct arena *arena, Peer__Envelope **ret_answer)
{
	struct bytes body = BYTES_NONE;
	size_t size = 0;
	enum err err = frame_split(buffer_bytes(&client->answer), &body, &size);
	if (err == ERR_NOT_FOUND && size > FRAME_HEADER_BYTES + client->options.answer_bytes_max)
		return ERR_PROTOCOL;
	return err == ERR_OK ? frame_unpack(body, arena, ret_answer) : err;
}

static enum err peer_client_receive(struct peer_client *client, nng_stream *stream)
{
	struct peer_channel *channel = &client->channel;
	uint8_t *room = NULL;
	enum err err = buffer_extend(&client->answer, TRANSPORT_READ_BYTES, &room);
	check(err == ERR_OK);
	client->answer.size -= TRANSPORT_READ_BYTES; /* until data has come */
	nng_iov iov = {.iov_buf = room, .iov_len = TRANSPORT_READ_BYTES};
	if (channel->tls != NULL)
		iov = (nng_iov){.iov_buf = channel->in, .iov_len = TLS_RECEIVE_BYTES_MAX};
	nng_aio_set_iov(client->aio, 1, &iov);
	nng_stream_recv(stream, client->aio);
	bool is_shaking = !atomic_load(&channel->is_open);
	int error =
	    peer_client_wait(client, is_shaking ? TRANSPORT_HELLO_TIMEOUT_MS : client->options.answer_timeout_ms);
	if (error != 0)
		return stream_err(error);
	size_t size = nng_aio_count(client->aio);
	if (channel->tls != NULL)
		return peer_channel_receive(channel, bytes_of(channel->in, size), &client->answer);
	client->answer.size += size;
	return ERR_OK;
}

/* Sends the request, and reads the answer. With TLS, the handshake comes first. */
static enum err peer_client_talk(struct peer_client *client, nng_stream *stream, struct arena *arena,
                                 Peer__Envelope **ret_answer)
{
	enum err err = ERR_NOT_FOUND;
	buffer_clear(&client->answer);
	while (err == ERR_NOT_FOUND) {
		err = peer_client_send(client, stream);
		enum err received = err == ERR_OK ? peer_client_receive(client, stream) : err;
		if (received != ERR_OK) {
			enum err alert = peer_client_send(client, stream);
			(void)alert; /* the other side then sees only that the connection has ended */
			return received == ERR_PROTOCOL ? ERR_UNREACHABLE : received;
		}
		err = peer_client_read(client, arena, ret_answer);
	}
	return err;
}

/* There was no answer: says why. */
static void peer_client_explain(struct peer_client *client)
{
	const struct refusal *refusal =
	    client->refusal ?: stream_refusal(&client->channel, buffer_bytes(&client->answer), client->error);
	client->refusal = refusal;
	if (refusal != NULL)
		snprintf(client->why, sizeof client->why, "%s; %s", refusal->reason, refusal->remedy);
	else if (client->error != 0)
		snprintf(client->why, sizeof client->why, "%s", stream_error_text(client->error));
}

bool peer_client_uses_tls(const struct peer_client *client, const char *url)
{
	return security_dials_tls(&client->options.security, url);
}

enum err peer_client_ask(struct peer_client *client, const char *url, struct bytes frame, struct arena *arena,
                         Peer__Envelope **ret_answer)
{
	char host[ADDRESS_HOST_BYTES_MAX + 1];
	client->why[0] = '\0';
	client->refusal = NULL;
	struct route *route = route_new(url);
	if (route == NULL)
		return ERR_ADDRESS_INVALID;
	nng_stream *stream = peer_client_connect(client, route);
	route_free(route);
	if (stream == NULL)
		return ERR_UNREACHABLE;
	peer_channel_init(&client->channel);
	outbox_init(&client->outbox);
	buffer_put(&client->outbox.out, frame);
	if (peer_client_uses_tls(client, url)) {
		address_next_host(url, host);
		tls_files_look(client->options.security.files);
		peer_channel_connect(&client->channel, client->options.security.files, host);
	}
	client->refusal = client->channel.tls == NULL ? stream_judge_dialled(stream) : NULL;
	enum err err = client->refusal == NULL ? peer_client_talk(client, stream, arena, ret_answer) : ERR_UNREACHABLE;
	if (err != ERR_OK)
		peer_client_explain(client);
	nng_stream_close(stream);
	nng_stream_free(stream);
	outbox_fini(&client->outbox);
	peer_channel_fini(&client->channel);
	return err;
}

const char *peer_client_why(const struct peer_client *client)
{
	return client->why;
}

const struct refusal *peer_client_refusal(const struct peer_client *client)
{
	return client->refusal;
}

/* ---- new and free ---- */

struct peer_client *peer_client_new(const struct peer_client_options *options)
{
	struct peer_client *client = memory_new(sizeof *client);
	client->options = *options;
	buffer_init(&client->answer, FRAME_HEADER_BYTES + options->answer_bytes_max + TRANSPORT_READ_BYTES);
	pthread_mutex_init(&client->mutex, NULL);
	wait_cond_init(&client->woken);
	int failed = nng_aio_alloc(&client->aio, peer_client_done, client);
	check(failed == 0); /* fails only without memory */
	nng_aio_set_timeout(client->aio, NNG_DURATION_INFINITE);
	return client;
}

void peer_client_free(struct peer_client *client)
{
	nng_aio_free(client->aio);
	pthread_cond_destroy(&client->woken);
	pthread_mutex_destroy(&client->mutex);
	buffer_fini(&client->answer);
	free(client);
}
