/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "store/backup/backup.h"
#include "store/backup/source/source.h"

enum { PASSPHRASE_BYTES_MAX = 4096 };

enum err backup_read_passphrase(const char *path, struct arena *arena, struct bytes *ret_passphrase,
                                struct problem *ret_problem)
{
	uint8_t *data = arena_take(arena, PASSPHRASE_BYTES_MAX + 1);
	struct bytes text = {.data = data};
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	bool is_read = fd >= 0 && file_read_some(fd, data, PASSPHRASE_BYTES_MAX + 1, &text.size) == ERR_OK;
	int error = errno;
	if (fd >= 0)
		close(fd);
	if (!is_read)
		return problem_of(err_from_errno(error), ret_problem, "cannot read %s: %s", path, strerror(error));
	if (text.size > PASSPHRASE_BYTES_MAX)
		return problem_set(ret_problem, "%s is too large for a passphrase: the limit is %d bytes", path,
		                   PASSPHRASE_BYTES_MAX);
	while (text.size > 0 && (text.data[text.size - 1] == '\n' || text.data[text.size - 1] == '\r'))
		text.size--;
	/* If the mark is all that there is, it stays: older backups may be encrypted with it. */
	if (bytes_have_prefix(text, BACKUP_UTF8_MARK) && text.size > BACKUP_UTF8_MARK.size)
		text = bytes_from(text, BACKUP_UTF8_MARK.size);
	if (text.size == 0)
		return problem_set(ret_problem, "%s is empty; write the passphrase into it", path);
	*ret_passphrase = text;
	return ERR_OK;
}

enum err backup_check_passphrase(struct bytes passphrase, struct problem *ret_problem)
{
	return source_check_passphrase(passphrase, ret_problem);
}
