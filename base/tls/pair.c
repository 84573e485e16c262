/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The key pair with which a member signs tokens (base/tls/sign.h).
 *
 * The replicated state has 32 bytes for a member's public key, which is the size of an Ed25519 key. A P-256 key fits
 * there too, because only keys with an even y coordinate are used, and those are determined by x alone (SEC 1 §2.3.3).
 */
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <string.h>

#include "base/check.h"
#include "base/crypto.h"
#include "base/tls/private.h"

enum {
	PAIR_EVEN_Y = 2,     /* the first byte of a compressed point */
	PAIR_DER_BYTES = 72, /* the longest ECDSA signature of P-256 */
};

/* ---- P-256 ---- */

static EC_GROUP *p256_group(void)
{
	EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
	crypto_require(group != NULL, "the curve P-256");
	return group;
}

/* False: the private key is out of range, or its point has an odd y coordinate. */
static bool p256_find_public(const EC_GROUP *group, struct sign_pair *pair)
{
	uint8_t encoded[1 + SIGN_PAIR_BYTES] = {0};
	BIGNUM *number = BN_bin2bn(pair->private_key, SIGN_PAIR_BYTES, NULL);
	EC_POINT *point = EC_POINT_new(group);
	check(number != NULL && point != NULL);
	BN_set_flags(number, BN_FLG_CONSTTIME);
	if (!BN_is_zero(number) && BN_cmp(number, EC_GROUP_get0_order(group)) < 0)
		crypto_require(EC_POINT_mul(group, point, number, NULL, NULL, NULL) == 1 &&
		                   EC_POINT_point2oct(group, point, POINT_CONVERSION_COMPRESSED, encoded,
		                                      sizeof encoded, NULL) == sizeof encoded,
		               "the curve P-256");
	EC_POINT_free(point);
	BN_clear_free(number);
	memcpy(pair->public_key, encoded + 1, SIGN_PAIR_BYTES);
	return encoded[0] == PAIR_EVEN_Y;
}

/* About every second candidate fits. */
static void p256_derive(const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair)
{
	EC_GROUP *group = p256_group();
	uint8_t label[] = "\0etcfs P-256";
	do {
		sign_mac(bytes_of(seed, SIGN_PAIR_BYTES), bytes_of(label, sizeof label - 1), ret_pair->private_key);
		label[0]++;
	} while (!p256_find_public(group, ret_pair));
	EC_GROUP_free(group);
}

/* `private_key` may be NULL. Returns NULL if OpenSSL refuses the key. */
static EVP_PKEY *p256_import(const uint8_t *public_key, const uint8_t *private_key)
{
	uint8_t point[1 + SIGN_PAIR_BYTES] = {PAIR_EVEN_Y};
	EVP_PKEY *key = NULL;
	memcpy(point + 1, public_key, SIGN_PAIR_BYTES);
	/* OpenSSL wipes the copies of a secure number when it frees them. */
	BIGNUM *number = private_key != NULL ? BN_bin2bn(private_key, SIGN_PAIR_BYTES, BN_secure_new()) : NULL;
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	bool good = builder != NULL &&
	            OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1 &&
	            OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point) == 1 &&
	            (number == NULL || OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, number) == 1);
	OSSL_PARAM *parameters = good ? OSSL_PARAM_BLD_to_param(builder) : NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
	if (parameters != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1)
		EVP_PKEY_fromdata(context, &key, number != NULL ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, parameters);
	EVP_PKEY_CTX_free(context);
	OSSL_PARAM_free(parameters);
	OSSL_PARAM_BLD_free(builder);
	BN_clear_free(number);
	return key;
}

/* Whoever has the signature (r, s) can compute another valid one, (r, order - s). Only the one with the lower s is
 * used, so that a user cannot turn one token into two. Returns whether s had to be replaced. */
static bool p256_lower(uint8_t signature[SIGN_PAIR_SIGNATURE_BYTES])
{
	uint8_t *s = signature + SIGN_PAIR_BYTES;
	EC_GROUP *group = p256_group();
	BIGNUM *given = BN_bin2bn(s, SIGN_PAIR_BYTES, NULL), *other = BN_new();
	bool good = given != NULL && other != NULL && BN_sub(other, EC_GROUP_get0_order(group), given) == 1;
	check(good); /* fails only without memory */
	bool is_high = BN_cmp(given, other) > 0;
	if (is_high)
		BN_bn2binpad(other, s, SIGN_PAIR_BYTES);
	BN_free(given);
	BN_free(other);
	EC_GROUP_free(group);
	return is_high;
}

