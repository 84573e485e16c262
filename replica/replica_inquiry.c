/* SPDX-License-Identifier: Apache-2.0 */
/* Questions to other members about their machines, and the replies. The replica carries them without reading them. They
 * need no agreement, and may be lost. */
#include "replica/private.h"

#include "base/check.h"
#include "base/proto.h"

void replica_hear_inquiries(struct replica *replica, const struct replica_inquiries *inquiries)
{
	check(!atomic_load(&replica->running));
	replica->inquiries = *inquiries;
}

/* Version 0.1.0 closes a connection that brings an unknown message. */
static enum err replica_may_inquire(struct replica *replica, uint64_t member)
{
	struct report report;
	if (!reports_find(replica->reports, member, &report) || !report_is_fresh(&report))
		return ERR_UNREACHABLE;
	return report.hears_inquiries ? ERR_OK : ERR_UNSUPPORTED;
}

enum err replica_send_inquiry(struct replica *replica, const struct replica_inquiry *inquiry)
{
	check(inquiry->body.size <= REPLICA_INQUIRY_BYTES_MAX);
	if (!atomic_load(&replica->running))
		return ERR_STOPPED;
	if (!inquiry->is_reply)
		TRY(replica_may_inquire(replica, inquiry->member));
	Peer__Inquiry message = {.base = PROTO_BASE(peer__inquiry),
	                         .ticket = inquiry->ticket,
	                         .is_reply = inquiry->is_reply,
	                         .body = proto_data(inquiry->body)};
	const Peer__Envelope envelope = {.base = PROTO_BASE(peer__envelope),
	                                 .cluster = replica->identity.cluster,
	                                 .from = replica->identity.member,
	                                 .to = inquiry->member,
	                                 .body_case = PEER__ENVELOPE__BODY_INQUIRY,
	                                 .inquiry = &message};
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, FRAME_HEADER_BYTES + FRAME_BODY_BYTES_MAX);
	TRY(frame_pack(&envelope, &frame));
	TRY(transport_send(replica->transport, inquiry->member, buffer_bytes(&frame)));
	transport_flush(replica->transport);
	return ERR_OK;
}

void replica_heard_inquiry(struct replica *replica, uint64_t member, const Peer__Inquiry *message)
{
	const struct replica_inquiry inquiry = {.member = member,
	                                        .ticket = message->ticket,
	                                        .is_reply = message->is_reply,
	                                        .body = proto_bytes(message->body)};
	if (replica->inquiries.heard != NULL && inquiry.body.size <= REPLICA_INQUIRY_BYTES_MAX)
		replica->inquiries.heard(replica->inquiries.argument, &inquiry);
}
