/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stack_network.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/peer/peer_client.h"
#include "replica/private.h"
#include "tests/sim/stack_checker.h"
#include "tests/sim/stack_counters.h"
#include "tests/sim/stack_fibre.h"
#include "tests/sim/stack_machine.h"
#include "tests/sim/stack_reads.h"

/* The values of `magic` in a hello. A node that gets a hello sends an answer. */
enum { NETWORK_HELLO = 1, NETWORK_ANSWER };

/* Threads of a node that may be guests of its crew at once. */
enum { NETWORK_GUESTS_MAX = 3 };

struct transport {
	struct transport_options options;
	unsigned node;
	bool hears;
	unsigned guests;
	bool answered[WORLD_NODES_MAX + 1];   /* the hello to that node was answered */
	bool is_passive[WORLD_NODES_MAX + 1]; /* that node is not dialled */
};

struct frame {
	unsigned from;
	bool is_forged;
	bool is_partial; /* Only some bytes of a large frame arrive, so there is no content. */
	struct bytes content;
	uint8_t data[];
};

static struct {
	struct weather weather;
	bool cut[WORLD_NODES_MAX + 1][WORLD_NODES_MAX + 1]; /* [from][to] */
	struct lane {
		uint64_t backlog_until_us;
		unsigned large_frames;
	} lanes[WORLD_NODES_MAX + 1][WORLD_NODES_MAX + 1]; /* [from][to] */
	struct transport *transports[WORLD_NODES_MAX + 1];
} network;

/* ---- faults ---- */

struct weather *network_weather(void)
{
	return &network.weather;
}

void network_cut(unsigned from, unsigned to)
{
	network.cut[from][to] = from != to;
}

bool network_is_cut(unsigned from, unsigned to)
{
	return network.cut[from][to];
}

void network_heal(void)
{
	memset(network.cut, 0, sizeof network.cut);
}

unsigned network_take_large_max(void)
{
	unsigned most = 0;
	for (unsigned from = 1; from <= WORLD_NODES_MAX; from++) {
		for (unsigned to = 1; to <= WORLD_NODES_MAX; to++) {
			most = MAX(most, network.lanes[from][to].large_frames);
			network.lanes[from][to].large_frames = 0;
		}
	}
	return most;
}

static void network_drop(struct event *event, void *argument)
{
	const struct frame *frame = event->data;
	const unsigned *from = argument;
	if (frame == NULL || (*from != 0 && frame->from != *from))
		return;
	free(event->data);
	event->data = NULL;
}

void network_silence(unsigned from)
{
	world_each(WORLD_FRAME, network_drop, &from);
}

void network_forget(unsigned node)
{
	network.transports[node] = NULL;
}

void network_break(unsigned node, unsigned peer)
{
	world_plan(WORLD_UNREACHABLE, node, world_below(5 * WORLD_MS), peer, NULL);
}

/* ---- guests of the crew ---- */

bool network_has_thread(unsigned node)
{
	const struct transport *transport = network.transports[node];
	return transport != NULL && transport->hears && transport->guests < NETWORK_GUESTS_MAX;
}

static void *network_lend(void *argument)
{
	struct transport *transport = argument;
	bool is_long = world_chance(700000);
	counters_add(is_long ? COUNTER_LOAN_LONG : COUNTER_LOAN_SHORT);
	transport->options.delivered(transport->options.argument, is_long ? TRANSPORT_LOAN_LONG : TRANSPORT_LOAN_SHORT);
	transport->guests--;
	return NULL;
}

static void network_delivered(struct transport *transport)
{
	if (network_has_thread(transport->node) && world_chance(700000)) {
		transport->guests++;
		fibre_start(transport->node, network_lend, transport);
	} else {
		counters_add(COUNTER_LOAN_NONE);
		transport->options.delivered(transport->options.argument, TRANSPORT_LOAN_NONE);
	}
}

static void *network_flush(void *argument)
{
	struct transport *transport = argument;
	counters_add(COUNTER_FLUSHED);
	replica_flush(transport->options.argument);
	transport->guests--;
	return NULL;
}

void network_flush_later(unsigned node)
{
	network.transports[node]->guests++;
	fibre_start(node, network_flush, network.transports[node]);
}

/* ---- frames ---- */

static struct frame *network_carry(unsigned from, unsigned to, struct bytes content, uint64_t backlog_us);

/* incarnation: that of the node that asks. The answer returns it, because a connection does not survive a restart of
 * the node that dialled it. */