/* ---- both kinds ---- */

static bool pair_sign(const struct sign_pair *pair, struct bytes message,
                      uint8_t ret_signature[SIGN_PAIR_SIGNATURE_BYTES])
{
	uint8_t made[PAIR_DER_BYTES];
	size_t size = sizeof made;
	bool is_p256 = pair->kind == SIGN_PAIR_P256;
	EVP_PKEY *key = is_p256
	                    ? p256_import(pair->public_key, pair->private_key)
	                    : EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, pair->private_key, SIGN_PAIR_BYTES);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool is_signed = key != NULL &&
	                 EVP_DigestSignInit(context, NULL, is_p256 ? EVP_sha256() : NULL, NULL, key) == 1 &&
	                 EVP_DigestSign(context, made, &size, message.data, message.size) == 1;
	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	ERR_clear_error();
	if (is_signed && is_p256) {
		sign_numbers_of_der(SIGN_PAIR_BYTES, bytes_of(made, size), ret_signature);
		p256_lower(ret_signature);
	} else if (is_signed) {
		memcpy(ret_signature, made, SIGN_PAIR_SIGNATURE_BYTES);
	}
	return is_signed;
}

void sign_with_pair(const struct sign_pair *pair, struct bytes message,
                    uint8_t ret_signature[SIGN_PAIR_SIGNATURE_BYTES])
{
	crypto_require(pair_sign(pair, message, ret_signature), "to sign a token");
}

bool sign_is_by_pair(enum sign_pair_kind kind, struct bytes public_key, struct bytes message, struct bytes signature)
{
	uint8_t copy[SIGN_PAIR_SIGNATURE_BYTES], der[SIGN_BYTES_MAX];
	bool is_p256 = kind == SIGN_PAIR_P256;
	if (public_key.size != SIGN_PAIR_BYTES || signature.size != sizeof copy)
		return false;
	memcpy(copy, signature.data, sizeof copy);
	if (is_p256 && p256_lower(copy))
		return false;
	if (is_p256)
		signature = bytes_of(der, sign_der_of_numbers(SIGN_PAIR_BYTES, signature, der));
	EVP_PKEY *key = is_p256 ? p256_import(public_key.data, NULL)
	                        : EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, public_key.data, public_key.size);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool is_good = key != NULL &&
	               EVP_DigestVerifyInit(context, NULL, is_p256 ? EVP_sha256() : NULL, NULL, key) == 1 &&
	               EVP_DigestVerify(context, signature.data, signature.size, message.data, message.size) == 1;
	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return is_good;
}

static void ed25519_derive(const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair)
{
	size_t size = SIGN_PAIR_BYTES;
	memcpy(ret_pair->private_key, seed, SIGN_PAIR_BYTES);
	EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, SIGN_PAIR_BYTES);
	if (key != NULL)
		EVP_PKEY_get_raw_public_key(key, ret_pair->public_key, &size);
	EVP_PKEY_free(key);
}

/* In FIPS mode, OpenSSL may create a key and still refuse to sign with it. So this signs and verifies a test message,
 * and returns whether that has worked. */
bool sign_pair_of_kind(enum sign_pair_kind kind, const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair)
{
	const struct bytes message = BYTES_LITERAL("probe");
	uint8_t signature[SIGN_PAIR_SIGNATURE_BYTES];
	*ret_pair = (struct sign_pair){.kind = kind};
	if (kind == SIGN_PAIR_P256)
		p256_derive(seed, ret_pair);
	else
		ed25519_derive(seed, ret_pair);
	return pair_sign(ret_pair, message, signature) &&
	       sign_is_by_pair(kind, bytes_of(ret_pair->public_key, SIGN_PAIR_BYTES), message,
	                       bytes_of(signature, sizeof signature));
}

static bool pair_choose(const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair)
{
	return sign_pair_of_kind(SIGN_PAIR_ED25519, seed, ret_pair) ||
	       sign_pair_of_kind(SIGN_PAIR_P256, seed, ret_pair);
}

#define PAIR_ALGORITHMS "both Ed25519 and ECDSA with P-256, one of which is needed to sign tokens"

void sign_pair_of(const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair)
{
	crypto_require(pair_choose(seed, ret_pair), PAIR_ALGORITHMS);
}

enum err pair_check_library(struct problem *ret_problem)
{
	struct sign_pair pair;
	return pair_choose((const uint8_t[SIGN_PAIR_BYTES]){0}, &pair) ? ERR_OK
	                                                               : crypto_problem(ret_problem, PAIR_ALGORITHMS);
}
