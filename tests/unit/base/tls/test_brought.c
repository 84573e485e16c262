/* SPDX-License-Identifier: Apache-2.0 */
/* Files of certificates and keys as people bring them: in other forms, in another order, and from unusual CAs. */
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/tls/issue.h"
#include "base/tls/tls.h"
#include "tests/unit/base/tls/certificates.h"
#include "tests/unit/unit.h"

enum { DAY_S = 24 * 3600 };

/* make NAME SUBJECT CA DAYS EXTENSIONS: without key identifiers */
static const char script[] =
    "exec 2>errors\n"
    "make() {\n"
    "  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $1.key -out $1.csr -subj /CN=$2\n"
    "  printf \"subjectKeyIdentifier=none\\nauthorityKeyIdentifier=none\\n$5\\n\" >$1.ext\n"
    "  openssl x509 -req -in $1.csr -CA $3.crt -CAkey $3.key -days $4 -extfile $1.ext -out $1.crt\n"
    "}\n"
    "host=subjectAltName=DNS:localhost\n"
    "make namesake ca ca 9999 $host\n"
    "make dotted dotted ca 99 $host.\n"
    "openssl req -x509 -key other.key -subj /CN=ca -out mimic.crt; cp other.key mimic.key\n"
    "make mimicked ca mimic 99 $host\n"
    "make ofleaf server server 99 $host\n"
    "make short short ca 3 basicConstraints=CA:true\n"
    "make long long short 99 $host\n"
    "cat long.crt short.crt >long-chain.crt\n"
    "openssl x509 -req -in short.csr -CA ca.crt -CAkey ca.key -days 50 -extfile short.ext | cat short.crt - >two.crt\n"
    "cat inner.crt below.crt >reversed.crt\n"
    "{ printf %s \"$(cat below.crt)\"; cat inner.crt; } >glued.crt\n"
    "openssl pkey -in server.key -aes256 -passout pass:secret -out locked.key\n"
    "openssl ec -in server.key -aes256 -passout pass:secret -out locked-old.key\n"
    "openssl pkey -in server.key -outform DER -out der.key\n"
    "cp server.key ssh.key; chmod 600 ssh.key; ssh-keygen -p -N '' -f ssh.key\n"
    "cp ssh.key of-ssh.key; ssh-keygen -p -N '' -m PKCS8 -f of-ssh.key\n"
    "openssl pkcs12 -export -in server.crt -inkey server.key -passout pass:secret -out server.p12\n"
    "openssl crl2pkcs7 -nocrl -certfile ca.crt -out ca.p7b\n"
    "iconv -t UTF-16 ca.crt >wide.crt\n"
    "windows() { for file; do printf '\\357\\273\\277'; sed 's/$/\\r/' $file; done; }\n"
    "windows below.crt inner.crt >windows.crt; windows below.key >windows.key\n"
    "windows other.crt ca.crt >windows-ca.crt; windows mallory.crl bob.crl >windows.crl\n"
    "openssl x509 -inform DER -in server.der -out of-der.crt; openssl pkey -inform DER -in der.key -out of-der.key\n"
    "openssl pkcs12 -noenc -in server.p12 -out of-p12.pem -passin pass:secret\n"
    "openssl pkey -in locked.key -out of-locked.key -passin pass:secret\n"
    "openssl pkcs7 -print_certs -in ca.p7b -out of-p7b.crt; iconv -f UTF-16 -t UTF-8 wide.crt >of-wide.crt\n"
    "mkdir bare; cp other.key bare/ca.key\n"
    "openssl req -x509 -key other.key -subj /CN=bare -addext subjectKeyIdentifier=none -out bare/ca.crt \\\n"
    "  -addext authorityKeyIdentifier=none\n"
    "mkdir locked; cp ca.crt locked; cp locked.key locked/ca.key\n";

static int set_up(void **state)
{
	char *const words[] = {(char *)"sh", (char *)"-ec", (char *)script, NULL};
	pid_t child;
	int status = 1;
	if (certificates_begin(state) == 0 && posix_spawnp(&child, "sh", NULL, NULL, words, environ) == 0)
		waitpid(child, &status, 0);
	return status;
}

static struct tls_options options_of(const char *cert, const char *key, const char *ca)
{
	return (struct tls_options){
	    .cert_file = cert, .key_file = key, .ca_file = ca, .wants_certificate = true, .for_peers = true};
}

