/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stack_members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "replica/private.h"
#include "tests/sim/stack_checker.h"
#include "tests/sim/stack_counters.h"
#include "tests/sim/stack_impostor.h"
#include "tests/sim/stack_machine.h"

enum {
	MEMBERS_JOINERS_MAX = 4, /* per run */
	MEMBERS_LEAST = 2,       /* removals leave at least this many members */
	MEMBERS_ASK_MS = 3000,
	MEMBERS_URL_BYTES = 64,
	MEMBERS_PORTS = 1000, /* new addresses have the ports from this one on, and as many */
	MEMBERS_AGAIN_US = 100 * WORLD_MS,
};

/* A requested change. There is one at a time, apart from joining nodes, each of which keeps asking. */
struct wish {
	struct replica_change change;
	bool wanted; /* not answered yet */
	bool asked;  /* at the node `asked_at`, during its present life */
	unsigned asked_at;
	uint64_t wanted_us; /* since when */
	unsigned joiner;    /* ADD: the node that will start; 0: none */
};

static struct {
	struct wish joins[MEMBERS_JOINERS_MAX], other;
	unsigned join_count;
	char url[MEMBERS_URL_BYTES]; /* the new address in a requested change */
	/* For each node, the address of the last answered change; empty: unknown. */
	char urls[WORLD_NODES_MAX + 1][MEMBERS_URL_BYTES];
	/* A change with an unknown outcome can take effect at any time, also after a later one. */
	bool is_unknown[WORLD_NODES_MAX + 1][MEMBERS_PORTS];
} members;

static bool *members_unknown(unsigned node, const char *url)
{
	return &members.is_unknown[node][strtoul(strrchr(url, ':') + 1, NULL, 10) % MEMBERS_PORTS];
}

static void wish_answered(void *argument, const struct replica_change_outcome *outcome);

/* Asks any running node. */
static void wish_ask(struct wish *wish)
{
	unsigned node = 1 + (unsigned)world_below(machine_count());
	if (!wish->wanted || wish->asked || !machine_is_up(node))
		return;
	wish->asked = true;
	wish->asked_at = node;
	world_enter(node);
	uint64_t deadline_ns = clock_steady_ns() + MEMBERS_ASK_MS * CLOCK_NS_PER_MS;
	enum err err = replica_change(machine_at(node)->replica, &wish->change, deadline_ns, wish_answered, wish);
	world_leave();
	check(err == ERR_OK || err == ERR_BUSY || err == ERR_STOPPED || err == ERR_READS_ONLY);
	if (err != ERR_OK)
		wish->asked = false;
}

static void members_on_again(const struct event *event)
{
	(void)event;
	for (unsigned i = 0; i < members.join_count; i++)
		wish_ask(&members.joins[i]);
	wish_ask(&members.other);
	for (unsigned node = 1; node <= machine_count(); node++)
		machine_look(node);
	impostor_send();
	world_plan(WORLD_MEMBERS, 0, world_below(MEMBERS_AGAIN_US), 0, NULL);
}

static enum counter wish_counter(const struct wish *wish)
{
	switch (wish->change.kind) {
	case REPLICA_ADD:
		return wish->change.replaces != 0 ? COUNTER_MEMBER_REPLACED : COUNTER_MEMBER_ADDED;
	case REPLICA_REMOVE:
		return COUNTER_MEMBER_REMOVED;
	case REPLICA_PROMOTE:
		return COUNTER_MEMBER_PROMOTED;
	case REPLICA_DEMOTE:
		return COUNTER_MEMBER_DEMOTED;
	case REPLICA_UPDATE:
		return COUNTER_MEMBER_UPDATED;
	case REPLICA_LEAD:
		return COUNTER_LEADER_MOVED;
	case REPLICA_READ_ONLY:
		return COUNTER_MEMBER_READS;
	case REPLICA_READ_WRITE:
		return COUNTER_MEMBER_WRITES;
	}
	abort();
}

static void wish_done(struct wish *wish, const struct replica_change_outcome *outcome)
{
	unsigned node = machine_of_member(wish->change.id);
	counters_add(wish_counter(wish));
	if (wish->change.kind == REPLICA_LEAD && !checker_has_led_since(node, wish->wanted_us))
		world_fail("n%u is reported as the leader, but has not led since the request", node);
	if (wish->change.kind == REPLICA_UPDATE)
		memcpy(members.urls[node], members.url, sizeof members.url);
	if (wish->joiner == 0)
		return;
	if (outcome->id == 0 || machine_of_member(outcome->id) != 0)
		world_fail("a new member gets the id of another one");
	machine_join(wish->joiner, outcome->id);
	world_plan(WORLD_BOOT, wish->joiner, world_below(WORLD_S), 0, NULL);
}

static void wish_answered(void *argument, const struct replica_change_outcome *outcome)
{
	struct wish *wish = argument;
	world_say(wish->asked_at, "change kind=%d member=%016jx: %s %s", (int)wish->change.kind, (uintmax_t)outcome->id,
	          err_name(outcome->err), outcome->why);
	wish->asked = false;
	if (outcome->err == ERR_OK)
		wish_done(wish, outcome);
	else
		counters_add(outcome->err == ERR_UNKNOWN_OUTCOME ? COUNTER_CHANGE_UNKNOWN : COUNTER_CHANGE_REFUSED);
	if (outcome->err == ERR_UNKNOWN_OUTCOME && wish->change.kind == REPLICA_UPDATE)
		*members_unknown(machine_of_member(wish->change.id), members.url) = true;
	/* A joining node keeps asking until it is a member. Other changes are dropped if they are refused. */
	if (outcome->err == ERR_OK || wish->joiner == 0)
		wish->wanted = false;
	/* The member to replace is gone, or a joining node may not take its place: see replica/loop/decision.h. */
	bool is_in_vain = outcome->err == ERR_NOT_FOUND || strstr(outcome->why, "read-only") != NULL;
	if (wish->joiner != 0 && is_in_vain)
		wish->change.replaces = 0;
}

