/* SPDX-License-Identifier: Apache-2.0 */
/* Sends digests as a voter, and takes them as a learner: see replica/health/digest.h. */
#include "replica/health/health.h"
#include "replica/node/node.h"

#include "base/clock.h"

/* ---- at a voter ---- */

static void digest_send(struct replica *replica, struct digest_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++) {
		Peer__Envelope envelope = {.body_case = PEER__ENVELOPE__BODY_DIGEST, .digest = &batch->digest};
		if (replica_send(replica, batch->to[i], &envelope) != ERR_OK)
			digests_lost(replica->reporting->digests, batch->to[i]);
	}
	if (batch->count != 0)
		transport_flush(replica->transport);
}

/* A close leaves on the thread that brought it, so that it is ahead of the next change from the same connection. */
void replica_forward_status(struct replica *replica, uint64_t member, const Peer__Status *status)
{
	if (replica_is_learner(replica, replica->identity.member) || !replica_is_learner(replica, member))
		return;
	AUTO_ARENA struct arena arena = {0};
	const struct digest_status heard = {.member = member,
	                                    .heard_ns = clock_steady_ns(),
	                                    .status = status,
	                                    .commit = atomic_load(&replica->shown.commit),
	                                    .is_late =
	                                        status->applied < vitals_old_commit(&replica->reporting->vitals)};
	struct digest_batch batch = digests_heard(replica->reporting->digests, &heard, &arena);
	digest_send(replica, &batch);
}

void replica_digest_review(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	const struct raft_config config = replica_config(replica, arena), none = {0};
	digests_keep(replica->reporting->digests,
	             topology_is_voter(&config, replica->identity.member) ? &config : &none);
	struct digest_round round = digests_round(replica->reporting->digests, now_ns, arena);
	digest_send(replica, &round.whole);
	digest_send(replica, &round.news);
}

/* ---- at a learner ---- */

static void digest_take_entry(struct replica *replica, const Peer__DigestEntry *entry)
{
	AUTO_ARENA struct arena arena = {0};
	Peer__Status *status = digest_entry_status(entry, &arena);
	if (status == NULL || entry->member == replica->identity.member)
		return;
	if (replica_is_reader(replica, entry->member)) /* the voter may not know that yet */
		reader_status_trim(status);
	if (reports_forwarded(replica->reports, entry, status) && entry->valid_ms != 0)
		replica_heard_writing(replica, entry->member, status->writing);
}

void replica_heard_digest(struct replica *replica, const Peer__Digest *digest)
{
	for (size_t i = 0; i < digest->n_entries && i < LIMIT_MEMBERS; i++)
		digest_take_entry(replica, digest->entries[i]);
}
