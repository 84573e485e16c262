/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls/sign.h"

#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/crypto.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/tls/private.h"

enum { SIGN_FILE_BYTES_MAX = 64 << 10 };

enum sign_kind { SIGN_HMAC, SIGN_RSA, SIGN_PSS, SIGN_ECDSA, SIGN_EDDSA };

static const struct sign_method {
	const char *name;
	enum sign_kind kind;
	const EVP_MD *(*digest)(void); /* NULL: the signature has its own */
	int type;                      /* of the key, as OpenSSL numbers them */
	int curve_bits;                /* of ECDSA: each curve has its digest */
} sign_methods[] = {
    {"HS256", SIGN_HMAC, EVP_sha256, 0, 0},
    {"HS384", SIGN_HMAC, EVP_sha384, 0, 0},
    {"HS512", SIGN_HMAC, EVP_sha512, 0, 0},
    {"RS256", SIGN_RSA, EVP_sha256, EVP_PKEY_RSA, 0},
    {"RS384", SIGN_RSA, EVP_sha384, EVP_PKEY_RSA, 0},
    {"RS512", SIGN_RSA, EVP_sha512, EVP_PKEY_RSA, 0},
    {"PS256", SIGN_PSS, EVP_sha256, EVP_PKEY_RSA, 0},
    {"PS384", SIGN_PSS, EVP_sha384, EVP_PKEY_RSA, 0},
    {"PS512", SIGN_PSS, EVP_sha512, EVP_PKEY_RSA, 0},
    {"ES256", SIGN_ECDSA, EVP_sha256, EVP_PKEY_EC, 256},
    {"ES384", SIGN_ECDSA, EVP_sha384, EVP_PKEY_EC, 384},
    {"ES512", SIGN_ECDSA, EVP_sha512, EVP_PKEY_EC, 521},
    {"EdDSA", SIGN_EDDSA, NULL, EVP_PKEY_ED25519, 0},
};

struct sign_key {
	const struct sign_method *method;
	EVP_PKEY *pair; /* NULL for SIGN_HMAC */
	bool is_private;
	size_t secret_size; /* for SIGN_HMAC */
	uint8_t secret[SIGN_FILE_BYTES_MAX];
};

/* ---- with a secret ---- */

void sign_mac(struct bytes secret, struct bytes message, uint8_t ret_mac[SIGN_DIGEST_BYTES])
{
	unsigned size;
	uint8_t *good = HMAC(EVP_sha256(), secret.data, (int)secret.size, message.data, message.size, ret_mac, &size);
	crypto_require(good != NULL && size == SIGN_DIGEST_BYTES, "HMAC-SHA-256");
}

void sign_digest(struct bytes message, uint8_t ret_digest[SIGN_DIGEST_BYTES])
{
	int good = EVP_Digest(message.data, message.size, ret_digest, NULL, EVP_sha256(), NULL);
	crypto_require(good == 1, "SHA-256");
}

bool sign_same(struct bytes one, struct bytes other)
{
	return one.size == other.size && CRYPTO_memcmp(one.data, other.data, one.size) == 0;
}

void sign_random(uint8_t *ret_bytes, size_t size)
{
	int good = RAND_bytes(ret_bytes, (int)size);
	crypto_require(good == 1, "to generate random numbers");
}

enum err sign_check_library(struct problem *ret_problem)
{
	uint8_t secret[SIGN_DIGEST_BYTES] = {0}, made[SIGN_DIGEST_BYTES];
	if (EVP_Digest(secret, sizeof secret, made, NULL, EVP_sha256(), NULL) != 1)
		return crypto_problem(ret_problem, "SHA-256");
	if (RAND_bytes(secret, sizeof secret) != 1)
		return crypto_problem(ret_problem, "to generate random numbers");
	if (HMAC(EVP_sha256(), secret, sizeof secret, secret, sizeof secret, made, NULL) == NULL)
		return crypto_problem(ret_problem, "HMAC-SHA-256");
	return pair_check_library(ret_problem);
}

