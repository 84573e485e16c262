/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of this folder. */
#pragma once

#include <openssl/ssl.h>

#include "tls/tls.h"

SSL_CTX *tls_context_ssl(const struct tls_context *context);
/* As tls_is_trusted(). `others`: the intermediates, or NULL. */
bool tls_context_trusts(const struct tls_context *context, X509 *certificate, STACK_OF(X509) * others);
SSL *tls_session(const struct tls *tls);
const char *tls_offered(const struct tls *tls); /* by tls_offer(); or NULL */
/* The fault behind the verdict on a certificate (X509_V_…), or behind an error of OpenSSL. */
enum tls_fault tls_fault_of(long verdict, unsigned long error, bool *ret_by_other);
/* ---- certificate.c ---- */
#define CERTIFICATE_CA_PREFIX "etcfs CA "             /* of the common name of a CA that issue_ca() makes */
#define CERTIFICATE_ADMIN_UNIT "etcfs administrators" /* the organizational unit in the subject of an administrator */
enum tls_kind certificate_kind(const X509 *certificate);
/* ---- crl.c ---- */
/* Appends all lists of the file, and on failure perhaps some. ERR_INVALID with the problem. */
enum err crl_read_file(const char *path, STACK_OF(X509_CRL) * lists, struct problem *ret_problem) MUST_USE;
/* ---- expiry.c ---- */
/* As tls_other_expiry_s(), once the other side's certificate is verified. */
int64_t expiry_of_other(SSL *ssl);
/* No session is resumed after that time. */
void expiry_limit_tickets(SSL_CTX *context);
/* ---- suites.c: ERR_INVALID with the problem ---- */
/* Call it after the versions are set: suites of TLS 1.3 alone turn off TLS 1.2. */
enum err suites_set(SSL_CTX *context, const struct tls_options *options, struct problem *ret_problem) MUST_USE;
enum err suites_set_groups(SSL_CTX *context, struct problem *ret_problem) MUST_USE;
/* ---- names.c ---- */
bool names_cover(X509 *certificate, const char *host);
/* As tls_common_name(), or NULL. Freed with free(). */
char *names_find_common(X509 *certificate);
/* The lists are those of struct tls_options. */
bool names_are_allowed(X509 *certificate, const struct tls_options *options);
/* Called while a session judges a certificate. */
void tls_note_names(struct tls *tls, X509 *certificate);
