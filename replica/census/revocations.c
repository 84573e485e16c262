/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/revocations.h"

#include "base/check.h"
#include "base/proto.h"
#include "replica/census/census.pb-c.h"

/* Returns all->count if the CA is not there. */
static size_t revocations_find(const struct tls_revocations *all, const struct tls_ca_revocations *ca)
{
	size_t at = 0;
	while (at < all->count && (all->cas[at].ca != ca->ca || all->cas[at].is_for_clients != ca->is_for_clients))
		at++;
	return at;
}

/* The digest only breaks ties, so that all members choose the same reference. */
static bool revocations_are_later(const struct tls_ca_revocations *one, const struct tls_ca_revocations *other)
{
	if (one->issued_s != other->issued_s)
		return one->issued_s > other->issued_s;
	return one->count != other->count ? one->count > other->count : one->digest > other->digest;
}

void revocations_merge(struct tls_revocations *latest, const struct tls_revocations *node)
{
	latest->is_known = true;
	for (const struct tls_ca_revocations *ca = node->cas; ca < node->cas + node->count; ca++) {
		size_t at = revocations_find(latest, ca);
		if (ca->issued_s == 0 || at == TLS_REVOCATIONS_MAX)
			continue;
		if (at == latest->count)
			latest->cas[latest->count++] = *ca;
		else if (revocations_are_later(ca, &latest->cas[at]))
			latest->cas[at] = *ca;
	}
}

bool revocations_are_outdated(const struct tls_revocations *node, const struct tls_revocations *latest)
{
	for (const struct tls_ca_revocations *ca = latest->cas; ca < latest->cas + latest->count; ca++) {
		size_t at = revocations_find(node, ca);
		if (node->is_known ? at < node->count && node->cas[at].digest != ca->digest
		                   : ca->count != 0 && !ca->is_for_clients)
			return true;
	}
	return false;
}

struct bytes revocations_encode(const struct tls_revocations *revocations, uint8_t room[REVOCATIONS_BYTES_MAX])
{
	Census__CaRevocations cas[TLS_REVOCATIONS_MAX], *pointers[TLS_REVOCATIONS_MAX];
	const Census__Revocations message = {.base = PROTO_BASE(census__revocations),
	                                     .is_known = revocations->is_known,
	                                     .n_cas = revocations->count,
	                                     .cas = pointers};
	for (size_t at = 0; at < revocations->count; at++) {
		const struct tls_ca_revocations *ca = &revocations->cas[at];
		cas[at] = (Census__CaRevocations){.base = PROTO_BASE(census__ca_revocations),
		                                  .is_for_clients = ca->is_for_clients,
		                                  .ca = ca->ca,
		                                  .count = ca->count,
		                                  .issued_s = ca->issued_s,
		                                  .digest = ca->digest};
		pointers[at] = &cas[at];
	}
	check(census__revocations__get_packed_size(&message) <= REVOCATIONS_BYTES_MAX);
	return bytes_of(room, census__revocations__pack(&message, room));
}

struct tls_revocations revocations_decode(struct bytes bytes)
{
	AUTO_ARENA struct arena arena = {0};
	ProtobufCAllocator allocator = proto_allocator(&arena);
	const Census__Revocations *message = bytes.size <= REVOCATIONS_BYTES_MAX
	                                         ? census__revocations__unpack(&allocator, bytes.size, bytes.data)
	                                         : NULL;
	if (message == NULL || !message->is_known || message->n_cas > TLS_REVOCATIONS_MAX)
		return (struct tls_revocations){0};
	struct tls_revocations revocations = {.is_known = true, .count = message->n_cas};
	for (size_t at = 0; at < message->n_cas; at++) {
		const Census__CaRevocations *ca = message->cas[at];
		revocations.cas[at] = (struct tls_ca_revocations){.is_for_clients = ca->is_for_clients,
		                                                  .ca = ca->ca,
		                                                  .count = ca->count,
		                                                  .issued_s = ca->issued_s,
		                                                  .digest = ca->digest};
	}
	return revocations;
}