/* ---- files ---- */

static enum err key_problem(struct problem *problem, const char *file, const char *what)
{
	ERR_clear_error();
	return problem_set(problem, "%s: %s", file, what);
}

static enum err key_read_file(const char *file, struct arena *arena, struct bytes *ret_content, struct problem *problem)
{
	enum err err = file_read(file, SIGN_FILE_BYTES_MAX, arena, ret_content);
	return err == ERR_OK ? ERR_OK : problem_set(problem, "cannot read %s: %s", file, err_text(err));
}

static EVP_PKEY *key_of_certificate(struct bytes content)
{
	BIO *file = BIO_new_mem_buf(content.data, (int)content.size);
	X509 *certificate = PEM_read_bio_X509(file, NULL, mistake_no_password, NULL);
	EVP_PKEY *pair = certificate != NULL ? X509_get_pubkey(certificate) : NULL;
	X509_free(certificate);
	BIO_free(file);
	return pair;
}

static EVP_PKEY *key_parse(struct bytes content, bool is_private)
{
	BIO *file = BIO_new_mem_buf(content.data, (int)content.size);
	EVP_PKEY *pair = is_private ? PEM_read_bio_PrivateKey(file, NULL, mistake_no_password, NULL)
	                            : PEM_read_bio_PUBKEY(file, NULL, mistake_no_password, NULL);
	BIO_free(file);
	return pair == NULL && !is_private ? key_of_certificate(content) : pair;
}

static bool key_fits(const struct sign_method *method, const EVP_PKEY *pair)
{
	return EVP_PKEY_get_base_id(pair) == method->type &&
	       (method->curve_bits == 0 || EVP_PKEY_get_bits(pair) == method->curve_bits) &&
	       EVP_PKEY_get_size(pair) <= SIGN_BYTES_MAX;
}

static enum err key_load(const struct sign_method *method, const char *file, bool is_private, EVP_PKEY **ret_pair,
                         struct problem *problem)
{
	AUTO_ARENA struct arena arena;
	struct bytes content;
	arena_init(&arena);
	enum err err = key_read_file(file, &arena, &content, problem);
	if (err != ERR_OK)
		return err;
	EVP_PKEY *pair = key_parse(content, is_private);
	if (is_private)
		OPENSSL_cleanse((void *)content.data, content.size);
	const char *mistake = pair == NULL ? mistake_find(file, is_private ? MISTAKE_KEY : MISTAKE_CERTIFICATE) : NULL;
	if (mistake != NULL)
		return key_problem(problem, file, mistake);
	if (pair == NULL)
		return key_problem(problem, file, is_private ? "no private key found" : "no public key found");
	if (!key_fits(method, pair)) {
		EVP_PKEY_free(pair);
		return problem_set(problem, "%s: the key cannot be used with the signing method %s", file,
		                   method->name);
	}
	*ret_pair = pair;
	return ERR_OK;
}

static enum err key_load_secret(struct sign_key *key, const char *file, struct problem *problem)
{
	AUTO_ARENA struct arena arena;
	struct bytes content;
	arena_init(&arena);
	enum err err = key_read_file(file, &arena, &content, problem);
	if (err != ERR_OK)
		return err;
	if (content.size == 0)
		return problem_set(problem, "%s: the file is empty", file);
	memcpy(key->secret, content.data, content.size);
	key->secret_size = content.size;
	key->is_private = true;
	OPENSSL_cleanse((void *)content.data, content.size);
	return ERR_OK;
}

static enum err key_load_pair(struct sign_key *key, const struct sign_options *options, struct problem *problem)
{
	EVP_PKEY *public = NULL;
	enum err err = ERR_OK;
	if (options->private_file != NULL)
		err = key_load(key->method, options->private_file, true, &key->pair, problem);
	if (err == ERR_OK && options->public_file != NULL)
		err = key_load(key->method, options->public_file, false, &public, problem);
	if (err == ERR_OK && key->pair != NULL && public != NULL && EVP_PKEY_eq(key->pair, public) != 1)
		err = problem_set(problem, "%s and %s are not a matching key pair", options->public_file,
		                  options->private_file);
	key->is_private = key->pair != NULL;
	if (err != ERR_OK || key->pair != NULL)
		EVP_PKEY_free(public);
	else
		key->pair = public;
	return err;
}

