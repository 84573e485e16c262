/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of files that programs are still writing, here and on other members. They travel with the status, because no
 * agreement is needed. */
#include "replica/health/health.h"
#include "replica/upstream/upstream.h"

#include "base/check.h"
#include "base/proto.h"

void replica_share_writing(struct replica *replica, const struct replica_writers *writers)
{
	check(!atomic_load(&replica->running));
	replica->writers = *writers;
}

Peer__Writing *replica_own_writing(struct replica *replica, struct arena *arena)
{
	if (replica->writers.tell == NULL)
		return NULL;
	/* Read this before the list: a file is on the list before its commit counts as applied. */
	uint64_t applied = atomic_load(&replica->applied);
	struct replica_writing own = replica->writers.tell(replica->writers.argument, arena);
	check(own.count <= REPLICA_WRITING_MAX);
	own.member = replica->identity.member;
	own.applied = own.applied > applied ? own.applied : applied;
	if (replica->upstream->open_files != NULL)
		open_files_hear(replica->upstream->open_files, &own);
	Peer__Writing *writing = arena_take(arena, sizeof *writing);
	*writing = (Peer__Writing){
	    .base = PROTO_BASE(peer__writing),
	    .applied = own.applied,
	    .n_files = own.count,
	    .files = (uint64_t *)own.files,
	    .last_saves = proto_data(own.last_saves),
	};
	return writing;
}

void replica_heard_writing(struct replica *replica, uint64_t member, const Peer__Writing *writing)
{
	if (writing == NULL || writing->n_files > REPLICA_WRITING_MAX ||
	    writing->last_saves.len > REPLICA_SAVES_BYTES_MAX)
		return;
	const struct replica_writing heard = {.member = member,
	                                      .applied = writing->applied,
	                                      .files = writing->files,
	                                      .count = writing->n_files,
	                                      .last_saves = proto_bytes(writing->last_saves)};
	if (replica->upstream->open_files != NULL && !replica_is_reader(replica, member))
		open_files_hear(replica->upstream->open_files, &heard);
	if (replica->writers.heard != NULL)
		replica->writers.heard(replica->writers.argument, &heard);
}
