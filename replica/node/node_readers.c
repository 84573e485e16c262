/* SPDX-License-Identifier: Apache-2.0 */
/* Judges the messages of members that only read, and follows whether this node is one of them. */
#include "replica/node/node.h"

#include <inttypes.h>

#include "base/bug.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/proto.h"

/* ---- who they are ---- */

bool replica_reads_only(struct replica *replica)
{
	return replica_is_observer(replica) || replica_is_reader(replica, replica->identity.member);
}

bool replica_is_reader(struct replica *replica, uint64_t member)
{
	return readers_have(replica->readers, member);
}

bool replica_has_readers(struct replica *replica)
{
	uint64_t ids[LIMIT_MEMBERS];
	return readers_list(replica->readers, ids) != 0;
}

bool replica_has_reader_among(struct replica *replica, struct tls_hosts *hosts)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_member_list list = {0};
	char host[ADDRESS_HOST_BYTES_MAX + 1];
	if (!replica_has_readers(replica))
		return false;
	bool has = replica_world_members(replica, &arena, &list, NULL) != ERR_OK;
	for (size_t i = 0; i < list.count && !has; i++) {
		const char *urls = replica_is_reader(replica, list.members[i].id) ? list.members[i].peer_urls : NULL;
		while (urls != NULL && !has) {
			urls = address_next_host(urls, host);
			has = tls_hosts_cover(hosts, host);
		}
	}
	return has;
}

static void replica_tell_rights(struct replica *replica, bool reads_only)
{
	if (atomic_exchange(&replica->told_reads_only, reads_only) == reads_only)
		return;
	if (reads_only)
		log_info("reads_only",
		         "name=%s reason=\"an administrator made this member read-only, so writes and locks fail "
		         "here\" remedy=\"make changes on another member; to permit them here, run `etcfs member "
		         "read-write %s` there\"",
		         replica->options.name, replica->options.name);
	else
		log_info("reads_and_writes", "name=%s", replica->options.name);
}

/* The transport has no connections before it starts, and is not open yet while the log is replayed. */
static void replica_restrict(struct replica *replica)
{
	uint64_t ids[LIMIT_MEMBERS];
	if (replica->transport != NULL)
		transport_restrict(replica->transport, ids, readers_list(replica->readers, ids));
}

void replica_follow_readers(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_member_list members = {0};
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	uint64_t index = kv_view_index(view);
	enum err err = kv_members(view, &arena, &members);
	kv_view_close(view);
	if (err != ERR_OK)
		return; /* logged; the known ones stay */
	readers_follow(replica->readers, &members, index);
	if (members_find(members.members, members.count, replica->identity.member) != NULL)
		readers_truncate(replica->readers, READERS_NAMED);
	replica_restrict(replica);
	replica_tell_rights(replica, replica_reads_only(replica));
}

void replica_foresee_readers(struct replica *replica, const struct write_job *job)
{
	if (job->truncate_from != 0)
		readers_truncate(replica->readers, job->truncate_from);
	for (size_t i = 0; i < job->count; i++) {
		if (job->entries[i].kind != RAFT_ENTRY_CONFIG)
			continue;
		readers_foresee(replica->readers, entry_payload(&job->entries[i]), job->entries[i].index);
		replica_restrict(replica);
	}
}

/* ---- their messages ---- */

static const char *message_name(const Peer__Envelope *envelope)
{
	if (envelope->body_case == PEER__ENVELOPE__BODY_RAFT)
		return raft_message_type_name((enum raft_message_type)envelope->raft->type);
	const ProtobufCFieldDescriptor *field =
	    protobuf_c_message_descriptor_get_field(&peer__envelope__descriptor, (unsigned)envelope->body_case);
	return field != NULL ? field->name : "UNKNOWN";
}

static bool replica_rewrite(struct replica *replica, struct arena *arena, Peer__Envelope *envelope)
{
	struct kv_member_list members = {0};
	struct bytes command = BYTES_NONE;
	ProtobufCBinaryData *sent = &envelope->forward->command;
	enum err err = replica_world_members(replica, arena, &members, NULL);
	if (err == ERR_OK)
		err = reader_command(envelope->from, proto_bytes(*sent), &members, arena, &command);
	*sent = proto_data(command);
	return err == ERR_OK;
}

/* A status comes each second, and on each new connection. */
static bool replica_doubts(struct replica *replica, const Peer__Envelope *envelope)
{
	if (envelope->body_case == PEER__ENVELOPE__BODY_STATUS)
		readers_doubt(replica->readers, envelope->from,
		              !transport_is_proven(replica->transport, envelope->from));
	if (!readers_are_doubted(replica->readers, envelope->from))
		return false;
	if (transport_may_complain(replica->transport))
		log_warn("reader_refused",
		         "member=%016" PRIx64
		         " reason=\"this member is read-only, but its certificate covers the host of "
		         "another member, too\" remedy=\"give it a certificate that covers only its own host\"",
		         envelope->from);
	return true;
}

/* This node's knowledge can be wrong: its entry was never committed, or it has missed that the member may write again.
 * If that member leads, only it can send the correction. So the word of a member with full rights counts. */
static bool replica_others_follow(struct replica *replica, uint64_t member, struct arena *arena)
{
	struct report *reports;
	for (size_t i = reports_all(replica->reports, arena, &reports); i-- > 0;)
		if (reports[i].leader == member && reports[i].term >= atomic_load(&replica->shown.term) &&
		    !readers_have(replica->readers, reports[i].member))
			return true;
	return false;
}

bool replica_admits(struct replica *replica, struct arena *arena, Peer__Envelope *envelope)
{
	if (!readers_have(replica->readers, envelope->from) || HAS_BUG(READER_HEARD))
		return true;
	if (replica_doubts(replica, envelope))
		return false;
	bool may = reader_may_send(envelope, atomic_load(&replica->shown.term));
	if (!may && replica_others_follow(replica, envelope->from, arena))
		return true;
	uint64_t cost_ms = may ? reader_message_cost_ms(envelope) : 0;
	if (cost_ms != 0 && !readers_afford(replica->readers, envelope->from, cost_ms, clock_steady_ns()))
		return false;
	if (may && envelope->body_case == PEER__ENVELOPE__BODY_FORWARD)
		may = replica_rewrite(replica, arena, envelope);
	if (may && envelope->body_case == PEER__ENVELOPE__BODY_STATUS)
		reader_status_trim(envelope->status);
	if (!may && transport_may_complain(replica->transport))
		log_warn("reader_refused",
		         "member=%016" PRIx64 " message=%s reason=\"this member is read-only\" remedy=\"if this "
		         "continues, check the programs on that machine\"",
		         envelope->from, message_name(envelope));
	return may;
}
