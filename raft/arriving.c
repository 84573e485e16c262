/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signs of life on a slow link. A large message can take longer than an election timeout to send, and heartbeats or
 * their answers wait behind it. So its bytes keep the receiver's timers from expiring, and the receiver tells the
 * sender that it is getting them.
 *
 * The bytes may have left their sender long ago, and belong to no round. So they confirm no read and renew no lease.
 */
#include "raft/core.h"

void raft_on_arriving(struct raft *raft, const struct raft_event *event)
{
	struct raft_peer *peer = raft->role == RAFT_LEADER ? raft_peers_find(&raft->peers, event->peer) : NULL;
	if (peer != NULL) {
		peer->heard_ms = raft->now_ms;
		if (RAFT_HAS_BUG(ARRIVING_CONFIRMS))
			peer->round_acked = raft->lease.round;
	} else if (event->peer == raft->leader) {
		raft_stay_loyal(raft);
	} else {
		return;
	}
	/* A damaged node answers no heartbeat either, because it cannot help the leader to commit. */
	if (!raft->damaged)
		raft_send(raft, (struct raft_message){.type = RAFT_RECEIVING, .to = event->peer});
}

/* Unlike the answer to a heartbeat, this does not suggest that earlier messages were lost, so none is repeated. A
 * follower ignores it, because a node that has stopped leading still receives what was sent to it. */
void raft_recv_receiving(struct raft *raft, const struct raft_message *message)
{
	raft_peer_heard(raft, &(struct raft_message){.from = message->from, .term = message->term});
}
