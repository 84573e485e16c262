/* SPDX-License-Identifier: Apache-2.0 */
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <pthread.h>

#include "api/control/control.h"
#include "base/crypto.h"

static EVP_MD *sha256;

/* With EVP_sha256(), OpenSSL looks the algorithm up for each digest, which takes longer than hashing a small file. */
static void digest_fetch(void)
{
	sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
	crypto_require(sha256 != NULL, "SHA-256");
}

struct bytes control_digest(struct bytes content, struct arena *arena)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	if (content.size == 0)
		return BYTES_NONE;
	pthread_once(&once, digest_fetch);
	uint8_t *digest = arena_take(arena, SHA256_DIGEST_LENGTH);
	crypto_require(EVP_Digest(content.data, content.size, digest, NULL, sha256, NULL) == 1, "SHA-256");
	return bytes_of(digest, SHA256_DIGEST_LENGTH);
}
