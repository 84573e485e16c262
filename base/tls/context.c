/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/setting.h"
#include "base/tls/private.h"

enum {
	CONTEXT_FILES = 4,
	CONTEXT_FILES_OF_PAIR = 2, /* the certificate and its key come first */
	CONTEXT_RESUME_S = 300,    /* the life of a ticket */
	CONTEXT_CHAIN_MAX = 8,
	CONTEXT_TICKET_KEYS_BYTES = 80,
};

struct file_stamp {
	dev_t device;
	ino_t inode;
	off_t size;
	struct timespec modified;
};

struct tls_context {
	atomic_uint references;
	SSL_CTX *ssl;
	const struct tls_options *options;
	struct file_stamp stamps[CONTEXT_FILES];
	struct chain_expiry expiry;
	int64_t crl_due_s; /* of several lists, the earliest */
	unsigned generation;
	struct revoked revoked;
};

/* ---- files ---- */

static void context_stamp(const struct tls_options *options, struct file_stamp *stamps)
{
	const char *const files[CONTEXT_FILES] = {options->cert_file, options->key_file, options->ca_file,
	                                          options->crl_file};
	memset(stamps, 0, CONTEXT_FILES * sizeof *stamps);
	for (size_t at = 0; at < CONTEXT_FILES; at++) {
		struct stat status;
		if (files[at] != NULL && stat(files[at], &status) == 0) {
			stamps[at].device = status.st_dev;
			stamps[at].inode = status.st_ino;
			stamps[at].size = status.st_size;
			stamps[at].modified = status.st_mtim;
		}
	}
}

bool tls_context_is_current(const struct tls_context *context)
{
	struct file_stamp stamps[CONTEXT_FILES];
	context_stamp(context->options, stamps);
	return memcmp(stamps, context->stamps, sizeof stamps) == 0;
}

bool tls_context_judges_as(const struct tls_context *context, const struct tls_context *other)
{
	size_t size = (CONTEXT_FILES - CONTEXT_FILES_OF_PAIR) * sizeof *context->stamps;
	return context->generation == other->generation &&
	       memcmp(context->stamps + CONTEXT_FILES_OF_PAIR, other->stamps + CONTEXT_FILES_OF_PAIR, size) == 0;
}

static enum err context_problem(struct problem *problem, const char *file, const char *what)
{
	unsigned long error = ERR_peek_error(); /* the cause; later ones only say who noticed it */
	const char *reason = ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);
	ERR_clear_error();
	return problem_set(problem, "%s: %s%s%s", file, what, reason != NULL ? ": " : "", reason != NULL ? reason : "");
}

/* The file was refused: names the cause if it is a usual one. */
static enum err context_refuse(struct problem *problem, const char *file, enum mistake_wanted wanted, const char *what)
{
	const char *mistake = mistake_find(file, wanted);
	if (mistake == NULL)
		return context_problem(problem, file, what);
	ERR_clear_error();
	return problem_set(problem, "%s: %s", file, mistake);
}

/* OpenSSL applies the policy's security level while it loads a chain, so it may refuse a file that is intact. */
static enum err context_refuse_certificate(const char *file, struct problem *problem)
{
	unsigned long error = ERR_peek_error();
	int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
	if (reason != SSL_R_EE_KEY_TOO_SMALL && reason != SSL_R_CA_KEY_TOO_SMALL && reason != SSL_R_CA_MD_TOO_WEAK)
		return context_refuse(problem, file, MISTAKE_CERTIFICATE, "no usable certificate found");
	ERR_clear_error();
	return problem_set(problem,
	                   "%s: the security level (SECLEVEL) of the system's crypto policy rejects this certificate "
	                   "(OpenSSL reports '%s'); " POLICY_REMEDY,
	                   file, ERR_reason_error_string(error));
}

