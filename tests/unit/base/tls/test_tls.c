/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/tls/tls.h"

static char folder[] = "/tmp/etcfs-test-tls.XXXXXX";
static struct tls_options options;
static struct tls_context *context;
static struct problem problem;

/* ---- files ---- */

static void run(const char *const *words)
{
	int status;
	pid_t pid = fork();
	if (pid == 0) {
		if (freopen("/dev/null", "w", stdout) != NULL && freopen("/dev/null", "w", stderr) != NULL)
			execvp(words[0], (char *const *)words);
		_exit(127);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}
#define RUN(...) run((const char *const[]){__VA_ARGS__, NULL})

static int files_begin(void **state)
{
	const char *source = getenv("SRCDIR");
	char script[4096];
	log_level_set(LOG_ERROR_LEVEL);
	if (mkdtemp(folder) == NULL || chdir(folder) != 0)
		return -1;
	snprintf(script, sizeof script, "%s/tests/support/certificates.sh", source != NULL ? source : ".");
	RUN("sh", script, folder);
	return 0;
}

static int files_end(void **state)
{
	RUN("rm", "-rf", folder);
	return 0;
}

static int context_begin(void **state)
{
	options = (struct tls_options){
	    .cert_file = "server.crt", .key_file = "server.key", .protocols = "\x02h2\x08http/1.1"};
	context = NULL;
	return 0;
}

static int context_end(void **state)
{
	tls_context_unref(context);
	return 0;
}

static void make(void)
{
	tls_context_unref(context);
	context = NULL;
	if (tls_context_new(&options, &context, &problem) != ERR_OK)
		fail_msg("%s", problem.text);
}

static void refused(const char *word)
{
	struct tls_context *none = NULL;
	assert_int_equal(tls_context_new(&options, &none, &problem), ERR_INVALID);
	if (strstr(problem.text, word) == NULL)
		fail_msg("'%s' does not say '%s'", problem.text, word);
}

/* Makes carol.crt, with these common names and alice's key. */
static void certify(const struct bytes *names, size_t count)
{
	FILE *issuer_file = fopen("ca.crt", "r"), *ca_file = fopen("ca.key", "r"), *key_file = fopen("alice.key", "r"),
	     *file = fopen("carol.crt", "w");
	X509 *issuer = PEM_read_X509(issuer_file, NULL, NULL, NULL), *certificate = X509_new();
	EVP_PKEY *ca = PEM_read_PrivateKey(ca_file, NULL, NULL, NULL),
	         *key = PEM_read_PrivateKey(key_file, NULL, NULL, NULL);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
	X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
	X509_set_pubkey(certificate, key);
	for (size_t at = 0; at < count; at++)
		X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, V_ASN1_UTF8STRING,
		                           names[at].data, (int)names[at].size, -1, 0);
	assert_true(X509_sign(certificate, ca, EVP_sha256()) > 0);
	assert_int_equal(PEM_write_X509(file, certificate), 1);
	X509_free(issuer);
	X509_free(certificate);
	EVP_PKEY_free(ca);
	EVP_PKEY_free(key);
	fclose(issuer_file);
	fclose(ca_file);
	fclose(key_file);
	fclose(file);
	RUN("cp", "alice.key", "carol.key");
}

/* ---- a client of OpenSSL, without sockets ---- */

struct client {
	SSL_CTX *context;
	SSL *ssl;
	BIO *in, *out;
	struct tls *server;
	char heard[256 << 10]; /* clear text at the server */
	size_t heard_size;
};

static void client_begin(struct client *client, const char *name, int version, const char *protocols)
{
	char file[64];
	*client = (struct client){.context = SSL_CTX_new(TLS_client_method())};
	SSL_CTX_set_max_proto_version(client->context, version);
	if (name != NULL) {
		snprintf(file, sizeof file, "%s.crt", name);
		assert_int_equal(SSL_CTX_use_certificate_chain_file(client->context, file), 1);
		snprintf(file, sizeof file, "%s.key", name);
		assert_int_equal(SSL_CTX_use_PrivateKey_file(client->context, file, SSL_FILETYPE_PEM), 1);
	}
	client->ssl = SSL_new(client->context);
	client->in = BIO_new(BIO_s_mem());
	client->out = BIO_new(BIO_s_mem());
	BIO_set_mem_eof_return(client->in, -1);
	SSL_set_bio(client->ssl, client->in, client->out);
	SSL_set_connect_state(client->ssl);
	if (protocols != NULL)
		SSL_set_alpn_protos(client->ssl, (const unsigned char *)protocols, (unsigned)strlen(protocols));
	client->server = tls_accept(context);
}

