/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crc32c.h"
#include "base/cursor.h"
#include "store/backup/types.h"

void backup_head_write(struct bytes line, uint32_t version, struct buffer *buffer)
{
	size_t start = buffer->size;
	buffer_put(buffer, line);
	buffer_put_u32(buffer, version);
	buffer_put_u32(buffer, crc32c(0, bytes_from(buffer_bytes(buffer), start)));
}

enum err backup_head_read(struct bytes head, struct bytes line, uint32_t version, struct problem *ret_problem)
{
	struct cursor cursor = cursor_over(head);
	cursor_bytes(&cursor, line.size);
	uint32_t found = cursor_u32(&cursor), checksum = cursor_u32(&cursor);
	if (cursor.bad || checksum != crc32c(0, bytes_of(head.data, line.size + sizeof found)))
		return problem_of(ERR_CORRUPT, ret_problem,
		                  "its first bytes are damaged; copy it again, or use another backup");
	if (found > version)
		return problem_of(
		    ERR_FORMAT_NEWER, ret_problem,
		    "the backup was written by a newer version of etcfs in format %u, but this version only "
		    "reads format %u; use the newer version",
		    found, version);
	return ERR_OK;
}
