/* SPDX-License-Identifier: Apache-2.0 */
/* The certificate of the other side, for as long as somebody needs it: its kind, and its hosts. */
#include <openssl/x509v3.h>
#include <string.h>

#include "base/check.h"
#include "base/tls/private.h"

enum { CERTIFICATE_STORE_SLOT = 0 }; /* the application's data in an X509_STORE */

static bool name_has(const X509_NAME *name, int field, bool (*matches)(struct bytes text))
{
	int at = X509_NAME_get_index_by_NID(name, field, -1);
	const ASN1_STRING *text = at >= 0 ? X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)) : NULL;
	return text != NULL && matches(bytes_of(ASN1_STRING_get0_data(text), (size_t)ASN1_STRING_length(text)));
}

static bool is_own_ca(struct bytes common_name)
{
	return bytes_have_prefix(common_name, BYTES_LITERAL(CERTIFICATE_CA_PREFIX));
}

static bool is_admin_unit(struct bytes unit)
{
	return bytes_equal(unit, BYTES_LITERAL(CERTIFICATE_ADMIN_UNIT));
}

/* A foreign CA may sign any subject that it is asked for, so the mark of an administrator does not count there. */
enum tls_kind certificate_kind(const X509 *certificate)
{
	if (!name_has(X509_get_issuer_name(certificate), NID_commonName, is_own_ca))
		return TLS_KIND_FOREIGN;
	bool is_admin = name_has(X509_get_subject_name(certificate), NID_organizationalUnitName, is_admin_unit);
	return is_admin ? TLS_KIND_ADMIN : TLS_KIND_OWN;
}

bool certificate_fits_peers(X509 *certificate)
{
	return X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) > 0 &&
	       X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) > 0 && !observer_is_meant(certificate);
}

void certificate_heed_endings(X509_STORE *store, struct certificate_endings *endings)
{
	if (X509_STORE_get_ex_data(store, CERTIFICATE_STORE_SLOT) != NULL) /* A fork shares a store that is in use. */
		return;
	bool is_set = X509_STORE_set_ex_data(store, CERTIFICATE_STORE_SLOT, endings) == 1;
	check(is_set); /* fails only without memory */
}

bool certificate_has_ended(X509_STORE *store, X509 *certificate)
{
	struct certificate_endings *endings = X509_STORE_get_ex_data(store, CERTIFICATE_STORE_SLOT);
	return endings != NULL && certificate_kind(certificate) != TLS_KIND_FOREIGN &&
	       endings->have(endings, certificate) && certificate_fits_peers(certificate);
}

bool tls_has_ended(const struct tls *tls)
{
	X509 *certificate = SSL_get0_peer_certificate(tls_session(tls));
	return certificate != NULL &&
	       certificate_has_ended(SSL_CTX_get_cert_store(SSL_get_SSL_CTX(tls_session(tls))), certificate);
}

enum tls_kind tls_kind(const struct tls *tls)
{
	return tls_is_certified(tls) ? certificate_kind(SSL_get0_peer_certificate(tls_session(tls))) : TLS_KIND_NONE;
}

struct tls_hosts *tls_hosts_new(const struct tls *tls)
{
	X509 *certificate = SSL_get0_peer_certificate(tls_session(tls));
	if (certificate == NULL || X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0)
		return NULL;
	return (struct tls_hosts *)SSL_get1_peer_certificate(tls_session(tls));
}

bool tls_hosts_cover(struct tls_hosts *hosts, const char *host)
{
	return names_cover((X509 *)hosts, host);
}

void tls_hosts_free(struct tls_hosts *hosts)
{
	X509_free((X509 *)hosts);
}
