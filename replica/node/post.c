/* SPDX-License-Identifier: Apache-2.0 */
/* Hands work over: letters to the raft role, jobs to the log and apply roles, messages to other members. */
#include <stdlib.h>

#include "base/memory.h"
#include "base/proto.h"
#include "replica/node/node.h"

struct letter *letter_new(struct letter content)
{
	return memory_dup(&content, sizeof content);
}

void letter_free(struct letter *letter)
{
	if (letter->change_request != NULL)
		change_request_answer(letter->change_request, ERR_STOPPED);
	if (letter->lease_request != NULL)
		lease_request_answer(letter->lease_request, ERR_STOPPED);
	arena_fini(&letter->arena);
	free(letter);
}

void replica_drop_letters(struct mailbox_letter *letters)
{
	while (letters != NULL) {
		struct letter *letter = (struct letter *)letters;
		letters = letters->next;
		letter_free(letter);
	}
}

void replica_post(struct replica *replica, struct letter *letter)
{
	mailbox_post_always(replica->inbox, &letter->link);
	crew_want(replica->crew, CREW_RAFT);
}

void replica_write(struct replica *replica, struct write_job *job)
{
	pthread_mutex_lock(&replica->jobs_mutex);
	STAILQ_INSERT_TAIL(&replica->writes, job, next);
	pthread_mutex_unlock(&replica->jobs_mutex);
	crew_want(replica->crew, CREW_LOG);
}

void replica_apply_later(struct replica *replica, struct apply_job *job)
{
	pthread_mutex_lock(&replica->jobs_mutex);
	STAILQ_INSERT_TAIL(&replica->applies, job, next);
	pthread_mutex_unlock(&replica->jobs_mutex);
	crew_want(replica->crew, CREW_APPLY);
}

void replica_transfer(struct replica *replica, uint64_t member)
{
	if (atomic_load(&replica->running))
		replica_post(replica, letter_new((struct letter){.kind = LETTER_TRANSFER, .peer = member}));
}

enum err replica_send(struct replica *replica, uint64_t member, Peer__Envelope *envelope)
{
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, FRAME_HEADER_BYTES + FRAME_BODY_BYTES_MAX);
	envelope->base = (ProtobufCMessage)PROTO_BASE(peer__envelope);
	envelope->cluster = replica->identity.cluster;
	envelope->from = replica->identity.member;
	envelope->to = member;
	TRY(frame_pack(envelope, &frame));
	return transport_send(replica->transport, member, buffer_bytes(&frame));
}

void replica_keeper_wake(struct replica *replica)
{
	struct mailbox_letter *letter = memory_new(sizeof *letter);
	if (mailbox_post(replica->keeper_bell, letter) != ERR_OK)
		free(letter); /* it is awake, or stopped */
}
