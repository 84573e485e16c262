/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network between the nodes, in place of replica/peer/transport.h. Frames are copied, lost, delayed for long, and
 * reordered. Received frames are split, checked and unpacked as from a stream. Frames of the core are also repeated
 * (raft/raft.h allows it). Others are not, because a stream never repeats data, and a proposal that its leader has
 * refused may be given up for good.
 */
#pragma once

#include "base/bytes.h"
#include "tests/sim/stack_world.h"

struct weather {
	uint32_t drop_ppm, repeat_ppm, late_ppm, refuse_ppm;
	uint64_t delay_us_max, late_us_max;
	/* Slow links: with this chance, a frame with a transaction is large, and takes that long to send. Later frames
	 * wait behind it. */
	uint32_t large_ppm;
	uint64_t large_us;
};

void network_begin(void);
void network_end(void); /* loses frames under way */
struct weather *network_weather(void);
void network_cut(unsigned from, unsigned to);
bool network_is_cut(unsigned from, unsigned to);
void network_heal(void);
/* The most large frames that one link has carried since the last call. */
unsigned network_take_large_max(void);
/* Loses the frames that the node has sent and that are under way. */
void network_silence(unsigned from);
/* The node is down: it neither sends nor receives. */
void network_forget(unsigned node);
/* Sends a frame that no program of ours would send, from a member that only reads. It arrives only if the receiver
 * knows by then that the member only reads. */
void network_forge(unsigned from, unsigned to, struct bytes frame);
/* True if the node has a free thread. Then network_flush_later() may be called. */
bool network_has_thread(unsigned node);
/* A thread of the node calls replica_flush() soon, as the loop of the API does. */
void network_flush_later(unsigned node);
/* Tells the node that its connection to the peer broke. */
void network_break(unsigned node, unsigned peer);