static enum err context_refuse_key(const struct tls_options *options, struct problem *problem)
{
	if (ERR_SYSTEM_ERROR(ERR_peek_error()))
		return context_problem(problem, options->key_file, "cannot read the file");
	if (!mistake_is_reversed(options->cert_file, options->key_file))
		return context_refuse(problem, options->key_file, MISTAKE_KEY,
		                      "the key does not match the certificate");
	ERR_clear_error();
	return problem_set(
	    problem,
	    "%s: the certificates are in the wrong order; put the one that matches %s first, followed by its CAs",
	    options->cert_file, options->key_file);
}

/* Others would refuse it only later, and each in its own words. */
static enum err context_check_uses(const struct tls_context *context, struct problem *problem)
{
	const struct tls_options *options = context->options;
	X509 *certificate = SSL_CTX_get0_certificate(context->ssl);
	struct tls_observer observer;
	if (options->for_feed && (observer_read(certificate, &observer) || certificate_fits_peers(certificate)))
		return ERR_OK;
	if (options->for_feed)
		return problem_set(problem,
		                   "%s: not an observer, relay or member certificate; create one with 'etcfs cert "
		                   "observer PROFILE', or see docs/certificates.md to use another CA",
		                   options->cert_file);
	if (observer_is_meant(certificate))
		return problem_set(
		    problem,
		    "%s: an observer or relay certificate can only be used with 'etcfsd --observe'; members, https "
		    "ports and clients need one from 'etcfs cert node' or 'etcfs cert user'",
		    options->cert_file);
	if (!options->for_peers || certificate_fits_peers(certificate))
		return ERR_OK;
	return problem_set(problem,
	                   "%s: a member's certificate must be valid for both server and client authentication "
	                   "(extendedKeyUsage serverAuth and clientAuth)",
	                   options->cert_file);
}

static enum err context_load_pair(struct tls_context *context, struct problem *problem)
{
	const struct tls_options *options = context->options;
	struct stat status;
	SSL_CTX_set_default_passwd_cb(context->ssl, mistake_no_password);
	ERR_clear_error();
	if (access(options->cert_file, F_OK) != 0 && errno == ENOENT)
		return problem_set(problem,
		                   "%s: no such file; --certificates must be the directory of a single node or user, "
		                   "such as certificates/n1",
		                   options->cert_file);
	if (SSL_CTX_use_certificate_chain_file(context->ssl, options->cert_file) != 1)
		return context_refuse_certificate(options->cert_file, problem);
	if (SSL_CTX_use_PrivateKey_file(context->ssl, options->key_file, SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_check_private_key(context->ssl) != 1)
		return context_refuse_key(options, problem);
	if (ASN1_TIME_check(X509_get0_notAfter(SSL_CTX_get0_certificate(context->ssl))) != 1)
		return context_problem(problem, options->cert_file, "the certificate has no valid expiry date");
	if (stat(options->key_file, &status) == 0 && (status.st_mode & S_IROTH) != 0)
		log_warn("key_exposed", "file=%s consequence=\"every user of this machine can read the key\"",
		         options->key_file);
	return context_check_uses(context, problem);
}

/* ---- the other side ---- */

static void context_add_crl(struct tls_context *context, X509_CRL *crl)
{
	const ASN1_TIME *due = X509_CRL_get0_nextUpdate(crl);
	struct tm time;
	if (due != NULL && ASN1_TIME_to_tm(due, &time) == 1) {
		int64_t due_s = timegm(&time);
		if (context->crl_due_s == 0 || due_s < context->crl_due_s)
			context->crl_due_s = due_s;
	}
	revoked_add_list(&context->revoked, crl);
	int is_added = X509_STORE_add_crl(SSL_CTX_get_cert_store(context->ssl), crl);
	check(is_added == 1); /* fails only without memory */
}

static enum err context_load_crl(struct tls_context *context, struct problem *problem)
{
	if (context->options->crl_is_optional && crl_is_absent(context->options->crl_file))
		return ERR_OK;
	STACK_OF(X509_CRL) *lists = sk_X509_CRL_new_null();
	check(lists != NULL);
	enum err err = crl_read_file(context->options->crl_file, lists, problem);
	for (int at = 0; at < sk_X509_CRL_num(lists) && err == ERR_OK; at++)
		context_add_crl(context, sk_X509_CRL_value(lists, at));
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	return err;
}

/* As in etcd, a list counts however old it is. OpenSSL's own check would refuse everybody after its next update. */
static bool context_is_revoked(X509_STORE_CTX *judge, X509 *certificate)
{
	STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(judge, X509_get_issuer_name(certificate));
	bool is_revoked = false;
	for (int at = 0; at < sk_X509_CRL_num(lists); at++) {
		X509_REVOKED *entry;
		is_revoked =
		    is_revoked || X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, at), &entry, certificate) == 1;
	}
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	return is_revoked;
}

