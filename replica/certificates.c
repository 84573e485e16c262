/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A certificate from a CA of `etcfs cert` ends with the membership of its machine. The leader records the serial
 * numbers that each member uses in its row, which outlasts its removal. api/control/crl.c publishes those of the
 * removed members, and every node then refuses them as if they were revoked.
 *
 * Invariants:
 *  1. A certificate that a present member has used does not end. Members may share one, and a replacement may have the
 *     certificate of the member that it replaces.
 *  2. A joiner's certificate is recorded before it is let in, and so before the member that it replaces is removed.
 *  3. `etcfs recover` removes all other members, so it ends their certificates. If it was run on both sides of a
 *     partition, observers refuse the other side until that has a new certificate.
 *  4. A restore does the same with the members that the backup lists. By invariant 1, the machine that restores it
 *     keeps its certificate.
 */
#include "replica/private.h"

#include <string.h>

#include "base/clock.h"
#include "base/setting.h"

enum { CERTIFICATES_PROPOSAL_MS = 10000 };

struct membership {
	struct kv_member_list present, removed;
};

static bool members_have_certificate(const struct kv_member_list *list, const char *serial)
{
	for (size_t at = 0; at < list->count; at++)
		if (kv_member_has_certificate(&list->members[at], serial))
			return true;
	return false;
}

/* ---- recording ---- */

/* A connection keeps its certificate, so only the member's report tells of a renewal. A read-only member must not
 * claim the certificate of another member that way, nor push its own out of the record. */
static struct tls_identity certificate_reported(struct replica *replica, const struct membership *membership,
                                                const struct kv_member *member)
{
	struct report report = {0};
	if (!reports_find(replica->reports, member->id, &report) || !member->reads_only)
		return report.vitals.certificate;
	AUTO_ARENA struct arena arena = {0};
	const char *serial = report.vitals.certificate.serial;
	bool is_doubtful = members_have_certificate(&membership->present, serial) ||
	                   members_have_certificate(&membership->removed, serial) ||
	                   setting_list(member->certificates ?: "", &arena).count + 1 >= KV_MEMBER_CERTIFICATES_MAX;
	return is_doubtful ? (struct tls_identity){0} : report.vitals.certificate;
}

static struct tls_identity certificate_shown(struct replica *replica, uint64_t member)
{
	if (member != replica->identity.member)
		return transport_peer_certificate(replica->transport, member);
	struct tls_context *context = tls_files_context(replica->certificate);
	const struct tls_identity own = tls_context_identity(context);
	tls_context_unref(context);
	return own;
}

/* A certificate that a member uses now, and that its row lacks. The serial number is empty if there is none. */
static struct tls_identity certificate_unrecorded(struct replica *replica, const struct membership *membership,
                                                  const struct kv_member *member)
{
	const struct tls_identity used[] = {certificate_shown(replica, member->id),
	                                    certificate_reported(replica, membership, member)};
	for (size_t at = 0; at < sizeof used / sizeof *used; at++)
		if (tls_identity_is_own(&used[at]) && !kv_member_has_certificate(member, used[at].serial))
			return used[at];
	return (struct tls_identity){0};
}

static bool certificates_are_recorded(struct replica *replica)
{
	return replica->certificate != NULL && kv_cluster_version(replica_kv(replica)) >= KV_CLUSTER_SAFE;
}

enum err replica_record_certificate(struct replica *replica, uint64_t member, const struct tls_identity *certificate,
                                    replica_proposed done, void *argument)
{
	const struct kv_command command = {
	    .kind = KV_COMMAND_MEMBER,
	    .member = {
	        .id = member, .name = "", .peer_urls = "", .client_urls = "", .certificates = certificate->serial}};
	if (!certificates_are_recorded(replica) || !tls_identity_is_own(certificate))
		return ERR_UNSUPPORTED;
	uint64_t deadline_ns = clock_steady_ns() + CERTIFICATES_PROPOSAL_MS * CLOCK_NS_PER_MS;
	TRY(pending_add(replica->pending, &command, deadline_ns, done, argument));
	crew_want(replica->crew, CREW_RAFT);
	return ERR_OK;
}

