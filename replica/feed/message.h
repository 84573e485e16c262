/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The messages of the feed, and their frames.
 *
 *     observer:  HELLO           FOLLOW                        ALIVE, NOTICE …
 *     upstream:         OFFER            PIECE, HEARTBEAT, NOTICE …              or at any time REFUSAL, and the end
 */
#pragma once

#include "replica/feed/feed.h"
#include "replica/feed/reason.h"

enum {
	FEED_HEADER_BYTES = 8,
	FEED_FIELDS_BYTES_MAX = LIMIT_KEY_BYTES + 1024, /* of a message without its body */
	FEED_FRAMING_BYTES_MAX = FEED_HEADER_BYTES + FEED_FIELDS_BYTES_MAX,
	FEED_FRAME_BYTES_MAX = FEED_FRAMING_BYTES_MAX + FEED_PIECE_BYTES_MAX,
	FEED_HEARTBEAT_MS = 400,
	FEED_ALIVE_MS = 5000,
	FEED_GREETING_MS = 10000, /* from the dial to the offer, and from there to FOLLOW */
};

enum feed_kind {
	FEED_UNKNOWN, /* of a later version: ignored */
	FEED_HELLO,
	FEED_OFFER,
	FEED_REFUSAL,
	FEED_FOLLOW,
	FEED_PIECE,
	FEED_HEARTBEAT,
	FEED_NOTICE,
	FEED_ALIVE,
};

/* A node's connection to the cluster. */
struct feed_uplink {
	uint64_t age_ms;
	bool is_cut_off;                  /* it, or a node above it, has no leader or no upstream */
	uint64_t relays[FEED_RELAYS_MAX]; /* the ids, from the top down */
	size_t relay_count;
	uint64_t own_id; /* of a relay, which may get a new one while it runs; not sent */
};

/* An upstream's report on itself. */
struct feed_pulse {
	uint64_t clock_ms; /* its steady clock: only differences count */
	int64_t revision;
	uint32_t load;             /* the observers that follow it */
	struct feed_uplink uplink; /* a relay includes itself */
	uint64_t stream_age_ms;    /* the age of a sink that has taken all pieces before this message */
};

struct feed_message {
	enum feed_kind kind;
	struct feed_peer peer;         /* HELLO, OFFER: the id, the name and the zone */
	struct feed_position position; /* HELLO, FOLLOW */
	uint64_t alone_ms;             /* HELLO: it has followed nobody for at least so long */
	struct feed_pulse pulse;       /* OFFER, HEARTBEAT */
	enum feed_reason reason;       /* REFUSAL */
	bool is_last;                  /* PIECE */
	enum feed_topic topic;         /* NOTICE */
	struct bytes path;             /* NOTICE */
	struct bytes body;             /* PIECE, NOTICE */
};

/* Appends a frame. The buffer must have room for the body and FEED_FRAMING_BYTES_MAX. */
void feed_message_put(struct buffer *buffer, const struct feed_message *message);
/* The same in two steps, between which the caller appends the body. The first returns `start`. */
size_t feed_message_begin(struct buffer *buffer);
void feed_message_end(struct buffer *buffer, size_t start, const struct feed_message *message);
/* False: the notice is too large, or the buffer too full. */
bool feed_message_put_notice(struct buffer *buffer, const struct feed_notice *notice);
struct feed_notice feed_message_notice(const struct feed_message *message);
/* Copies what a HELLO or an OFFER says of its sender, and leaves the proven fields. */
void feed_message_introduce(const struct feed_message *message, struct feed_peer *peer);

/* Takes the first frame off the input. The message borrows from the input and the arena. ERR_NOT_FOUND: the frame is
 * not complete yet. ERR_PROTOCOL. */
enum err feed_message_take(struct bytes *input, size_t body_bytes_max, struct arena *arena,
                           struct feed_message *ret_message);

/* An age that grows: it was `age_ms` at `at_ms`. */
struct feed_age {
	uint64_t age_ms, at_ms;
};

static inline uint64_t feed_age_at(struct feed_age age, uint64_t now_ms)
{
	return age.age_ms == FEED_AGE_UNKNOWN || now_ms < age.at_ms ? age.age_ms : age.age_ms + (now_ms - age.at_ms);
}

static inline bool feed_subject_equal(const struct feed_subject *one, const struct feed_subject *other)
{
	return one->is_relay == other->is_relay && strcmp(one->profile, other->profile) == 0;
}
