/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/hosts.h"

#include <string.h>

#define HOSTS_OWN BYTES_LITERAL("127.0.1.1")

/* Takes the next line, with its end. */
static struct bytes hosts_line(struct bytes *rest)
{
	const uint8_t *end = rest->size != 0 ? memchr(rest->data, '\n', rest->size) : NULL;
	struct bytes line = bytes_of(rest->data, end != NULL ? (size_t)(end - rest->data) + 1 : rest->size);
	*rest = bytes_from(*rest, line.size);
	return line;
}

static bool hosts_begins_with_blank(struct bytes text)
{
	return text.size != 0 && (text.data[0] == ' ' || text.data[0] == '\t');
}

static bool hosts_is_own(struct bytes line)
{
	while (hosts_begins_with_blank(line))
		line = bytes_from(line, 1);
	return bytes_have_prefix(line, HOSTS_OWN) && hosts_begins_with_blank(bytes_from(line, HOSTS_OWN.size));
}

static uint8_t *hosts_put(uint8_t *end, struct bytes text)
{
	return text.size != 0 ? mempcpy(end, text.data, text.size) : end;
}

struct bytes hosts_shared(struct bytes content, struct arena *arena)
{
	uint8_t *start = arena_take(arena, content.size + 1), *end = start;
	while (content.size != 0) {
		struct bytes line = hosts_line(&content);
		end = hosts_put(end, hosts_is_own(line) ? BYTES_NONE : line);
	}
	return bytes_of(start, (size_t)(end - start));
}

/* An own line never follows a line without an end. */
struct bytes hosts_merge(struct bytes cluster, struct bytes local, struct arena *arena)
{
	struct bytes shared = hosts_shared(cluster, arena);
	uint8_t *start = arena_take(arena, shared.size + local.size + 1), *end = start;
	while (local.size != 0) {
		struct bytes line = hosts_line(&local);
		if (!hosts_is_own(line) && shared.size != 0 && memchr(shared.data, '\n', shared.size) != NULL)
			end = hosts_put(end, hosts_line(&shared));
		if (hosts_is_own(line))
			end = hosts_put(hosts_put(end, line),
			                line.data[line.size - 1] != '\n' ? BYTES_LITERAL("\n") : BYTES_NONE);
	}
	end = hosts_put(end, shared);
	return bytes_of(start, (size_t)(end - start));
}
