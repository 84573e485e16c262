/* SPDX-License-Identifier: Apache-2.0 */
/* Certificates of strangers, as DER: their names decide who a client or a member is, and get into the log. */
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/file.h"
#include "base/tls/issue.h"
#include "base/tls/private.h"
#include "tests/fuzz/fuzz.h"

static const char *const hosts[] = {"n1.example", "10.0.0.1", "::1", "a.b.c", NULL};

/* A session that keeps the names. */
static struct tls *certificate_session(void)
{
	static struct tls *session;
	char folder[] = "/tmp/fuzz.XXXXXX", cert[64], key[64];
	struct problem problem;
	struct tls_context *context;
	int64_t expiry_s;
	if (session != NULL)
		return session;
	check(mkdtemp(folder) != NULL);
	check(issue_ca(folder, 1, &expiry_s, &problem) == ERR_OK);
	snprintf(cert, sizeof cert, "%s/" ISSUE_CA_CERT, folder);
	snprintf(key, sizeof key, "%s/" ISSUE_CA_KEY, folder);
	const struct tls_options options = {.cert_file = cert, .key_file = key};
	check(tls_context_new(&options, &context, &problem) == ERR_OK);
	session = tls_accept(context);
	tls_context_unref(context);
	check(file_remove_tree(folder) == ERR_OK);
	return session;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const unsigned char *at = data;
	struct tls *tls = certificate_session();
	X509 *certificate = d2i_X509(NULL, &at, (long)size);
	ERR_clear_error();
	if (certificate == NULL)
		return 0;
	tls_note_names(tls, certificate);
	for (const char *name = tls_names(tls); *name != '\0'; name++)
		check(*name >= ' ' && *name <= '~' && *name != '"' && *name != '\\');
	char *common = names_find_common(certificate);
	check(common == NULL || (common[0] != '\0' && strlen(common) <= TLS_COMMON_NAME_BYTES_MAX));
	check(!names_cover(certificate, ""));
	const char *const names[] = {"alice", NULL};
	const struct tls_options options = {.allowed_common_names = names, .allowed_hosts = hosts};
	bool is_covered = false;
	for (size_t host = 0; hosts[host] != NULL; host++)
		is_covered = names_cover(certificate, hosts[host]) || is_covered;
	check(names_are_allowed(certificate, &options) ==
	      (is_covered && common != NULL && strcmp(common, "alice") == 0));
	struct tls_observer observer;
	if (observer_read(certificate, &observer))
		check(name_is_plain(observer.profile) &&
		      X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) <= 0);
	free(common);
	X509_free(certificate);
	ERR_clear_error();
	return 0;
}

/* ---- valid inputs ---- */

static void seed_add_names(struct random *random, X509 *certificate)
{
	static const struct {
		const char *text;
		int size, type;
	} commons[] = {{"alice", 5, MBSTRING_UTF8},
	               {"al\0ice", 6, V_ASN1_UTF8STRING},
	               {"a\0l", 4, V_ASN1_BMPSTRING},
	               {"\xc3\xa4 \"x\"\n", 7, V_ASN1_T61STRING},
	               {"bob", 3, V_ASN1_PRINTABLESTRING}};
	static const char *const others[] = {"DNS:n1.example,IP:10.0.0.1", "DNS:*.example,DNS:*.b.c",
	                                     "IP:::1,URI:https://a.b.c,email:a@b.c", "RID:1.2.3,DNS:n*.example"};
	X509_NAME *subject = X509_get_subject_name(certificate);
	for (uint64_t count = random_below(random, 5); count > 0; count--) {
		size_t at = random_below(random, sizeof commons / sizeof *commons);
		X509_NAME_add_entry_by_NID(
		    subject, random_below(random, 2) ? NID_commonName : NID_organizationalUnitName, commons[at].type,
		    (const unsigned char *)commons[at].text, commons[at].size, -1, 0);
	}
	X509V3_CTX context;
	X509V3_set_ctx(&context, certificate, certificate, NULL, NULL, 0);
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, NID_subject_alt_name,
	                                                others[random_below(random, sizeof others / sizeof *others)]);
	check(extension != NULL && X509_add_ext(certificate, extension, -1) == 1);
	X509_EXTENSION_free(extension);
}

static void seed_add_uses(struct random *random, X509 *certificate)
{
	static const char *const uses[] = {"clientAuth", OBSERVER_USE, OBSERVER_RELAY_USE, OBSERVER_USE ",clientAuth"};
	X509_EXTENSION *extension =
	    X509V3_EXT_conf_nid(NULL, NULL, NID_ext_key_usage, uses[random_below(random, sizeof uses / sizeof *uses)]);
	check(extension != NULL && X509_add_ext(certificate, extension, -1) == 1);
	X509_EXTENSION_free(extension);
}

void fuzz_seed(struct random *random, uint64_t kind, struct buffer *buffer)
{
	const unsigned char secret[32] = {(unsigned char)kind};
	EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, sizeof secret);
	X509 *certificate = X509_new();
	unsigned char *der = NULL;
	X509_set_version(certificate, X509_VERSION_3);
	X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
	X509_set_pubkey(certificate, key);
	seed_add_names(random, certificate);
	seed_add_uses(random, certificate);
	check(X509_sign(certificate, key, NULL) > 0);
	int size = i2d_X509(certificate, &der);
	check(size > 0);
	buffer_put(buffer, bytes_of(der, (size_t)size));
	OPENSSL_free(der);
	X509_free(certificate);
	EVP_PKEY_free(key);
}
