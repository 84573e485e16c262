/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/tls/private.h"

enum { PEM_BLOCK_BYTES_MAX = 16 << 10, PEM_NAME_BYTES_MAX = 256 };
#define PEM_BEGIN "-----BEGIN "

static bool pem_describe(EVP_PKEY *key, struct arena *arena, struct pem_item *item)
{
	unsigned char *encoded = NULL;
	int size = key != NULL ? i2d_PUBKEY(key, &encoded) : 0;
	if (size > 0)
		item->public_key = arena_dup(arena, bytes_of(encoded, (size_t)size));
	OPENSSL_free(encoded);
	return size > 0;
}

static bool pem_decode(const char *label, const unsigned char *data, long size, struct arena *arena,
                       struct pem_item *item)
{
	char issuer[PEM_NAME_BYTES_MAX] = "";
	item->is_private = strstr(label, "PRIVATE KEY") != NULL;
	EVP_PKEY *key = item->is_private ? d2i_AutoPrivateKey(NULL, &data, size) : NULL;
	X509 *certificate = strcmp(label, PEM_STRING_X509) == 0 ? d2i_X509(NULL, &data, size) : NULL;
	if (certificate != NULL)
		X509_NAME_oneline(X509_get_issuer_name(certificate), issuer, sizeof issuer);
	item->issuer = arena_dup_string(arena, bytes_of_string(issuer));
	AUTO_FREE char *name = certificate != NULL ? names_find_common(certificate) : NULL;
	item->name = arena_dup_string(arena, bytes_of_string(name ?: ""));
	bool is_read = pem_describe(certificate != NULL ? X509_get0_pubkey(certificate) : key, arena, item);
	X509_free(certificate);
	EVP_PKEY_free(key);
	return is_read;
}

static bool pem_read(struct bytes text, struct arena *arena, struct pem_item *item)
{
	char *label = NULL, *header = NULL;
	unsigned char *data = NULL;
	long size = 0;
	BIO *input = BIO_new_mem_buf(text.data, text.size < PEM_BLOCK_BYTES_MAX ? (int)text.size : PEM_BLOCK_BYTES_MAX);
	check(input != NULL);
	bool is_read =
	    PEM_read_bio(input, &label, &header, &data, &size) == 1 && pem_decode(label, data, size, arena, item);
	OPENSSL_free(label);
	OPENSSL_free(header);
	OPENSSL_free(data);
	BIO_free(input);
	ERR_clear_error();
	return is_read;
}

bool pem_next(struct bytes *rest, struct arena *arena, struct pem_item *ret_item)
{
	while (rest->size != 0) {
		struct pem_item item = {0};
		const uint8_t *begin = memmem(rest->data, rest->size, PEM_BEGIN, strlen(PEM_BEGIN));
		if (begin == NULL)
			return false;
		struct bytes text = bytes_from(*rest, (size_t)(begin - rest->data));
		*rest = bytes_from(text, strlen(PEM_BEGIN));
		if (pem_read(text, arena, &item)) {
			*ret_item = item;
			return true;
		}
	}
	return false;
}
