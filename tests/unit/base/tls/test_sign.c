/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures with each method, and the examples of RFC 7515 and RFC 8037. */
#include "tests/unit/unit.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/tls/tls.h"

#define MESSAGE BYTES_LITERAL("to sign")

static char folder[] = "/tmp/etcfs-test-sign.XXXXXX";
static struct problem problem;

static int begin(void **state)
{
	return mkdtemp(folder) != NULL && chdir(folder) == 0 ? 0 : -1;
}

static int end(void **state)
{
	static const char *const files[] = {"private", "public", "other"};
	for (size_t at = 0; at < sizeof files / sizeof *files; at++)
		unlink(files[at]);
	return rmdir(folder);
}

/* ---- keys ---- */

static void write_pair(EVP_PKEY *pair)
{
	FILE *private = fopen("private", "w"), *public = fopen("public", "w");
	assert_non_null(pair);
	assert_int_equal(PEM_write_PrivateKey(private, pair, NULL, NULL, 0, NULL, NULL), 1);
	assert_int_equal(PEM_write_PUBKEY(public, pair), 1);
	fclose(private);
	fclose(public);
	EVP_PKEY_free(pair);
}

static void write_certificate(EVP_PKEY *pair, const char *path)
{
	FILE *file = fopen(path, "w");
	X509 *certificate = X509_new();
	X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 60);
	assert_true(X509_set_pubkey(certificate, pair) == 1 && X509_sign(certificate, pair, EVP_sha256()) > 0);
	assert_int_equal(PEM_write_X509(file, certificate), 1);
	X509_free(certificate);
	fclose(file);
}

static void make_pair(const char *method)
{
	if (method[0] == 'R' || method[0] == 'P')
		write_pair(EVP_RSA_gen(2048));
	else if (strcmp(method, "EdDSA") == 0)
		write_pair(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"));
	else
		write_pair(EVP_EC_gen(strcmp(method, "ES256") == 0   ? "P-256"
		                      : strcmp(method, "ES384") == 0 ? "P-384"
		                                                     : "P-521"));
}

static struct sign_key *key_of(const char *method, const char *public, const char *private)
{
	struct sign_key *key = NULL;
	const struct sign_options options = {.method = method, .public_file = public, .private_file = private};
	if (sign_key_new(&options, &key, &problem) != ERR_OK)
		fail_msg("%s", problem.text);
	assert_string_equal(sign_key_method(key), method);
	return key;
}

static void refused(const char *method, const char *public, const char *private, const char *word)
{
	struct sign_key *key = NULL;
	const struct sign_options options = {.method = method, .public_file = public, .private_file = private};
	assert_int_equal(sign_key_new(&options, &key, &problem), ERR_INVALID);
	if (strstr(problem.text, word) == NULL)
		fail_msg("'%s' does not say '%s'", problem.text, word);
}

static struct bytes decoded(const char *text, uint8_t *room)
{
	size_t size;
	assert_int_equal(base64_read(bytes_of_string(text), room, &size), ERR_OK);
	return bytes_of(room, size);
}

/* ---- cases ---- */

static void a_certificate_can_stand_for_the_public_key(void **state)
{
	uint8_t signature[SIGN_BYTES_MAX];
	EVP_PKEY *pair = EVP_EC_gen("P-256");
	write_certificate(pair, "other");
	write_pair(pair);
	struct sign_key *certified = key_of("ES256", "other", NULL);
	for (int is_stranger = 0; is_stranger <= 1; is_stranger++) {
		struct sign_key *signer = key_of("ES256", "public", "private");
		size_t size = sign_with_key(signer, MESSAGE, signature);
		assert_int_equal(sign_is_by_key(certified, MESSAGE, bytes_of(signature, size)), !is_stranger);
		sign_key_free(signer);
		make_pair("ES256");
	}
	sign_key_free(certified);
}

static void each_method_signs_and_verifies(void **state)
{
	static const struct {
		const char *method;
		size_t size;
	} rows[] = {{"RS256", 256}, {"RS384", 256}, {"RS512", 256}, {"PS256", 256}, {"PS384", 256},
	            {"PS512", 256}, {"ES256", 64},  {"ES384", 96},  {"ES512", 132}, {"EdDSA", 64}};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		uint8_t signature[SIGN_BYTES_MAX];
		make_pair(rows[at].method);
		struct sign_key *both = key_of(rows[at].method, "public", "private"),
		                *public = key_of(rows[at].method, "public", NULL);
		assert_true(sign_key_signs(both) && !sign_key_signs(public));
		assert_int_equal(sign_with_key(public, MESSAGE, signature), 0);
		assert_int_equal(sign_with_key(both, MESSAGE, signature), rows[at].size);
		struct bytes whole = bytes_of(signature, rows[at].size), part = bytes_of(signature, rows[at].size - 1);
		assert_true(sign_is_by_key(public, MESSAGE, whole) && sign_is_by_key(both, MESSAGE, whole));
		assert_false(sign_is_by_key(public, BYTES_LITERAL("to sigh"), whole));
		assert_false(sign_is_by_key(public, MESSAGE, part) || sign_is_by_key(public, MESSAGE, BYTES_NONE));
		signature[7] ^= 1;
		assert_false(sign_is_by_key(public, MESSAGE, whole));
		sign_key_free(both);
		sign_key_free(public);
	}
}

