/* SPDX-License-Identifier: Apache-2.0 */
/* Which certificates the feed accepts on each side, and that no other context accepts those of observers. */
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/tls/issued.h"
#include "base/tls/private.h"
#include "tests/unit/unit.h"

static char folder[] = "/tmp/etcfs-test-observer.XXXXXX";
static struct arena arena;
static struct problem problem;

static const struct tls_options feed = {.for_feed = true}, peers = {.for_peers = true, .wants_certificate = true},
                                clients = {.wants_certificate = true};

static void issue(const char *ca, const char *name, const char *profile, const char *host)
{
	const struct issue_request request = {.ca_directory = ca,
	                                      .directory = name,
	                                      .stem = "node",
	                                      .name = name,
	                                      .profile = profile,
	                                      .hosts = &host,
	                                      .host_count = host != NULL,
	                                      .days = 30};
	int64_t expiry_s;
	assert_int_equal(issue_pair(&request, &expiry_s, &problem), ERR_OK);
}

/* As a foreign CA may make it: for localhost, with these uses, and the units up to an empty one. */
static void issue_odd(const char *uses, const struct bytes *units)
{
	struct issue_ca ca = {0};
	issue("ca", "odd", NULL, "localhost");
	X509 *certificate = issue_read_certificate("odd/node.crt");
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_ext_key_usage, uses);
	X509_EXTENSION_free(X509_delete_ext(certificate, X509_get_ext_by_NID(certificate, NID_ext_key_usage, -1)));
	assert_true(X509_add_ext(certificate, extension, -1));
	for (; units->size > 0; units++)
		assert_true(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_organizationalUnitName,
		                                       V_ASN1_UTF8STRING, units->data, (int)units->size, -1, 0));
	assert_int_equal(issue_ca_open("ca", &ca, &problem), ERR_OK);
	BIO *file = BIO_new_file("odd/node.crt", "w");
	assert_true(X509_sign(certificate, ca.key, EVP_sha256()) > 0 && PEM_write_bio_X509(file, certificate));
	BIO_free(file);
	X509_EXTENSION_free(extension);
	X509_free(certificate);
	issue_ca_close(&ca);
}

static int folder_begin(void **state)
{
	int64_t expiry_s;
	if (mkdtemp(folder) == NULL || chdir(folder) != 0 || issue_ca("ca", 30, &expiry_s, &problem) != ERR_OK ||
	    issue_ca("other", 30, &expiry_s, &problem) != ERR_OK)
		return -1;
	issue("ca", "n1", NULL, "localhost");
	issue("ca", "alice", NULL, NULL);
	issue("ca", "web", "web", NULL);
	issue("ca", "r1", "rack", "localhost");
	issue("ca", "far", "rack", "10.0.0.9");
	issue("other", "alien", "rack", "localhost");
	return 0;
}

static int folder_end(void **state)
{
	arena_fini(&arena);
	return file_remove_tree(folder) == ERR_OK ? 0 : -1;
}

static enum err make(const struct tls_options *kind, const char *name, struct tls_context **ret_context)
{
	struct tls_options *options = arena_take(&arena, sizeof *options);
	*options = *kind;
	options->cert_file = arena_format(&arena, "%s/node.crt", name);
	options->key_file = arena_format(&arena, "%s/node.key", name);
	options->ca_file = "ca/ca.crt";
	options->crl_file = "ca/crl.pem";
	options->crl_is_optional = true;
	return tls_context_new(options, ret_context, &problem);
}

/* Also with a certificate that tls_context_new() refuses. */
static struct tls_context *make_any(const struct tls_options *kind, const char *name)
{
	struct tls_context *context;
	assert_int_equal(make(kind, "n1", &context), ERR_OK);
	SSL_CTX *ssl = tls_context_ssl(context);
	assert_true(SSL_CTX_use_certificate_chain_file(ssl, arena_format(&arena, "%s/node.crt", name)));
	assert_true(SSL_CTX_use_PrivateKey_file(ssl, arena_format(&arena, "%s/node.key", name), SSL_FILETYPE_PEM));
	return context;
}

static void carry(struct tls *from, struct tls *to)
{
	uint8_t clear[1];
	tls_receive(to, tls_output(from));
	tls_sent(from, tls_output(from).size);
	assert_int_equal(tls_read(to, clear, sizeof clear), 0);
}

struct outcome {
	enum tls_fault fault;
	struct tls_observer seen; /* by the listener */
	bool is_resumable;
};

static struct outcome dial(const struct tls_options *from_kind, const char *from, const struct tls_options *to_kind,
                           const char *to)
{
	struct tls_context *contexts[] = {make_any(from_kind, from), make_any(to_kind, to)};
	struct tls *dialler = tls_connect(contexts[0], "localhost"), *listener = tls_accept(contexts[1]);
	bool by_other;
	for (int turn = 0; turn < 3; turn++) {
		carry(dialler, listener);
		carry(listener, dialler);
	}
	struct outcome outcome = {.fault = tls_fault(dialler, &by_other),
	                          .is_resumable = SSL_SESSION_has_ticket(SSL_get0_session(tls_session(dialler)))};
	assert_int_equal(tls_state(listener), outcome.fault == TLS_FAULT_NONE ? TLS_OPEN : TLS_FAILED);
	assert_int_equal(tls_other_observer(listener, &outcome.seen), outcome.fault == TLS_FAULT_NONE);
	assert_true(outcome.fault != TLS_FAULT_NONE || tls_is_trusted(listener, contexts[1]));
	tls_free(dialler);
	tls_free(listener);
	tls_context_unref(contexts[0]);
	tls_context_unref(contexts[1]);
	return outcome;
}

