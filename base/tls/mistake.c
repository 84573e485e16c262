/* SPDX-License-Identifier: Apache-2.0 */
/* Why OpenSSL cannot use a file of certificates or a key, and the remedy. Its own words are "no start line" for most
 * of these causes. Called only after it has failed. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/tls/private.h"

enum { MISTAKE_FILE_BYTES_MAX = 4 << 20 };

/* Empty if it cannot be read: OpenSSL has said why. */
static struct bytes mistake_read(const char *file, struct arena *arena)
{
	struct bytes content;
	bool is_read = access(file, R_OK) == 0 && file_read(file, MISTAKE_FILE_BYTES_MAX, arena, &content) == ERR_OK;
	return is_read ? content : BYTES_NONE;
}

static bool mistake_has(struct bytes content, const char *word)
{
	return memmem(content.data, content.size, word, strlen(word)) != NULL;
}

static bool mistake_decodes(struct bytes content, const ASN1_ITEM *type)
{
	ASN1_VALUE *value = ASN1_item_d2i(NULL, &content.data, (long)content.size, type);
	ASN1_item_free(value, type);
	return value != NULL;
}

static bool mistake_is_der_key(struct bytes content)
{
	EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &content.data, (long)content.size);
	EVP_PKEY_free(key);
	return key != NULL;
}

static const char *mistake_of_encoding(struct bytes content)
{
	if (mistake_decodes(content, ASN1_ITEM_rptr(X509)))
		return "the certificate is in DER format, but PEM is required; convert it with `openssl x509 -inform "
		       "DER -in FILE -out NEW`";
	if (mistake_decodes(content, ASN1_ITEM_rptr(PKCS12)))
		return "the file is a PKCS#12 archive, but PEM is required; convert it with `openssl pkcs12 -noenc -in "
		       "FILE -out NEW`";
	if (mistake_is_der_key(content) || mistake_decodes(content, ASN1_ITEM_rptr(X509_SIG)))
		return "the key is in DER format, but PEM is required; convert it with `openssl pkey -inform DER -in "
		       "FILE -out NEW`";
	if (bytes_have_prefix(content, BYTES_LITERAL("\xff\xfe")) ||
	    bytes_have_prefix(content, BYTES_LITERAL("\xfe\xff")))
		return "the file is encoded in UTF-16; convert it with `iconv -f UTF-16 -t UTF-8 FILE >NEW`";
	if (mistake_has(content, "----------BEGIN "))
		return "two PEM blocks share a line; insert a newline before each -----BEGIN";
	return NULL;
}

static const char *mistake_of_key(struct bytes content)
{
	if (mistake_has(content, "BEGIN ENCRYPTED PRIVATE KEY") || mistake_has(content, "Proc-Type: 4,ENCRYPTED"))
		return "the key is encrypted, which is not supported; decrypt it with `openssl pkey -in FILE -out NEW`";
	if (mistake_has(content, "BEGIN OPENSSH PRIVATE KEY"))
		return "the key is in OpenSSH format; specify the certificate's key instead or, if this is the right "
		       "RSA or ECDSA key, convert a copy with `ssh-keygen -p -N '' -m PKCS8 -f COPY`";
	if (mistake_has(content, "BEGIN CERTIFICATE") && !mistake_has(content, "PRIVATE KEY"))
		return "the file contains a certificate but no private key; specify the key file";
	return NULL;
}

static const char *mistake_of_certificate(struct bytes content)
{
	if (mistake_has(content, "BEGIN CERTIFICATE-----"))
		return NULL;
	if (mistake_has(content, "CERTIFICATE REQUEST"))
		return "the file is a certificate signing request; specify the certificate that the CA issued for it";
	if (mistake_has(content, "BEGIN PKCS7"))
		return "the file is a PKCS#7 bundle; convert it with `openssl pkcs7 -print_certs -in FILE -out NEW`";
	return mistake_has(content, "PRIVATE KEY")
	           ? "the file contains a key but no certificate; specify the certificate file"
	           : NULL;
}

const char *mistake_find(const char *file, enum mistake_wanted wanted)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content = mistake_read(file, &arena);
	if (content.size == 0)
		return NULL;
	ERR_set_mark();
	const char *words = mistake_of_encoding(content);
	if (words == NULL)
		words = wanted == MISTAKE_KEY ? mistake_of_key(content) : mistake_of_certificate(content);
	ERR_pop_to_mark();
	OPENSSL_cleanse((void *)content.data, content.size);
	return words;
}

int mistake_no_password(char *room, int size, int writes, void *argument)
{
	return -1;
}

bool mistake_is_reversed(const char *cert_file, const char *key_file)
{
	int number = 0;
	bool fits = false;
	ERR_set_mark();
	BIO *certificates = BIO_new_file(cert_file, "re"), *keys = BIO_new_file(key_file, "re");
	EVP_PKEY *key = keys != NULL ? PEM_read_bio_PrivateKey(keys, NULL, mistake_no_password, NULL) : NULL;
	X509 *certificate;
	while (key != NULL && certificates != NULL && !fits &&
	       (certificate = PEM_read_bio_X509(certificates, NULL, mistake_no_password, NULL)) != NULL) {
		fits = X509_check_private_key(certificate, key) == 1;
		number++;
		X509_free(certificate);
	}
	EVP_PKEY_free(key);
	BIO_free(keys);
	BIO_free(certificates);
	ERR_pop_to_mark();
	return fits && number > 1;
}