static void network_say_hello(struct transport *transport, unsigned to, uint32_t magic, enum transport_verdict verdict,
                              uint64_t incarnation)
{
	AUTO_BUFFER struct buffer buffer;
	Peer__Envelope envelope = PEER__ENVELOPE__INIT;
	Peer__Hello hello = PEER__HELLO__INIT;
	buffer_init(&buffer, FRAME_HEADER_BYTES + TRANSPORT_STRANGER_BYTES_MAX);
	hello.magic = magic;
	hello.directory = transport->options.directory;
	hello.fresh = transport->options.is_fresh(transport->options.argument);
	hello.knows = transport->options.knows;
	hello.verdict = verdict;
	hello.incarnation = incarnation;
	hello.from = envelope.from = transport->options.member;
	hello.to = envelope.to = machine_at(to)->member;
	envelope.body_case = PEER__ENVELOPE__BODY_HELLO;
	envelope.hello = &hello;
	enum err err = frame_pack(&envelope, &buffer);
	check(err == ERR_OK);
	if (!network.cut[transport->node][to])
		network_carry(transport->node, to, buffer_bytes(&buffer), 0);
}

static void network_heed_hello(struct transport *transport, const Peer__Hello *hello)
{
	const struct transport_options *options = &transport->options;
	unsigned from = machine_of_member(hello->from);
	if (hello->magic == NETWORK_ANSWER && hello->incarnation != options->incarnation)
		return;
	enum transport_verdict verdict = options->judge(options->argument, hello);
	if (hello->magic == NETWORK_HELLO) {
		network_say_hello(transport, from, NETWORK_ANSWER, verdict, hello->incarnation);
	} else if (verdict == TRANSPORT_WELCOME) {
		transport->answered[from] = true;
		options->judged(options->argument, hello);
	}
}

static void network_arrive(const struct frame *frame, struct transport *transport)
{
	struct bytes body = BYTES_NONE;
	size_t size = 0;
	struct arena arena;
	Peer__Envelope *envelope = NULL;
	enum err err = frame_split(frame->content, &body, &size);
	check(err == ERR_OK && size == frame->content.size);
	arena_init(&arena);
	err = frame_unpack(body, &arena, &envelope);
	check(err == ERR_OK);
	world_hash(envelope->from << 32 ^ crc32c(0, body));
	bool ours = envelope->to == transport->options.member, taken = false;
	if (ours && envelope->body_case == PEER__ENVELOPE__BODY_HELLO)
		network_heed_hello(transport, envelope->hello);
	else if (ours && envelope->cluster == transport->options.cluster)
		taken = transport->options.received(transport->options.argument, &arena, envelope);
	if (taken)
		network_delivered(transport);
	else
		arena_fini(&arena);
}

/* A node that does not know the sender's rights yet takes its messages as anybody's. */
static bool network_is_wanted(const struct frame *frame, unsigned node)
{
	return !frame->is_forged || readers_have(machine_at(node)->replica->readers, machine_at(frame->from)->member);
}

static void network_on_frame(const struct event *event)
{
	struct frame *frame = event->data;
	unsigned node = (unsigned)event->node;
	struct transport *transport = network.transports[node];
	if (frame == NULL)
		return;
	if (transport != NULL && transport->hears && machine_is_up(node) && network_is_wanted(frame, node)) {
		counters_add(frame->is_forged ? COUNTER_FORGED : COUNTER_DELIVERED);
		world_enter(node);
		if (frame->is_partial)
			transport->options.arriving(transport->options.argument, machine_at(frame->from)->member);
		else
			network_arrive(frame, transport);
		world_leave();
	}
	free(frame);
}

static void network_on_unreachable(const struct event *event)
{
	unsigned node = (unsigned)event->node, peer = (unsigned)event->number;
	struct transport *transport = network.transports[node];
	if (transport == NULL || !transport->hears || event->generation != machine_life(node) ||
	    machine_at(peer)->member == 0)
		return;
	world_enter(node);
	transport->options.lost(transport->options.argument, machine_at(peer)->member);
	world_leave();
}

/* In the arena. NULL: it is not a frame. */
static Peer__Envelope *network_unpack(struct bytes frame, struct arena *arena)
{
	struct bytes body = BYTES_NONE;
	size_t size = 0;
	Peer__Envelope *envelope = NULL;
	return frame_split(frame, &body, &size) == ERR_OK && frame_unpack(body, arena, &envelope) == ERR_OK ? envelope
	                                                                                                    : NULL;
}

static bool network_is_txn(ProtobufCBinaryData command)
{
	struct kv_origin origin;
	return kv_command_origin(proto_bytes(command), &origin) == ERR_OK && origin.kind == KV_COMMAND_TXN;
}

static bool network_has_txn(struct bytes frame)
{
	AUTO_ARENA struct arena arena = {0};
	const Peer__Envelope *envelope = network_unpack(frame, &arena);
	if (envelope != NULL && envelope->body_case == PEER__ENVELOPE__BODY_FORWARD)
		return network_is_txn(envelope->forward->command);
	if (envelope == NULL || envelope->body_case != PEER__ENVELOPE__BODY_RAFT)
		return false;
	for (size_t i = 0; i < envelope->raft->n_entries; i++)
		if (envelope->raft->entries[i]->kind == RAFT_ENTRY_COMMAND &&
		    network_is_txn(envelope->raft->entries[i]->payload))
			return true;
	return false;
}

