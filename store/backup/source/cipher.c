/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/source/cipher.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/crypto.h"
#include "base/cursor.h"
#include "base/memory.h"
#include "base/setting.h"
#include "base/tls/tls.h"

enum {
	/* The format version says how the key is derived. */
	CIPHER_VERSION_SCRYPT = 1,
	CIPHER_VERSION_PBKDF2 = 2,
	CIPHER_SALT_BYTES = 16,
	CIPHER_KEY_BYTES = 32,
	CIPHER_CHECK_BYTES = 16,
	CIPHER_NONCE_BYTES = 12,
	/* The other parameters of scrypt. Its memory is used three times, one after another. */
	CIPHER_SCRYPT_R = 8,
	CIPHER_SCRYPT_P = 3,
	CIPHER_PBKDF2_ROUNDS = 8, /* at a cost of 0; each further step doubles them */
	CIPHER_PROBE_COST = 7,    /* FIPS providers refuse fewer than 1000 rounds */
};

#define CIPHER_LINE BYTES_LITERAL("This file is an encrypted backup of etcfs.\n")

struct cipher {
	EVP_CIPHER_CTX *context;
	uint8_t head[BACKUP_HEAD_BYTES_MAX];
	size_t head_size;
};

/* Derived from the passphrase. The check tells whether the passphrase is right. It says nothing about the key, because
 * they are separate parts of the output of PBKDF2 (RFC 8018 §5.2), which is also the last step of scrypt. */
struct cipher_secret {
	uint8_t key[CIPHER_KEY_BYTES], check[CIPHER_CHECK_BYTES];
};

/* How a key is derived from a passphrase. */
struct cipher_recipe {
	uint32_t version;
	unsigned cost;
	struct bytes salt;
};

/* No FIPS provider has scrypt. Elsewhere it is preferred, because it makes guessing more expensive than PBKDF2 does,
 * and because all releases can read it. */
static uint32_t cipher_best_version(void)
{
	EVP_KDF *scrypt = EVP_KDF_fetch(NULL, "SCRYPT", NULL);
	uint32_t version = scrypt != NULL ? CIPHER_VERSION_SCRYPT : CIPHER_VERSION_PBKDF2;
	EVP_KDF_free(scrypt);
	ERR_clear_error();
	return version;
}

static enum err cipher_derive(struct bytes passphrase, const struct cipher_recipe *recipe,
                              struct cipher_secret *ret_secret, struct problem *problem)
{
	const char *text = (const char *)passphrase.data;
	const struct bytes salt = recipe->salt;
	uint64_t memory_bytes = ((uint64_t)128 * CIPHER_SCRYPT_R << recipe->cost) + (1 << 20);
	bool is_scrypt = recipe->version != CIPHER_VERSION_PBKDF2;
	int good = is_scrypt ? EVP_PBE_scrypt(text, passphrase.size, salt.data, salt.size, UINT64_C(1) << recipe->cost,
	                                      CIPHER_SCRYPT_R, CIPHER_SCRYPT_P, memory_bytes, (uint8_t *)ret_secret,
	                                      sizeof *ret_secret)
	                     : PKCS5_PBKDF2_HMAC(text, (int)passphrase.size, salt.data, (int)salt.size,
	                                         CIPHER_PBKDF2_ROUNDS << recipe->cost, EVP_sha512(), sizeof *ret_secret,
	                                         (uint8_t *)ret_secret);
	ERR_clear_error();
	if (good == 1)
		return ERR_OK;
	if (is_scrypt)
		return problem_set(
		    problem, "the backup's key is derived with scrypt, which OpenSSL refuses on this machine, as it "
		             "does in FIPS mode; restore the backup on a machine without FIPS mode, and make an "
		             "unencrypted backup there");
	return problem_set(problem,
	                   "OpenSSL refuses PBKDF2 with this passphrase, as it does for short ones in FIPS mode; "
	                   "use a longer passphrase, or check the providers with 'openssl list -providers'");
}

static enum err cipher_check_aes(struct problem *problem)
{
	EVP_CIPHER *aes = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
	bool exists = aes != NULL;
	EVP_CIPHER_free(aes);
	ERR_clear_error();
	return exists ? ERR_OK : crypto_problem(problem, "AES-256-GCM");
}

static void cipher_require(int result)
{
	crypto_require(result == 1, "AES-256-GCM");
}