void members_crashed(unsigned node)
{
	for (unsigned i = 0; i < members.join_count; i++)
		if (members.joins[i].asked && members.joins[i].asked_at == node)
			members.joins[i].asked = false;
	if (members.other.asked && members.other.asked_at == node)
		members.other.asked = false;
}

/* ---- requests ---- */

static unsigned members_pick(void)
{
	unsigned node = 1 + (unsigned)world_below(machine_count());
	return checker_is_member(node) ? node : 0;
}

/* A damaged log is repaired while the others can do without it. Until then nobody's vote is taken. */
static bool members_are_needed(void)
{
	for (unsigned node = 1; node <= machine_count(); node++)
		if (checker_is_damaged(node))
			return true;
	return false;
}

static void members_wish_join(void)
{
	if (members.join_count == MEMBERS_JOINERS_MAX || machine_count() == WORLD_NODES_MAX)
		return;
	struct wish *wish = &members.joins[members.join_count++];
	unsigned replaced = world_chance(300000) && !members_are_needed() ? members_pick() : 0;
	wish->joiner = machine_add();
	const struct machine *machine = machine_at(wish->joiner);
	wish->change = (struct replica_change){.kind = REPLICA_ADD,
	                                       .name = machine->name,
	                                       .peer_urls = machine->url,
	                                       .client_urls = "",
	                                       .claim = world_number() | UINT64_C(1) << 32,
	                                       .replaces = replaced != 0 ? machine_at(replaced)->member : 0};
	wish->wanted = true;
}

static bool members_take_votes(enum replica_change_kind kind)
{
	return kind == REPLICA_REMOVE || kind == REPLICA_DEMOTE || kind == REPLICA_READ_ONLY;
}

static void members_wish_other(void)
{
	static const enum replica_change_kind kinds[] = {REPLICA_REMOVE, REPLICA_PROMOTE,   REPLICA_DEMOTE,
	                                                 REPLICA_UPDATE, REPLICA_READ_ONLY, REPLICA_READ_WRITE,
	                                                 REPLICA_LEAD};
	unsigned node = members_pick();
	enum replica_change_kind kind = kinds[world_below(sizeof kinds / sizeof kinds[0])];
	bool shrinks = members_take_votes(kind);
	if (node == 0 || members.other.wanted || (shrinks && members_are_needed()) ||
	    (kind == REPLICA_REMOVE && checker_member_count() <= MEMBERS_LEAST))
		return;
	members.other = (struct wish){
	    .change = {.kind = kind, .id = machine_at(node)->member}, .wanted = true, .wanted_us = world_now_us()};
	if (kind != REPLICA_UPDATE)
		return;
	members.urls[node][0] = 0; /* until the answer, both addresses are possible */
	snprintf(members.url, sizeof members.url, "tcp://10.0.1.%u:%u", node,
	         MEMBERS_PORTS + (unsigned)world_below(MEMBERS_PORTS));
	members.other.change.peer_urls = members.url;
}

void members_change(void)
{
	if (world_chance(500000))
		members_wish_join();
	else
		members_wish_other();
}

/* ---- removed members ---- */

bool members_is_stranded(unsigned node)
{
	const struct replica *replica = machine_at(node)->replica;
	if (!machine_is_up(node) || atomic_load(&replica->confirmed))
		return false;
	struct standing at_best = replica->driver->standing;
	for (unsigned other = 1; other <= machine_count(); other++) {
		const struct machine *machine = machine_at(other);
		if (other != node && !machine->joins && !machine->gone) /* before its first start, it has no id */
			standing_answered(&at_best, machine->member != 0 ? machine->member : other, false);
	}
	return !standing_is_confirmed(&at_best, replica->identity.member_count) &&
	       at_best.count + 1 < replica->identity.member_count;
}

void members_retire(void)
{
	for (unsigned node = 1; node <= machine_count(); node++)
		if (checker_was_removed(node) || members_is_stranded(node))
			machine_retire(node);
}

bool members_may_shrink(void)
{
	for (unsigned i = 0; i < members.join_count; i++) {
		unsigned replaced = machine_of_member(members.joins[i].change.replaces);
		if (replaced != 0 && !checker_was_removed(replaced))
			return true;
	}
	return members.other.wanted && members_take_votes(members.other.change.kind);
}

bool members_settled(void)
{
	for (unsigned i = 0; i < members.join_count; i++)
		if (members.joins[i].wanted)
			return false;
	return !members.other.wanted;
}

void members_check_urls(struct kv_view *view)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_member_list list = {0};
	enum err err = kv_members(view, &arena, &list);
	check(err == ERR_OK);
	for (size_t i = 0; i < list.count; i++) {
		unsigned node = machine_of_member(list.members[i].id);
		if (members.urls[node][0] != 0 && strcmp(members.urls[node], list.members[i].peer_urls) != 0 &&
		    !*members_unknown(node, list.members[i].peer_urls))
			world_fail("n%u has the address %s, but %s was set", node, list.members[i].peer_urls,
			           members.urls[node]);
	}
}

void members_begin(void)
{
	memset(&members, 0, sizeof members);
	world_handle(WORLD_MEMBERS, members_on_again);
	world_plan(WORLD_MEMBERS, 0, 0, 0, NULL);
}