/* Returns how long the frame waits for a slow link, and occupies it. Frames leave a backlog in their order. */
static uint64_t network_occupy(unsigned from, unsigned to, struct bytes content)
{
	const struct weather *weather = &network.weather;
	struct lane *lane = &network.lanes[from][to];
	uint64_t now_us = world_now_us(),
	         us = lane->backlog_until_us >= now_us ? lane->backlog_until_us - now_us + 1 : 0;
	if (weather->large_ppm != 0 && world_chance(weather->large_ppm) && network_has_txn(content)) {
		uint64_t step_us = machine_plan()->election_ms * (uint64_t)WORLD_MS / TRANSPORT_ARRIVALS;
		counters_add(COUNTER_LARGE);
		lane->large_frames++;
		world_say(from, "a large frame occupies the link to n%u", to);
		for (uint64_t in_us = step_us; in_us < weather->large_us; in_us += step_us)
			world_plan(WORLD_FRAME, to, us + in_us, 0,
			           memory_dup(&(struct frame){.from = from, .is_partial = true}, sizeof(struct frame)));
		us += weather->large_us;
	}
	if (us != 0)
		lane->backlog_until_us = now_us + us;
	return us;
}

static struct frame *network_carry(unsigned from, unsigned to, struct bytes content, uint64_t backlog_us)
{
	struct frame *frame = memory_new(sizeof *frame + content.size);
	const struct weather *weather = &network.weather;
	uint64_t us = backlog_us ?: 20 + world_below(weather->delay_us_max);
	if (world_chance(weather->late_ppm)) {
		us += world_below(weather->late_us_max);
		counters_add(COUNTER_LATE);
	}
	frame->from = from;
	frame->content = bytes_of(frame->data, content.size);
	memcpy(frame->data, content.data, content.size);
	world_plan(WORLD_FRAME, to, us, 0, frame);
	return frame;
}

void network_forge(unsigned from, unsigned to, struct bytes content)
{
	if (!network.cut[from][to])
		network_carry(from, to, content, 0)->is_forged = true;
}

/* ---- in place of replica/peer/transport.h ---- */

enum err transport_open(const struct transport_options *options, struct transport **ret_transport)
{
	struct transport *transport = memory_new(sizeof *transport);
	transport->options = *options;
	transport->node = world_node();
	machine_at(transport->node)->member = options->member;
	network.transports[transport->node] = transport;
	*ret_transport = transport;
	return ERR_OK;
}

enum err transport_peer(struct transport *transport, uint64_t peer, const char *name, const char *url)
{
	transport->is_passive[machine_of_member(peer)] = false;
	return ERR_OK;
}

enum err transport_passive_peer(struct transport *transport, uint64_t peer, const char *name, const char *url)
{
	transport->is_passive[machine_of_member(peer)] = true;
	return ERR_OK;
}

/* One of the two must dial. */
bool transport_reaches(struct transport *transport, uint64_t peer)
{
	unsigned to = machine_of_member(peer);
	const struct transport *other = network.transports[to];
	return to != 0 && (!transport->is_passive[to] || (other != NULL && !other->is_passive[transport->node]));
}

void transport_start(struct transport *transport)
{
	transport->hears = true;
}

enum err transport_listen_late(struct transport *transport, const char *url)
{
	(void)transport;
	(void)url;
	return ERR_OK;
}

void transport_stop(struct transport *transport)
{
	transport->hears = false;
}

void transport_close(struct transport *transport)
{
	if (network.transports[transport->node] == transport)
		network.transports[transport->node] = NULL;
	free(transport);
}

static bool network_is_append(struct bytes frame)
{
	AUTO_ARENA struct arena arena = {0};
	const Peer__Envelope *envelope = network_unpack(frame, &arena);
	return envelope != NULL && envelope->body_case == PEER__ENVELOPE__BODY_RAFT &&
	       envelope->raft->type == RAFT_APPEND;
}