static struct cipher *cipher_with(const struct cipher_secret *secret, struct bytes head)
{
	struct cipher *cipher = memory_new(sizeof *cipher);
	cipher->context = EVP_CIPHER_CTX_new();
	check(cipher->context != NULL);
	cipher_require(EVP_CipherInit_ex(cipher->context, EVP_aes_256_gcm(), NULL, secret->key, NULL, 1));
	memcpy(cipher->head, head.data, head.size);
	cipher->head_size = head.size;
	return cipher;
}

/* A passphrase that PowerShell or Notepad has saved in UTF-16 means the same as in UTF-8. Others are unchanged. */
static struct bytes cipher_decode(struct bytes passphrase, struct arena *arena)
{
	struct bytes content = passphrase, text;
	if (content.size % 2 != 0) { /* big-endian: backup_read_passphrase() has cut off half of the last newline */
		uint8_t *whole = arena_take(arena, content.size + 1);
		*(uint8_t *)mempcpy(whole, content.data, content.size) = '\n';
		content = bytes_of(whole, content.size + 1);
	}
	if (setting_decode(content, arena, &text) != ERR_OK || text.data == content.data)
		return passphrase;
	while (text.size > 0 && (text.data[text.size - 1] == '\n' || text.data[text.size - 1] == '\r'))
		text.size--;
	return text.size > 0 ? text : passphrase;
}

/* Releases up to 0.3.0 made the key from the bytes of the file, with their encoding and byte-order mark. So that is the
 * second attempt. */
static enum err cipher_find_secret(struct bytes passphrase, const struct cipher_recipe *recipe, struct bytes expected,
                                   struct cipher_secret *ret_secret, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes attempts[] = {cipher_decode(passphrase, &arena), passphrase};
	if (bytes_equal(attempts[0], passphrase)) {
		uint8_t *marked = arena_take(&arena, BACKUP_UTF8_MARK.size + passphrase.size);
		memcpy(mempcpy(marked, BACKUP_UTF8_MARK.data, BACKUP_UTF8_MARK.size), passphrase.data, passphrase.size);
		attempts[1] = bytes_of(marked, BACKUP_UTF8_MARK.size + passphrase.size);
	}
	for (size_t at = 0; at < sizeof attempts / sizeof *attempts; at++) {
		TRY(cipher_derive(attempts[at], recipe, ret_secret, problem));
		if (sign_same(expected, bytes_of(ret_secret->check, sizeof ret_secret->check)))
			return ERR_OK;
	}
	return problem_set(problem, "the passphrase is wrong");
}

enum err cipher_check(struct bytes passphrase, struct problem *ret_problem)
{
	const uint8_t salt[CIPHER_SALT_BYTES] = {0};
	const struct cipher_recipe recipe = {cipher_best_version(), CIPHER_PROBE_COST, bytes_of(salt, sizeof salt)};
	struct cipher_secret secret;
	AUTO_ARENA struct arena arena = {0};
	TRY(cipher_check_aes(ret_problem));
	enum err err = cipher_derive(cipher_decode(passphrase, &arena), &recipe, &secret, ret_problem);
	OPENSSL_cleanse(&secret, sizeof secret);
	return err;
}

struct cipher *cipher_new(struct bytes passphrase, unsigned cost)
{
	uint8_t salt[CIPHER_SALT_BYTES];
	struct cipher_secret secret;
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer head;
	check(passphrase.size > 0 && cost >= 1 && cost <= CIPHER_COST_MAX);
	buffer_init(&head, BACKUP_HEAD_BYTES_MAX);
	sign_random(salt, sizeof salt);
	const struct cipher_recipe recipe = {cipher_best_version(), cost, bytes_of(salt, sizeof salt)};
	enum err err = cipher_derive(cipher_decode(passphrase, &arena), &recipe, &secret, &(struct problem){0});
	crypto_require(err == ERR_OK, "to derive a key from the passphrase");
	backup_head_write(CIPHER_LINE, recipe.version, &head);
	buffer_put_u8(&head, (uint8_t)cost);
	buffer_put(&head, bytes_of(salt, sizeof salt));
	buffer_put(&head, bytes_of(secret.check, sizeof secret.check));
	buffer_put_u32(&head, crc32c(0, buffer_bytes(&head)));
	struct cipher *cipher = cipher_with(&secret, buffer_bytes(&head));
	OPENSSL_cleanse(&secret, sizeof secret);
	return cipher;
}

