/* SPDX-License-Identifier: Apache-2.0 */
/* The CAs above a certificate: which of them expires first, and one that OpenSSL does not find. */
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "base/tls/private.h"

int64_t chain_seconds(const ASN1_TIME *time)
{
	struct tm date;
	return ASN1_TIME_to_tm(time, &date) == 1 ? timegm(&date) : 0;
}

static int64_t chain_end_s(const X509 *certificate)
{
	return chain_seconds(X509_get0_notAfter(certificate));
}

static bool chain_is_issuer(X509 *issuer, X509 *certificate)
{
	bool is_issuer = X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(certificate)) == 0 &&
	                 X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
	ERR_clear_error();
	return is_issuer;
}

/* The CA that lasts longest, because a renewed one may be in a file beside its former self. With a certificate, only
 * its issuers count. NULL: there is none. */
static X509 *chain_find_ca(STACK_OF(X509) * all, X509 *certificate)
{
	X509 *best = NULL;
	for (int at = 0; at < sk_X509_num(all); at++) {
		X509 *ca = sk_X509_value(all, at);
		if ((best == NULL || chain_end_s(ca) > chain_end_s(best)) &&
		    (certificate == NULL || chain_is_issuer(ca, certificate)))
			best = ca;
	}
	return best;
}

static void chain_note(struct chain_expiry *expiry, X509 *ca, const char *file)
{
	if (ca != NULL && chain_end_s(ca) <= expiry->end_s)
		*expiry = (struct chain_expiry){.end_s = chain_end_s(ca), .ca = ca, .file = file};
}

struct chain_expiry chain_find_expiry(SSL_CTX *ssl, const struct tls_options *options)
{
	X509 *certificate = SSL_CTX_get0_certificate(ssl), *anchor = NULL;
	STACK_OF(X509) *shown = NULL, *trusted = NULL;
	struct chain_expiry expiry = {.end_s = chain_end_s(certificate), .file = options->cert_file};
	SSL_CTX_get0_chain_certs(ssl, &shown);
	if (SSL_CTX_get_verify_mode(ssl) != SSL_VERIFY_NONE && options->ca_file != NULL)
		trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ssl));
	for (int depth = 0; depth <= sk_X509_num(shown) + 1 && certificate != NULL && anchor == NULL; depth++) {
		anchor = chain_find_ca(trusted, certificate);
		certificate = anchor == NULL ? chain_find_ca(shown, certificate) : NULL;
		chain_note(&expiry, certificate, options->cert_file);
	}
	/* If the other side has other CAs than this one, nobody gets in once the last of them has expired. */
	chain_note(&expiry, anchor != NULL ? anchor : chain_find_ca(trusted, NULL), options->ca_file);
	if (expiry.ca != NULL && X509_cmp(expiry.ca, SSL_CTX_get0_certificate(ssl)) == 0)
		expiry = (struct chain_expiry){.end_s = expiry.end_s, .file = options->cert_file}; /* self-signed */
	sk_X509_pop_free(trusted, X509_free); /* the store keeps them */
	return expiry;
}

/* OpenSSL takes a certificate for self-signed if it has the name of its CA, and no key identifier says otherwise. Go,
 * and so etcd, looks at the signature. With the CA in the chain, OpenSSL goes on to check both as usual. */
int chain_add_namesake(int is_good, X509_STORE_CTX *judge)
{
	STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(judge);
	if (is_good == 1 || X509_STORE_CTX_get_error(judge) != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
	    sk_X509_num(chain) != 1)
		return is_good;
	X509 *certificate = sk_X509_value(chain, 0);
	STACK_OF(X509) *trusted = X509_STORE_CTX_get1_certs(judge, X509_get_issuer_name(certificate));
	X509 *ca = chain_find_ca(trusted, certificate);
	bool is_added = ca != NULL && X509_check_trust(ca, X509_TRUST_DEFAULT, 0) != X509_TRUST_REJECTED &&
	                X509_add_cert(chain, ca, X509_ADD_FLAG_UP_REF) == 1;
	if (is_added)
		X509_STORE_CTX_set_error(judge, X509_V_OK);
	sk_X509_pop_free(trusted, X509_free);
	return is_added;
}
