/* SPDX-License-Identifier: Apache-2.0 */
#include <openssl/evp.h>
#include <openssl/sha.h>

#include "api/control/control.h"
#include "base/crypto.h"

struct bytes control_digest(struct bytes content, struct arena *arena)
{
	if (content.size == 0)
		return BYTES_NONE;
	uint8_t *digest = arena_take(arena, SHA256_DIGEST_LENGTH);
	crypto_require(EVP_Digest(content.data, content.size, digest, NULL, EVP_sha256(), NULL) == 1, "SHA-256");
	return bytes_of(digest, SHA256_DIGEST_LENGTH);
}
