/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/revocations.h"

#include <string.h>

#include "base/cursor.h"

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
	if (!revocations->is_known)
		return BYTES_NONE;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, REVOCATIONS_BYTES_MAX);
	buffer_put_u8(&buffer, (uint8_t)revocations->count);
	for (size_t at = 0; at < revocations->count; at++) {
		const struct tls_ca_revocations *ca = &revocations->cas[at];
		buffer_put_u8(&buffer, ca->is_for_clients);
		buffer_put_u32(&buffer, ca->ca);
		buffer_put_u32(&buffer, ca->count);
		buffer_put_u64(&buffer, (uint64_t)ca->issued_s);
		buffer_put_u64(&buffer, ca->digest);
	}
	return bytes_of(memcpy(room, buffer_bytes(&buffer).data, buffer.size), buffer.size);
}

struct tls_revocations revocations_decode(struct bytes bytes)
{
	struct cursor cursor = cursor_over(bytes);
	struct tls_revocations revocations = {.is_known = true, .count = cursor_u8(&cursor)};
	cursor.bad |= revocations.count > TLS_REVOCATIONS_MAX;
	for (size_t at = 0; at < revocations.count && !cursor.bad; at++) {
		struct tls_ca_revocations *ca = &revocations.cas[at];
		ca->is_for_clients = cursor_u8(&cursor) != 0;
		ca->ca = cursor_u32(&cursor);
		ca->count = cursor_u32(&cursor);
		ca->issued_s = (int64_t)cursor_u64(&cursor);
		ca->digest = cursor_u64(&cursor);
	}
	return cursor.bad ? (struct tls_revocations){0} : revocations;
}
