/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/source/source.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "store/backup/source/cipher.h"
#include "store/backup/source/spool.h"

struct source {
	int fd;
	uint64_t size;         /* of the content */
	struct cipher *cipher; /* NULL: the file is plain */
	uint64_t pieces;       /* of an encrypted file; > 0 */
	uint64_t piece;        /* the one in `content`; UINT64_MAX: none */
	uint8_t *sealed, *content;
};

/* ERR_CORRUPT: the file ends before. */
static enum err source_read_file(const struct source *source, uint64_t offset, uint8_t *to, size_t size)
{
	while (size > 0) {
		ssize_t got = pread(source->fd, to, size, (off_t)offset);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0) {
			log_error("backup_read_failed", "offset=%" PRIu64 " error=\"%s\"", offset, strerror(errno));
			return err_from_errno(errno);
		}
		if (got == 0)
			return ERR_CORRUPT;
		to += got;
		offset += (uint64_t)got;
		size -= (size_t)got;
	}
	return ERR_OK;
}

/* ---- encrypted files ---- */

static size_t source_piece_size(const struct source *source, uint64_t piece)
{
	return piece + 1 < source->pieces ? CIPHER_PIECE_BYTES : (size_t)(source->size - piece * CIPHER_PIECE_BYTES);
}

/* Makes this piece the one in source->content. */
static enum err source_take(struct source *source, uint64_t piece)
{
	if (source->piece == piece)
		return ERR_OK;
	size_t size = source_piece_size(source, piece) + CIPHER_TAG_BYTES;
	uint64_t offset = cipher_head(source->cipher).size + piece * CIPHER_SEALED_BYTES;
	struct cipher_place place = {piece, piece + 1 == source->pieces};
	source->piece = UINT64_MAX;
	enum err err = source_read_file(source, offset, source->sealed, size);
	if (err != ERR_OK)
		return err;
	if (!cipher_open(source->cipher, place, bytes_of(source->sealed, size), source->content))
		return ERR_CORRUPT;
	source->piece = piece;
	return ERR_OK;
}

/* The last piece tells whether the end is missing. */
static enum err source_unseal(struct source *source, struct problem *ret_problem)
{
	enum err err = ERR_OK;
	uint64_t sealed_size = source->size - cipher_head(source->cipher).size;
	source->pieces = (sealed_size + CIPHER_SEALED_BYTES - 1) / CIPHER_SEALED_BYTES;
	source->sealed = memory_new(CIPHER_SEALED_BYTES);
	source->content = memory_new(CIPHER_PIECE_BYTES);
	bool is_whole = source->pieces > 0 && sealed_size >= source->pieces * CIPHER_TAG_BYTES &&
	                (sealed_size - 1) % CIPHER_SEALED_BYTES + 1 >= CIPHER_TAG_BYTES;
	if (is_whole) {
		source->size = sealed_size - source->pieces * CIPHER_TAG_BYTES;
		err = source_take(source, source->pieces - 1);
	}
	if (is_whole && err != ERR_CORRUPT)
		return err == ERR_OK ? ERR_OK
		                     : problem_of(err, ret_problem, "cannot read the backup: %s", err_text(err));
	return problem_of(ERR_CORRUPT, ret_problem,
	                  "its end is missing or damaged; copy it again, or use another backup");
}

/* ---- opening ---- */

static enum err source_check_head(struct source *source, struct bytes head, struct bytes passphrase,
                                  source_check *check_plain, struct problem *ret_problem)
{
	if (cipher_is(head))
		return cipher_read(head, passphrase, &source->cipher, ret_problem);
	if (passphrase.size != 0) /* the seal is all that tells who made the file */
		return problem_set(ret_problem,
		                   "the backup is not encrypted, so anyone could have created it; if you trust "
		                   "it, omit --passphrase-file (for etcfsd, --restore-passphrase-file)");
	return check_plain != NULL ? check_plain(head, ret_problem) : ERR_OK;
}

/* Pipes cannot be read at any place. */
static enum err source_spool(struct source *source, struct bytes head, struct problem *ret_problem)
{
	int from = source->fd;
	enum err err = spool_copy(head, from, &source->fd, ret_problem);
	if (err == ERR_OK)
		close(from);
	return err;
}

static enum err source_open_file(struct source *source, const char *path, struct bytes passphrase,
                                 source_check *check_plain, struct problem *ret_problem)
{
	uint8_t data[BACKUP_HEAD_BYTES_MAX];
	struct bytes head = {.data = data};
	struct stat status;
	bool is_input = strcmp(path, "-") == 0;
	source->fd = is_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC);
	if (source->fd < 0 || fstat(source->fd, &status) != 0)
		return problem_of(err_from_errno(errno), ret_problem, "cannot open the backup: %s", strerror(errno));
	enum err err = file_read_some(source->fd, data, sizeof data, &head.size);
	if (err != ERR_OK)
		return problem_of(err, ret_problem, "cannot read the backup: %s", strerror(errno));
	err = source_check_head(source, head, passphrase, check_plain, ret_problem);
	if (err == ERR_OK && (is_input || !S_ISREG(status.st_mode)))
		err = source_spool(source, head, ret_problem);
	if (err != ERR_OK)
		return err;
	source->size = (uint64_t)lseek(source->fd, 0, SEEK_END);
	if (source->size < head.size)
		return problem_of(ERR_CORRUPT, ret_problem, "the backup was truncated while it was being read");
	return source->cipher != NULL ? source_unseal(source, ret_problem) : ERR_OK;
}

enum err source_open(const char *path, struct bytes passphrase, source_check *check_plain, struct source **ret_source,
                     struct problem *ret_problem)
{
	struct source *source = memory_new(sizeof *source);
	source->piece = UINT64_MAX;
	enum err err = source_open_file(source, path, passphrase, check_plain, ret_problem);
	if (err == ERR_OK)
		*ret_source = source;
	else
		source_close(source);
	return err;
}

void source_close(struct source *source)
{
	if (source == NULL)
		return;
	if (source->fd >= 0)
		close(source->fd);
	cipher_free(source->cipher);
	free(source->sealed);
	free(source->content);
	free(source);
}

uint64_t source_size(const struct source *source)
{
	return source->size;
}

bool source_is_sealed(const struct source *source)
{
	return source->cipher != NULL;
}

enum err source_read(struct source *source, uint64_t offset, void *to, size_t size)
{
	if (offset > source->size || size > source->size - offset)
		return ERR_CORRUPT;
	if (source->cipher == NULL)
		return source_read_file(source, offset, to, size);
	uint8_t *at = to;
	while (size > 0) {
		uint64_t piece = offset / CIPHER_PIECE_BYTES;
		enum err err = source_take(source, piece);
		if (err != ERR_OK)
			return err;
		size_t start = (size_t)(offset % CIPHER_PIECE_BYTES), part = source_piece_size(source, piece) - start;
		part = part < size ? part : size;
		memcpy(at, source->content + start, part);
		at += part;
		offset += part;
		size -= part;
	}
	return ERR_OK;
}

enum err source_check_passphrase(struct bytes passphrase, struct problem *ret_problem)
{
	return cipher_check(passphrase, ret_problem);
}