/* The next review repeats a proposal that has failed. */
static void certificate_recorded(void *argument, enum err err, struct kv_result *result)
{
	struct replica *replica = argument;
	kv_result_free(result);
	atomic_fetch_sub(&replica->driver->recordings, 1);
}

void replica_certificates_review(struct replica *replica, struct arena *arena)
{
	struct membership membership;
	if (atomic_load(&replica->shown.leader) != replica->identity.member || !certificates_are_recorded(replica) ||
	    atomic_load(&replica->driver->recordings) != 0 || replica_session(replica) == 0 ||
	    replica_world_members(replica, arena, &membership.present, &membership.removed) != ERR_OK)
		return;
	for (size_t at = 0; at < membership.present.count; at++) {
		const struct kv_member *member = &membership.present.members[at];
		const struct tls_identity certificate = certificate_unrecorded(replica, &membership, member);
		atomic_fetch_add(&replica->driver->recordings, 1);
		if (replica_record_certificate(replica, member->id, &certificate, certificate_recorded, replica) !=
		    ERR_OK)
			atomic_fetch_sub(&replica->driver->recordings, 1);
	}
}

/* ---- ending ---- */

static bool certificate_is_in_use(struct replica *replica, const struct membership *membership, const char *serial,
                                  uint64_t except)
{
	for (size_t at = 0; at < membership->present.count; at++) {
		const struct kv_member *member = &membership->present.members[at];
		if (member->id != except &&
		    (kv_member_has_certificate(member, serial) ||
		     strcmp(certificate_unrecorded(replica, membership, member).serial, serial) == 0))
			return true;
	}
	return false;
}

struct replica_serials replica_ended_certificates(struct replica *replica, struct tls_published *known,
                                                  struct arena *arena)
{
	struct replica_serials ended = {0};
	struct membership membership;
	if (replica_is_observer(replica) || !certificates_are_recorded(replica) ||
	    replica_world_members(replica, arena, &membership.present, &membership.removed) != ERR_OK)
		return ended;
	for (size_t at = 0; at < membership.removed.count; at++) {
		const struct setting_list serials =
		    setting_list(membership.removed.members[at].certificates ?: "", arena);
		for (size_t nth = 0; nth < serials.count; nth++) {
			const char *serial = serials.words[nth];
			if ((known != NULL && tls_published_has_ended(known, serial)) ||
			    certificate_is_in_use(replica, &membership, serial, 0))
				continue;
			ended.items = arena_more(arena, ended.items, ended.count, sizeof *ended.items);
			ended.items[ended.count++] = serial;
		}
	}
	return ended;
}

bool replica_has_ended_certificate(struct replica *replica, const struct tls_identity *certificate)
{
	AUTO_ARENA struct arena arena = {0};
	struct membership membership;
	return tls_identity_is_own(certificate) &&
	       replica_world_members(replica, &arena, &membership.present, &membership.removed) == ERR_OK &&
	       members_have_certificate(&membership.removed, certificate->serial) &&
	       !certificate_is_in_use(replica, &membership, certificate->serial, 0);
}

bool replica_keeps_certificate(struct replica *replica, uint64_t id)
{
	AUTO_ARENA struct arena arena = {0};
	struct membership membership;
	if (replica->certificate == NULL ||
	    replica_world_members(replica, &arena, &membership.present, &membership.removed) != ERR_OK)
		return false;
	const struct kv_member *member = members_find(membership.removed.members, membership.removed.count, id)
	                                     ?: members_find(membership.present.members, membership.present.count, id);
	if (member == NULL || !address_has_tls(member->peer_urls))
		return false;
	const struct setting_list serials = setting_list(member->certificates ?: "", &arena);
	bool keeps = serials.count == 0;
	for (size_t at = 0; at < serials.count; at++)
		keeps |= certificate_is_in_use(replica, &membership, serials.words[at], id);
	return keeps;
}