static void examples_of_the_standards_hold(void **state)
{
	uint8_t room[128], signature[SIGN_BYTES_MAX];
	const struct bytes secret =
	    decoded("AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow", room);
	FILE *file = fopen("private", "w");
	assert_int_equal(fwrite(secret.data, 1, secret.size, file), secret.size);
	fclose(file);
	struct sign_key *key = key_of("HS256", NULL, "private");
	const struct bytes claims = BYTES_LITERAL("eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9."
	                                          "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFt"
	                                          "cGxlLmNvbS9pc19yb290Ijp0cnVlfQ");
	struct bytes expected = decoded("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk", room);
	assert_int_equal(sign_with_key(key, claims, signature), expected.size);
	assert_memory_equal(signature, expected.data, expected.size);
	assert_true(sign_is_by_key(key, claims, expected));
	sign_key_free(key);

	const struct bytes seed = decoded("nWGxne_9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A", room);
	write_pair(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed.data, seed.size));
	key = key_of("EdDSA", NULL, "private");
	expected =
	    decoded("hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg", room);
	assert_int_equal(
	    sign_with_key(key, BYTES_LITERAL("eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc"), signature),
	    expected.size);
	assert_memory_equal(signature, expected.data, expected.size);
	sign_key_free(key);
}

static void wrong_files_are_named(void **state)
{
	make_pair("ES256");
	refused("none", "public", NULL, "unknown signing method 'none'");
	refused("ES256", NULL, NULL, "ES256 requires a public or private key file");
	refused("HS256", "public", NULL, "HS256 requires a private key file");
	refused("ES256", "absent", NULL, "cannot read absent: not found");
	refused("ES256", NULL, "public", "public: no private key found");
	refused("ES384", "public", NULL, "public: the key cannot be used with the signing method ES384");
	refused("RS256", "public", NULL, "public: the key cannot be used with the signing method RS256");
	assert_int_equal(rename("public", "other"), 0);
	make_pair("ES256");
	refused("ES256", "other", "private", "other and private are not a matching key pair");
}

static void a_secret_seals(void **state)
{
	uint8_t one[SIGN_DIGEST_BYTES], other[SIGN_DIGEST_BYTES];
	sign_mac(BYTES_LITERAL("key"), MESSAGE, one);
	sign_mac(BYTES_LITERAL("kez"), MESSAGE, other);
	assert_false(sign_same(bytes_of(one, sizeof one), bytes_of(other, sizeof other)));
	sign_mac(BYTES_LITERAL("key"), MESSAGE, other);
	assert_true(sign_same(bytes_of(one, sizeof one), bytes_of(other, sizeof other)));
	assert_false(sign_same(bytes_of(one, sizeof one), bytes_of(other, 1)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_certificate_can_stand_for_the_public_key),
	    cmocka_unit_test(each_method_signs_and_verifies),
	    cmocka_unit_test(examples_of_the_standards_hold),
	    cmocka_unit_test(wrong_files_are_named),
	    cmocka_unit_test(a_secret_seals),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, begin, end);
}
