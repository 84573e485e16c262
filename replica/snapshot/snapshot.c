/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/snapshot/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mailbox.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/snapshot/fetch.h"
#include "replica/snapshot/offers.h"

enum { SNAPSHOTS_REVIEW_MS = 5000 };

enum order_kind { ORDER_MAKE, ORDER_FETCH, ORDER_MEND, ORDER_ARRIVING, ORDER_MESSAGE };

struct order {
	struct mailbox_letter link;
	enum order_kind kind;
	uint64_t peer, index, term;
	struct arena arena;
	Peer__Envelope *envelope;
};

struct snapshots {
	struct snapshots_options options;
	struct mailbox *inbox;
	pthread_t thread;
	bool started;
	char *directory;
	struct offers *offers;
	struct fetch fetch;
	bool mend_asked; /* another member was asked for its state; the first one that comes is used */
	bool mends;      /* the current fetch is for that */
	uint64_t installs;
	uint64_t leftovers_until_ns; /* files of earlier fetches are kept until then; UINT64_MAX: there are none */
	struct buffer frame;
	atomic_bool busy;
	atomic_uint_fast64_t done_bytes, total_bytes;
	atomic_uint_fast64_t lacks_room_until_ns; /* it expires: the node may catch up without a snapshot */
};

/* ---- the directory ---- */

static const char snapshots_fetched[] = "in-"; /* prefix of the directories of fetches */

static bool snapshots_is_fetched(const char *name)
{
	return strncmp(name, snapshots_fetched, strlen(snapshots_fetched)) == 0;
}

/* Removes the directories for which `wanted` is true, except `but`. */
static void snapshots_sweep(const struct snapshots *snapshots, bool (*wanted)(const char *name), const char *but)
{
	AUTO_DIRECTORY DIR *directory = opendir(snapshots->directory);
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		AUTO_FREE char *path = memory_format("%s/%s", snapshots->directory, name);
		if (name[0] == '.' || !wanted(name) || (but != NULL && strcmp(path, but) == 0))
			continue;
		log_info("snapshot_leftover_removed", "path=%s", path);
		enum err err = file_remove_tree(path);
		(void)err; /* logged */
	}
}

/* Snapshots for others, and snapshots that were to be installed. */
static bool snapshots_is_stale(const char *name)
{
	return !snapshots_is_fetched(name);
}

static bool snapshots_is_stopping(void *argument)
{
	const struct snapshots *snapshots = argument;
	return mailbox_is_stopped(snapshots->inbox);
}

struct snapshots *snapshots_new(const struct snapshots_options *options)
{
	struct snapshots *snapshots = memory_new(sizeof *snapshots);
	snapshots->options = *options;
	snapshots->inbox = mailbox_new(SNAPSHOT_INBOX_MAX);
	snapshots->directory = memory_format("%s/snapshots", options->data_directory);
	snapshots->offers = offers_new(options->store, snapshots->directory);
	offers_set_give_up(snapshots->offers, snapshots_is_stopping, snapshots);
	fetch_init(&snapshots->fetch);
	snapshots->fetch.give_up = snapshots_is_stopping;
	snapshots->fetch.argument = snapshots;
	buffer_init(&snapshots->frame, FRAME_HEADER_BYTES + FRAME_BODY_BYTES_MAX);
	snapshots_sweep(snapshots, snapshots_is_stale, NULL);
	snapshots->leftovers_until_ns = clock_steady_ns() + SNAPSHOT_KEEP_MS * CLOCK_NS_PER_MS;
	return snapshots;
}

static void order_free(struct order *order)
{
	arena_fini(&order->arena);
	free(order);
}

void snapshots_free(struct snapshots *snapshots)
{
	if (snapshots == NULL)
		return;
	struct mailbox_letter *letters = mailbox_drain(snapshots->inbox, 0);
	while (letters != NULL) {
		struct order *order = (struct order *)letters;
		letters = letters->next;
		order_free(order);
	}
	mailbox_free(snapshots->inbox);
	offers_free(snapshots->offers);
	fetch_leave(&snapshots->fetch);
	buffer_fini(&snapshots->frame);
	free(snapshots->directory);
	free(snapshots);
}

