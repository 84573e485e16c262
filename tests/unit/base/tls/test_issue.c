/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/tls/issue.h"

enum { DAYS = 30, DAY_S = 24 * 3600, CONTENT_BYTES_MAX = 1 << 16 };

static char folder[] = "/tmp/etcfs-test-issue.XXXXXX";
static struct arena arena;
static struct problem problem;
static int64_t expiry_s;

static int folder_begin(void **state)
{
	log_level_set(LOG_ERROR_LEVEL);
	memset(folder + sizeof folder - 7, 'X', 6); /* mkdtemp(3) replaces them */
	return mkdtemp(folder) != NULL && chdir(folder) == 0 ? 0 : -1;
}

static int folder_end(void **state)
{
	arena_fini(&arena);
	return file_remove_tree(folder) == ERR_OK ? 0 : -1;
}

static void refused(enum err err, const char *word)
{
	assert_int_equal(err, ERR_INVALID);
	if (strstr(problem.text, word) == NULL)
		fail_msg("'%s' does not say '%s'", problem.text, word);
}

static struct bytes content(const char *path)
{
	struct bytes bytes;
	assert_int_equal(file_read(path, CONTENT_BYTES_MAX, &arena, &bytes), ERR_OK);
	return bytes;
}

static mode_t mode_of(const char *path)
{
	struct stat status;
	assert_int_equal(stat(path, &status), 0);
	return status.st_mode & 07777;
}

static enum err issue(const char *name, size_t host_count, const char *const *hosts)
{
	const struct issue_request request = {.ca_directory = "ca",
	                                      .directory = "n1",
	                                      .stem = "node",
	                                      .name = name,
	                                      .hosts = hosts,
	                                      .host_count = host_count,
	                                      .days = DAYS};
	return issue_pair(&request, &expiry_s, &problem);
}
#define ISSUE(...)                                                                                                     \
	issue("n1", sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *), (const char *const[]){__VA_ARGS__})

static X509 *certificate(const char *path)
{
	FILE *file = fopen(path, "r");
	assert_non_null(file);
	X509 *found = PEM_read_X509(file, NULL, NULL, NULL);
	fclose(file);
	assert_non_null(found);
	return found;
}

/* Does ca/ca.crt vouch for the certificate, for this purpose? */
static bool is_good(X509 *judged, int purpose)
{
	X509 *ca = certificate("ca/ca.crt");
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *judge = X509_STORE_CTX_new();
	X509_STORE_add_cert(store, ca);
	X509_STORE_CTX_init(judge, store, judged, NULL);
	X509_STORE_CTX_set_purpose(judge, purpose);
	bool good = X509_verify_cert(judge) == 1;
	X509_STORE_CTX_free(judge);
	X509_STORE_free(store);
	X509_free(ca);
	return good;
}

static void a_ca_is_made_once(void **state)
{
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	int64_t left_s = expiry_s - clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
	assert_true(left_s > (DAYS - 1) * DAY_S && left_s <= DAYS * DAY_S);
	struct bytes cert = content("ca/ca.crt"), key = content("ca/ca.key");
	refused(issue_ca("ca", DAYS, &expiry_s, &problem), "already exists");
	assert_int_equal(unlink("ca/ca.crt"), 0);
	refused(issue_ca("ca", DAYS, &expiry_s, &problem), "ca.key already exists");
	assert_true(bytes_equal(key, content("ca/ca.key")));
	assert_true(cert.size > 0);
	refused(issue_ca("no/such", DAYS, &expiry_s, &problem), "its parent directory does not exist");
	refused(issue_ca("ca/ca.key", DAYS, &expiry_s, &problem), "is not a directory");
}

static void keys_are_private_whatever_the_umask_is(void **state)
{
	static const mode_t masks[] = {0, 077};
	for (size_t at = 0; at < 2; at++) {
		mode_t before = umask(masks[at]);
		assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
		assert_int_equal(ISSUE("n1"), ERR_OK);
		umask(before);
		assert_int_equal(mode_of("ca/ca.key"), 0600);
		assert_int_equal(mode_of("n1/node.key"), 0600);
		assert_int_equal(mode_of("n1"), 0700);
		assert_int_equal(mode_of("n1/node.crt"), 0644);
		assert_int_equal(file_remove_tree("ca"), ERR_OK);
		assert_int_equal(file_remove_tree("n1"), ERR_OK);
	}
}