static void client_end(struct client *client)
{
	SSL_free(client->ssl);
	SSL_CTX_free(client->context);
	tls_free(client->server);
}

/* Moves the bytes of both directions, in pieces of this size at most. */
static void carry(struct client *client, size_t piece)
{
	uint8_t wire[TLS_RECEIVE_BYTES_MAX];
	size_t size;
	int got;
	while ((got = BIO_read(client->out, wire, (int)piece)) > 0) {
		tls_receive(client->server, bytes_of(wire, (size_t)got));
		while ((size = tls_read(client->server, (uint8_t *)client->heard + client->heard_size,
		                        sizeof client->heard - client->heard_size)) > 0)
			client->heard_size += size;
	}
	struct bytes output = tls_output(client->server);
	BIO_write(client->in, output.data, (int)output.size);
	tls_sent(client->server, output.size);
}

static void shake(struct client *client, size_t piece)
{
	for (int turn = 0; turn < 4; turn++) {
		SSL_do_handshake(client->ssl);
		carry(client, piece);
	}
}

/* The state of the server after a handshake with this client. */
static enum tls_state judged(const char *name, int version)
{
	struct client client;
	client_begin(&client, name, version, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	enum tls_state state = tls_state(client.server);
	snprintf(problem.text, sizeof problem.text, "%s|%s", tls_reason(client.server), tls_names(client.server));
	client_end(&client);
	return state;
}

static void judged_bad(const char *name, const char *word)
{
	static const int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(judged(name, versions[at]), TLS_FAILED);
		if (strstr(problem.text, word) == NULL)
			fail_msg("'%s' does not say '%s'", problem.text, word);
	}
}

/* ---- sessions ---- */

static void clear_text_arrives_in_both_directions_byte_by_byte(void **state)
{
	char read[64];
	struct client client;
	make();
	client_begin(&client, NULL, 0, NULL);
	shake(&client, 1);
	assert_int_equal(tls_state(client.server), TLS_OPEN);
	assert_int_equal(SSL_write(client.ssl, "question", 8), 8);
	carry(&client, 1);
	assert_int_equal(client.heard_size, 8);
	assert_memory_equal(client.heard, "question", 8);
	assert_int_equal(tls_write(client.server, BYTES_LITERAL("answer")), 6);
	carry(&client, 1);
	assert_int_equal(SSL_read(client.ssl, read, sizeof read), 6);
	assert_memory_equal(read, "answer", 6);
	client_end(&client);
}