/* ---- orders ---- */

static struct order *order_new(struct order content)
{
	return memory_dup(&content, sizeof content);
}

void snapshots_make(struct snapshots *snapshots, uint64_t peer)
{
	struct order *order = order_new((struct order){.kind = ORDER_MAKE, .peer = peer});
	mailbox_post_always(snapshots->inbox, &order->link); /* one per member at a time: raft.h */
}

void snapshots_fetch(struct snapshots *snapshots, uint64_t from, uint64_t index, uint64_t term)
{
	struct order *order =
	    order_new((struct order){.kind = ORDER_FETCH, .peer = from, .index = index, .term = term});
	atomic_store(&snapshots->busy, true);
	mailbox_post_always(snapshots->inbox, &order->link); /* one at a time: raft.h */
}

void snapshots_mend(struct snapshots *snapshots, uint64_t from)
{
	struct order *order = order_new((struct order){.kind = ORDER_MEND, .peer = from});
	if (mailbox_post(snapshots->inbox, &order->link) != ERR_OK)
		order_free(order); /* the caller repeats the request */
}

void snapshots_arriving(struct snapshots *snapshots, uint64_t from)
{
	if (!atomic_load(&snapshots->busy))
		return;
	struct order *order = order_new((struct order){.kind = ORDER_ARRIVING, .peer = from});
	if (mailbox_post(snapshots->inbox, &order->link) != ERR_OK)
		order_free(order); /* the next one follows soon */
}

bool snapshots_received(struct snapshots *snapshots, struct arena *arena, Peer__Envelope *envelope)
{
	struct order *order = order_new((struct order){.kind = ORDER_MESSAGE, .arena = *arena, .envelope = envelope});
	if (mailbox_post(snapshots->inbox, &order->link) == ERR_OK)
		return true;
	free(order); /* the sender repeats a lost request */
	return false;
}

/* ---- carrying them out ---- */

static void snapshots_send(struct snapshots *snapshots, uint64_t to, Peer__Envelope *envelope)
{
	const struct snapshots_options *options = &snapshots->options;
	envelope->cluster = options->cluster;
	envelope->from = options->member;
	envelope->to = to;
	buffer_clear(&snapshots->frame);
	enum err err = frame_pack(envelope, &snapshots->frame);
	check(err == ERR_OK);
	err = transport_send(options->transport, to, buffer_bytes(&snapshots->frame));
	(void)err; /* a lost message is requested again */
	transport_flush(options->transport);
}

/* peer 0: a fetch of this node's own. */
static void snapshots_failed(struct snapshots *snapshots, uint64_t peer, uint64_t index, uint64_t term)
{
	snapshots->options.failed(snapshots->options.argument, peer, index, term);
}

static void snapshots_do_make(struct snapshots *snapshots, struct order *order)
{
	const struct snapshots_options *options = &snapshots->options;
	struct store_snapshot snapshot = {0};
	if (offers_make(snapshots->offers, clock_steady_ns(), &order->arena, &snapshot) != ERR_OK) {
		snapshots_failed(snapshots, order->peer, 0, 0);
		return;
	}
	log_info("snapshot_made", "for=%016" PRIx64 " index=%" PRIu64, order->peer, snapshot.index);
	options->made(options->argument, order->peer, &snapshot);
}

static void snapshots_do_fetch(struct snapshots *snapshots, const struct order *order)
{
	struct fetch *fetch = &snapshots->fetch;
	bool same = fetch->state != FETCH_NONE && fetch->from == order->peer && fetch->index == order->index &&
	            fetch->term == order->term;
	if (same)
		return;
	/* The name identifies the snapshot, so a later fetch finds its files again. */
	AUTO_FREE char *directory = memory_format("%s/%s%016" PRIx64 "-%" PRIu64 "-%" PRIu64, snapshots->directory,
	                                          snapshots_fetched, order->peer, order->index, order->term);
	fetch_end(fetch);
	snapshots_sweep(snapshots, snapshots_is_fetched, directory);
	if (file_make_directory(snapshots->directory, 0700) == ERR_OK)
		fetch_begin(fetch, order->peer, order->index, order->term, directory, clock_steady_ns());
	else
		snapshots_failed(snapshots, 0, order->index, order->term);
}

