/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls/tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/tls/private.h"

enum {
	TLS_SEALED_BYTES_KEPT = 4 << 10,
	/* AES-GCM is good for 2^24.5 records with one key, and OpenSSL does not count them. */
	TLS_RECORDS_PER_KEY = 1 << 23,
};

struct tls {
	SSL *ssl;
	BIO *in, *out; /* one for each direction: SSL_get_error() looks at the flags of the last use */
	enum tls_state state;
	const char *protocols; /* NULL: those of the context */
	struct buffer sealed;
	uint32_t records; /* written with the present key */
	enum tls_fault fault;
	bool is_refused; /* by the other side */
	char reason[160], names[TLS_NAMES_BYTES_MAX];
	bool is_certified;
	int64_t other_expiry_s;
	char *common_name; /* NULL: none */
};

static struct tls *tls_new(const struct tls_context *context)
{
	struct tls *tls = memory_new(sizeof *tls);
	tls->other_expiry_s = TLS_NO_EXPIRY;
	tls->ssl = SSL_new(tls_context_ssl(context));
	tls->in = BIO_new(BIO_s_mem());
	tls->out = BIO_new(BIO_s_mem());
	check(tls->ssl != NULL && tls->in != NULL && tls->out != NULL);
	BIO_set_mem_eof_return(tls->in, -1); /* empty means: wait for more */
	SSL_set_bio(tls->ssl, tls->in, tls->out);
	SSL_set_app_data(tls->ssl, tls);
	buffer_init(&tls->sealed, TLS_SEALED_BYTES_MAX);
	return tls;
}

struct tls *tls_accept(const struct tls_context *context)
{
	struct tls *tls = tls_new(context);
	SSL_set_accept_state(tls->ssl);
	return tls;
}

void tls_offer(struct tls *tls, const char *protocols)
{
	tls->protocols = protocols;
}

const char *tls_offered(const struct tls *tls)
{
	return tls->protocols;
}

/* RFC 6066 §3: never an address, and without a trailing dot. A proxy or a server chooses its certificate by it. */
static void tls_name_server(struct tls *tls, const char *host)
{
	struct in_addr address;
	size_t size = names_size(host);
	if (size == 0 || size > TLSEXT_MAXLEN_host_name || strchr(host, ':') != NULL || inet_aton(host, &address) != 0)
		return;
	AUTO_FREE char *name = memory_format("%.*s", (int)size, host);
	long is_set = SSL_set_tlsext_host_name(tls->ssl, name);
	check(is_set == 1);
}

struct tls *tls_connect(const struct tls_context *context, const char *host)
{
	struct tls *tls = tls_new(context);
	SSL_set_connect_state(tls->ssl);
	SSL_set_hostflags(tls->ssl, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	X509_VERIFY_PARAM *wanted = SSL_get0_param(tls->ssl);
	int is_set = X509_VERIFY_PARAM_set1_ip_asc(wanted, host);
	if (is_set != 1) /* not an address; and "" would match any host */
		is_set = X509_VERIFY_PARAM_set1_host(wanted, host[0] != '\0' ? host : "none.invalid", 0);
	if (is_set == 1 && names_size(host) != strlen(host)) /* as names_cover() */
		is_set = X509_VERIFY_PARAM_add1_host(wanted, host, names_size(host));
	check(is_set == 1);
	tls_name_server(tls, host);
	size_t none = tls_read(tls, NULL, 0); /* the first bytes */
	check(none == 0);
	return tls;
}

SSL *tls_session(const struct tls *tls)
{
	return tls->ssl;
}

void tls_free(struct tls *tls)
{
	SSL_free(tls->ssl); /* with its BIOs */
	buffer_fini(&tls->sealed);
	free(tls->common_name);
	free(tls);
}

/* ---- names ---- */

void tls_note_names(struct tls *tls, X509 *certificate)
{
	names_describe(certificate, tls->names);
}

const char *tls_names(const struct tls *tls)
{
	return tls->names;
}

bool tls_is_certified(const struct tls *tls)
{
	return tls->is_certified;
}

const char *tls_common_name(const struct tls *tls)
{
	return tls->common_name != NULL ? tls->common_name : "";
}

bool tls_is_trusted(const struct tls *tls, const struct tls_context *context)
{
	X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
	return certificate == NULL || tls_context_trusts(context, certificate, SSL_get_peer_cert_chain(tls->ssl));
}

int64_t tls_other_expiry_s(const struct tls *tls)
{
	return tls->other_expiry_s;
}

/* ---- state ---- */

enum tls_state tls_state(const struct tls *tls)
{
	return tls->state;
}

const char *tls_reason(const struct tls *tls)
{
	return tls->reason;
}

enum tls_fault tls_fault(const struct tls *tls, bool *ret_by_other)
{
	*ret_by_other = tls->is_refused;
	return tls->fault;
}

static void tls_fail(struct tls *tls, enum tls_fault fault, const char *reason)
{
	check(fault != TLS_FAULT_NONE);
	tls->state = TLS_FAILED;
	tls->fault = fault;
	snprintf(tls->reason, sizeof tls->reason, "%s", reason != NULL ? reason : "broken connection");
}

/* Moves what OpenSSL has written to the output. */
static void tls_collect(struct tls *tls)
{
	size_t size = BIO_ctrl_pending(tls->out);
	uint8_t *room;
	if (size == 0)
		return;
	if (buffer_extend(&tls->sealed, size, &room) != ERR_OK) {
		tls_fail(tls, TLS_FAULT_OTHER, "the client is not reading its responses");
		return;
	}
	int moved = BIO_read(tls->out, room, (int)size);
	check(moved == (int)size);
}

/* The queue of errors is nearly always empty. Clearing it all the same takes a tenth of the time of a small message. */
static void tls_forget_errors(void)
{
	if (ERR_peek_error() != 0)
		ERR_clear_error();
}

/* Call it at once after OpenSSL, whose queue of errors was empty before. */
static void tls_conclude(struct tls *tls, int result)
{
	int error = SSL_get_error(tls->ssl, result);
	long verdict = SSL_get_verify_result(tls->ssl);
	if (error == SSL_ERROR_ZERO_RETURN) {
		tls->state = TLS_ENDED;
	} else if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) {
		unsigned long reason = ERR_peek_last_error();
		tls_fail(tls, tls_fault_of(verdict, reason, &tls->is_refused),
		         verdict != X509_V_OK ? X509_verify_cert_error_string(verdict)
		                              : ERR_reason_error_string(reason));
	}
	tls_forget_errors();
	tls_collect(tls);
}