static void a_pair_is_for_its_hosts(void **state)
{
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	assert_int_equal(ISSUE("n1", "10.0.0.1", "::1", "*.example.com", "n1"), ERR_OK);
	X509 *node = certificate("n1/node.crt");
	assert_true(is_good(node, X509_PURPOSE_SSL_SERVER) && is_good(node, X509_PURPOSE_SSL_CLIENT));
	assert_int_equal(X509_check_host(node, "n1", 0, 0, NULL), 1);
	assert_int_equal(X509_check_host(node, "a.example.com", 0, 0, NULL), 1);
	assert_int_equal(X509_check_ip_asc(node, "10.0.0.1", 0), 1);
	assert_int_equal(X509_check_ip_asc(node, "::1", 0), 1);
	assert_int_equal(X509_check_ip_asc(node, "10.0.0.2", 0), 0);
	GENERAL_NAMES *names = X509_get_ext_d2i(node, NID_subject_alt_name, NULL, NULL);
	assert_int_equal(sk_GENERAL_NAME_num(names), 4);
	GENERAL_NAMES_free(names);
	X509_free(node);
	assert_true(bytes_equal(content("n1/ca.crt"), content("ca/ca.crt")));
}

static void without_hosts_it_is_for_a_client(void **state)
{
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	assert_int_equal(issue("\xc3\xa5sa", 0, NULL), ERR_OK);
	X509 *user = certificate("n1/node.crt");
	assert_true(is_good(user, X509_PURPOSE_SSL_CLIENT));
	assert_false(is_good(user, X509_PURPOSE_SSL_SERVER));
	X509_free(user);
}

static void a_pair_does_not_outlive_its_ca(void **state)
{
	int64_t ca_expiry_s;
	assert_int_equal(issue_ca("ca", DAYS / 2, &ca_expiry_s, &problem), ERR_OK);
	assert_int_equal(ISSUE("n1"), ERR_OK);
	assert_int_equal(expiry_s, ca_expiry_s);
	assert_int_equal(file_remove_tree("ca"), ERR_OK);
	assert_int_equal(issue_ca("ca", 0, &ca_expiry_s, &problem), ERR_OK);
	refused(ISSUE("n1"), "expired on");
}

static void bad_names_are_refused(void **state)
{
	char longest[ISSUE_NAME_CHARACTERS_MAX + 2] = "";
	const char *hosts[ISSUE_HOSTS_MAX + 1];
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	refused(ISSUE("https://n1:2379"), "without a scheme");
	refused(ISSUE("n1:2379"), "without a scheme");
	refused(ISSUE(""), "invalid host");
	refused(issue("", 0, NULL), "invalid certificate name");
	refused(issue("\xff", 0, NULL), "invalid certificate name");
	memset(longest, 'x', sizeof longest - 1);
	refused(issue(longest, 0, NULL), "invalid certificate name");
	for (size_t at = 0; at < ISSUE_HOSTS_MAX + 1; at++)
		hosts[at] = "n1";
	refused(issue("n1", ISSUE_HOSTS_MAX + 1, hosts), "at most");
	assert_int_equal(access("n1", F_OK), -1);
}

static void a_ca_must_be_whole(void **state)
{
	refused(ISSUE("n1"), "etcfs cert init");
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	assert_int_equal(issue_ca("other", DAYS, &expiry_s, &problem), ERR_OK);
	assert_int_equal(rename("other/ca.key", "ca/ca.key"), 0);
	refused(ISSUE("n1"), "ca.key does not match");
	assert_int_equal(file_replace("ca/ca.key", BYTES_LITERAL("nothing"), 0600), ERR_OK);
	refused(ISSUE("n1"), "contains no key");
	assert_int_equal(unlink("ca/ca.key"), 0);
	refused(ISSUE("n1"), "cannot read ca/ca.key: No such file");
}

/* As on a full disk, a file takes only the first bytes. */
static void a_failed_renewal_changes_nothing(void **state)
{
	struct rlimit before, small;
	assert_int_equal(issue_ca("ca", DAYS, &expiry_s, &problem), ERR_OK);
	assert_int_equal(ISSUE("n1"), ERR_OK);
	struct bytes key = content("n1/node.key"), cert = content("n1/node.crt");
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	small = before;
	small.rlim_cur = key.size + 10; /* less than the certificate */
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
	enum err err = ISSUE("n1");
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	refused(err, ".crt: File too large");
	assert_int_equal(mkdir("n1/node.crt.new", 0700), 0); /* now the copies and the key are written first */
	refused(ISSUE("n1"), "cannot write n1/node.crt");
	assert_int_equal(rmdir("n1/node.crt.new"), 0);
	assert_true(bytes_equal(key, content("n1/node.key")) && bytes_equal(cert, content("n1/node.crt")));
	assert_int_equal(access("n1/node.key.new", F_OK), -1);
	assert_int_equal(access("n1/node.crt.new", F_OK), -1);
	assert_int_equal(ISSUE("n1"), ERR_OK);
	assert_false(bytes_equal(key, content("n1/node.key")));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, folder_begin, folder_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_ca_is_made_once),
	    CASE(keys_are_private_whatever_the_umask_is),
	    CASE(a_pair_is_for_its_hosts),
	    CASE(without_hosts_it_is_for_a_client),
	    CASE(a_pair_does_not_outlive_its_ca),
	    CASE(bad_names_are_refused),
	    CASE(a_ca_must_be_whole),
	    CASE(a_failed_renewal_changes_nothing),
	};
	return UNIT_RUN(tests);
}
