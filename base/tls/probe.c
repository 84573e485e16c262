/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests a new context with a handshake in memory. OpenSSL loads a certificate even if the system's crypto policy leaves
 * no suite, group or signature algorithm that works with it, and only reports this when somebody connects.
 *
 * The probe does not verify certificates, so their dates, uses, CAs and revocations do not affect the result.
 */
#include <openssl/err.h>

#include "base/check.h"
#include "base/tls/private.h"

/* The two ends of the handshake take turns, and the buffer between them holds 17 KiB. This many turns are enough even
 * for the largest certificate chain or list of CAs that OpenSSL accepts, which is 100 KiB. */
enum { PROBE_ROUNDS_MAX = 32 };

enum probe_client {
	PROBE_SAME_POLICY,
	/* A client on another machine may connect where one with this policy cannot. TLS 1.2 has more signature
	 * algorithms than TLS 1.3, and there only the client's groups must include the curve of the server's key. */
	PROBE_LENIENT,
};

static int probe_accept_any(int is_good, X509_STORE_CTX *judge)
{
	return 1;
}

/* Whether this certificate can stand in for the other side's. That holds for members, which both accept and dial, and
 * for a CA of 'etcfs cert', which issues only one type of key. */
static bool probe_is_typical(SSL_CTX *context, const struct tls_options *options)
{
	return options->for_peers || certificate_kind(SSL_CTX_get0_certificate(context)) != TLS_KIND_FOREIGN;
}

static SSL *probe_new_client(SSL_CTX *context, enum probe_client kind)
{
	static const int groups[] = {NID_X25519, NID_X448, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1};
	SSL *client = SSL_new(context);
	bool good = client != NULL && SSL_set_ssl_method(client, TLS_client_method()) == 1;
	check(good);
	SSL_set_connect_state(client);
	SSL_set_verify(client, SSL_VERIFY_NONE, probe_accept_any);
	if (kind == PROBE_LENIENT) {
		SSL_set_max_proto_version(client, TLS1_2_VERSION);
		SSL_set1_groups(client, groups, sizeof groups / sizeof *groups);
	}
	return client;
}

/* Returns false if the handshake has failed. OpenSSL's last error is then the reason. */
static bool probe_step(SSL *ssl)
{
	ERR_clear_error();
	return SSL_do_handshake(ssl) == 1 || SSL_want_read(ssl) || SSL_want_write(ssl);
}

/* Returns why the handshake has failed, or NULL if it has succeeded. */
static const char *probe_handshake(SSL_CTX *context, const struct tls_options *options, enum probe_client kind)
{
	SSL *client = probe_new_client(context, kind), *server = SSL_new(context);
	BIO *client_end, *server_end;
	bool good = server != NULL && BIO_new_bio_pair(&client_end, 0, &server_end, 0) == 1;
	check(good);
	SSL_set_bio(client, client_end, client_end);
	SSL_set_bio(server, server_end, server_end);
	SSL_set_accept_state(server);
	SSL_set_verify(server, probe_is_typical(context, options) ? SSL_get_verify_mode(server) : SSL_VERIFY_NONE,
	               probe_accept_any);
	bool is_open = false;
	for (int round = 0; round < PROBE_ROUNDS_MAX && !is_open && probe_step(client) && probe_step(server); round++)
		is_open = SSL_is_init_finished(client) && SSL_is_init_finished(server);
	const char *reason = ERR_reason_error_string(ERR_peek_last_error());
	SSL_free(client);
	SSL_free(server);
	ERR_clear_error();
	return is_open ? NULL : reason != NULL ? reason : "handshake failure";
}

/* A context that never accepts connections depends on the server's certificate, which may have another type of key. */
static bool probe_applies(SSL_CTX *context, const struct tls_options *options)
{
	struct tls_observer observer;
	if (options->only_dials)
		return false;
	return !observer_read(SSL_CTX_get0_certificate(context), &observer) || observer.is_relay ||
	       probe_is_typical(context, options);
}

enum err probe_context(SSL_CTX *context, const struct tls_options *options, struct problem *ret_problem)
{
	if (!probe_applies(context, options))
		return ERR_OK;
	const char *reason = probe_handshake(context, options, PROBE_SAME_POLICY);
	if (reason == NULL || (!options->for_peers && probe_handshake(context, options, PROBE_LENIENT) == NULL))
		return ERR_OK;
	bool has_options = options->ciphers != NULL || options->version_min == TLS_VERSION_1_3 ||
	                   options->version_max == TLS_VERSION_1_2;
	return problem_set(
	    ret_problem,
	    "%s: no TLS handshake succeeds with this certificate under the system's crypto policy%s "
	    "(OpenSSL reports '%s'); " POLICY_REMEDY,
	    options->cert_file,
	    has_options ? " and the options --cipher-suites, --tls-min-version and --tls-max-version" : "", reason);
}