/* ---- life ---- */

static enum err key_check_use(const struct sign_key *key, const struct sign_options *options, struct problem *problem);

static const struct sign_method *method_find(const char *name)
{
	for (size_t at = 0; at < sizeof sign_methods / sizeof *sign_methods; at++)
		if (strcasecmp(sign_methods[at].name, name) == 0)
			return &sign_methods[at];
	return NULL;
}

enum err sign_key_new(const struct sign_options *options, struct sign_key **ret_key, struct problem *ret_problem)
{
	const struct sign_method *method = method_find(options->method);
	if (method == NULL)
		return problem_set(ret_problem, "unknown signing method '%.40s'; use RS256, ES256 or EdDSA",
		                   options->method);
	if (options->private_file == NULL && (method->kind == SIGN_HMAC || options->public_file == NULL))
		return problem_set(ret_problem, "%s requires a %s key file", method->name,
		                   method->kind == SIGN_HMAC ? "private" : "public or private");
	struct sign_key *key = memory_new(sizeof *key);
	key->method = method;
	enum err err = method->kind == SIGN_HMAC ? key_load_secret(key, options->private_file, ret_problem)
	                                         : key_load_pair(key, options, ret_problem);
	if (err == ERR_OK)
		err = key_check_use(key, options, ret_problem);
	if (err == ERR_OK)
		*ret_key = key;
	else
		sign_key_free(key);
	return err;
}

void sign_key_free(struct sign_key *key)
{
	if (key == NULL)
		return;
	EVP_PKEY_free(key->pair);
	OPENSSL_cleanse(key->secret, sizeof key->secret);
	free(key);
}

const char *sign_key_method(const struct sign_key *key)
{
	return key->method->name;
}

bool sign_key_signs(const struct sign_key *key)
{
	return key->is_private;
}

/* ---- signatures of ECDSA: both numbers, each as long as the curve's (RFC 7518 §3.4) ---- */

static size_t curve_bytes(const struct sign_key *key)
{
	return ((size_t)key->method->curve_bits + 7) / 8;
}

size_t sign_numbers_of_der(size_t number_bytes, struct bytes der, uint8_t *ret_numbers)
{
	const unsigned char *at = der.data;
	int size = (int)number_bytes;
	ECDSA_SIG *both = d2i_ECDSA_SIG(NULL, &at, (long)der.size);
	check(both != NULL);
	int first = BN_bn2binpad(ECDSA_SIG_get0_r(both), ret_numbers, size);
	int second = BN_bn2binpad(ECDSA_SIG_get0_s(both), ret_numbers + size, size);
	check(first == size && second == size);
	ECDSA_SIG_free(both);
	return 2 * (size_t)size;
}

size_t sign_der_of_numbers(size_t number_bytes, struct bytes numbers, uint8_t ret_der[SIGN_BYTES_MAX])
{
	size_t size = number_bytes;
	unsigned char *at = ret_der;
	if (numbers.size != 2 * size)
		return 0;
	ECDSA_SIG *both = ECDSA_SIG_new();
	BIGNUM *first = BN_bin2bn(numbers.data, (int)size, NULL),
	       *second = BN_bin2bn(numbers.data + size, (int)size, NULL);
	check(both != NULL && first != NULL && second != NULL);
	int good = ECDSA_SIG_set0(both, first, second); /* takes the numbers */
	check(good == 1);
	int written = i2d_ECDSA_SIG(both, &at);
	ECDSA_SIG_free(both);
	return written > 0 ? (size_t)written : 0;
}

/* ---- with a key ---- */

