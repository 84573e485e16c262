/* SPDX-License-Identifier: Apache-2.0 */
/* Summarizes the revocation lists of a context, so that nodes can compare them: see struct tls_revocations. */
#include <openssl/sha.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/cursor.h"
#include "base/memory.h"
#include "base/tls/private.h"

/* Lists are matched to certificates by the name of their issuer, so the name identifies a CA here, too. */
static uint32_t revoked_name_hash(const X509_NAME *name)
{
	return (uint32_t)X509_NAME_hash_ex(name, NULL, NULL, NULL);
}

static uint64_t revoked_entry_hash(uint32_t ca, const X509_REVOKED *entry)
{
	const ASN1_INTEGER *serial = X509_REVOKED_get0_serialNumber(entry);
	uint8_t hash[SIGN_DIGEST_BYTES];
	sign_digest(bytes_of(ASN1_STRING_get0_data(serial), (size_t)ASN1_STRING_length(serial)), hash);
	struct cursor cursor = cursor_over(bytes_of(hash, sizeof hash));
	return (cursor_u64(&cursor) + ca) | 1; /* a map cannot hold 0 */
}

static struct tls_ca_revocations *revoked_find(const struct revoked *revoked, const X509_NAME *name)
{
	uint32_t ca = revoked_name_hash(name);
	for (size_t at = 0; at < revoked->ca_count; at++)
		if (revoked->cas[at].ca == ca)
			return &revoked->cas[at];
	return NULL;
}

static void revoked_add_ca(struct revoked *revoked, const X509_NAME *name, const struct tls_options *options)
{
	if (revoked_find(revoked, name) != NULL)
		return;
	revoked->cas = memory_resize(revoked->cas, revoked->ca_count + 1, sizeof *revoked->cas);
	revoked->cas[revoked->ca_count++] = (struct tls_ca_revocations){
	    .ca = revoked_name_hash(name), .is_for_clients = !options->for_peers && !options->for_feed};
}

/* An intermediate CA in the node's own chain need not be in the CA file. It counts if the CA above it is trusted. */
void revoked_add_cas(struct revoked *revoked, SSL_CTX *ssl, const struct tls_options *options)
{
	STACK_OF(X509) *chain = NULL;
	STACK_OF(X509) *all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ssl));
	for (int at = 0; at < sk_X509_num(all); at++)
		revoked_add_ca(revoked, X509_get_subject_name(sk_X509_value(all, at)), options);
	sk_X509_pop_free(all, X509_free);
	SSL_CTX_get0_chain_certs(ssl, &chain);
	for (int at = sk_X509_num(chain) - 1; at >= 0; at--)
		if (revoked_find(revoked, X509_get_issuer_name(sk_X509_value(chain, at))) != NULL)
			revoked_add_ca(revoked, X509_get_subject_name(sk_X509_value(chain, at)), options);
	X509 *own = SSL_CTX_get0_certificate(ssl);
	struct tls_ca_revocations *issuer = own != NULL ? revoked_find(revoked, X509_get_issuer_name(own)) : NULL;
	if (issuer != NULL) { /* it comes first, because a summary has room for only a few */
		const struct tls_ca_revocations first = revoked->cas[0];
		revoked->cas[0] = *issuer;
		*issuer = first;
	}
}

void revoked_add_list(struct revoked *revoked, X509_CRL *list)
{
	struct tls_ca_revocations *ca = revoked_find(revoked, X509_CRL_get_issuer(list));
	STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
	if (ca == NULL) /* for example, it is left over from a CA that is no longer trusted */
		return;
	int64_t issued_s = chain_seconds(X509_CRL_get0_lastUpdate(list));
	ca->issued_s = MAX(ca->issued_s, MAX(issued_s, 1));
	for (int at = 0; at < sk_X509_REVOKED_num(entries); at++) {
		uint64_t hash = revoked_entry_hash(ca->ca, sk_X509_REVOKED_value(entries, at));
		if (map_find(&revoked->entries, hash) != NULL)
			continue;
		map_set(&revoked->entries, hash, revoked);
		ca->count++;
		ca->digest ^= hash;
	}
}

void revoked_copy(struct revoked *copy, const struct revoked *revoked)
{
	uint64_t hash;
	void *value;
	*copy = (struct revoked){.ca_count = revoked->ca_count};
	if (revoked->ca_count != 0)
		copy->cas = memory_dup(revoked->cas, revoked->ca_count * sizeof *revoked->cas);
	for (size_t at = 0; map_next(&revoked->entries, &at, &hash, &value);)
		map_set(&copy->entries, hash, copy);
}

void revoked_fini(struct revoked *revoked)
{
	map_fini(&revoked->entries);
	free(revoked->cas);
}

/* If there are too many CAs, one that has a list displaces the last one that has none. */
static void revocations_add(struct tls_revocations *summary, const struct tls_ca_revocations *ca)
{
	size_t place = summary->count;
	for (size_t at = 0; at < summary->count; at++) {
		if (summary->cas[at].ca == ca->ca && summary->cas[at].is_for_clients == ca->is_for_clients)
			return;
		if (summary->count == TLS_REVOCATIONS_MAX && summary->cas[at].issued_s == 0 && ca->issued_s != 0)
			place = at;
	}
	if (place == TLS_REVOCATIONS_MAX)
		return;
	summary->cas[place] = *ca;
	summary->count = MAX(summary->count, place + 1);
}

void revoked_summarize(const struct revoked *revoked, struct tls_revocations *summary)
{
	for (size_t at = 0; at < revoked->ca_count; at++)
		revocations_add(summary, &revoked->cas[at]);
}
