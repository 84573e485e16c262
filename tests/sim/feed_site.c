/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/feed_site.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "base/check.h"
#include "base/container.h"
#include "base/memory.h"
#include "tests/sim/feed_checker.h"

enum {
	NEAR_MS = 1, /* one way, and up to twice as much */
	FAR_MS = 20,
	LOSS_ONE_IN = 200,
	RETRANSMIT_MS = 200,
	RESET_ONE_IN = 5000,
	RESET_CONGESTED_ONE_IN = 100,
	WINDOW_BYTES = 1024, /* small, so that it cuts the model's small pieces */
	PADDING_BYTES = 100,
	CONNECT_MS = 1500,
	ELECTION_MS = 1000,
	TURNS_PER_MS = 10, /* of a publisher's backlog */
};

enum event_kind { EVENT_STOP, EVENT_TIMER, EVENT_PACKET };
enum packet_kind { PACKET_HANDSHAKE, PACKET_DATA, PACKET_RESET };
enum side { CLIENT, SERVER };

struct packet {
	STAILQ_ENTRY(packet) next;
	enum packet_kind kind;
	uint64_t due_ms;
	size_t size;
	uint8_t data[];
};

struct end {
	struct machine *machine;
	bool is_open;
	STAILQ_HEAD(, packet) packets; /* on their way to it; the first one has an event */
	size_t size_bytes;
	struct buffer input;
};

struct connection {
	struct end ends[2];
	struct subscription *subscription;
	uint64_t dialled_ms;
	bool is_blocked;
};

struct site site;

static uint64_t chance(uint64_t bound)
{
	return random_below(&site.random, bound);
}

static void site_schedule(enum event_kind kind, uint64_t at_ms, void *data, uint64_t number)
{
	events_add(&site.events, (struct event){.at_us = at_ms * 1000, .kind = kind, .data = data, .number = number});
}

bool site_connects(const struct machine *one, const struct machine *other)
{
	return one->zone == other->zone || (!site.is_cut_off[one->zone] && !site.is_cut_off[other->zone]);
}

static uint64_t machine_now_ms(const struct machine *machine)
{
	return site.now_ms + machine->clock_offset_ms;
}

static void machine_wake(struct machine *machine, uint64_t due_ms)
{
	if (due_ms >= machine->due_ms)
		return;
	machine->due_ms = due_ms;
	site_schedule(EVENT_TIMER, due_ms, machine, 0);
}

static struct feed_peer machine_peer(const struct machine *machine)
{
	size_t number = machine - site.machines;
	struct feed_peer peer = {.id = number + 1, .name = "n", .zone = {(char)('a' + machine->zone)}};
	peer.subject.is_relay = number >= MEMBERS && number < UPSTREAMS;
	if (number >= MEMBERS)
		snprintf(peer.subject.profile, sizeof peer.subject.profile, "%s", machine->model.profile);
	return peer;
}

/* ---- sending ---- */

static void connection_send(struct connection *connection, enum side to, enum packet_kind kind, struct bytes bytes)
{
	struct end *end = &connection->ends[to];
	uint64_t way_ms = end->machine->zone == connection->ends[!to].machine->zone ? NEAR_MS : FAR_MS;
	struct packet *packet = memory_new(sizeof *packet + bytes.size);
	packet->kind = kind;
	packet->size = bytes.size;
	packet->due_ms = site.now_ms + (way_ms + chance(way_ms + 1)) * (kind == PACKET_HANDSHAKE ? 2 : 1);
	packet->due_ms += chance(LOSS_ONE_IN) == 0 ? RETRANSMIT_MS : 0;
	if (bytes.size != 0)
		memcpy(packet->data, bytes.data, bytes.size);
	if (STAILQ_EMPTY(&end->packets))
		site_schedule(EVENT_PACKET, packet->due_ms, connection, to);
	STAILQ_INSERT_TAIL(&end->packets, packet, next);
	end->size_bytes += bytes.size;
}

static void connection_close(struct connection *connection, enum side side)
{
	connection->ends[side].is_open = false;
	connection_send(connection, !side, PACKET_RESET, BYTES_NONE);
}