static enum tls_fault follow(const char *from, const char *to)
{
	return dial(&feed, from, &feed, to).fault;
}

static void an_upstream_learns_profile_and_kind_and_gives_no_ticket(void **state)
{
	const struct tls_options older = {.for_feed = true, .version_max = TLS_VERSION_1_2};
	struct outcome observer = dial(&older, "web", &feed, "r1"), relay = dial(&feed, "r1", &feed, "n1");
	assert_string_equal(observer.seen.profile, "web");
	assert_string_equal(relay.seen.profile, "rack");
	assert_true(relay.seen.is_relay && !observer.seen.is_relay);
	assert_false(observer.is_resumable || relay.is_resumable);
}

static void only_observers_and_relays_of_the_ca_may_follow(void **state)
{
	assert_int_equal(follow("n1", "n1"), TLS_FAULT_USE);
	assert_int_equal(follow("alice", "n1"), TLS_FAULT_USE);
	assert_int_equal(follow("alien", "n1"), TLS_FAULT_CA);
}

static void only_members_and_relays_at_their_hosts_are_followed(void **state)
{
	static const char *const uses[] = {OBSERVER_USE, "clientAuth", "serverAuth",
	                                   "serverAuth,clientAuth," OBSERVER_USE};
	assert_int_equal(follow("web", "far"), TLS_FAULT_HOST);
	assert_int_equal(follow("web", "alien"), TLS_FAULT_CA);
	for (size_t at = 0; at < sizeof uses / sizeof *uses; at++) {
		issue_odd(uses[at], (struct bytes[2]){BYTES_LITERAL("web")});
		assert_int_equal(follow("web", "odd"), TLS_FAULT_USE);
	}
}

static void no_other_context_accepts_them(void **state)
{
	static const char *const names[] = {"web", "r1", "odd"};
	issue_odd("serverAuth,clientAuth," OBSERVER_USE, (struct bytes[2]){BYTES_LITERAL("web")});
	for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
		assert_int_equal(dial(&feed, names[at], &peers, "n1").fault, TLS_FAULT_USE);
		assert_int_equal(dial(&feed, names[at], &clients, "n1").fault, TLS_FAULT_USE);
		assert_int_equal(dial(&peers, "n1", &peers, names[at]).fault, TLS_FAULT_USE);
	}
}

static void an_ambiguous_certificate_is_refused(void **state)
{
	const struct bytes web = BYTES_LITERAL("web");
	const struct {
		const char *uses;
		struct bytes units[3];
	} odd[] = {
	    {OBSERVER_USE ",clientAuth", {web}},
	    {OBSERVER_USE "," OBSERVER_RELAY_USE, {web}},
	    {OBSERVER_USE "0", {web}},
	    {"anyExtendedKeyUsage", {web}},
	    {OBSERVER_USE, {BYTES_NONE}},
	    {OBSERVER_USE, {web, BYTES_LITERAL("db")}},
	    {OBSERVER_USE, {BYTES_LITERAL("web\0x")}},
	    {OBSERVER_USE, {BYTES_LITERAL("web/x")}},
	    {OBSERVER_USE, {bytes_of_string(arena_format(&arena, "%0*d", NAME_PLAIN_BYTES_MAX + 1, 0))}},
	};
	for (size_t at = 0; at < sizeof odd / sizeof *odd; at++) {
		issue_odd(odd[at].uses, odd[at].units);
		assert_int_equal(follow("odd", "n1"), TLS_FAULT_USE);
	}
	issue_odd(OBSERVER_USE, odd[0].units);
	assert_int_equal(follow("odd", "n1"), TLS_FAULT_NONE);
}

static void a_revoked_relay_neither_follows_nor_is_followed(void **state)
{
	const char *name = "gone";
	struct issued_list list;
	issue("ca", name, "rack", "localhost");
	const struct issued_revocation revocation = {.directory = "ca", .names = &name, .name_count = 1};
	assert_int_equal(issued_revoke_some(&revocation, &arena, &list, &problem), ERR_OK);
	assert_int_equal(follow(name, "n1"), TLS_FAULT_REVOKED);
	assert_int_equal(follow("web", name), TLS_FAULT_REVOKED);
}

static void a_context_knows_its_own_kind_and_refuses_a_wrong_one(void **state)
{
	struct tls_context *context;
	struct tls_observer own;
	assert_int_equal(make(&feed, "r1", &context), ERR_OK);
	assert_true(tls_context_observer(context, &own) && own.is_relay);
	tls_context_unref(context);
	assert_int_equal(make(&feed, "n1", &context), ERR_OK);
	assert_false(tls_context_observer(context, &own));
	tls_context_unref(context);
	assert_int_equal(make(&feed, "alice", &context), ERR_INVALID);
	assert_non_null(strstr(problem.text, "etcfs cert observer"));
	assert_int_equal(make(&clients, "web", &context), ERR_INVALID);
	assert_non_null(strstr(problem.text, "--observe"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_upstream_learns_profile_and_kind_and_gives_no_ticket),
	    cmocka_unit_test(only_observers_and_relays_of_the_ca_may_follow),
	    cmocka_unit_test(only_members_and_relays_at_their_hosts_are_followed),
	    cmocka_unit_test(no_other_context_accepts_them),
	    cmocka_unit_test(an_ambiguous_certificate_is_refused),
	    cmocka_unit_test(a_revoked_relay_neither_follows_nor_is_followed),
	    cmocka_unit_test(a_context_knows_its_own_kind_and_refuses_a_wrong_one),
	};
	log_level_set(LOG_ERROR_LEVEL);
	return UNIT_RUN_GROUP(__FILE__, tests, folder_begin, folder_end);
}
