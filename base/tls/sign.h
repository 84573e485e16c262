/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signatures of tokens: a part of base/tls/tls.h. Either with a pair of keys that each member has, or with a key from a
 * file, as JSON Web Tokens have them (RFC 7518 §3, RFC 8037). ON_ANY_THREAD
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/problem.h"

enum {
	SIGN_DIGEST_BYTES = 32,
	SIGN_BYTES_MAX = 2048, /* of a signature: a key of RSA has at most 16384 bits */
};

/* HMAC-SHA-256. */
void sign_mac(struct bytes secret, struct bytes message, uint8_t ret_mac[SIGN_DIGEST_BYTES]);
/* SHA-256. */
void sign_digest(struct bytes message, uint8_t ret_digest[SIGN_DIGEST_BYTES]);
/* Takes the same time whatever differs. */
bool sign_same(struct bytes one, struct bytes other);
/* Random bytes for a secret. */
void sign_random(uint8_t *ret_bytes, size_t size);

/* Whether OpenSSL allows the functions above, and one kind of pair. Where it does not, they end the process
 * (base/crypto.h). ERR_INVALID with the problem. */
enum err sign_check_library(struct problem *ret_problem);

/* A pair of keys. Both are random bytes to everybody else, and the public key does not show its kind. */
enum { SIGN_PAIR_BYTES = 32, SIGN_PAIR_SIGNATURE_BYTES = 64 };
enum sign_pair_kind { SIGN_PAIR_ED25519, SIGN_PAIR_P256 /* ECDSA with SHA-256 */ };
struct sign_pair {
	enum sign_pair_kind kind;
	uint8_t private_key[SIGN_PAIR_BYTES], public_key[SIGN_PAIR_BYTES];
};
/* The seed can be any random bytes. The pair is Ed25519, which all releases can verify, unless OpenSSL refuses that, as
 * some FIPS providers do. */
void sign_pair_of(const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair);
/* False: OpenSSL refuses this kind. */
bool sign_pair_of_kind(enum sign_pair_kind kind, const uint8_t seed[SIGN_PAIR_BYTES], struct sign_pair *ret_pair);
void sign_with_pair(const struct sign_pair *pair, struct bytes message,
                    uint8_t ret_signature[SIGN_PAIR_SIGNATURE_BYTES]);
/* Also false if OpenSSL refuses this kind. */
bool sign_is_by_pair(enum sign_pair_kind kind, struct bytes public_key, struct bytes message, struct bytes signature);

struct sign_options {
	const char *method; /* HS256, RS256, PS256, ES256 and so on with 384 and 512, or EdDSA */
	/* PEM. Without the private key, signatures can only be verified. The key of HS256 is the private file, as it
	 * is. NULL: none. */
	const char *public_file, *private_file;
};

struct sign_key;
/* ERR_INVALID with the problem, which names the method or the file. */
enum err sign_key_new(const struct sign_options *options, struct sign_key **ret_key, struct problem *ret_problem);
void sign_key_free(struct sign_key *key); /* may be NULL */
const char *sign_key_method(const struct sign_key *key);
/* Has it the private key? */
bool sign_key_signs(const struct sign_key *key);
/* The size of the signature; 0: the key does not sign. */
size_t sign_with_key(const struct sign_key *key, struct bytes message, uint8_t ret_signature[SIGN_BYTES_MAX]);
bool sign_is_by_key(const struct sign_key *key, struct bytes message, struct bytes signature);
