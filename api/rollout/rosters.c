/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rollout/rosters.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/rollout/followers.h"
#include "api/rpc/rpc.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/proto.h"

enum {
	ROSTERS_MAX = 2 * LIMIT_MEMBERS, /* also of removed members; the one that was changed longest ago makes room */
	ROSTERS_INHERITED_MAX = 64,      /* each voter may remember another predecessor */
	ROSTER_BYTES_MAX = REPLICA_INQUIRY_BYTES_MAX - 1024, /* leaves room for the name and the message around it */
	/* Announcements may be lost, and voters change. The interval doubles from the first to the second. */
	ROSTERS_SOON_MS = 250,
	ROSTERS_RARELY_MS = 60 * 1000,
};

struct rosters {
	const struct service *service;
	const char *path;
	struct arena arena; /* of the list */
	Etcfs__Control__RosterList *list;
	struct tick tick;
	uint64_t interval_ms;
};

static bool ids_have(const uint64_t *ids, size_t count, uint64_t id)
{
	while (count > 0 && ids[count - 1] != id)
		count--;
	return count != 0;
}

static bool roster_fits(const Etcfs__Control__Roster *roster)
{
	return roster->n_paths <= CONTROL_WITHIN_MAX &&
	       protobuf_c_message_get_packed_size(&roster->base) <= ROSTER_BYTES_MAX;
}

/* The new list may borrow from the old one. A failure is logged, and the next announcement retries. */
static void rosters_replace(struct rosters *rosters, const Etcfs__Control__RosterList *list)
{
	AUTO_ARENA struct arena scratch = {0};
	struct arena arena = {0};
	if (file_replace(rosters->path, control_pack(&list->base, &scratch), 0600) != ERR_OK)
		return;
	rosters->list = control_copy(&list->base, &arena);
	arena_fini(&rosters->arena);
	rosters->arena = arena;
}

/* ---- a voter ---- */

static Etcfs__Control__Roster *rosters_find(const struct rosters *rosters, const char *name)
{
	for (size_t at = 0; at < rosters->list->n_rosters; at++)
		if (strcmp(rosters->list->rosters[at]->name, name) == 0)
			return rosters->list->rosters[at];
	return NULL;
}

/* An empty roster is not kept. */
static void rosters_put(struct rosters *rosters, const Etcfs__Control__Roster *old, Etcfs__Control__Roster *roster)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__RosterList list = *rosters->list;
	if (old != NULL ? bytes_equal(control_pack(&old->base, &arena), control_pack(&roster->base, &arena))
	                : roster->n_paths == 0)
		return;
	list.rosters = arena_zero(&arena, ROSTERS_MAX, sizeof(void *));
	list.rosters[0] = roster;
	list.n_rosters = roster->n_paths != 0;
	for (size_t at = 0; at < rosters->list->n_rosters && list.n_rosters < ROSTERS_MAX; at++)
		if (rosters->list->rosters[at] != old)
			list.rosters[list.n_rosters++] = rosters->list->rosters[at];
	rosters_replace(rosters, &list);
}

Etcfs__Control__Roster *rosters_hear(struct rosters *rosters, uint64_t member, const Etcfs__Control__Roster *roster)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_member sender;
	struct kv_view *view = kv_view_open(replica_kv(rosters->service->replica));
	enum err err = kv_member(view, member, &arena, &sender);
	kv_view_close(view);
	if (err != ERR_OK || sender.name[0] == '\0' || !roster_fits(roster))
		return NULL;
	Etcfs__Control__Roster *old = rosters_find(rosters, sender.name);
	if (old != NULL && old->member != member && !ids_have(roster->inherited, roster->n_inherited, old->member))
		return old;
	Etcfs__Control__Roster named = {.base = PROTO_BASE(etcfs__control__roster),
	                                .name = (char *)sender.name,
	                                .member = member,
	                                .paths = roster->paths,
	                                .n_paths = roster->n_paths};
	rosters_put(rosters, old, &named);
	return NULL;
}

/* ---- every member ---- */