static struct tls_context *make(const struct tls_options *options)
{
	struct tls_context *context = NULL;
	struct problem problem;
	if (tls_context_new(options, &context, &problem) != ERR_OK)
		fail_msg("%s", problem.text);
	return context;
}

static void carry(struct tls *from, struct tls *to)
{
	uint8_t clear[64];
	tls_receive(to, tls_output(from));
	tls_sent(from, tls_output(from).size);
	assert_int_equal(tls_read(to, clear, sizeof clear), 0);
}

/* Whether two nodes with these files connect. */
static bool connects(struct tls_options options, const char *host)
{
	struct tls_context *context = make(&options);
	struct tls *dialler = tls_connect(context, host), *other = tls_accept(context);
	for (int turn = 0; turn < 3; turn++) {
		carry(dialler, other);
		carry(other, dialler);
	}
	bool is_open = tls_state(dialler) == TLS_OPEN && tls_state(other) == TLS_OPEN;
	if (is_open) {
		assert_true(tls_is_trusted(other, context) && tls_covers(other, host));
		assert_int_equal(tls_other_expiry_s(other), tls_context_expiry_s(context));
	}
	tls_free(dialler);
	tls_free(other);
	tls_context_unref(context);
	return is_open;
}

static void expect_words(const struct problem *problem, const char *words)
{
	if (strstr(problem->text, words) == NULL)
		fail_msg("'%s' does not say '%s'", problem->text, words);
}

static void the_cause_is_named(void **state)
{
	static const char *const cases[][4] = {
	    {"server.crt", "locked.key", "ca.crt", "locked.key: the key is encrypted"},
	    {"server.crt", "locked-old.key", "ca.crt", "locked-old.key: the key is encrypted"},
	    {"server.crt", "ssh.key", "ca.crt", "ssh.key: the key is in OpenSSH format"},
	    {"server.crt", "der.key", "ca.crt", "der.key: the key is in DER"},
	    {"server.crt", "server.crt", "ca.crt", "server.crt: the file contains a certificate but no private key"},
	    {"server.crt", "none.key", "ca.crt", "none.key: cannot read the file: No such file"},
	    {"server.crt", "below.key", "ca.crt", "below.key: the key does not match the certificate"},
	    {"server.der", "server.key", "ca.crt", "server.der: the certificate is in DER"},
	    {"server.p12", "server.key", "ca.crt", "server.p12: the file is a PKCS#12 archive"},
	    {"server.csr", "server.key", "ca.crt", "server.csr: the file is a certificate signing request"},
	    {"server.key", "server.crt", "ca.crt", "server.key: the file contains a key but no certificate"},
	    {"reversed.crt", "below.key", "ca.crt", "reversed.crt: the certificates are in the wrong order"},
	    {"glued.crt", "below.key", "ca.crt", "glued.crt: two PEM blocks share a line"},
	    {"server.crt", "server.key", "server.der", "server.der: the certificate is in DER"},
	    {"server.crt", "server.key", "ca.p7b", "ca.p7b: the file is a PKCS#7 bundle"},
	    {"server.crt", "server.key", "wide.crt", "wide.crt: the file is encoded in UTF-16"},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		const struct tls_options options = options_of(cases[at][0], cases[at][1], cases[at][2]);
		struct tls_context *none;
		struct problem problem;
		assert_int_equal(tls_context_new(&options, &none, &problem), ERR_INVALID);
		expect_words(&problem, cases[at][3]);
	}
}

static void the_cause_is_named_for_a_ca_and_for_tokens(void **state)
{
	const struct issue_request request = {
	    .ca_directory = "locked", .directory = "n1", .stem = "node", .name = "n1"};
	const struct sign_options tokens = {.method = "ES256", .private_file = "locked.key"};
	struct sign_key *key;
	struct problem problem;
	int64_t expiry_s;
	assert_int_equal(issue_pair(&request, &expiry_s, &problem), ERR_INVALID);
	expect_words(&problem, "ca.key: the key is encrypted");
	assert_int_equal(sign_key_new(&tokens, &key, &problem), ERR_INVALID);
	expect_words(&problem, "locked.key: the key is encrypted");
}