static void snapshots_ask(struct snapshots *snapshots, uint64_t peer, Peer__SnapshotAsk *ask)
{
	Peer__Envelope envelope = {
	    .base = PROTO_BASE(peer__envelope), .body_case = PEER__ENVELOPE__BODY_SNAPSHOT_ASK, .snapshot_ask = ask};
	snapshots_send(snapshots, peer, &envelope);
}

static void snapshots_do_mend(struct snapshots *snapshots, struct order *order)
{
	if (snapshots->fetch.state != FETCH_NONE)
		return;
	snapshots->mend_asked = true;
	snapshots_ask(snapshots, order->peer,
	              &(Peer__SnapshotAsk){.base = PROTO_BASE(peer__snapshot_ask), .make = true});
}

/* The requested state is ready: fetches it like any snapshot. Ignores a state that is older than ours. */
static void snapshots_mend_offered(struct snapshots *snapshots, uint64_t from, const Peer__SnapshotOffer *offer)
{
	if (!snapshots->mend_asked || snapshots->fetch.state != FETCH_NONE || offer->n_files == 0 ||
	    offer->index < store_applied(snapshots->options.store))
		return;
	const struct order order = {.kind = ORDER_FETCH, .peer = from, .index = offer->index, .term = offer->term};
	snapshots->mend_asked = false;
	snapshots->mends = true;
	snapshots_do_fetch(snapshots, &order);
}

/* A peer could not use a snapshot. If this node's state is damaged, its snapshots are useless, and another leader must
 * make them. */
static void snapshots_refuted(struct snapshots *snapshots, uint64_t peer, const Peer__SnapshotAsk *ask)
{
	log_warn("snapshot_refuted", "by=%016" PRIx64 " index=%" PRIu64, peer, ask->index);
	if (offers_refuted(snapshots->offers, ask->index, ask->term) != ERR_CORRUPT)
		return;
	log_error("state_damaged", "path=%s remedy=\"the state of this node is damaged: replace this member\"",
	          snapshots->options.data_directory);
	snapshots->options.damaged(snapshots->options.argument);
}

static void snapshots_do_ask(struct snapshots *snapshots, struct order *order, Peer__Envelope *answer)
{
	Peer__SnapshotAsk *ask = order->envelope->snapshot_ask;
	struct store_snapshot snapshot = {0};
	if (ask->make) {
		if (offers_make(snapshots->offers, clock_steady_ns(), &order->arena, &snapshot) != ERR_OK)
			return; /* logged; the asker tries another member */
		ask->index = snapshot.index;
		ask->term = snapshot.term;
	}
	if (ask->broken)
		snapshots_refuted(snapshots, order->envelope->from, ask);
	answer->body_case = PEER__ENVELOPE__BODY_SNAPSHOT_OFFER;
	answer->snapshot_offer = offers_describe(snapshots->offers, clock_steady_ns(), ask, &order->arena);
}

static void snapshots_do_ask_chunk(struct snapshots *snapshots, struct order *order, Peer__Envelope *answer)
{
	const Peer__ChunkAsk *ask = order->envelope->chunk_ask;
	const Peer__SnapshotAsk whole = {
	    .base = PROTO_BASE(peer__snapshot_ask), .index = ask->index, .term = ask->term};
	if (!offers_has(snapshots->offers, ask->index, ask->term)) {
		answer->body_case = PEER__ENVELOPE__BODY_SNAPSHOT_OFFER;
		answer->snapshot_offer = offers_describe(snapshots->offers, 0, &whole, &order->arena);
		return;
	}
	answer->chunk = offers_read(snapshots->offers, clock_steady_ns(), ask, &order->arena);
	if (answer->chunk != NULL)
		answer->body_case = PEER__ENVELOPE__BODY_CHUNK;
}

