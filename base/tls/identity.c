/* SPDX-License-Identifier: Apache-2.0 */
/* Which certificate a node uses, and which CAs it trusts, for the status. */
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "base/tls/private.h"

/* Only printable ASCII is kept, so that a name can be cut anywhere. */
static void identity_name(const X509_NAME *name, char text[TLS_CA_BYTES_MAX + 1])
{
	if (X509_NAME_get_text_by_NID(name, NID_commonName, text, TLS_CA_BYTES_MAX + 1) <= 0 || text[0] == '\0')
		X509_NAME_oneline(name, text, TLS_CA_BYTES_MAX + 1);
	for (char *at = text; *at != '\0'; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
}

static struct tls_identity identity_of(const X509 *certificate)
{
	AUTO_ARENA struct arena arena = {0};
	struct tls_identity identity = {0};
	if (certificate == NULL)
		return identity;
	snprintf(identity.serial, sizeof identity.serial, "%s", issue_serial(certificate, &arena));
	identity_name(X509_get_issuer_name(certificate), identity.ca);
	return identity;
}

bool identity_is_serial(const char *text)
{
	size_t size = strlen(text);
	return size != 0 && size <= TLS_SERIAL_BYTES_MAX && strspn(text, "0123456789ABCDEF") == size;
}

bool tls_identity_is_own(const struct tls_identity *identity)
{
	return bytes_have_prefix(bytes_of_string(identity->ca), BYTES_LITERAL(CERTIFICATE_CA_PREFIX)) &&
	       identity_is_serial(identity->serial);
}

struct tls_identity tls_other_identity(const struct tls *tls)
{
	return identity_of(SSL_get0_peer_certificate(tls_session(tls)));
}

struct tls_identity tls_context_identity(const struct tls_context *context)
{
	return identity_of(SSL_CTX_get0_certificate(tls_context_ssl(context)));
}

/* NULL: it is only there to complete the chain of another CA. */
static X509 *identity_find_issuing(STACK_OF(X509) * all, const X509_NAME *name)
{
	X509 *ca = X509_find_by_subject(all, name);
	for (int at = 0; at < sk_X509_num(all) && ca != NULL; at++)
		if (X509_NAME_cmp(X509_get_issuer_name(sk_X509_value(all, at)), name) == 0 &&
		    X509_NAME_cmp(X509_get_subject_name(sk_X509_value(all, at)), name) != 0)
			return NULL;
	return ca;
}

/* Such a name is listed twice, because it does not identify a CA. */
static bool identity_has_namesake(STACK_OF(X509) * all, const X509 *ca)
{
	for (int at = 0; at < sk_X509_num(all); at++)
		if (X509_subject_name_cmp(sk_X509_value(all, at), ca) == 0 &&
		    EVP_PKEY_eq(X509_get0_pubkey(sk_X509_value(all, at)), X509_get0_pubkey(ca)) != 1)
			return true;
	return false;
}

/* The list for clients has the names in the order of the file, which decides between CAs of the same age. */
size_t tls_context_cas(const struct tls_context *context, struct arena *arena, const char ***ret_names)
{
	STACK_OF(X509_NAME) *subjects = SSL_CTX_get_client_CA_list(tls_context_ssl(context));
	STACK_OF(X509) *all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(tls_context_ssl(context)));
	const char **names = NULL;
	size_t count = 0;
	int64_t newest_s = INT64_MIN;
	for (int at = 0; at < sk_X509_NAME_num(subjects); at++) {
		X509 *ca = identity_find_issuing(all, sk_X509_NAME_value(subjects, at));
		if (ca == NULL)
			continue;
		char *name = arena_zero(arena, TLS_CA_BYTES_MAX + 1, 1);
		identity_name(X509_get_subject_name(ca), name);
		names = arena_more(arena, names, count, sizeof *names);
		size_t place = count++;
		if (chain_seconds(X509_get0_notBefore(ca)) >= newest_s) {
			newest_s = chain_seconds(X509_get0_notBefore(ca));
		} else {
			names[place] = names[place - 1];
			place--;
		}
		names[place] = name;
		if (!identity_has_namesake(all, ca))
			continue;
		names = arena_more(arena, names, count, sizeof *names);
		memmove(names + place + 1, names + place, (count++ - place) * sizeof *names);
	}
	sk_X509_pop_free(all, X509_free);
	*ret_names = names;
	return count;
}