bool tls_context_trusts(const struct tls_context *context, X509 *certificate, STACK_OF(X509) * others)
{
	X509_STORE *store = SSL_CTX_get_cert_store(context->ssl);
	X509_STORE_CTX *judge = X509_STORE_CTX_new();
	bool is_good = judge != NULL && X509_STORE_CTX_init(judge, store, certificate, others) == 1;
	if (is_good) {
		X509_STORE_CTX_set_flags(judge, X509_V_FLAG_NO_CHECK_TIME); /* see tls_other_expiry_s() */
		X509_STORE_CTX_set_verify_cb(judge, chain_add_namesake);
	}
	is_good = is_good && X509_verify_cert(judge) == 1 && !certificate_has_ended(store, certificate);
	STACK_OF(X509) *chain = is_good ? X509_STORE_CTX_get0_chain(judge) : NULL;
	for (int at = 0; at < sk_X509_num(chain) && is_good; at++)
		is_good = !context_is_revoked(judge, sk_X509_value(chain, at));
	X509_STORE_CTX_free(judge);
	ERR_clear_error();
	return is_good;
}

/* Whether the other side's certificate is of a kind that this side talks to. */
static bool context_fits_other(SSL *ssl, X509 *certificate)
{
	const struct tls_options *options = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
	struct tls_observer observer;
	if (!options->for_feed)
		return options->for_peers ? certificate_fits_peers(certificate) : !observer_is_meant(certificate);
	if (observer_read(certificate, &observer))
		return SSL_is_server(ssl) || observer.is_relay;
	return !SSL_is_server(ssl) && certificate_fits_peers(certificate);
}

/* OpenSSL misses clientAuth or serverAuth in the certificate of an observer (check_purpose() in x509_vfy.c). Only this
 * finding is dropped: it goes on to check the purposes of the CAs, the host, the signatures and the dates. */
static bool context_excuse_purpose(X509_STORE_CTX *judge, SSL *ssl)
{
	X509 *certificate = X509_STORE_CTX_get0_cert(judge);
	if (X509_STORE_CTX_get_error(judge) != X509_V_ERR_INVALID_PURPOSE ||
	    X509_STORE_CTX_get_error_depth(judge) != 0 || !observer_is_meant(certificate) ||
	    !context_fits_other(ssl, certificate) || (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) == 0)
		return false;
	X509_STORE_CTX_set_error(judge, X509_V_OK);
	return true;
}

/* The certificate of the other side itself. */
static int context_judge_owner(X509_STORE_CTX *judge, SSL *ssl)
{
	const struct tls_options *options = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
	X509 *certificate = X509_STORE_CTX_get_current_cert(judge);
	bool is_peer_port = options->for_peers && SSL_is_server(ssl); /* See tls_published_end(). */
	if (!context_fits_other(ssl, certificate))
		X509_STORE_CTX_set_error(judge, X509_V_ERR_INVALID_PURPOSE);
	else if (!is_peer_port && certificate_has_ended(X509_STORE_CTX_get0_store(judge), certificate))
		X509_STORE_CTX_set_error(judge, X509_V_ERR_CERT_REVOKED);
	else if (!names_are_allowed(certificate, options))
		X509_STORE_CTX_set_error(judge, X509_V_ERR_CERT_REJECTED);
	else
		return 1;
	return 0;
}