bool cipher_is(struct bytes head)
{
	return bytes_have_prefix(head, CIPHER_LINE);
}

enum err cipher_read(struct bytes head, struct bytes passphrase, struct cipher **ret_cipher,
                     struct problem *ret_problem)
{
	enum err err = backup_head_read(head, CIPHER_LINE, CIPHER_VERSION_PBKDF2, ret_problem);
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(head);
	cursor_bytes(&cursor, CIPHER_LINE.size);
	uint32_t version = cursor_u32(&cursor);
	cursor_u32(&cursor); /* the checksum of the line and the version */
	unsigned cost = cursor_u8(&cursor);
	struct bytes salt = cursor_bytes(&cursor, CIPHER_SALT_BYTES);
	struct bytes expected = cursor_bytes(&cursor, CIPHER_CHECK_BYTES);
	size_t size = head.size - cursor.rest.size;
	uint32_t checksum = cursor_u32(&cursor);
	if (cursor.bad || checksum != crc32c(0, bytes_of(head.data, size)) || cost < 1 || cost > CIPHER_COST_MAX)
		return problem_of(ERR_CORRUPT, ret_problem,
		                  "its first bytes are damaged; copy it again, or use another backup");
	if (passphrase.size == 0)
		return problem_set(ret_problem,
		                   "the backup is encrypted; supply the passphrase with --passphrase-file (for "
		                   "etcfsd, --restore-passphrase-file)");
	struct cipher_secret secret;
	TRY(cipher_check_aes(ret_problem));
	err = cipher_find_secret(passphrase, &(struct cipher_recipe){version, cost, salt}, expected, &secret,
	                         ret_problem);
	if (err == ERR_OK)
		*ret_cipher = cipher_with(&secret, bytes_of(head.data, size + sizeof checksum));
	OPENSSL_cleanse(&secret, sizeof secret);
	return err;
}

void cipher_free(struct cipher *cipher)
{
	if (cipher == NULL)
		return;
	EVP_CIPHER_CTX_free(cipher->context); /* it clears the key */
	free(cipher);
}

struct bytes cipher_head(const struct cipher *cipher)
{
	return bytes_of(cipher->head, cipher->head_size);
}

/* Each file has a key of its own, so its nonces only count. */
static void cipher_begin(struct cipher *cipher, struct cipher_place place, int encrypts)
{
	uint8_t nonce[CIPHER_NONCE_BYTES] = {0};
	int size;
	for (int i = 0; i < 8; i++)
		nonce[i] = (uint8_t)(place.number >> 8 * i);
	nonce[8] = place.is_last;
	cipher_require(EVP_CipherInit_ex(cipher->context, NULL, NULL, NULL, nonce, encrypts));
	cipher_require(EVP_CipherUpdate(cipher->context, NULL, &size, cipher->head, (int)cipher->head_size));
}

void cipher_seal(struct cipher *cipher, struct cipher_place place, struct bytes content, uint8_t *ret_sealed)
{
	int size;
	check(content.size <= CIPHER_PIECE_BYTES);
	cipher_begin(cipher, place, 1);
	if (content.size > 0)
		cipher_require(EVP_CipherUpdate(cipher->context, ret_sealed, &size, content.data, (int)content.size));
	cipher_require(EVP_CipherFinal_ex(cipher->context, ret_sealed + content.size, &size));
	cipher_require(
	    EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_GET_TAG, CIPHER_TAG_BYTES, ret_sealed + content.size));
}

bool cipher_open(struct cipher *cipher, struct cipher_place place, struct bytes sealed, uint8_t *ret_content)
{
	int size;
	uint8_t tag[CIPHER_TAG_BYTES], rest[EVP_MAX_BLOCK_LENGTH];
	check(sealed.size >= CIPHER_TAG_BYTES && sealed.size <= CIPHER_SEALED_BYTES);
	size_t content_size = sealed.size - CIPHER_TAG_BYTES;
	memcpy(tag, sealed.data + content_size, sizeof tag);
	cipher_begin(cipher, place, 0);
	if (content_size > 0)
		cipher_require(EVP_CipherUpdate(cipher->context, ret_content, &size, sealed.data, (int)content_size));
	cipher_require(EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_SET_TAG, CIPHER_TAG_BYTES, tag));
	return EVP_CipherFinal_ex(cipher->context, rest, &size) == 1;
}
