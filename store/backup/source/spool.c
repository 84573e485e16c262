/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/source/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"

enum { SPOOL_BYTES = 256 << 10 /* of one read */ };

static enum err spool_fill(struct bytes piece, int from, int to, const char *directory, struct problem *ret_problem)
{
	AUTO_FREE uint8_t *data = memory_new(SPOOL_BYTES);
	while (piece.size != 0) {
		enum err err = file_write_all(to, piece);
		if (err != ERR_OK)
			return problem_of(err, ret_problem,
			                  "cannot write the temporary copy in %s: %s; set TMPDIR to another directory, "
			                  "or use a file instead of a pipe",
			                  directory, err_text(err));
		piece.data = data;
		err = file_read_some(from, data, SPOOL_BYTES, &piece.size);
		if (err != ERR_OK)
			return problem_of(err, ret_problem, "cannot read the backup: %s", strerror(errno));
	}
	return ERR_OK;
}

enum err spool_copy(struct bytes head, int from, int *ret_fd, struct problem *ret_problem)
{
	const char *directory = getenv("TMPDIR");
	if (directory == NULL || *directory == '\0')
		directory = "/var/tmp"; /* a backup can be too large for /tmp */
	AUTO_FREE char *path = memory_format("%s/etcfs-XXXXXX", directory);
	int fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return problem_of(err_from_errno(errno), ret_problem,
		                  "cannot create a temporary file in %s: %s; set TMPDIR to another directory",
		                  directory, strerror(errno));
	unlink(path);
	enum err err = spool_fill(head, from, fd, directory, ret_problem);
	if (err == ERR_OK)
		*ret_fd = fd;
	else
		close(fd);
	return err;
}