static int context_judge(int is_good, X509_STORE_CTX *judge)
{
	SSL *ssl = X509_STORE_CTX_get_ex_data(judge, SSL_get_ex_data_X509_STORE_CTX_idx());
	tls_note_names(SSL_get_app_data(ssl), X509_STORE_CTX_get0_cert(judge));
	if (is_good != 1)
		return context_excuse_purpose(judge, ssl) || chain_add_namesake(is_good, judge);
	if (context_is_revoked(judge, X509_STORE_CTX_get_current_cert(judge))) {
		X509_STORE_CTX_set_error(judge, X509_V_ERR_CERT_REVOKED);
		return 0;
	}
	return X509_STORE_CTX_get_error_depth(judge) == 0 ? context_judge_owner(judge, ssl) : 1;
}

static enum err context_load_judge(struct tls_context *context, struct problem *problem)
{
	const struct tls_options *options = context->options;
	if (options->for_feed && options->ca_file == NULL) /* the system's CAs would let strangers feed this machine */
		return problem_set(problem,
		                   "%s: observers and their upstreams also need the CA that issued this certificate; "
		                   "set --certificates or --peer-trusted-ca-file",
		                   options->cert_file);
	if (!options->wants_certificate && !options->for_feed)
		return ERR_OK;
	SSL_CTX_set_verify(context->ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, context_judge);
	SSL_CTX_set_verify_depth(context->ssl, CONTEXT_CHAIN_MAX);
	/* As in etcd, a CA in the file is trusted even if the one above it is missing. */
	X509_STORE_set_flags(SSL_CTX_get_cert_store(context->ssl), X509_V_FLAG_PARTIAL_CHAIN);
	if (options->ca_file == NULL) {
		if (SSL_CTX_set_default_verify_paths(context->ssl) != 1)
			return context_problem(problem, "the system's CAs", "cannot load them");
	} else {
		if (SSL_CTX_load_verify_file(context->ssl, options->ca_file) != 1)
			return context_refuse(problem, options->ca_file, MISTAKE_CERTIFICATE,
			                      "no usable CA certificate found");
		SSL_CTX_set_client_CA_list(context->ssl, SSL_load_client_CA_file(options->ca_file));
	}
	revoked_add_cas(&context->revoked, context->ssl, options);
	return options->crl_file != NULL ? context_load_crl(context, problem) : ERR_OK;
}

/* ---- protocol ---- */

static int context_choose(SSL *ssl, const unsigned char **ret_name, unsigned char *ret_size,
                          const unsigned char *offered, unsigned offered_size, void *argument)
{
	const char *own = tls_offered(SSL_get_app_data(ssl)), *protocols = own != NULL ? own : argument;
	unsigned char *name;
	int found = SSL_select_next_proto(&name, ret_size, (const unsigned char *)protocols,
	                                  (unsigned)strlen(protocols), offered, offered_size);
	*ret_name = name;
	return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

static enum err context_set_protocol(struct tls_context *context, struct problem *problem)
{
	static const unsigned char purpose[] = "etcfs";
	const struct tls_options *options = context->options;
	SSL_CTX *ssl = context->ssl;
	SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
	SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
	                          SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_session_id_context(ssl, purpose, sizeof purpose - 1);
	SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF); /* clients keep their tickets */
	SSL_CTX_set_timeout(ssl, CONTEXT_RESUME_S);
	expiry_limit_tickets(ssl);
	if (options->for_peers || options->for_feed) {
		SSL_CTX_set_num_tickets(ssl, 0);
		SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET);
	}
	if (options->protocols != NULL && options->only_dials)
		check(SSL_CTX_set_alpn_protos(ssl, (const unsigned char *)options->protocols,
		                              (unsigned)strlen(options->protocols)) == 0);
	else if (options->protocols != NULL)
		SSL_CTX_set_alpn_select_cb(ssl, context_choose, (void *)options->protocols);
	return suites_set(ssl, options, problem);
}

/* ---- life ---- */

