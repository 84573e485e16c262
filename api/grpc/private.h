/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of this folder. */
#pragma once

#include <nghttp2/nghttp2.h>
#include <sys/queue.h>

#include "api/grpc/frames.h"
#include "api/grpc/grpc.h"
#include "api/http/http.h"
#include "api/rpc/rpc.h"
#include "api/service/service.h"

enum {
	/* Endless calls at once, per connection and per node: Java and Rust libraries make one for each watch. Each
	 * takes about 2 KiB. Further calls are refused, not announced as a limit: a client that knows a limit makes all
	 * its calls wait there. */
	GRPC_LASTING_MAX = 1 << 17,
	GRPC_LASTING_NODE_MAX = 1 << 18,
	GRPC_LASTING_HEAD_BYTES = 1024, /* of headers that are kept: an endless call with more counts as several */
	GRPC_STREAMS_MAX = GRPC_LASTING_MAX + (1 << 16), /* all calls together: the limit that clients are told */
	GRPC_STREAMS_NODE_MAX = GRPC_LASTING_NODE_MAX + (1 << 17),
	GRPC_HEAD_BYTES_MAX = 16 << 10,   /* for the headers of a call, as RFC 9113 §6.5.2 counts them */
	GRPC_WINDOW_BYTES = 8 << 20,      /* per connection, in transit */
	GRPC_STREAM_WINDOW_BYTES = 65535, /* RFC 9113 §6.9.2: the initial window of each stream */
	GRPC_LARGE_BYTES_MAX =
	    16 << 20, /* of large messages that a connection may send at once; one is always allowed */
	GRPC_KEPT_BYTES_MAX = 128 << 20, /* of unanswered and incomplete requests: per connection, and per node */
	GRPC_KEPT_NODE_BYTES_MAX = 512 << 20,
	GRPC_AHEAD_NODE_BYTES_MAX = 1 << 30, /* of unsent answers of endless calls, shared by the connections */
	GRPC_OUTPUT_BYTES = 256 << 10,       /* passed to the connection ahead of time; the rest waits in the streams */
	GRPC_ANSWER_BYTES_MAX = 1 << 30,     /* of unsent output in one stream: one unary answer */
	GRPC_FRAME_HEAD_BYTES = 5,           /* the compressed flag, and the length */
	GRPC_REQUEST_MS_MAX = 30 * 1000,     /* from the headers of a unary call to the end of its request */
	GRPC_FETCH_MS_MAX = 60 * 1000,       /* without progress in sending a finished answer */
	GRPC_PING_MS_MIN = 5 * 1000,         /* between a client's pings while it has calls */
	GRPC_PING_IDLE_MS_MIN = 2 * 3600 * 1000,
	GRPC_PING_STRIKES_MAX = 2,
	/* Calls that a client may cancel at once, and per second: etcd's own client cancels one for each single
	 * keep-alive of a lease. nghttp2's default would end the connection, with everything on it, after 1000 and
	 * 33. */
	GRPC_RESETS_MAX = 1 << 14,
	GRPC_RESETS_PER_S_MAX = 1 << 12,
	GRPC_FREED_AT_ONCE = 1000,       /* calls of a closed connection, freed in one turn: a few milliseconds */
	GRPC_PROBE_MS = 2 * 3600 * 1000, /* of silence, before a ping asks the client whether it is there */
	GRPC_PROBE_ANSWER_MS = 20 * 1000,
};

struct grpc_stream;
LIST_HEAD(grpc_streams, grpc_stream);
TAILQ_HEAD(grpc_queue, grpc_stream);

/* The request whose headers are being read. RFC 9113 §4.3: no other frame comes in between. */
struct grpc_head {
	struct arena arena;
	const char *path, *method, *host, *origin; /* NULL: missing */
	const char *encoding;                      /* of its messages; NULL: not compressed */
	bool is_grpc, require_leader;
	struct bytes token; /* of a gRPC call: the metadata `token`, which counts before `authorization` */
	struct http_fields fields;
};

/* A connection. */
struct grpc {
	struct reactor_task flush;       /* at the end of the loop's turn: sends all answers of the turn together */
	struct connection *connection;   /* NULL: it is closed, and the flush frees this struct */
	struct credentials *credentials; /* a reference */
	const struct service *service;
	nghttp2_session *session;
	struct grpc_frames frames;
	struct grpc_head head;
	struct grpc_streams timed, quiet; /* streams with a timeout, and the others */
	struct grpc_streams woken;        /* the flush continues these */
	struct grpc_queue turns;          /* streams whose large messages wait */
	size_t lasting_count;
	size_t kept_bytes, large_bytes;          /* see api/grpc/window.c */
	size_t ahead_bytes;                      /* unsent answers of endless calls */
	bool flushing;                           /* the task is queued */
	bool starved;                            /* endless calls wait, because ahead_bytes is at its limit */
	bool leaving;                            /* the client was asked to begin no more calls */
	bool ending;                             /* a GOAWAY was sent; the connection ends after it */
	uint64_t heard_ns, pinged_ns, probed_ns; /* probed: when a ping was sent that is unanswered; or 0 */
	unsigned strikes;
};

