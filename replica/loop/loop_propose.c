/* SPDX-License-Identifier: Apache-2.0 */
/* Proposals: a follower sends them to the leader, and the leader appends them. */
#include "replica/loop/loop_private.h"

#include "base/limits.h"
#include "base/proto.h"

/* ---- the leader ---- */

enum err loop_append(struct loop *loop, size_t count, uint64_t *ret_index)
{
	for (size_t i = 0; i < count; i++)
		loop->proposed[i] = (struct raft_entry){
		    .kind = RAFT_ENTRY_COMMAND, .size_bytes = (uint32_t)blob_bytes(loop->tries[i].command).size};
	struct loop_source source = {.count = count, .entries = loop->proposed, .tries = loop->tries};
	struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .entries = loop->proposed, .count = count};
	*ret_index = loop->window.next;
	return loop_step(loop, event, &source);
}

static void loop_answer(struct loop *loop, const struct forwarded *forwarded, uint64_t attempt, enum err err,
                        uint64_t index)
{
	uint32_t outcome = err == ERR_OK ? 0 : err == ERR_BUSY ? 2 : 1;
	Peer__ForwardReply reply = {.base = PROTO_BASE(peer__forward_reply),
	                            .attempt = attempt,
	                            .nonce = forwarded->nonce,
	                            .outcome = outcome,
	                            .index = index,
	                            .term = atomic_load(&loop->shown->term)};
	Peer__Envelope envelope = {.base = PROTO_BASE(peer__envelope),
	                           .body_case = PEER__ENVELOPE__BODY_FORWARD_REPLY,
	                           .forward_reply = &reply};
	if (forwarded->from == loop->member)
		loop_on_forward_reply(loop, &reply);
	else
		loop_send(loop, forwarded->from, &envelope, 0);
}

/* Leaves the proposals that no read lease holds up. Returns their number. */
static size_t loop_admit_offered(struct loop *loop)
{
	size_t count = 0;
	for (size_t i = 0; i < loop->forwarded_count; i++) {
		if (loop_admits(loop, loop->tries[i].command, &loop->forwarded[i], count)) {
			loop->forwarded[count] = loop->forwarded[i];
			loop->tries[count++] = loop->tries[i];
		} else if (!loop_park(loop, &loop->forwarded[i], &loop->tries[i])) {
			loop_answer(loop, &loop->forwarded[i], loop->tries[i].attempt, ERR_BUSY, 0);
			blob_unref(loop->tries[i].command);
		}
	}
	return count;
}

void loop_append_offered(struct loop *loop)
{
	size_t count = loop_admit_offered(loop);
	uint64_t index = 0;
	enum err err = count != 0 ? loop_append(loop, count, &index) : ERR_OK;
	for (size_t i = 0; i < count; i++) {
		loop_answer(loop, &loop->forwarded[i], loop->tries[i].attempt, err, index + i);
		blob_unref(loop->tries[i].command);
	}
	loop->forwarded_count = loop->forwarded_bytes = 0;
}

void loop_offer(struct loop *loop, const struct forwarded *forwarded, const struct pending_try *try)
{
	if (loop->forwarded_count == PENDING_TAKE_MAX || loop->forwarded_bytes >= PENDING_TAKE_BYTES_MAX)
		loop_append_offered(loop);
	loop->tries[loop->forwarded_count] = *try;
	loop->forwarded[loop->forwarded_count++] = *forwarded;
	loop->forwarded_bytes += blob_bytes(try->command).size;
}

void loop_on_forward(struct loop *loop, uint64_t from, const Peer__Forward *forward)
{
	struct forwarded forwarded = {.from = from, .nonce = forward->nonce};
	if (forward->shown != NULL)
		forwarded.shown =
		    (struct read_lease_ask){.nonce = forward->shown->nonce, .number = forward->shown->number};
	if (forward->command.len == 0 || forward->command.len > LIMIT_ENTRY_BYTES)
		loop_answer(loop, &forwarded, forward->attempt, ERR_INVALID, 0);
	else
		loop_offer(loop, &forwarded,
		           &(struct pending_try){.attempt = forward->attempt,
		                                 .command = blob_new(proto_bytes(forward->command))});
}

/* ---- the proposer ---- */

static void loop_forward(struct loop *loop, uint64_t leader, const struct pending_try *try)
{
	const struct read_lease_ask ask = loop_shown(loop, try);
	Peer__ReadLeases shown = {.base = PROTO_BASE(peer__read_leases), .nonce = ask.nonce, .number = ask.number};
	Peer__Forward forward = {
	    .base = PROTO_BASE(peer__forward),
	    .attempt = try->attempt,
	    .nonce = loop->nonce,
	    .command = proto_data(blob_bytes(try->command)),
	    .shown = ask.number != 0 ? &shown : NULL,
	};
	Peer__Envelope envelope = {
	    .base = PROTO_BASE(peer__envelope), .body_case = PEER__ENVELOPE__BODY_FORWARD, .forward = &forward};
	if (loop_send(loop, leader, &envelope, 0))
		return;
	pending_refused(loop->pending, try->attempt); /* no leader has it */
	loop_pause(loop);
}

bool loop_propose_some(struct loop *loop)
{
	uint64_t leader = atomic_load(&loop->shown->leader);
	loop->gathers_until_ns = pending_gathers_until(loop->pending, loop->now_ns);
	if (leader == 0 || loop->now_ns < loop->pause_until_ns || loop->gathers_until_ns != 0)
		return false;
	size_t count = pending_take(loop->pending, loop->now_ns, loop->tries);
	for (size_t i = 0; i < count; i++) {
		if (leader == loop->member) {
			loop->forwarded[loop->forwarded_count++] =
			    (struct forwarded){leader, loop->nonce, loop_shown(loop, &loop->tries[i])};
			continue;
		}
		loop_forward(loop, leader, &loop->tries[i]);
		blob_unref(loop->tries[i].command);
	}
	loop_append_offered(loop);
	return count != 0 && loop->now_ns >= loop->pause_until_ns;
}

void loop_on_forward_reply(struct loop *loop, const Peer__ForwardReply *reply)
{
	if (reply->nonce != loop->nonce)
		return; /* for an earlier start of this node */
	if (reply->outcome == 0) {
		pending_accepted(loop->pending, reply->attempt, reply->index, reply->term);
		return;
	}
	pending_refused(loop->pending, reply->attempt);
	loop_pause(loop);
}