/* 0: OpenSSL refuses it. */
static size_t secret_sign(const struct sign_key *key, struct bytes message, uint8_t *ret_signature)
{
	unsigned size;
	uint8_t *good = HMAC(key->method->digest(), key->secret, (int)key->secret_size, message.data, message.size,
	                     ret_signature, &size);
	ERR_clear_error();
	return good != NULL ? size : 0;
}

/* NULL: OpenSSL refuses the method or the key. RFC 7518 §3.5: the salt of a new signature is as long as the digest. */
static EVP_MD_CTX *key_begin(const struct sign_key *key, bool signs)
{
	EVP_PKEY_CTX *settings;
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	const EVP_MD *digest = key->method->digest != NULL ? key->method->digest() : NULL;
	int salt = signs ? RSA_PSS_SALTLEN_DIGEST : RSA_PSS_SALTLEN_AUTO;
	bool good = (signs ? EVP_DigestSignInit(context, &settings, digest, NULL, key->pair)
	                   : EVP_DigestVerifyInit(context, &settings, digest, NULL, key->pair)) == 1;
	if (good && key->method->kind == SIGN_PSS)
		good = EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING) == 1 &&
		       EVP_PKEY_CTX_set_rsa_pss_saltlen(settings, salt) == 1;
	if (good)
		return context;
	EVP_MD_CTX_free(context);
	ERR_clear_error();
	return NULL;
}

/* A FIPS provider loads keys that it then refuses to use, such as short ones. */
static enum err key_check_use(const struct sign_key *key, const struct sign_options *options, struct problem *problem)
{
	uint8_t signature[SIGN_BYTES_MAX];
	EVP_MD_CTX *context = key->pair != NULL ? key_begin(key, key->is_private) : NULL;
	bool works = key->pair != NULL ? context != NULL : secret_sign(key, BYTES_LITERAL("probe"), signature) != 0;
	EVP_MD_CTX_free(context);
	if (works)
		return ERR_OK;
	return problem_set(
	    problem,
	    "%s: OpenSSL refuses %s with this key, as it does for some methods and for short keys in FIPS "
	    "mode; use a longer key, or another method such as ES256",
	    key->is_private ? options->private_file : options->public_file, key->method->name);
}

size_t sign_with_key(const struct sign_key *key, struct bytes message, uint8_t ret_signature[SIGN_BYTES_MAX])
{
	uint8_t der[SIGN_BYTES_MAX];
	bool is_curve = key->method->kind == SIGN_ECDSA;
	size_t size = SIGN_BYTES_MAX;
	if (!key->is_private)
		return 0;
	if (key->pair == NULL)
		return secret_sign(key, message, ret_signature);
	EVP_MD_CTX *context = key_begin(key, true);
	bool good = context != NULL &&
	            EVP_DigestSign(context, is_curve ? der : ret_signature, &size, message.data, message.size) == 1;
	EVP_MD_CTX_free(context);
	ERR_clear_error();
	if (!good) /* a key of RSA that is too short for the digest */
		return 0;
	return is_curve ? sign_numbers_of_der(curve_bytes(key), bytes_of(der, size), ret_signature) : size;
}

static bool pair_verifies(const struct sign_key *key, struct bytes message, struct bytes signature)
{
	EVP_MD_CTX *context = key_begin(key, false);
	bool good = context != NULL &&
	            EVP_DigestVerify(context, signature.data, signature.size, message.data, message.size) == 1;
	EVP_MD_CTX_free(context);
	ERR_clear_error();
	return good;
}

bool sign_is_by_key(const struct sign_key *key, struct bytes message, struct bytes signature)
{
	uint8_t room[SIGN_BYTES_MAX];
	if (key->pair == NULL) /* a refusal leaves an empty signature, which must not match an empty one */
		return signature.size != 0 && sign_same(bytes_of(room, secret_sign(key, message, room)), signature);
	if (key->method->kind != SIGN_ECDSA)
		return pair_verifies(key, message, signature);
	size_t size = sign_der_of_numbers(curve_bytes(key), signature, room);
	return size != 0 && pair_verifies(key, message, bytes_of(room, size));
}
