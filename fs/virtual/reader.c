/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/virtual/reader.h"

#include <stdlib.h>
#include <string.h>

#include "fs/virtual/past.h"

bool reader_sees(const struct virtual_reader *reader, struct kv_view *view, struct bytes key, int64_t revision)
{
	const struct past past = {.view = view, .revision = revision, .root_key = reader->root_key};
	if (reader->caller.uid == 0)
		return true;
	/* The page lists names, so each directory above must allow that, too. */
	bool sees = bytes_have_prefix(key, reader->root_key);
	for (size_t size = reader->root_key.size; size < key.size && sees; size++) {
		struct bytes above = bytes_of(key.data, size);
		if (object_key_is_directory(above))
			sees = past_permits(&past, above, ACCESS_READ, &reader->caller) == ERR_OK;
	}
	return sees && past_permits(&past, key, ACCESS_READ, &reader->caller) == ERR_OK;
}

/* passwd(5): name, password and uid. */
static const char *passwd_find(char *text, uint32_t uid)
{
	char *rest = NULL;
	for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		char *name_end = strchr(line, ':'), *password_end = name_end ? strchr(name_end + 1, ':') : NULL, *end;
		if (!password_end || name_end == line || strtoul(password_end + 1, &end, 10) != uid ||
		    end == password_end + 1 || *end != ':')
			continue;
		*name_end = 0;
		return line;
	}
	return NULL;
}

const char *reader_user(const struct virtual_reader *reader, struct kv_view *view, uint32_t uid, int64_t revision,
                        struct arena *arena)
{
	struct kv_record passwd;
	struct bytes key = object_key_in(reader->root_key, BYTES_LITERAL("passwd"), false, arena);
	if (kv_get_at(view, key, revision, arena, &passwd) != ERR_OK)
		return NULL;
	return passwd_find(arena_dup_string(arena, passwd.value), uid);
}