static void the_remedies_work(void **state)
{
	assert_true(connects(options_of("of-der.crt", "of-der.key", "of-p7b.crt"), "localhost"));
	assert_true(connects(options_of("of-p12.pem", "of-p12.pem", "of-wide.crt"), "localhost"));
	assert_true(connects(options_of("server.crt", "of-locked.key", "ca.crt"), "localhost"));
	assert_true(connects(options_of("server.crt", "of-ssh.key", "ca.crt"), "localhost"));
}

static void files_from_windows_work(void **state)
{
	struct tls_options options = options_of("windows.crt", "windows.key", "windows-ca.crt");
	options.crl_file = "windows.crl";
	assert_true(connects(options, "localhost"));
}

static void a_certificate_may_have_the_name_of_its_ca(void **state)
{
	assert_true(connects(options_of("namesake.crt", "namesake.key", "ca.crt"), "localhost"));
	assert_false(connects(options_of("namesake.crt", "namesake.key", "ca.crt"), "elsewhere"));
	assert_false(connects(options_of("namesake.crt", "namesake.key", "other.crt"), "localhost"));
	assert_false(connects(options_of("mimicked.crt", "mimicked.key", "ca.crt"), "localhost"));
	assert_false(connects(options_of("ofleaf.crt", "ofleaf.key", "server.crt"), "localhost")); /* it is no CA */
}

static void a_ca_needs_no_key_identifier(void **state)
{
	const struct issue_request request = {.ca_directory = "bare",
	                                      .directory = "bare/n1",
	                                      .stem = "node",
	                                      .name = "n1",
	                                      .hosts = (const char *const[]){"localhost"},
	                                      .host_count = 1,
	                                      .days = 1};
	struct problem problem;
	int64_t expiry_s;
	assert_int_equal(issue_pair(&request, &expiry_s, &problem), ERR_OK);
	assert_true(connects(options_of("bare/n1/node.crt", "bare/n1/node.key", "bare/n1/ca.crt"), "localhost"));
}

static void a_host_may_end_with_a_dot(void **state)
{
	assert_true(connects(options_of("server.crt", "server.key", "ca.crt"), "localhost."));
	assert_true(connects(options_of("dotted.crt", "dotted.key", "ca.crt"), "localhost."));
	assert_false(connects(options_of("server.crt", "server.key", "ca.crt"), "elsewhere."));
}

static void the_first_expiry_in_the_chain_counts(void **state)
{
	static const struct {
		const char *cert, *key, *ca;
		int days;
		const char *warning;
	} cases[] = {
	    {"long-chain.crt", "long.key", "ca.crt", 3, "long-chain.crt: the CA CN=short expires in"},
	    {"long.crt", "long.key", "short.crt", 3, "short.crt: the CA CN=short expires in"},
	    {"server.crt", "server.key", "short.crt", 3,
	     "short.crt: the CA CN=short expires in"},          /* of the other side */
	    {"long.crt", "long.key", "two.crt", 50, NULL},      /* it was renewed */
	    {"renewed.crt", "renewed.key", "ca.crt", 10, NULL}, /* most of its short life is left */
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		AUTO_ARENA struct arena arena = {0};
		const struct tls_options options = options_of(cases[at].cert, cases[at].key, cases[at].ca);
		struct tls_files *files;
		assert_int_equal(tls_files_open(&options, "the test", &files), ERR_OK);
		assert_int_equal((tls_files_expiry_s(files) - time(NULL) + DAY_S / 2) / DAY_S, cases[at].days);
		const char *warnings = tls_files_state(files, &arena).warnings;
		if (cases[at].warning == NULL)
			assert_null(warnings);
		else
			assert_true(warnings != NULL && strstr(warnings, cases[at].warning) != NULL);
		tls_files_close(files);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_cause_is_named),
	    cmocka_unit_test(the_cause_is_named_for_a_ca_and_for_tokens),
	    cmocka_unit_test(the_remedies_work),
	    cmocka_unit_test(files_from_windows_work),
	    cmocka_unit_test(a_certificate_may_have_the_name_of_its_ca),
	    cmocka_unit_test(a_ca_needs_no_key_identifier),
	    cmocka_unit_test(a_host_may_end_with_a_dot),
	    cmocka_unit_test(the_first_expiry_in_the_chain_counts),
	};
	log_level_set(LOG_ERROR_LEVEL);
	return UNIT_RUN_GROUP(__FILE__, tests, set_up, certificates_end);
}
