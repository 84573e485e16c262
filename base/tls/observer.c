/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The certificates of observers and relays. Their only extendedKeyUsage is one of etcfs's own, and their only
 * organizational unit is the profile. Without clientAuth and serverAuth, every TLS library refuses them by default
 * (RFC 5280 §4.2.1.12). So does a daemon with the same CA that is too old to know observers.
 */
#include <openssl/x509v3.h>
#include <string.h>

#include "base/tls/private.h"

struct observer_uses {
	int count;
	bool has_observer, has_relay;
};

static struct observer_uses observer_read_uses(const X509 *certificate)
{
	EXTENDED_KEY_USAGE *all = X509_get_ext_d2i(certificate, NID_ext_key_usage, NULL, NULL);
	struct observer_uses uses = {0};
	for (; uses.count < sk_ASN1_OBJECT_num(all); uses.count++) {
		char text[sizeof OBSERVER_USE];
		if (OBJ_obj2txt(text, sizeof text, sk_ASN1_OBJECT_value(all, uses.count), 1) != sizeof text - 1)
			continue;
		uses.has_observer |= strcmp(text, OBSERVER_USE) == 0;
		uses.has_relay |= strcmp(text, OBSERVER_RELAY_USE) == 0;
	}
	EXTENDED_KEY_USAGE_free(all);
	return uses;
}

bool observer_is_meant(const X509 *certificate)
{
	struct observer_uses uses = observer_read_uses(certificate);
	return uses.has_observer || uses.has_relay;
}

bool observer_read(const X509 *certificate, struct tls_observer *ret_observer)
{
	struct observer_uses uses = observer_read_uses(certificate);
	struct tls_observer observer = {.is_relay = uses.has_relay};
	const X509_NAME *subject = X509_get_subject_name(certificate);
	int at = X509_NAME_get_index_by_NID(subject, NID_organizationalUnitName, -1);
	if (uses.count != 1 || !(uses.has_observer || uses.has_relay))
		return false;
	if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_organizationalUnitName, at) >= 0)
		return false;
	const ASN1_STRING *unit = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));
	size_t size = (size_t)ASN1_STRING_length(unit);
	if (size == 0 || size > NAME_PLAIN_BYTES_MAX)
		return false;
	memcpy(observer.profile, ASN1_STRING_get0_data(unit), size);
	if (strlen(observer.profile) != size || !name_is_plain(observer.profile))
		return false;
	*ret_observer = observer;
	return true;
}

bool tls_other_observer(const struct tls *tls, struct tls_observer *ret_observer)
{
	return tls_is_certified(tls) && observer_read(SSL_get0_peer_certificate(tls_session(tls)), ret_observer);
}

bool tls_context_observer(const struct tls_context *context, struct tls_observer *ret_observer)
{
	const X509 *certificate = SSL_CTX_get0_certificate(tls_context_ssl(context));
	return certificate != NULL && observer_read(certificate, ret_observer);
}
