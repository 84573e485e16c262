/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file with lists of revoked certificates (CRLs): any number of them, each as DER or as PEM (RFC 7468).
 *
 * A list that is skipped lets revoked clients in. So every byte must be accounted for. Besides lists, the file may have
 * only certificates as PEM, text before a PEM block (`openssl crl -text`), and blank lines and # comments.
 */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/tls/private.h"

enum { CRL_FILE_BYTES_MAX = 256 << 20 }; /* a revoked certificate takes about 50 bytes */

#define CRL_DASHES "-----"
#define CRL_BEGIN CRL_DASHES "BEGIN "
#define CRL_END CRL_DASHES "END "

/* The size of the bytes if the word is missing. */
static size_t crl_find(struct bytes bytes, const char *word)
{
	const uint8_t *found = memmem(bytes.data, bytes.size, word, strlen(word));
	return found != NULL ? (size_t)(found - bytes.data) : bytes.size;
}

/* With its newline. */
static size_t crl_line_size(struct bytes bytes)
{
	size_t size = crl_find(bytes, "\n");
	return size < bytes.size ? size + 1 : size;
}

/* DER always has control characters. */
static bool crl_is_text(struct bytes bytes)
{
	for (size_t at = 0; at < bytes.size; at++)
		if (bytes.data[at] < ' ' && (bytes.data[at] < '\t' || bytes.data[at] > '\r'))
			return false;
	return crl_find(bytes, CRL_DASHES "END") == bytes.size;
}

/* Each of these returns the number of bytes that it has read at the front. 0: its form is not there. */

static size_t crl_read_blank(struct bytes rest)
{
	if (rest.data[0] == '#')
		return crl_is_text(bytes_of(rest.data, crl_line_size(rest))) ? crl_line_size(rest) : 0;
	return rest.data[0] == ' ' || (rest.data[0] >= '\t' && rest.data[0] <= '\r');
}

static size_t crl_read_der(struct bytes rest, STACK_OF(X509_CRL) * lists)
{
	const unsigned char *end = rest.data;
	X509_CRL *crl = d2i_X509_CRL(NULL, &end, (long)rest.size);
	if (crl != NULL && sk_X509_CRL_push(lists, crl) > 0)
		return (size_t)(end - rest.data);
	X509_CRL_free(crl);
	return 0;
}

static bool crl_read_block(struct bytes block, STACK_OF(X509_CRL) * lists)
{
	char *label = NULL, *header = NULL;
	unsigned char *data = NULL;
	long size = 0;
	BIO *text = BIO_new_mem_buf(block.data, (int)block.size);
	bool is_good = text != NULL && PEM_read_bio(text, &label, &header, &data, &size) == 1 && size > 0;
	if (is_good && strcmp(label, PEM_STRING_X509) != 0)
		is_good = crl_read_der(bytes_of(data, (size_t)size), lists) == (size_t)size;
	OPENSSL_free(label);
	OPENSSL_free(header);
	OPENSSL_free(data);
	BIO_free(text);
	return is_good;
}

/* OpenSSL gets one block at a time, because it skips whatever it does not understand. */
static size_t crl_read_pem(struct bytes rest, STACK_OF(X509_CRL) * lists)
{
	size_t begin = crl_find(rest, CRL_BEGIN), end = crl_find(rest, CRL_END);
	if (begin >= end || end == rest.size || !crl_is_text(bytes_of(rest.data, begin)))
		return 0;
	end += crl_line_size(bytes_from(rest, end));
	struct bytes block = bytes_of(rest.data + begin, end - begin), inside = bytes_from(block, 1);
	return crl_find(inside, CRL_BEGIN) == inside.size && crl_read_block(block, lists) ? end : 0;
}

static size_t crl_read_next(struct bytes rest, STACK_OF(X509_CRL) * lists)
{
	size_t size = crl_read_blank(rest);
	if (size == 0)
		size = crl_read_der(rest, lists);
	if (size == 0)
		size = crl_read_pem(rest, lists);
	ERR_clear_error();
	return size;
}

size_t crl_read(struct bytes content, STACK_OF(X509_CRL) * lists)
{
	size_t done = 0;
	for (size_t size = 1; size != 0 && done < content.size; done += size)
		size = crl_read_next(bytes_from(content, done), lists);
	return done;
}

bool crl_is_signed_by(X509_CRL *list, X509 *ca)
{
	bool is_signed = X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(ca)) == 0 &&
	                 X509_CRL_verify(list, X509_get0_pubkey(ca)) == 1;
	ERR_clear_error();
	return is_signed;
}

bool crl_has(X509_CRL *list, const ASN1_INTEGER *serial)
{
	X509_REVOKED *entry;
	return X509_CRL_get0_by_serial(list, &entry, serial) != 0;
}

bool crl_is_absent(const char *path)
{
	struct stat status;
	return lstat(path, &status) != 0 && errno == ENOENT;
}

enum err crl_read_file(const char *path, STACK_OF(X509_CRL) * lists, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	enum err err = file_read(path, CRL_FILE_BYTES_MAX, &arena, &content);
	if (err != ERR_OK)
		return problem_set(ret_problem, "%s: cannot read the file: %s", path, err_text(err));
	size_t done = crl_read(content, lists);
	if (sk_X509_CRL_num(lists) <= 0)
		return problem_set(ret_problem, "%s: not a certificate revocation list (CRL)", path);
	if (done < content.size)
		return problem_set(ret_problem,
		                   "%s: the data after byte %zu is not a complete certificate revocation list (CRL); "
		                   "the file must contain only CRLs, in PEM or DER format",
		                   path, done);
	return ERR_OK;
}
