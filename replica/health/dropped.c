/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A member that `etcfs recover` has dropped may only have been disconnected. If it was recovered too, neither cluster
 * has a reason to dial the other, and both would look healthy. So the voters keep greeting the dropped members at their
 * old addresses. The greeting is for the wrong cluster, so it is turned away, but the answer says who is there.
 *
 * A dial blocks for seconds, so this has a thread of its own. Only a recovered cluster ever starts it.
 */
#include <string.h>

#include "base/check.h"
#include "base/lineage.h"
#include "base/proto.h"
#include "replica/health/health.h"
#include "replica/node/node.h"

enum { DROPPED_PAUSE_MS = 5000, DROPPED_HELLO_BYTES = 1024 };

struct kv_member dropped_record(const struct kv_member *member, uint64_t cluster)
{
	return (struct kv_member){.id = member->id,
	                          .name = member->name,
	                          .peer_urls = member->peer_urls,
	                          .claim = cluster,
	                          .replaces = member->id};
}

bool dropped_is_record(const struct kv_member *removed)
{
	return removed->replaces == removed->id;
}

/* Leaves out those whose address belongs to a present member. */
static struct kv_member_list dropped_list(struct replica *replica, struct arena *arena)
{
	struct kv_member_list present, removed;
	size_t count = 0;
	if (replica_world_members(replica, arena, &present, &removed) != ERR_OK)
		return (struct kv_member_list){0};
	for (const struct kv_member *it = removed.members; it < removed.members + removed.count; it++) {
		bool is_listed = dropped_is_record(it);
		for (size_t at = 0; is_listed && at < present.count; at++)
			is_listed = !address_lists_meet(present.members[at].peer_urls, it->peer_urls);
		if (is_listed)
			removed.members[count++] = *it;
	}
	return (struct kv_member_list){removed.members, count};
}

/* A revocation ends the handshake before the answer, but it also shows that the machine still has its old files. */
static bool dropped_answers(struct replica *replica, struct peer_client *client, const struct kv_member *dropped,
                            struct arena *arena)
{
	Peer__Hello hello = {.base = PROTO_BASE(peer__hello),
	                     .magic = TRANSPORT_MAGIC,
	                     .version = TRANSPORT_PROTOCOL,
	                     .cluster = replica->identity.cluster,
	                     .from = replica->identity.member,
	                     .to = dropped->id,
	                     .name = (char *)replica->identity.name};
	Peer__Envelope *answer, envelope = {.base = PROTO_BASE(peer__envelope),
	                                    .cluster = hello.cluster,
	                                    .from = hello.from,
	                                    .to = hello.to,
	                                    .body_case = PEER__ENVELOPE__BODY_HELLO,
	                                    .hello = &hello};
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, DROPPED_HELLO_BYTES);
	enum err err = frame_pack(&envelope, &frame);
	check(err == ERR_OK);
	const char *url = arena_dup_string(arena, bytes_of(dropped->peer_urls, strcspn(dropped->peer_urls, ",")));
	if (peer_client_ask(client, url, buffer_bytes(&frame), arena, &answer) != ERR_OK)
		return peer_client_refusal(client) == security_refusal(TLS_FAULT_REVOKED, false) ||
		       peer_client_refusal(client) == security_refusal(TLS_FAULT_REVOKED, true);
	return answer->body_case == PEER__ENVELOPE__BODY_HELLO && !answer->hello->fresh &&
	       (lineage_includes(answer->cluster, dropped->claim) || lineage_includes(answer->from, dropped->claim));
}

static void dropped_round(struct replica *replica, struct peer_client *client)
{
	AUTO_ARENA struct arena arena = {0};
	const struct kv_member_list list = dropped_list(replica, &arena);
	uint64_t running[DROPPED_RUNNING_MAX] = {0};
	size_t count = 0;
	for (size_t at = 0; at < list.count && count < DROPPED_RUNNING_MAX && atomic_load(&replica->running); at++)
		if (dropped_answers(replica, client, &list.members[at], &arena))
			running[count++] = list.members[at].id;
	pthread_mutex_lock(&replica->facts_mutex);
	memcpy(replica->reporting->dropped_running, running, sizeof running);
	pthread_mutex_unlock(&replica->facts_mutex);
}

static bool dropped_gives_up(void *argument)
{
	struct replica *replica = argument;
	return !atomic_load(&replica->running);
}

static void *dropped_main(void *argument)
{
	struct replica *replica = argument;
	struct peer_client *client = peer_client_new(&(struct peer_client_options){
	    .answer_timeout_ms = TRANSPORT_HELLO_TIMEOUT_MS,
	    .answer_bytes_max = DROPPED_HELLO_BYTES,
	    .security = security_of(replica->options.peer_certificate, replica->options.plain_peers),
	    .look = dropped_gives_up,
	    .argument = replica});
	while (!dropped_gives_up(replica)) {
		dropped_round(replica, client);
		peer_client_pause(client, DROPPED_PAUSE_MS);
	}
	peer_client_free(client);
	return NULL;
}

void dropped_review(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct thread *thread = &replica->reporting->dropped_thread;
	if (thread->runs || !identity_is_restored(&replica->identity) ||
	    !replica_is_voter(replica, replica->identity.member) || dropped_list(replica, &arena).count == 0)
		return;
	enum err err = thread_start(thread, "dropped", dropped_main, replica);
	(void)err; /* logged; the next review tries again */
}

void dropped_describe(struct replica *replica, struct arena *arena, struct replica_status *status)
{
	uint64_t running[DROPPED_RUNNING_MAX];
	pthread_mutex_lock(&replica->facts_mutex);
	memcpy(running, replica->reporting->dropped_running, sizeof running);
	pthread_mutex_unlock(&replica->facts_mutex);
	if (running[0] == 0)
		return;
	const struct kv_member_list list = dropped_list(replica, arena);
	status->dropped.members = arena_zero(arena, DROPPED_RUNNING_MAX, sizeof *list.members);
	for (size_t at = 0; at < DROPPED_RUNNING_MAX; at++) {
		const struct kv_member *member = members_find(list.members, list.count, running[at]);
		if (member != NULL)
			status->dropped.members[status->dropped.count++] = *member;
	}
}
