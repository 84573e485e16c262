/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/source/cipher.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/memory.h"
#include "base/setting.h"
#include "base/tls/tls.h"

enum {
	CIPHER_VERSION = 1,
	CIPHER_SALT_BYTES = 16,
	CIPHER_KEY_BYTES = 32,
	CIPHER_CHECK_BYTES = 16,
	CIPHER_NONCE_BYTES = 12,
	/* The other parameters of scrypt. Its memory is used three times, one after another. */
	CIPHER_SCRYPT_R = 8,
	CIPHER_SCRYPT_P = 3,
};

#define CIPHER_LINE BYTES_LITERAL("This file is an encrypted backup of etcfs.\n")

struct cipher {
	EVP_CIPHER_CTX *context;
	uint8_t head[BACKUP_HEAD_BYTES_MAX];
	size_t head_size;
};

/* Made from the passphrase by scrypt. The check tells whether the passphrase is right. It says nothing about the key,
 * because both come from separate blocks of PBKDF2 (RFC 8018 §5.2). */
struct cipher_secret {
	uint8_t key[CIPHER_KEY_BYTES], check[CIPHER_CHECK_BYTES];
};

static void cipher_derive(struct bytes passphrase, struct bytes salt, unsigned cost, struct cipher_secret *ret_secret)
{
	uint64_t memory_bytes = ((uint64_t)128 * CIPHER_SCRYPT_R << cost) + (1 << 20);
	int good =
	    EVP_PBE_scrypt((const char *)passphrase.data, passphrase.size, salt.data, salt.size, UINT64_C(1) << cost,
	                   CIPHER_SCRYPT_R, CIPHER_SCRYPT_P, memory_bytes, (uint8_t *)ret_secret, sizeof *ret_secret);
	check(good == 1); /* it fails only without memory */
}

static struct cipher *cipher_with(const struct cipher_secret *secret, struct bytes head)
{
	struct cipher *cipher = memory_new(sizeof *cipher);
	cipher->context = EVP_CIPHER_CTX_new();
	check(cipher->context != NULL);
	check(EVP_CipherInit_ex(cipher->context, EVP_aes_256_gcm(), NULL, secret->key, NULL, 1) == 1);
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
static bool cipher_find_secret(struct bytes passphrase, struct bytes salt, unsigned cost, struct bytes expected,
                               struct cipher_secret *ret_secret)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes attempts[] = {cipher_decode(passphrase, &arena), passphrase};
	if (bytes_equal(attempts[0], passphrase)) {
		uint8_t *marked = arena_take(&arena, BACKUP_UTF8_MARK.size + passphrase.size);
		memcpy(mempcpy(marked, BACKUP_UTF8_MARK.data, BACKUP_UTF8_MARK.size), passphrase.data, passphrase.size);
		attempts[1] = bytes_of(marked, BACKUP_UTF8_MARK.size + passphrase.size);
	}
	for (size_t at = 0; at < sizeof attempts / sizeof *attempts; at++) {
		cipher_derive(attempts[at], salt, cost, ret_secret);
		if (sign_same(expected, bytes_of(ret_secret->check, sizeof ret_secret->check)))
			return true;
	}
	return false;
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
	cipher_derive(cipher_decode(passphrase, &arena), bytes_of(salt, sizeof salt), cost, &secret);
	backup_head_write(CIPHER_LINE, CIPHER_VERSION, &head);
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
	enum err err = backup_head_read(head, CIPHER_LINE, CIPHER_VERSION, ret_problem);
	if (err != ERR_OK)
		return err;
	struct cursor cursor = cursor_over(head);
	cursor_bytes(&cursor, backup_head_size(CIPHER_LINE));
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
	if (cipher_find_secret(passphrase, salt, cost, expected, &secret))
		*ret_cipher = cipher_with(&secret, bytes_of(head.data, size + sizeof checksum));
	else
		err = problem_set(ret_problem, "the passphrase is wrong");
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
	check(EVP_CipherInit_ex(cipher->context, NULL, NULL, NULL, nonce, encrypts) == 1);
	check(EVP_CipherUpdate(cipher->context, NULL, &size, cipher->head, (int)cipher->head_size) == 1);
}

void cipher_seal(struct cipher *cipher, struct cipher_place place, struct bytes content, uint8_t *ret_sealed)
{
	int size;
	check(content.size <= CIPHER_PIECE_BYTES);
	cipher_begin(cipher, place, 1);
	if (content.size > 0)
		check(EVP_CipherUpdate(cipher->context, ret_sealed, &size, content.data, (int)content.size) == 1);
	check(EVP_CipherFinal_ex(cipher->context, ret_sealed + content.size, &size) == 1);
	check(EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_GET_TAG, CIPHER_TAG_BYTES,
	                          ret_sealed + content.size) == 1);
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
		check(EVP_CipherUpdate(cipher->context, ret_content, &size, sealed.data, (int)content_size) == 1);
	check(EVP_CIPHER_CTX_ctrl(cipher->context, EVP_CTRL_AEAD_SET_TAG, CIPHER_TAG_BYTES, tag) == 1);
	return EVP_CipherFinal_ex(cipher->context, rest, &size) == 1;
}