static void client_dial(void *argument, size_t upstream)
{
	struct machine *machine = argument;
	struct connection *connection = machine->dials[upstream] = memory_new(sizeof *connection);
	connection->dialled_ms = site.now_ms;
	connection->ends[CLIENT] = (struct end){.machine = machine, .is_open = true};
	connection->ends[SERVER].machine = &site.machines[upstream];
	for (enum side side = CLIENT; side <= SERVER; side++) {
		STAILQ_INIT(&connection->ends[side].packets);
		buffer_init(&connection->ends[side].input, FEED_FRAME_BYTES_MAX);
	}
	connection_send(connection, SERVER, PACKET_HANDSHAKE, BYTES_NONE);
}

static void client_send(void *argument, size_t upstream, const struct feed_message *message)
{
	struct machine *machine = argument;
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, FEED_FRAMING_BYTES_MAX);
	feed_message_put(&frame, message);
	connection_send(machine->dials[upstream], SERVER, PACKET_DATA, buffer_bytes(&frame));
}

static void client_close(void *argument, size_t upstream, enum feed_reason reason)
{
	struct machine *machine = argument;
	check(reason != FEED_REASON_PROTOCOL);
	connection_close(machine->dials[upstream], CLIENT);
	if (machine->followed == machine->dials[upstream])
		machine->followed = NULL;
	machine->dials[upstream] = NULL;
}

static void client_attached(void *argument, size_t upstream)
{
	struct machine *machine = argument;
	machine->followed = machine->dials[upstream];
	feed_checker_attached(machine);
}

static size_t server_write(void *argument, struct bytes bytes)
{
	struct connection *connection = argument;
	struct bytes part = bytes_part(bytes, 0, WINDOW_BYTES - connection->ends[CLIENT].size_bytes);
	connection->is_blocked = part.size < bytes.size;
	if (site.has_resets && chance(connection->is_blocked ? RESET_CONGESTED_ONE_IN : RESET_ONE_IN) == 0)
		connection_send(connection, CLIENT, PACKET_RESET, BYTES_NONE);
	if (part.size != 0)
		connection_send(connection, CLIENT, PACKET_DATA, part);
	return part.size;
}

static void server_close(void *connection, const struct feed_peer *observer, enum feed_reason reason)
{
	check(reason != FEED_REASON_PROTOCOL);
	connection_close(connection, SERVER);
}

/* ---- machines ---- */

uint64_t machine_age_ms(const struct machine *machine)
{
	return feed_age_at(subscriber_view(machine->subscriber).age, machine_now_ms(machine));
}

static struct feed_uplink relay_uplink(void *argument)
{
	struct machine *relay = argument;
	struct feed_uplink uplink = subscriber_view(relay->subscriber).uplink;
	uplink.age_ms = machine_age_ms(relay);
	return uplink;
}

struct machine *machine_upstream(const struct machine *machine)
{
	if (machine->followed == NULL)
		return NULL;
	const struct end *end = &machine->followed->ends[SERVER];
	return end->is_open && end->machine->power == POWER_ON && site_connects(machine, end->machine) ? end->machine
	                                                                                               : NULL;
}

static void machine_applied(struct model *model, int64_t before)
{
	struct machine *machine = CONTAINER_OF(model, struct machine, model);
	machine->has_changed = true;
	feed_checker_applied(machine, before);
}

static void member_apply(struct machine *member)
{
	if (!member->lacks_quorum && !site.is_cut_off[member->zone]) {
		member->has_changed |= member->model.revision != site.revision;
		member->model.revision = site.revision;
		member->current_ms = site.now_ms;
	}
	member->model.age_ms = site.now_ms - member->current_ms;
	member->model.is_cut_off = member->model.age_ms > ELECTION_MS;
}

static uint64_t machine_round_due_ms(const struct machine *machine)
{
	return (machine->has_changed ? publisher_change_due_ms : publisher_beat_due_ms)(machine->publisher);
}

static uint64_t machine_publish(struct machine *machine, uint64_t now_ms)
{
	if (now_ms >= machine_round_due_ms(machine)) {
		machine->has_changed = false;
		publisher_round(machine->publisher, now_ms);
	}
	for (size_t turns = 0; turns < TURNS_PER_MS && now_ms >= machine->rested_ms; turns++)
		publisher_work(machine->publisher, now_ms);
	machine->rested_ms = now_ms + 1;
	return publisher_has_backlog(machine->publisher) ? machine->rested_ms : machine_round_due_ms(machine);
}