void rosters_inherit(struct rosters *rosters, const Etcfs__Control__Roster *former)
{
	uint64_t ids[ROSTERS_INHERITED_MAX] = {former->member};
	Etcfs__Control__RosterList list = *rosters->list;
	if (ids_have(list.inherited, list.n_inherited, former->member) ||
	    followers_inherit(rosters->service->followers, former) != ERR_OK)
		return;
	log_info("sync_paths_inherited", "count=%zu reason=\"an earlier member with this name synced them\"",
	         former->n_paths);
	list.n_inherited = MIN(list.n_inherited + 1, ROSTERS_INHERITED_MAX);
	for (size_t at = 1; at < list.n_inherited; at++)
		ids[at] = list.inherited[at - 1];
	list.inherited = ids;
	rosters_replace(rosters, &list);
}

static void rosters_announce(struct rosters *rosters, const struct replica_status *status, struct arena *arena)
{
	const Etcfs__Control__Follower synced = followers_synced(rosters->service->followers, arena);
	Etcfs__Control__Roster roster = {.base = PROTO_BASE(etcfs__control__roster),
	                                 .paths = synced.paths,
	                                 .n_paths = synced.n_paths,
	                                 .inherited = rosters->list->inherited,
	                                 .n_inherited = rosters->list->n_inherited};
	const Etcfs__Control__RolloutRequest request = {.base = PROTO_BASE(etcfs__control__rollout_request),
	                                                .roster = &roster};
	while (!roster_fits(&roster) && roster.n_paths != 0)
		roster.n_paths--;
	struct replica_inquiry inquiry = {.ticket = ROSTERS_TICKET, .body = control_pack(&request.base, arena)};
	for (size_t at = 0; at < status->member_count; at++) {
		if (!status->members[at].is_voter || status->members[at].self)
			continue;
		inquiry.member = status->members[at].id;
		enum err err = replica_send_inquiry(rosters->service->replica, &inquiry);
		(void)err; /* it is repeated anyway */
	}
}

static void rosters_schedule(struct rosters *rosters, uint64_t interval_ms)
{
	rosters->interval_ms = MIN(interval_ms, ROSTERS_RARELY_MS);
	rosters->tick.is_lazy = interval_ms > TICKS_LAZY_MS;
	ticks_add_at(rosters->service->ticks, &rosters->tick,
	             clock_steady_ns() + rosters->interval_ms * CLOCK_NS_PER_MS);
}

static void rosters_tick(struct tick *tick, uint64_t now_ns)
{
	AUTO_ARENA struct arena arena = {0};
	struct rosters *rosters = CONTAINER_OF(tick, struct rosters, tick);
	struct replica_status status;
	replica_status(rosters->service->replica, &arena, &status);
	rosters_announce(rosters, &status, &arena);
	rosters_schedule(rosters, status.has_quorum ? 2 * rosters->interval_ms : rosters->interval_ms);
}

static void rosters_hurry(void *argument)
{
	struct rosters *rosters = argument;
	ticks_remove(rosters->service->ticks, &rosters->tick);
	rosters->interval_ms = ROSTERS_SOON_MS;
	rosters_tick(&rosters->tick, clock_steady_ns());
}

/* ---- life ---- */

struct rosters *rosters_open(const struct service *service, const char *path)
{
	static const Etcfs__Control__RosterList empty = ETCFS__CONTROL__ROSTER_LIST__INIT;
	struct rosters *rosters = memory_new(sizeof *rosters);
	struct bytes content;
	ProtobufCMessage *list = NULL;
	*rosters = (struct rosters){.service = service, .path = path, .tick.run = rosters_tick};
	enum err err = file_read(path, (size_t)ROSTERS_MAX * REPLICA_INQUIRY_BYTES_MAX, &rosters->arena, &content);
	if (err == ERR_OK)
		err = control_unpack(&etcfs__control__roster_list__descriptor, content, &rosters->arena, &list);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		log_warn("rosters_unreadable", "path=%s reason=\"the members will announce their paths again\"", path);
	rosters->list = err == ERR_OK ? (Etcfs__Control__RosterList *)list : control_copy(&empty.base, &rosters->arena);
	followers_listen(service->followers, &(struct followers_listener){rosters_hurry, rosters});
	rosters_schedule(rosters, ROSTERS_SOON_MS);
	return rosters;
}

void rosters_close(struct rosters *rosters)
{
	if (rosters == NULL)
		return;
	followers_listen(rosters->service->followers, &(struct followers_listener){0});
	ticks_remove(rosters->service->ticks, &rosters->tick);
	arena_fini(&rosters->arena);
	free(rosters);
}
