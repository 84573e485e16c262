/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/source/source.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/source/cipher.h"
#include "backup/source/spool.h"
#include "base/log.h"
#include "base/memory.h"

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
static enum err source_unseal(struct source *source, struct bytes head, struct bytes passphrase,
                              struct problem *ret_problem)
{
	uint64_t file_size = source->size;
	enum err err = cipher_read(head, passphrase, &source->cipher, ret_problem);
	if (err != ERR_OK)
		return err;
	uint64_t sealed_size = file_size - cipher_head(source->cipher).size;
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
		return err == ERR_OK ? ERR_OK : problem_of(err, ret_problem, "it cannot be read: %s", err_text(err));
	return problem_of(ERR_CORRUPT, ret_problem,
	                  "its end is missing or damaged: copy it again, or use another backup");
}

/* ---- opening ---- */

/* Pipes cannot be read at any place. */
static enum err source_open_file(const char *path, int *ret_fd, uint64_t *ret_size, struct problem *ret_problem)
{
	struct stat status;
	int fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &status) != 0)
		return problem_of(err_from_errno(errno), ret_problem, "it cannot be opened: %s", strerror(errno));
	if (strcmp(path, "-") == 0 || !S_ISREG(status.st_mode)) {
		int from = fd;
		enum err err = spool_copy(from, &fd, ret_problem);
		close(from);
		if (err != ERR_OK)
			return err;
	}
	*ret_fd = fd;
	*ret_size = (uint64_t)lseek(fd, 0, SEEK_END);
	return ERR_OK;
}

enum err source_open(const char *path, struct bytes passphrase, struct source **ret_source, struct problem *ret_problem)
{
	uint8_t head[BACKUP_HEAD_BYTES_MAX];
	struct source *source = memory_new(sizeof *source);
	source->piece = UINT64_MAX;
	source->fd = -1;
	enum err err = source_open_file(path, &source->fd, &source->size, ret_problem);
	if (err == ERR_OK) {
		size_t size = source->size < sizeof head ? (size_t)source->size : sizeof head;
		err = source_read_file(source, 0, head, size);
		if (err != ERR_OK)
			err = problem_of(err, ret_problem, "it cannot be read: %s", err_text(err));
		else if (cipher_is(bytes_of(head, size)))
			err = source_unseal(source, bytes_of(head, size), passphrase, ret_problem);
		else if (passphrase.size != 0) /* the seal is all that tells who made the file */
			err = problem_set(
			    ret_problem,
			    "it is not encrypted, so anybody could have made it: if you trust it, leave out "
			    "--passphrase-file, or etcfsd's --restore-passphrase-file");
	}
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