static void machine_step(struct machine *machine)
{
	uint64_t now_ms = machine_now_ms(machine), due_ms = UINT64_MAX;
	if (machine->power != POWER_ON)
		return;
	if (machine->subscriber != NULL)
		due_ms = subscriber_step(machine->subscriber, now_ms);
	else
		member_apply(machine);
	uint64_t publish_ms = machine->publisher != NULL ? machine_publish(machine, now_ms) : UINT64_MAX;
	due_ms = MIN(due_ms, publish_ms);
	check(due_ms > now_ms);
	if (due_ms != UINT64_MAX)
		machine_wake(machine, due_ms - machine->clock_offset_ms);
}

static void machine_boot(struct machine *machine)
{
	size_t number = machine - site.machines;
	struct subscriber_options below = {
	    .self = machine_peer(machine),
	    .upstream_count = UPSTREAMS,
	    .seed = random_next(&site.random),
	    .driver = {client_dial, client_send, client_close, client_attached, machine},
	    .sink = model_sink(&machine->model),
	};
	struct publisher_options above = {
	    .self = below.self,
	    .observers_max = FEED_OBSERVERS_MAX,
	    .driver = {server_write, server_close, number >= MEMBERS ? relay_uplink : NULL, machine},
	    .source = model_source(&machine->model),
	};
	machine->clock_offset_ms = chance(1 << 30);
	machine->rested_ms = 0;
	machine->model.is_in_transfer = false;
	machine->subscriber = number >= MEMBERS ? subscriber_new(&below) : NULL;
	machine->publisher = number < UPSTREAMS ? publisher_new(&above) : NULL;
}

static void machine_crash(struct machine *machine)
{
	for (size_t upstream = 0; upstream < UPSTREAMS; upstream++)
		if (machine->dials[upstream] != NULL)
			client_close(machine, upstream, FEED_REASON_NONE);
	subscriber_free(machine->subscriber);
	if (machine->publisher != NULL)
		publisher_free(machine->publisher);
	check(machine->model.transfers == 0);
}

void machine_set_power(struct machine *machine, enum power power)
{
	if (machine->power < POWER_PAUSED && power >= POWER_PAUSED)
		machine_boot(machine);
	if (machine->power >= POWER_PAUSED && power < POWER_PAUSED)
		machine_crash(machine);
	machine->power = power;
	machine_step(machine);
}

/* ---- receiving ---- */

static size_t connection_upstream(const struct connection *connection)
{
	return connection->ends[SERVER].machine - site.machines;
}

static void connection_receive(struct connection *connection, enum side side, struct bytes bytes)
{
	struct end *end = &connection->ends[side];
	struct machine *machine = end->machine;
	uint64_t now_ms = machine_now_ms(machine);
	AUTO_ARENA struct arena arena = {0};
	struct feed_message message;
	buffer_put(&end->input, bytes);
	struct bytes rest = buffer_bytes(&end->input);
	if (side == CLIENT)
		subscriber_heard(machine->subscriber, connection_upstream(connection), now_ms);
	while (end->is_open && feed_message_take(&rest, FEED_PIECE_BYTES_MAX, &arena, &message) == ERR_OK) {
		if (side == CLIENT)
			subscriber_receive(machine->subscriber, connection_upstream(connection), &message, now_ms);
		else
			publisher_receive(machine->publisher, connection->subscription, &message, now_ms);
		if (message.kind == FEED_HEARTBEAT)
			feed_checker_aged(machine);
	}
	buffer_consume(&end->input, end->input.size - rest.size);
}

static void connection_shake(struct connection *connection, enum side side)
{
	struct end *end = &connection->ends[side];
	struct machine *machine = end->machine;
	struct feed_peer other = machine_peer(connection->ends[!side].machine);
	if (side == SERVER && machine->power == POWER_ON) {
		end->is_open = true;
		connection->subscription =
		    publisher_accept(machine->publisher, connection, &other, machine_now_ms(machine));
	}
	if (side == SERVER)
		connection_send(connection, CLIENT, end->is_open ? PACKET_HANDSHAKE : PACKET_RESET, BYTES_NONE);
	else if (end->is_open)
		subscriber_connected(machine->subscriber, connection_upstream(connection), &other);
}

