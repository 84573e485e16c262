/* SPDX-License-Identifier: Apache-2.0 */
/* The certificates of removed members, as lines between revocation lists. Readers of such lists skip them. */
#include <string.h>

#include "base/cursor.h"
#include "base/tls/private.h"

#define ENDED_PREFIX "# removed member: "

static uint64_t ended_digest(const char *serial)
{
	uint8_t hash[SIGN_DIGEST_BYTES];
	sign_digest(bytes_of_string(serial), hash);
	struct cursor cursor = cursor_over(bytes_of(hash, sizeof hash));
	return cursor_u64(&cursor) | 1; /* a map cannot hold 0 */
}

bool ended_has(const struct ended *ended, const char *serial)
{
	return ended->count != 0 && map_find(&ended->by_digest, ended_digest(serial)) != NULL;
}

bool ended_add(struct ended *ended, const char *serial)
{
	if (!identity_is_serial(serial) || ended_has(ended, serial))
		return false;
	map_set(&ended->by_digest, ended_digest(serial), ended);
	ended->serials = arena_more(&ended->arena, ended->serials, ended->count, sizeof *ended->serials);
	ended->serials[ended->count++] = arena_dup_string(&ended->arena, bytes_of_string(serial));
	return true;
}

void ended_read(struct ended *ended, struct bytes text)
{
	AUTO_ARENA struct arena arena = {0};
	char *rest = arena_dup_string(&arena, text);
	for (const char *line; (line = strsep(&rest, "\r\n")) != NULL;)
		if (strncmp(line, ENDED_PREFIX, strlen(ENDED_PREFIX)) == 0)
			ended_add(ended, line + strlen(ENDED_PREFIX));
}

struct bytes ended_append(const struct ended *ended, struct bytes text, struct arena *arena)
{
	AUTO_BUFFER struct buffer all;
	buffer_init(&all, SIZE_MAX);
	buffer_put(&all, text);
	for (size_t at = 0; at < ended->count; at++) {
		buffer_put(&all, BYTES_LITERAL(ENDED_PREFIX));
		buffer_put(&all, bytes_of_string(ended->serials[at]));
		buffer_put_u8(&all, '\n');
	}
	return all.size != 0 ? arena_dup(arena, buffer_bytes(&all)) : BYTES_NONE;
}

void ended_fini(struct ended *ended)
{
	map_fini(&ended->by_digest);
	arena_fini(&ended->arena);
}
