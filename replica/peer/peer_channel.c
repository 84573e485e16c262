/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/peer_channel.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "replica/peer/stream.h"

/* The first frame of a stranger is small, so the upper half of its size is 0. */
enum { PEER_CHANNEL_HANDSHAKE = 0x16, PEER_CHANNEL_ALERT = 0x15, PEER_CHANNEL_MAJOR = 3 };

/* An alert of TLS: the version of the protocol is wrong. */
const struct bytes peer_channel_tls_only = {(const uint8_t[]){PEER_CHANNEL_ALERT, PEER_CHANNEL_MAJOR, 3, 0, 2, 2, 70},
                                            7};

void peer_channel_init(struct peer_channel *channel)
{
	*channel = (struct peer_channel){.is_open = true, .expiry_s = TLS_NO_EXPIRY};
	pthread_mutex_init(&channel->mutex, NULL);
	buffer_init(&channel->wire, TLS_SEALED_BYTES_MAX);
}

void peer_channel_fini(struct peer_channel *channel)
{
	if (channel->tls != NULL)
		tls_free(channel->tls);
	buffer_fini(&channel->wire);
	pthread_mutex_destroy(&channel->mutex);
	free(channel->in);
}

/* The mutex is held, or nobody else has the channel yet. */
static void peer_channel_note(struct peer_channel *channel)
{
	atomic_store(&channel->is_open, tls_state(channel->tls) == TLS_OPEN);
	atomic_store(&channel->expiry_s, tls_other_expiry_s(channel->tls));
	atomic_store(&channel->owes, tls_output(channel->tls).size != 0);
}

/* Takes the session. */
static void peer_channel_secure(struct peer_channel *channel, struct tls *tls)
{
	check(channel->tls == NULL);
	channel->tls = tls;
	channel->in = memory_new(TLS_RECEIVE_BYTES_MAX);
	peer_channel_note(channel);
}

void peer_channel_accept(struct peer_channel *channel, struct tls_files *files)
{
	struct tls_context *context = tls_files_context(files);
	peer_channel_secure(channel, tls_accept(context));
	tls_context_unref(context);
}

void peer_channel_connect(struct peer_channel *channel, struct tls_files *files, const char *host)
{
	struct tls_context *context = tls_files_context(files);
	peer_channel_secure(channel, tls_connect(context, host));
	tls_context_unref(context);
}

bool peer_channel_is_tls(struct bytes first)
{
	return first.data[0] == PEER_CHANNEL_HANDSHAKE && first.data[1] == PEER_CHANNEL_MAJOR && first.data[2] != 0;
}

bool peer_channel_demands_tls(struct bytes first)
{
	return first.size >= PEER_CHANNEL_TLS_BYTES && first.data[0] == PEER_CHANNEL_ALERT &&
	       first.data[1] == PEER_CHANNEL_MAJOR && first.data[2] != 0;
}

/* ---- sending ---- */

bool peer_channel_wants(const struct peer_channel *channel, const struct outbox *outbox)
{
	bool has_frames = !outbox_is_sent(outbox) || outbox->queue.size != 0;
	return atomic_load(&channel->owes) || (atomic_load(&channel->is_open) && has_frames);
}

/* The next sealed bytes: first those that TLS itself has to send, then frames. */
static void peer_channel_seal(struct peer_channel *channel, struct outbox *outbox)
{
	buffer_clear(&channel->wire);
	channel->wire_done = 0;
	pthread_mutex_lock(&channel->mutex);
	size_t taken = 1;
	while (taken != 0 && !outbox_is_sent(outbox) && tls_output(channel->tls).size < PEER_CHANNEL_WIRE_BYTES) {
		nng_iov clear = outbox_rest(outbox);
		taken = tls_state(channel->tls) == TLS_OPEN
		            ? tls_write(channel->tls, bytes_of(clear.iov_buf, clear.iov_len))
		            : 0;
		outbox->out_done += taken;
	}
	tls_take_output(channel->tls, &channel->wire);
	peer_channel_note(channel);
	pthread_mutex_unlock(&channel->mutex);
}

