/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The layer between the buffers of a connection and its stream: TLS, or nothing.
 *
 * One thread at a time sends, and one receives. The mutex is held while OpenSSL works, and never while the stream is
 * called.
 */
#pragma once

#include <nng/nng.h>
#include <pthread.h>
#include <stdatomic.h>

#include "replica/peer/security.h"

enum {
	PEER_CHANNEL_WIRE_BYTES = 128 << 10, /* sealed at once */
	PEER_CHANNEL_TLS_BYTES = 3, /* after so many bytes, a TLS handshake differs from the frame of a stranger */
};

struct outbox;

struct peer_channel {
	struct tls *tls; /* NULL: frames are sent as they are */
	pthread_mutex_t mutex;
	atomic_bool is_open;      /* frames can be sent */
	atomic_bool owes;         /* TLS itself has something to send */
	_Atomic int64_t expiry_s; /* of the other side's certificate */
	struct buffer wire;       /* sealed bytes on their way; used by the sender */
	size_t wire_done;
	uint8_t *in; /* sealed bytes that come; used by the receiver */
};

void peer_channel_init(struct peer_channel *channel); /* without TLS */
void peer_channel_fini(struct peer_channel *channel);
/* With TLS from now on, as the side that was dialled, or as the one that dials. */
void peer_channel_accept(struct peer_channel *channel, struct tls_files *files);
void peer_channel_connect(struct peer_channel *channel, struct tls_files *files, const char *host);

/* Whether these first bytes of a connection begin a TLS handshake. The size is at least PEER_CHANNEL_TLS_BYTES. */
bool peer_channel_is_tls(struct bytes first);
/* Whether the other side has answered with peer_channel_tls_only, which is no frame. */
bool peer_channel_demands_tls(struct bytes first);
extern const struct bytes peer_channel_tls_only;

/* Whether there is something to send now. */
bool peer_channel_wants(const struct peer_channel *channel, const struct outbox *outbox);
/* The next bytes for the stream. They may be none if the session has just failed. */
nng_iov peer_channel_rest(struct peer_channel *channel, struct outbox *outbox);
/* So many of them were sent. True: call peer_channel_rest() again. */
bool peer_channel_sent(struct peer_channel *channel, struct outbox *outbox, size_t size);

/* Takes sealed bytes, and appends the clear text, at most TLS_READ_BYTES_MAX. ERR_PROTOCOL: TLS has failed.
 * ERR_CLOSED. */
enum err peer_channel_receive(struct peer_channel *channel, struct bytes sealed, struct buffer *clear);

/* Why the session has failed. NULL: it has not. */
const struct refusal *peer_channel_refusal(struct peer_channel *channel);
/* The names in the other side's certificate; "" without one. */
void peer_channel_names(struct peer_channel *channel, char names[TLS_NAMES_BYTES_MAX]);
/* Whether the other side's certificate covers the host. */
bool peer_channel_covers(struct peer_channel *channel, const char *host);
/* As tls_other_identity() and tls_has_ended(). */
struct tls_identity peer_channel_certificate(struct peer_channel *channel);
bool peer_channel_is_of_removed(struct peer_channel *channel);
/* As tls_is_trusted(). */
bool peer_channel_is_trusted(struct peer_channel *channel, const struct tls_context *context);
/* The same by the present files, which may have changed since the handshake began. */
bool peer_channel_is_trusted_now(struct peer_channel *channel, struct tls_files *files);
/* Whether the certificate that the other side has shown has expired since. Takes no lock. */
bool peer_channel_has_expired(const struct peer_channel *channel);