static void no_clear_text_stays_behind(void **state)
{
	static char text[200 << 10];
	struct client client;
	make();
	client_begin(&client, NULL, 0, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(SSL_write(client.ssl, text, sizeof text), sizeof text);
	carry(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(client.heard_size, sizeof text);
	assert_int_equal(tls_write(client.server, bytes_of(text, sizeof text)), TLS_RECORD_BYTES_MAX);
	client_end(&client);
}

static void an_end_is_told(void **state)
{
	char read[8];
	struct client client;
	make();
	client_begin(&client, NULL, 0, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	SSL_write(client.ssl, "last", 4);
	SSL_shutdown(client.ssl);
	carry(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(client.heard_size, 4);
	assert_int_equal(tls_state(client.server), TLS_ENDED);
	assert_int_equal(tls_write(client.server, BYTES_LITERAL("still")), 5); /* HTTP clients may end their half */
	tls_end(client.server);
	carry(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(SSL_read(client.ssl, read, sizeof read), 5);
	assert_int_equal(SSL_read(client.ssl, read, sizeof read), 0);
	assert_int_equal(SSL_get_error(client.ssl, 0), SSL_ERROR_ZERO_RETURN);
	client_end(&client);
}

static void renegotiation_is_refused(void **state)
{
	struct client client;
	make();
	client_begin(&client, NULL, TLS1_2_VERSION, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(SSL_renegotiate(client.ssl), 1);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_not_equal(SSL_do_handshake(client.ssl), 1);
	client_end(&client);
}

static void a_read_can_cause_output(void **state)
{
	char read[8];
	struct client client;
	make();
	client_begin(&client, NULL, TLS1_3_VERSION, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(SSL_key_update(client.ssl, SSL_KEY_UPDATE_REQUESTED), 1);
	SSL_write(client.ssl, "text", 4);
	carry(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(client.heard_size, 4);
	assert_int_equal(tls_write(client.server, BYTES_LITERAL("new key")), 7);
	carry(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(SSL_read(client.ssl, read, sizeof read), 7);
	client_end(&client);
}

static void garbage_fails_with_a_reason(void **state)
{
	uint8_t room[64];
	make();
	struct tls *tls = tls_accept(context);
	tls_receive(tls, BYTES_LITERAL("\x16\x03\x01\xff\xff garbage garbage garbage"));
	assert_int_equal(tls_read(tls, room, sizeof room), 0);
	assert_int_equal(tls_state(tls), TLS_FAILED);
	assert_true(tls_reason(tls)[0] != '\0');
	assert_int_equal(tls_write(tls, BYTES_LITERAL("text")), 0);
	tls_free(tls);
}

static void h2_is_preferred_and_unknown_protocols_are_refused(void **state)
{
	static const struct {
		const char *offered, *chosen;
	} cases[] = {{"\x08http/1.1\x02h2", "h2"}, {"\x08http/1.1", "http/1.1"}, {NULL, ""}};
	struct client client;
	make();
	for (size_t at = 0; at < 3; at++) {
		client_begin(&client, NULL, 0, cases[at].offered);
		shake(&client, TLS_RECEIVE_BYTES_MAX);
		assert_int_equal(tls_state(client.server), TLS_OPEN);
		const unsigned char *chosen;
		unsigned size;
		SSL_get0_alpn_selected(client.ssl, &chosen, &size);
		assert_true(bytes_equal(bytes_of(chosen, size), bytes_of_string(cases[at].chosen)));
		client_end(&client);
	}
	client_begin(&client, NULL, 0, "\x04spdy");
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(tls_state(client.server), TLS_FAILED);
	client_end(&client);
}

/* ---- clients ---- */

static void clients_are_judged(void **state)
{
	options.ca_file = "ca.crt";
	options.wants_certificate = true;
	make();
	assert_int_equal(judged("alice", 0), TLS_OPEN);
	assert_non_null(strstr(problem.text, "CN=alice DNS:client.example"));
	judged_bad(NULL, "did not return a certificate");
	judged_bad("late", "expired");
	judged_bad("late", "CN=late");
	judged_bad("mallory", "issuer");
}

/* The name that counts for a client with this certificate; NULL: none that was verified. */
static const char *known_as(const char *certificate)
{
	static char name[TLS_COMMON_NAME_BYTES_MAX + 1];
	struct client client;
	client_begin(&client, certificate, 0, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	bool is_certified = tls_is_certified(client.server);
	snprintf(name, sizeof name, "%s", tls_common_name(client.server));
	client_end(&client);
	return is_certified ? name : NULL;
}

static void a_client_is_known_by_its_common_name(void **state)
{
	static char longest[TLS_COMMON_NAME_BYTES_MAX + 1];
	const struct bytes several[] = {BYTES_LITERAL("alice"), BYTES_LITERAL("car\xc3\xb3l")},
	                   cut = BYTES_LITERAL("root\0.example");
	memset(longest, 'x', sizeof longest);
	make();
	assert_null(known_as("alice")); /* nobody has asked for the certificate */
	options.ca_file = "ca.crt";
	options.wants_certificate = true;
	make();
	assert_string_equal(known_as("alice"), "alice");
	assert_null(known_as("mallory"));
	certify(several, 2);
	assert_string_equal(known_as("carol"), "car\xc3\xb3l");
	certify(&cut, 1);
	assert_string_equal(known_as("carol"), "");
	certify(&(struct bytes){(uint8_t *)longest, sizeof longest - 1}, 1);
	assert_int_equal(strlen(known_as("carol")), TLS_COMMON_NAME_BYTES_MAX);
	certify(&(struct bytes){(uint8_t *)longest, sizeof longest}, 1);
	assert_string_equal(known_as("carol"), "");
	certify(NULL, 0);
	assert_string_equal(known_as("carol"), "");
}

static void without_a_file_the_cas_of_the_system_count(void **state)
{
	setenv("SSL_CERT_FILE", "ca.crt", 1); /* the place of the system's CAs, for OpenSSL */
	options.wants_certificate = true;
	make();
	assert_int_equal(judged("alice", 0), TLS_OPEN);
	judged_bad("mallory", "issuer");
	setenv("SSL_CERT_FILE", "other.crt", 1);
	make();
	judged_bad("alice", "issuer");
	unsetenv("SSL_CERT_FILE");
}

static void revoked_clients_are_refused(void **state)
{
	static const char *const lists[] = {"bob.crl", "bob.der", "old.crl"};
	options.ca_file = "ca.crt";
	options.wants_certificate = true;
	options.crl_file = "none.crl";
	make();
	assert_int_equal(judged("bob", 0), TLS_OPEN);
	for (size_t at = 0; at < 3; at++) {
		options.crl_file = lists[at];
		make();
		judged_bad("bob", "revoked");
		assert_int_equal(judged("alice", 0), TLS_OPEN);
	}
}

static void all_lists_of_a_file_count(void **state)
{
	static const char *const good[] = {"cat mallory.der bob.der", "cat none.crl bob.crl mallory.crl",
	                                   "cat bob.der mallory.crl", "cat mallory.crl bob.der; echo",
	                                   "cat ca.crt bob.crl; openssl crl -text -in mallory.crl; echo '# end'"};
	static const char *const bad[] = {"cat bob.der; echo garbage",
	                                  "cat bob.crl; echo garbage",
	                                  "cat bob.der; head -c 99 mallory.der",
	                                  "cat bob.crl; head -c 99 mallory.der; cat none.crl",
	                                  "cat none.crl; sed 1d bob.crl; cat none.crl",
	                                  "cat none.crl; sed '$d' none.crl; cat bob.crl"};
	options.ca_file = "both.crt";
	options.wants_certificate = true;
	options.crl_file = "several";
	for (size_t at = 0; at < sizeof good / sizeof *good; at++) {
		RUN("sh", "-c", "eval \"$0\" >several", good[at]);
		make();
		judged_bad("bob", "revoked");
		judged_bad("mallory", "revoked");
		assert_int_equal(judged("alice", 0), TLS_OPEN);
		assert_int_equal(judged("foreign", 0), TLS_OPEN);
	}
	for (size_t at = 0; at < sizeof bad / sizeof *bad; at++) {
		RUN("sh", "-c", "eval \"$0\" >several", bad[at]);
		refused("several: the data after byte");
	}
}

static void suites_have_the_names_of_go(void **state)
{
	options.ciphers = "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305, tls_ecdhe_ecdsa_with_chacha20_poly1305 "
	                  "TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_RC4_128_SHA,TLS_RSA_WITH_3DES_EDE_CBC_SHA";
	make();
	assert_int_equal(judged(NULL, TLS1_2_VERSION), TLS_OPEN);
	options.ciphers = "TLS_AES_128_GCM_SHA256,TLS_CHACHA20_POLY1305_SHA256";
	make();
	assert_int_equal(judged(NULL, TLS1_2_VERSION), TLS_FAILED);
	assert_int_equal(judged(NULL, TLS1_3_VERSION), TLS_OPEN);
	options.version_max = TLS_VERSION_1_2;
	refused("none of the listed suites works with TLS 1.2");
}

static void the_group_that_a_client_prefers_is_served(void **state)
{
	struct client client;
	make();
	client_begin(&client, NULL, TLS1_3_VERSION, NULL);
	assert_int_equal(
	    SSL_set1_groups_list(client.ssl, OpenSSL_version_num() >= 0x30500000 ? "X25519MLKEM768" : "X25519"), 1);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	assert_int_equal(tls_state(client.server), TLS_OPEN);
	client_end(&client);
}

static void a_list_says_when_it_is_due(void **state)
{
	make();
	assert_int_equal(tls_context_crl_due_s(context), 0);
	options.ca_file = "ca.crt";
	options.wants_certificate = true;
	options.crl_file = "old.crl";
	make();
	assert_int_equal(tls_context_crl_due_s(context), 1580515200); /* 2020-02-01 */
}

static void a_new_context_judges_resumed_clients_again(void **state)
{
	char read[8];
	struct client client;
	options.ca_file = "ca.crt";
	options.wants_certificate = true;
	options.crl_file = "none.crl";
	make();
	client_begin(&client, "bob", 0, NULL);
	shake(&client, TLS_RECEIVE_BYTES_MAX);
	SSL_read(client.ssl, read, sizeof read); /* the tickets */
	SSL_SESSION *ticket = SSL_get1_session(client.ssl);
	SSL_shutdown(client.ssl); /* without it, OpenSSL does not resume the session */
	client_end(&client);
	for (int turn = 0; turn < 2; turn++) {
		client_begin(&client, "bob", 0, NULL);
		SSL_set_session(client.ssl, ticket);
		shake(&client, TLS_RECEIVE_BYTES_MAX);
		assert_int_equal(tls_state(client.server), turn == 0 ? TLS_OPEN : TLS_FAILED);
		assert_int_equal(SSL_session_reused(client.ssl), turn == 0);
		assert_non_null(strstr(tls_names(client.server), "CN=bob"));
		assert_string_equal(tls_common_name(client.server), turn == 0 ? "bob" : "");
		client_end(&client);
		options.crl_file = "bob.crl";
		make();
	}
	SSL_SESSION_free(ticket);
}

/* ---- options and files ---- */

static void versions_are_kept(void **state)
{
	options.version_min = TLS_VERSION_1_3;
	make();
	assert_int_equal(judged(NULL, TLS1_2_VERSION), TLS_FAILED);
	assert_int_equal(judged(NULL, TLS1_3_VERSION), TLS_OPEN);
	options.version_min = TLS_VERSION_ANY;
	make();
	assert_int_equal(judged(NULL, TLS1_1_VERSION), TLS_FAILED);
	assert_int_equal(judged(NULL, TLS1_2_VERSION), TLS_OPEN);
	options.ciphers = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
	make();
	assert_int_equal(judged(NULL, TLS1_2_VERSION), TLS_OPEN);
	options.ciphers = "TLS_NONSENSE";
	refused("TLS_NONSENSE");
}

static void wrong_files_are_named(void **state)
{
	options.key_file = "alice.key";
	refused("alice.key: the key does not match");
	options.key_file = "missing.key";
	refused("missing.key");
	options.key_file = "server.key";
	options.cert_file = "missing.crt";
	refused("missing.crt: no such file");
	options.cert_file = "server.der";
	refused("server.der: the certificate is in DER");
	options.cert_file = "server.crt";
	options.wants_certificate = true;
	options.ca_file = "server.key";
	refused("server.key: the file contains a key but no certificate");
	options.ca_file = "ca.crt";
	options.crl_file = "ca.crt";
	refused("ca.crt: not a certificate revocation list");
	options.crl_file = "missing.crl";
	refused("missing.crl");
}

static void a_change_behind_a_symlink_is_seen(void **state)
{
	RUN("mkdir", "one", "two");
	RUN("cp", "server.crt", "server.key", "one");
	RUN("cp", "renewed.crt", "renewed.key", "two");
	RUN("ln", "-s", "renewed.crt", "two/server.crt");
	RUN("ln", "-s", "renewed.key", "two/server.key");
	RUN("ln", "-s", "one", "present");
	options.cert_file = "present/server.crt";
	options.key_file = "present/server.key";
	make();
	int64_t before = tls_context_expiry_s(context);
	assert_true(tls_context_is_current(context));
	RUN("ln", "-sfn", "two", "present");
	assert_false(tls_context_is_current(context));
	make();
	assert_true(tls_context_is_current(context));
	assert_true(tls_context_expiry_s(context) < before);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, context_begin, context_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(clear_text_arrives_in_both_directions_byte_by_byte),
	    CASE(no_clear_text_stays_behind),
	    CASE(an_end_is_told),
	    CASE(renegotiation_is_refused),
	    CASE(a_read_can_cause_output),
	    CASE(garbage_fails_with_a_reason),
	    CASE(h2_is_preferred_and_unknown_protocols_are_refused),
	    CASE(clients_are_judged),
	    CASE(a_client_is_known_by_its_common_name),
	    CASE(without_a_file_the_cas_of_the_system_count),
	    CASE(revoked_clients_are_refused),
	    CASE(all_lists_of_a_file_count),
	    CASE(suites_have_the_names_of_go),
	    CASE(the_group_that_a_client_prefers_is_served),
	    CASE(a_list_says_when_it_is_due),
	    CASE(a_new_context_judges_resumed_clients_again),
	    CASE(versions_are_kept),
	    CASE(wrong_files_are_named),
	    CASE(a_change_behind_a_symlink_is_seen),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, files_begin, files_end);
}