enum err tls_context_new(const struct tls_options *options, struct tls_context **ret_context,
                         struct problem *ret_problem)
{
	bool dials = options->for_peers || options->for_feed || options->only_dials;
	SSL_CTX *ssl = SSL_CTX_new(dials ? TLS_method() : TLS_server_method());
	if (ssl == NULL)
		return context_problem(ret_problem, "openssl.cnf",
		                       "OpenSSL cannot set up TLS; check its providers and the system's crypto policy");
	struct tls_context *context = memory_new(sizeof *context);
	atomic_init(&context->references, 1);
	context->options = options;
	context->ssl = ssl;
	SSL_CTX_set_app_data(context->ssl, (void *)options);
	context_stamp(options, context->stamps); /* before reading: a later change is then seen */
	enum err err = context_set_protocol(context, ret_problem);
	if (err == ERR_OK && (options->cert_file != NULL || !options->only_dials))
		err = context_load_pair(context, ret_problem);
	if (err == ERR_OK)
		err = context_load_judge(context, ret_problem);
	if (err == ERR_OK)
		err = probe_context(context->ssl, options, ret_problem);
	if (err != ERR_OK) {
		tls_context_unref(context);
		return err;
	}
	if (options->cert_file != NULL)
		context->expiry = chain_find_expiry(context->ssl, options);
	*ret_context = context;
	return ERR_OK;
}

struct tls_context *tls_context_fork(const struct tls_context *context)
{
	struct tls_context *fork = memory_new(sizeof *fork);
	unsigned char keys[CONTEXT_TICKET_KEYS_BYTES];
	*fork = (struct tls_context){.references = 1,
	                             .ssl = context->ssl,
	                             .options = context->options,
	                             .expiry = context->expiry,
	                             .crl_due_s = context->crl_due_s};
	memcpy(fork->stamps, context->stamps, sizeof fork->stamps);
	revoked_copy(&fork->revoked, &context->revoked);
	sign_random(keys, sizeof keys);
	bool good = SSL_CTX_up_ref(fork->ssl) == 1 && SSL_CTX_set_tlsext_ticket_keys(fork->ssl, keys, sizeof keys) == 1;
	check(good);
	return fork;
}

unsigned tls_context_generation(const struct tls_context *context)
{
	return context->generation;
}

void tls_context_set_generation(struct tls_context *context, unsigned generation)
{
	context->generation = generation;
}

struct revoked *tls_context_revoked(struct tls_context *context)
{
	return &context->revoked;
}

struct tls_context *tls_context_ref(struct tls_context *context)
{
	atomic_fetch_add(&context->references, 1);
	return context;
}

void tls_context_unref(struct tls_context *context)
{
	if (context == NULL || atomic_fetch_sub(&context->references, 1) != 1)
		return;
	SSL_CTX_free(context->ssl); /* sessions have references */
	revoked_fini(&context->revoked);
	free(context);
}

int64_t tls_context_expiry_s(const struct tls_context *context)
{
	return context->expiry.end_s;
}

const struct chain_expiry *tls_context_chain_expiry(const struct tls_context *context)
{
	return &context->expiry;
}

enum err tls_context_check_hosts(const struct tls_context *context, const char *hosts, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	char names[TLS_NAMES_BYTES_MAX];
	X509 *certificate = SSL_CTX_get0_certificate(context->ssl);
	struct setting_list list = setting_list(hosts, &arena);
	bool covers = list.count == 0;
	for (size_t at = 0; at < list.count && !covers; at++)
		covers = names_cover(certificate, list.words[at]);
	if (covers)
		return ERR_OK;
	names_describe(certificate, names);
	return problem_set(
	    ret_problem,
	    "%s: the certificate (%s) does not cover %s, the host in this node's peer URL, so other nodes will reject "
	    "it; issue a new one with 'etcfs cert node NAME %s', or add this host to subjectAltName",
	    context->options->cert_file, names, list.words[0], list.words[0]);
}

int64_t tls_context_crl_due_s(const struct tls_context *context)
{
	return context->crl_due_s;
}

SSL_CTX *tls_context_ssl(const struct tls_context *context)
{
	return context->ssl;
}