nng_iov peer_channel_rest(struct peer_channel *channel, struct outbox *outbox)
{
	if (channel->tls == NULL)
		return outbox_rest(outbox);
	if (channel->wire_done == channel->wire.size)
		peer_channel_seal(channel, outbox);
	return (nng_iov){.iov_buf = channel->wire.data + channel->wire_done,
	                 .iov_len = channel->wire.size - channel->wire_done};
}

bool peer_channel_sent(struct peer_channel *channel, struct outbox *outbox, size_t size)
{
	if (channel->tls == NULL) {
		outbox->out_done += size;
		return !outbox_is_sent(outbox);
	}
	channel->wire_done += size;
	return channel->wire_done < channel->wire.size || atomic_load(&channel->owes) ||
	       (atomic_load(&channel->is_open) && !outbox_is_sent(outbox));
}

/* ---- receiving ---- */

enum err peer_channel_receive(struct peer_channel *channel, struct bytes sealed, struct buffer *clear)
{
	size_t size;
	pthread_mutex_lock(&channel->mutex);
	tls_receive(channel->tls, sealed);
	do {
		uint8_t *room = NULL;
		enum err err = buffer_extend(clear, TLS_RECORD_BYTES_MAX, &room);
		check(err == ERR_OK);
		size = tls_read(channel->tls, room, TLS_RECORD_BYTES_MAX);
		clear->size -= TLS_RECORD_BYTES_MAX - size;
	} while (size != 0);
	enum tls_state state = tls_state(channel->tls);
	peer_channel_note(channel);
	pthread_mutex_unlock(&channel->mutex);
	if (state == TLS_FAILED)
		return ERR_PROTOCOL;
	return state == TLS_ENDED ? ERR_CLOSED : ERR_OK;
}

/* ---- the other side ---- */

const struct refusal *peer_channel_refusal(struct peer_channel *channel)
{
	bool by_other = false;
	enum tls_fault fault = TLS_FAULT_NONE;
	if (channel->tls == NULL)
		return NULL;
	pthread_mutex_lock(&channel->mutex);
	if (tls_state(channel->tls) == TLS_FAILED)
		fault = tls_fault(channel->tls, &by_other);
	pthread_mutex_unlock(&channel->mutex);
	return fault != TLS_FAULT_NONE ? security_refusal(fault, by_other) : NULL;
}

void peer_channel_names(struct peer_channel *channel, char names[TLS_NAMES_BYTES_MAX])
{
	names[0] = '\0';
	if (channel->tls == NULL)
		return;
	pthread_mutex_lock(&channel->mutex);
	snprintf(names, TLS_NAMES_BYTES_MAX, "%s", tls_names(channel->tls));
	pthread_mutex_unlock(&channel->mutex);
}

bool peer_channel_covers(struct peer_channel *channel, const char *host)
{
	pthread_mutex_lock(&channel->mutex);
	bool covers = tls_covers(channel->tls, host);
	pthread_mutex_unlock(&channel->mutex);
	return covers;
}

struct tls_identity peer_channel_certificate(struct peer_channel *channel)
{
	if (channel->tls == NULL)
		return (struct tls_identity){0};
	pthread_mutex_lock(&channel->mutex);
	const struct tls_identity certificate = tls_other_identity(channel->tls);
	pthread_mutex_unlock(&channel->mutex);
	return certificate;
}

bool peer_channel_is_of_removed(struct peer_channel *channel)
{
	if (channel->tls == NULL)
		return false;
	pthread_mutex_lock(&channel->mutex);
	bool has_ended = tls_has_ended(channel->tls);
	pthread_mutex_unlock(&channel->mutex);
	return has_ended;
}

bool peer_channel_is_trusted(struct peer_channel *channel, const struct tls_context *context)
{
	if (channel->tls == NULL)
		return true;
	pthread_mutex_lock(&channel->mutex);
	bool is_trusted = tls_is_trusted(channel->tls, context);
	pthread_mutex_unlock(&channel->mutex);
	return is_trusted;
}

bool peer_channel_is_trusted_now(struct peer_channel *channel, struct tls_files *files)
{
	if (channel->tls == NULL)
		return true;
	struct tls_context *context = tls_files_context(files);
	bool is_trusted = peer_channel_is_trusted(channel, context);
	tls_context_unref(context);
	return is_trusted;
}

bool peer_channel_has_expired(const struct peer_channel *channel)
{
	return tls_is_past(atomic_load(&channel->expiry_s));
}
