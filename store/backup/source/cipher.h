/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An encrypted file: a head, then pieces, each encrypted by itself. The number of a piece and whether it is the last
 * one are part of its nonce, and the head is authenticated with it. So no piece fits at another place or in another
 * file. This is the construction STREAM (Hoang, Reyhanitabar, Rogaway, Vizar 2015) with AES-256-GCM.
 * docs/internals/backup-format.md has the bytes.
 */
#pragma once

#include "store/backup/types.h"

enum {
	CIPHER_PIECE_BYTES =
	    64 << 10, /* of the content; only the last piece is shorter, and only of no content empty */
	CIPHER_TAG_BYTES = 16,
	CIPHER_SEALED_BYTES = CIPHER_PIECE_BYTES + CIPHER_TAG_BYTES,
	/* The logarithm of scrypt's N (RFC 7914 §2). It takes 1 KiB << cost of memory. PBKDF2 makes 8 << cost
	 * rounds. */
	CIPHER_COST = 15,
	CIPHER_COST_MAX = 18, /* that a file may ask for */
};

struct cipher;
/* Whether OpenSSL can encrypt with this passphrase. Takes a few milliseconds. ERR_INVALID with the problem. */
enum err cipher_check(struct bytes passphrase, struct problem *ret_problem);
/* For a new file: the salt is random. cipher_check() has accepted the passphrase. */
struct cipher *cipher_new(struct bytes passphrase, unsigned cost);
/* Do the first bytes of a file say that it is encrypted? */
bool cipher_is(struct bytes head);
/* For the file that begins with these bytes. ERR_INVALID: the passphrase is missing or wrong, or OpenSSL refuses an
 * algorithm; ERR_CORRUPT; ERR_FORMAT_NEWER. */
enum err cipher_read(struct bytes head, struct bytes passphrase, struct cipher **ret_cipher,
                     struct problem *ret_problem);
void cipher_free(struct cipher *cipher); /* may be NULL */
struct bytes cipher_head(const struct cipher *cipher);

struct cipher_place {
	uint64_t number; /* of the piece, from 0 */
	bool is_last;
};
/* Writes CIPHER_TAG_BYTES more than the content has. */
void cipher_seal(struct cipher *cipher, struct cipher_place place, struct bytes content, uint8_t *ret_sealed);
/* The other way round. False: these are not the bytes of that place. */
bool cipher_open(struct cipher *cipher, struct cipher_place place, struct bytes sealed, uint8_t *ret_content);