static void connection_deliver(struct connection *connection, enum side side, const struct packet *packet)
{
	struct end *end = &connection->ends[side], *server = &connection->ends[SERVER];
	struct machine *machine = end->machine;
	if (packet->kind == PACKET_HANDSHAKE)
		connection_shake(connection, side);
	else if (end->is_open && packet->kind == PACKET_DATA)
		connection_receive(connection, side, bytes_of(packet->data, packet->size));
	else if (end->is_open && side == CLIENT)
		subscriber_closed(machine->subscriber, connection_upstream(connection), FEED_REASON_CLOSED,
		                  machine_now_ms(machine));
	else if (end->is_open)
		publisher_close(machine->publisher, connection->subscription, FEED_REASON_CLOSED);
	machine_step(machine);
	if (side == CLIENT && connection->is_blocked && server->is_open) {
		connection->is_blocked = false;
		publisher_writable(server->machine->publisher, connection->subscription);
		machine_wake(server->machine, site.now_ms);
	}
}

/* Whether the first packet can arrive now. A dial that cannot ends after a time. */
static bool connection_passes(struct connection *connection, enum side to)
{
	struct machine *client = connection->ends[CLIENT].machine, *server = connection->ends[SERVER].machine;
	if (site_connects(client, server) && client->power != POWER_OFF && server->power != POWER_OFF)
		return connection->ends[to].machine->power != POWER_PAUSED;
	if (connection->subscription == NULL && connection->ends[CLIENT].is_open && client->power == POWER_ON &&
	    site.now_ms >= connection->dialled_ms + CONNECT_MS) {
		subscriber_closed(client->subscriber, connection_upstream(connection), FEED_REASON_UNREACHABLE,
		                  machine_now_ms(client));
		machine_step(client);
	}
	return false;
}

static void connection_step(struct connection *connection, enum side to)
{
	struct end *end = &connection->ends[to], *other = &connection->ends[!to];
	bool is_over = !end->is_open && !other->is_open;
	if (!is_over && !connection_passes(connection, to)) {
		site_schedule(EVENT_PACKET, site.now_ms + RETRANSMIT_MS, connection, to);
		return;
	}
	AUTO_FREE struct packet *packet = STAILQ_FIRST(&end->packets);
	STAILQ_REMOVE_HEAD(&end->packets, next);
	end->size_bytes -= packet->size;
	if (!STAILQ_EMPTY(&end->packets))
		site_schedule(EVENT_PACKET, MAX(site.now_ms, STAILQ_FIRST(&end->packets)->due_ms), connection, to);
	if (!is_over) {
		connection_deliver(connection, to, packet);
	} else if (STAILQ_EMPTY(&end->packets) && STAILQ_EMPTY(&other->packets)) {
		buffer_fini(&end->input);
		buffer_fini(&other->input);
		free(connection);
	}
}

/* ---- the site ---- */

void site_init(uint64_t seed, size_t observers)
{
	static const char *const profiles[] = {"0", "1", "2"};
	random_init(&site.random, seed);
	site.count = UPSTREAMS + observers;
	site.machines = memory_new_array(site.count, sizeof *site.machines);
	for (size_t at = 0; at < site.count; at++)
		site.machines[at] = (struct machine){
		    .model = {.profile = at < UPSTREAMS ? "all" : profiles[chance(3)],
		              .padding_bytes = PADDING_BYTES,
		              .applied = machine_applied},
		    .zone = at % ZONES,
		    .due_ms = UINT64_MAX,
		};
}

void site_commit(void)
{
	check(site.revision + 1 < REVISIONS_MAX);
	site.committed_ms[++site.revision] = site.now_ms;
	for (size_t at = 0; at < MEMBERS; at++)
		machine_wake(&site.machines[at], site.now_ms + chance(FAR_MS));
}

void site_run_until(uint64_t end_ms)
{
	site_schedule(EVENT_STOP, end_ms, NULL, 0);
	for (struct event event; events_take(&site.events, &event) && event.kind != EVENT_STOP;) {
		struct machine *machine = event.data;
		site.now_ms = event.at_us / 1000;
		if (event.kind == EVENT_PACKET) {
			connection_step(event.data, event.number);
		} else if (machine->due_ms == site.now_ms) {
			machine->due_ms = UINT64_MAX;
			machine_step(machine);
		}
	}
	site.now_ms = end_ms;
}
