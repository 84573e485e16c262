/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/repair/installing.h"

#include "base/buffer.h"
#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/file.h"
#include "base/memory.h"

enum { INSTALLING_BYTES = 20 /* index, term, checksum */ };

enum err installing_note(const char *data_directory, uint64_t index, uint64_t term)
{
	AUTO_FREE char *path = memory_format("%s/installing", data_directory);
	AUTO_BUFFER struct buffer note;
	buffer_init(&note, INSTALLING_BYTES);
	buffer_put_u64(&note, index);
	buffer_put_u64(&note, term);
	buffer_put_u32(&note, crc32c(0, buffer_bytes(&note)));
	return file_replace(path, buffer_bytes(&note), 0600);
}

enum err installing_read(const char *data_directory, uint64_t *ret_index, uint64_t *ret_term)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_FREE char *path = memory_format("%s/installing", data_directory);
	struct bytes note = BYTES_NONE;
	enum err err = file_read(path, INSTALLING_BYTES, &arena, &note);
	if (err != ERR_OK)
		return err == ERR_TOO_LARGE ? ERR_CORRUPT : err;
	struct cursor cursor = cursor_over(note);
	uint64_t index = cursor_u64(&cursor), term = cursor_u64(&cursor);
	uint32_t crc = cursor_u32(&cursor);
	if (!cursor_is_done(&cursor) || crc != crc32c(0, bytes_of(note.data, note.size - sizeof crc)))
		return ERR_CORRUPT;
	*ret_index = index;
	*ret_term = term;
	return ERR_OK;
}

enum err installing_forget(const char *data_directory)
{
	AUTO_FREE char *path = memory_format("%s/installing", data_directory);
	return file_remove_tree(path);
}
