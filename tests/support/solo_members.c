/* SPDX-License-Identifier: Apache-2.0 */
/* The part of tests/support/solo.h that concerns other members: there are none, and there have never been any. */
#include "replica/replica.h"

/* The only member writes. */
bool replica_has_readers(struct replica *replica)
{
	return false;
}

bool replica_is_reader(struct replica *replica, uint64_t member)
{
	return false;
}

bool replica_has_reader_among(struct replica *replica, struct tls_hosts *hosts)
{
	return false;
}

bool replica_reads_only(struct replica *replica)
{
	(void)replica;
	return false;
}

struct replica_serials replica_ended_certificates(struct replica *replica, struct tls_published *known,
                                                  struct arena *arena)
{
	return (struct replica_serials){0};
}

bool replica_keeps_certificate(struct replica *replica, uint64_t id)
{
	return false;
}

enum err replica_queue_quorum_barrier(struct replica *replica, uint64_t deadline_ns, replica_ready ready,
                                      void *argument, bool *ret_pending)
{
	return replica_barrier(replica, deadline_ns, ready, argument, ret_pending);
}