/* ---- bytes ---- */

void tls_receive(struct tls *tls, struct bytes wire)
{
	check(wire.size <= TLS_RECEIVE_BYTES_MAX);
	int taken = BIO_write(tls->in, wire.data, (int)wire.size);
	check(taken == (int)wire.size);
}

/* A resumed session has judged no certificate, but has the one of the first session. */
static void tls_know_other(struct tls *tls)
{
	X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
	if (certificate == NULL)
		return;
	tls_note_names(tls, certificate);
	tls->other_expiry_s = expiry_of_other(tls->ssl);
	tls->is_certified = SSL_get_verify_result(tls->ssl) == X509_V_OK;
	if (tls->is_certified)
		tls->common_name = names_find_common(certificate);
}

void tls_shake(struct tls *tls)
{
	if (tls->state != TLS_HANDSHAKING)
		return;
	tls_forget_errors();
	int result = SSL_do_handshake(tls->ssl);
	tls_conclude(tls, result);
	if (result != 1 || tls->state == TLS_FAILED)
		return;
	tls->state = TLS_OPEN;
	tls_know_other(tls);
}

size_t tls_read(struct tls *tls, uint8_t *room, size_t size)
{
	tls_shake(tls);
	if (tls->state != TLS_OPEN)
		return 0;
	tls_forget_errors();
	int result = SSL_read(tls->ssl, room, (int)size);
	tls_conclude(tls, result);
	return result > 0 ? (size_t)result : 0;
}

size_t tls_write(struct tls *tls, struct bytes clear)
{
	size_t size = clear.size < TLS_RECORD_BYTES_MAX ? clear.size : TLS_RECORD_BYTES_MAX;
	if (size == 0 || (tls->state != TLS_OPEN && tls->state != TLS_ENDED))
		return 0;
	tls_forget_errors();
	if (++tls->records == TLS_RECORDS_PER_KEY && SSL_version(tls->ssl) == TLS1_3_VERSION) {
		SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
		tls->records = 0;
	}
	int result = SSL_write(tls->ssl, clear.data, (int)size);
	tls_conclude(tls, result);
	return result > 0 ? (size_t)result : 0;
}

void tls_end(struct tls *tls)
{
	if (tls->state != TLS_OPEN && tls->state != TLS_ENDED)
		return;
	tls_forget_errors();
	SSL_shutdown(tls->ssl);
	tls_forget_errors();
	tls_collect(tls);
}

struct bytes tls_output(const struct tls *tls)
{
	return buffer_bytes(&tls->sealed);
}

void tls_take_output(struct tls *tls, struct buffer *buffer)
{
	check(buffer->size == 0 && buffer->size_max == tls->sealed.size_max);
	struct buffer empty = *buffer;
	*buffer = tls->sealed;
	tls->sealed = empty;
}

void tls_sent(struct tls *tls, size_t size)
{
	buffer_consume(&tls->sealed, size);
	if (tls->sealed.size == 0 && tls->sealed.capacity > TLS_SEALED_BYTES_KEPT) {
		buffer_fini(&tls->sealed);
		buffer_init(&tls->sealed, TLS_SEALED_BYTES_MAX);
	}
}