/* ---- stream.c ---- */

struct grpc_stream {
	LIST_ENTRY(grpc_stream) next, wakes;
	TAILQ_ENTRY(grpc_stream) turn;
	struct grpc *grpc;
	/* Since when it waits for the rest of the request, or for the client to read more of the answer. */
	uint64_t begun_ns;
	struct arena arena;
	const char *encoding;
	struct rpc_call *call;     /* NULL: not begun, or finished */
	struct exchange *exchange; /* for a request that is not a gRPC call; NULL: as for call */
	struct buffer input;
	size_t request_bytes; /* of a call that is not endless: its kept headers, and what was taken from the input */
	size_t kept_bytes;    /* of both, as counted in the totals */
	size_t unread_bytes;  /* of the window, held back while the exchange accepts no more */
	size_t large_bytes;   /* of the large message that waits for its turn, or has it; 0: none */
	struct buffer output;
	size_t output_sent;
	size_t ahead_bytes;  /* as counted in the totals */
	size_t lasts;        /* counted as so many endless calls; 0: it is none */
	size_t answer_bytes; /* of a finished answer: counted until it is sent */
	struct rpc_status status;
	int32_t id;
	bool is_grpc, bodyless; /* bodyless: HEAD */
	bool timed, woken;      /* is in these lists of the connection */
	bool has_turn;          /* its large message may be sent now */
	bool held;              /* its next message has arrived, and the call does not accept it yet */
	bool half_closed;       /* the client sends no more */
	bool request_ended;     /* and the call knows it */
	bool over;              /* the answer is complete */
	bool in_parts;          /* the first part of a message was sent, but not the last */
	bool headed;            /* the headers of the answer were submitted */
	bool deferred;          /* nghttp2 waits for grpc_stream_resume() */
};

/* Its headers are read next. */
struct grpc_stream *grpc_stream_new(struct grpc *grpc, int32_t id);
/* The stream is closed. Abandons the call if it is not finished. */
void grpc_stream_free(struct grpc_stream *stream);
/* Adds a header field. ERR_INVALID: the headers are too large. */
enum err grpc_head_field(struct grpc_head *head, struct bytes name, struct bytes value);
/* The headers are complete: begins the call, or refuses it. */
void grpc_stream_begin(struct grpc_stream *stream);
void grpc_stream_received(struct grpc_stream *stream, struct bytes data);
void grpc_stream_half_closed(struct grpc_stream *stream);
/* Continues a stream that grpc_wake() was called for. */
void grpc_stream_go_on(struct grpc_stream *stream);
/* True: the request is not complete in time, or the client does not read the answer. */
bool grpc_stream_is_slow(const struct grpc_stream *stream, uint64_t now_ns);
/* Counts the stream, with the headers that are kept as long as it. False: there are too many. */
[[nodiscard]] bool grpc_stream_keeps(struct grpc_stream *stream, size_t head_bytes, bool is_endless);
/* The answer is complete: counts its unsent bytes in the total for all clients. */
void grpc_stream_count(struct grpc_stream *stream);
/* True: ahead_bytes has fallen so far that endless calls can continue. */
bool grpc_little_is_ahead(const struct grpc *grpc);

/* Submits the headers of the answer. The output follows them, unless the answer is complete and has none. */
void grpc_stream_submit(struct grpc_stream *stream, const nghttp2_nv *fields, size_t count);
/* There is more output, or the answer is complete. */
void grpc_stream_resume(struct grpc_stream *stream);
nghttp2_nv grpc_field(const char *name, const char *value);

/* ---- window.c ---- */

/* A message of this size, with its header, is arriving. Opens the window for all of it when it is its turn. */
void grpc_window_want(struct grpc_stream *stream, size_t size);
/* The message has arrived, or never will: gives the turn to the next. */
void grpc_window_leave(struct grpc_stream *stream);
/* Sets how much of its request is kept. */
void grpc_window_count(struct grpc_stream *stream, size_t size);
/* True: the requests exceed the limit. The call that has just sent more is refused. */
bool grpc_window_is_full(const struct grpc *grpc);

/* ---- http.c ---- */

void grpc_http_begin(struct grpc_stream *stream);
void grpc_http_received(struct grpc_stream *stream, struct bytes data);

/* ---- grpc.c ---- */

/* Sends the output at the end of the turn. */
void grpc_flush_later(struct grpc *grpc);
/* The next flush calls grpc_stream_go_on(). */
void grpc_wake(struct grpc_stream *stream);
