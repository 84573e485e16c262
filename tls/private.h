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
/* ---- names.c ---- */
bool names_cover(X509 *certificate, const char *host);
/* As tls_common_name(), or NULL. Freed with free(). */
char *names_find_common(X509 *certificate);
/* The lists are those of struct tls_options. */
bool names_are_allowed(X509 *certificate, const struct tls_options *options);
/* Called while a session judges a certificate. */
void tls_note_names(struct tls *tls, X509 *certificate);