enum err transport_send(struct transport *transport, uint64_t peer, struct bytes frame)
{
	unsigned from = transport->node, to = machine_of_member(peer);
	const struct weather *weather = &network.weather;
	if (!transport_reaches(transport, peer))
		return ERR_UNREACHABLE;
	bool may_be_repeated = checker_sent(from, frame);
	if (world_chance(weather->refuse_ppm)) {
		counters_add(COUNTER_REFUSED);
		return world_chance(500000) ? ERR_BUSY : ERR_UNREACHABLE;
	}
	if (network.cut[from][to] || world_chance(weather->drop_ppm) ||
	    (reads_withholds_entries(to) && network_is_append(frame))) {
		counters_add(network.cut[from][to] ? COUNTER_CUT_OFF : COUNTER_DROPPED);
		return ERR_OK;
	}
	if (may_be_repeated && world_chance(weather->repeat_ppm)) {
		counters_add(COUNTER_REPEATED);
		network_carry(from, to, frame, 0);
	}
	network_carry(from, to, frame, network_occupy(from, to, frame));
	return ERR_OK;
}

void transport_flush(struct transport *transport)
{
	(void)transport;
}

void transport_forget(struct transport *transport, uint64_t peer)
{
	transport->answered[machine_of_member(peer)] = false;
}

size_t transport_peers(struct transport *transport, uint64_t *ids, size_t max)
{
	(void)transport;
	(void)ids;
	(void)max;
	return 0;
}

void transport_answer(struct transport *transport, uint64_t ticket, const Peer__JoinAnswer *answer)
{
	(void)transport;
	(void)ticket;
	(void)answer;
}

/* Says hello to the nodes that it dials until they answer. */
void transport_review(struct transport *transport, uint64_t now_ns)
{
	(void)now_ns;
	for (unsigned node = 1; node <= WORLD_NODES_MAX; node++)
		if (node != transport->node && !transport->answered[node] && !transport->is_passive[node] &&
		    machine_at(node)->member != 0)
			network_say_hello(transport, node, NETWORK_HELLO, TRANSPORT_WELCOME,
			                  transport->options.incarnation);
}

bool transport_may_complain(struct transport *transport)
{
	(void)transport;
	return true;
}

bool transport_is_up(struct transport *transport, uint64_t peer)
{
	unsigned to = machine_of_member(peer);
	return to != 0 && machine_is_up(to) && !network.cut[transport->node][to];
}

enum transport_refusal transport_refusal(struct transport *transport)
{
	return TRANSPORT_NOT_REFUSED;
}

const struct refusal *transport_trouble(struct transport *transport, uint64_t peer)
{
	(void)transport;
	(void)peer;
	return NULL;
}

bool transport_is_proven(struct transport *transport, uint64_t peer)
{
	(void)transport;
	(void)peer;
	return true;
}

struct tls_identity transport_peer_certificate(struct transport *transport, uint64_t peer)
{
	return (struct tls_identity){0};
}

struct tls_identity transport_asker_certificate(struct transport *transport, uint64_t ticket)
{
	return (struct tls_identity){0};
}

void transport_restrict(struct transport *transport, const uint64_t *members, size_t count)
{
	(void)transport;
	(void)members;
	(void)count;
}

/* Nobody here passes for another member. */
const char *__wrap_replica_unproven(struct replica *replica, uint64_t member, struct arena *arena);
const char *__wrap_replica_unproven(struct replica *replica, uint64_t member, struct arena *arena)
{
	(void)replica;
	(void)member;
	(void)arena;
	return NULL;
}

void transport_stats(struct transport *transport, struct transport_stats *ret_stats)
{
	(void)transport;
	*ret_stats = (struct transport_stats){0};
}

struct transport_traffic transport_traffic(struct transport *transport, uint64_t peer)
{
	(void)transport;
	(void)peer;
	return (struct transport_traffic){0};
}

/* ---- in place of replica/peer/peer_client.h: no node joins by asking ---- */

struct peer_client *peer_client_new(const struct peer_client_options *options)
{
	(void)options;
	check(false);
	return NULL;
}

void peer_client_free(struct peer_client *client)
{
	(void)client;
}

enum err peer_client_ask(struct peer_client *client, const char *url, struct bytes frame, struct arena *arena,
                         Peer__Envelope **ret_answer)
{
	(void)client;
	(void)url;
	(void)frame;
	(void)arena;
	(void)ret_answer;
	return ERR_UNREACHABLE;
}

bool peer_client_uses_tls(const struct peer_client *client, const char *url)
{
	(void)client;
	(void)url;
	return false;
}

const struct refusal *peer_client_refusal(const struct peer_client *client)
{
	(void)client;
	return NULL;
}

const char *peer_client_why(const struct peer_client *client)
{
	(void)client;
	return "";
}

void peer_client_pause(struct peer_client *client, uint64_t pause_ms)
{
	(void)client;
	(void)pause_ms;
}

/* ---- start and end ---- */

void network_begin(void)
{
	memset(&network, 0, sizeof network);
	network.weather = (struct weather){.delay_us_max = 5 * WORLD_MS};
	world_handle(WORLD_FRAME, network_on_frame);
	world_handle(WORLD_UNREACHABLE, network_on_unreachable);
}

void network_end(void)
{
	network_silence(0);
}