static void snapshots_answer(struct snapshots *snapshots, uint64_t to, Peer__Envelope *answer)
{
	if (answer->body_case == PEER__ENVELOPE__BODY__NOT_SET)
		return;
	snapshots_send(snapshots, to, answer);
	/* If the snapshot does not exist any more, the core stops offering it to the peer, and requests another one. */
	const Peer__SnapshotOffer *offer =
	    answer->body_case == PEER__ENVELOPE__BODY_SNAPSHOT_OFFER ? answer->snapshot_offer : NULL;
	if (offer != NULL && offer->n_files == 0)
		snapshots_failed(snapshots, to, offer->index, offer->term);
}

static void snapshots_do_message(struct snapshots *snapshots, struct order *order)
{
	const Peer__Envelope *message = order->envelope;
	Peer__Envelope answer = PEER__ENVELOPE__INIT;
	switch ((int)message->body_case) {
	case PEER__ENVELOPE__BODY_SNAPSHOT_ASK:
		snapshots_do_ask(snapshots, order, &answer);
		break;
	case PEER__ENVELOPE__BODY_CHUNK_ASK:
		snapshots_do_ask_chunk(snapshots, order, &answer);
		break;
	case PEER__ENVELOPE__BODY_SNAPSHOT_OFFER:
		snapshots_mend_offered(snapshots, message->from, message->snapshot_offer);
		fetch_offered(&snapshots->fetch, message->from, message->snapshot_offer, clock_steady_ns());
		break;
	case PEER__ENVELOPE__BODY_CHUNK:
		fetch_came(&snapshots->fetch, message->from, message->chunk, clock_steady_ns());
		break;
	default:
		break;
	}
	snapshots_answer(snapshots, message->from, &answer);
}

static void snapshots_do(struct snapshots *snapshots, struct order *order)
{
	if (snapshots_is_stopping(snapshots)) { /* the others ask again, or another member */
		order_free(order);
		return;
	}
	switch (order->kind) {
	case ORDER_MAKE:
		snapshots_do_make(snapshots, order);
		break;
	case ORDER_FETCH:
		snapshots->mends = false;
		snapshots_do_fetch(snapshots, order);
		break;
	case ORDER_MEND:
		snapshots_do_mend(snapshots, order);
		break;
	case ORDER_ARRIVING:
		fetch_arriving(&snapshots->fetch, order->peer, clock_steady_ns());
		break;
	case ORDER_MESSAGE:
		snapshots_do_message(snapshots, order);
		break;
	}
	order_free(order);
}

/* ---- the current fetch ---- */

/* The files are the same as the sender's. Check that they are a valid state: the sender's disk may have changed them
 * long ago. */
static bool snapshots_check(struct snapshots *snapshots)
{
	struct fetch *fetch = &snapshots->fetch;
	const struct store_snapshot_claim claim = {.directory = fetch->directory,
	                                           .index = fetch->index,
	                                           .term = fetch->term,
	                                           .give_up = snapshots_is_stopping,
	                                           .argument = snapshots};
	enum err err = store_snapshot_check(snapshots->options.store, &claim);
	if (err == ERR_FORMAT_NEWER)
		snapshots->options.too_new(snapshots->options.argument);
	if (err != ERR_OK && err != ERR_CANCELED)
		fetch_refute(fetch);
	return err == ERR_OK;
}

/* The fetch is complete. The apply role installs the state after its earlier jobs. Rename the directory, so that no
 * later fetch uses it. */
static void snapshots_install(struct snapshots *snapshots)
{
	struct fetch *fetch = &snapshots->fetch;
	uint64_t index = fetch->index, term = fetch->term;
	char *ready = memory_format("%s/ready-%" PRIu64, snapshots->directory, ++snapshots->installs);
	AUTO_FREE char *directory = fetch_take(fetch);
	if (rename(directory, ready) != 0) {
		log_error("file_failed", "call=rename path=%s error=\"%s\"", directory, strerror(errno));
		free(ready);
		snapshots_failed(snapshots, 0, index, term);
		return;
	}
	snapshots->options.fetched(snapshots->options.argument,
	                           &(struct snapshots_state){ready, index, term, snapshots->mends});
}

