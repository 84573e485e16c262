/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the digest behind a snapshot. */
#include <openssl/evp.h>

#include "base/check.h"
#include "base/crypto.h"
#include "base/memory.h"
#include "store/backup/etcd/private.h"

enum { CHECK_PIECE_BYTES = 256 << 10 };

static enum err check_sum(const struct etcd *etcd, EVP_MD_CTX *digest, const struct backup_listener *listener,
                          struct problem *ret_problem)
{
	AUTO_FREE uint8_t *piece = memory_new(CHECK_PIECE_BYTES);
	struct backup_progress progress = {0, etcd->about.file_bytes - ETCD_DIGEST_BYTES};
	while (progress.done < progress.total) {
		uint64_t left = progress.total - progress.done;
		size_t size = left < CHECK_PIECE_BYTES ? (size_t)left : CHECK_PIECE_BYTES;
		enum err err = etcd_problem(source_read(etcd->bolt.source, progress.done, piece, size), ret_problem);
		progress.done += size;
		if (err == ERR_OK)
			err = etcd_tell(listener, progress, ret_problem);
		if (err != ERR_OK)
			return err;
		crypto_require(EVP_DigestUpdate(digest, piece, size) == 1, "SHA-256");
	}
	return ERR_OK;
}

/* Without a digest, etcd_open() has compared all that there is: the metas, the order of all keys, and the revisions. */
enum err etcd_check(struct etcd *etcd, const struct backup_listener *listener, struct problem *ret_problem)
{
	uint8_t made[EVP_MAX_MD_SIZE], kept[ETCD_DIGEST_BYTES];
	if (etcd->about.is_plain_copy)
		return ERR_OK;
	EVP_MD_CTX *digest = EVP_MD_CTX_new();
	crypto_require(digest != NULL && EVP_DigestInit_ex(digest, EVP_sha256(), NULL) == 1, "SHA-256");
	enum err err = check_sum(etcd, digest, listener, ret_problem);
	crypto_require(EVP_DigestFinal_ex(digest, made, NULL) == 1, "SHA-256");
	EVP_MD_CTX_free(digest);
	if (err != ERR_OK)
		return err;
	err = source_read(etcd->bolt.source, etcd->about.file_bytes - sizeof kept, kept, sizeof kept);
	if (err == ERR_OK && memcmp(made, kept, sizeof kept) != 0)
		return problem_of(
		    ERR_CORRUPT, ret_problem,
		    "the snapshot is damaged (checksum mismatch); copy it again, or use another snapshot");
	return etcd_problem(err, ret_problem);
}