static void snapshots_give_up(struct snapshots *snapshots)
{
	struct fetch *fetch = &snapshots->fetch;
	snapshots_failed(snapshots, 0, fetch->index, fetch->term);
	if (fetch->is_broken)
		snapshots_ask(snapshots, fetch->from,
		              &(Peer__SnapshotAsk){
		                  .base = PROTO_BASE(peer__snapshot_ask),
		                  .index = fetch->index,
		                  .term = fetch->term,
		                  .broken = true,
		              });
	if (fetch->is_silent)
		snapshots->leftovers_until_ns = clock_steady_ns() + SNAPSHOT_KEEP_MS * CLOCK_NS_PER_MS;
	fetch_end(fetch);
}

static void snapshots_go_on(struct snapshots *snapshots)
{
	struct fetch *fetch = &snapshots->fetch;
	AUTO_ARENA struct arena arena = {0};
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	while (fetch_next(fetch, clock_steady_ns(), &arena, &envelope))
		snapshots_send(snapshots, fetch->from, &envelope);
	atomic_store(&snapshots->done_bytes, fetch->done_bytes);
	atomic_store(&snapshots->total_bytes, fetch->total_bytes);
	if (fetch->total_bytes != 0)
		atomic_store(&snapshots->lacks_room_until_ns,
		             fetch->lacks_room ? clock_steady_ns() + SNAPSHOT_SILENCE_MS * CLOCK_NS_PER_MS : 0);
	if (fetch->state == FETCH_DONE && snapshots_check(snapshots))
		snapshots_install(snapshots);
	if (fetch->state == FETCH_FAILED)
		snapshots_give_up(snapshots);
	atomic_store(&snapshots->busy, fetch->state != FETCH_NONE);
}

static void snapshots_review(struct snapshots *snapshots)
{
	uint64_t now_ns = clock_steady_ns();
	offers_review(snapshots->offers, now_ns);
	if (snapshots->fetch.state != FETCH_NONE || now_ns < snapshots->leftovers_until_ns)
		return;
	snapshots->leftovers_until_ns = UINT64_MAX;
	snapshots_sweep(snapshots, snapshots_is_fetched, NULL);
}

static void *snapshots_main(void *argument)
{
	struct snapshots *snapshots = argument;
	pthread_setname_np(pthread_self(), "etcfs-snapshots");
	while (!mailbox_is_stopped(snapshots->inbox)) {
		uint64_t review_ns = clock_steady_ns() + SNAPSHOTS_REVIEW_MS * CLOCK_NS_PER_MS;
		uint64_t fetch_ns = fetch_wake_ns(&snapshots->fetch);
		struct mailbox_letter *letters =
		    mailbox_drain(snapshots->inbox, fetch_ns < review_ns ? fetch_ns : review_ns);
		while (letters != NULL) {
			struct order *order = (struct order *)letters;
			letters = letters->next;
			snapshots_do(snapshots, order);
			snapshots_go_on(snapshots);
		}
		snapshots_go_on(snapshots);
		snapshots_review(snapshots);
	}
	return NULL;
}

void snapshots_start(struct snapshots *snapshots)
{
	int failed = pthread_create(&snapshots->thread, NULL, snapshots_main, snapshots);
	check(failed == 0);
	snapshots->started = true;
}

void snapshots_stop(struct snapshots *snapshots)
{
	if (!snapshots->started)
		return;
	mailbox_stop(snapshots->inbox);
	pthread_join(snapshots->thread, NULL);
	snapshots->started = false;
}

struct snapshots_progress snapshots_progress(struct snapshots *snapshots)
{
	return (struct snapshots_progress){
	    .busy = atomic_load(&snapshots->busy),
	    .lacks_room = clock_steady_ns() < atomic_load(&snapshots->lacks_room_until_ns),
	    .done_bytes = atomic_load(&snapshots->done_bytes),
	    .total_bytes = atomic_load(&snapshots->total_bytes),
	};
}
