/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Does to subuid(5) and subgid(5) what useradd and userdel do: a new user gets the first free range, which rootless
 * containers need, and a deleted user loses all ranges. The ranges are local, so they can differ between machines.
 */
#include "sync/source/account_files.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/limits.h"
#include "base/log.h"

enum { SUBID_MIN = 100000, SUBID_MAX = 600100000, SUBID_COUNT = 65536 }; /* the defaults of login.defs(5) */

struct subid_range {
	uint64_t start, end;
};

struct subids {
	const struct accounts_table *old_users, *users;
	const char *spares;
	struct buffer text;
	struct subid_range *used;
	size_t used_count;
	bool *has_range; /* by the number of the user's line */
	bool is_changed;
	struct arena arena;
};

static void subids_keep_line(struct subids *subids, const char *line)
{
	char *rest = arena_format(&subids->arena, "%s", line);
	const char *owner = accounts_next_word(&rest, ":");
	const struct row *user = table_find(subids->users, owner);
	if (user == NULL && table_find(subids->old_users, owner) != NULL) {
		subids->is_changed = true;
		return;
	}
	if (user != NULL)
		subids->has_range[user->number] = true;
	uint64_t start = (uint32_t)strtoul(accounts_next_word(&rest, ":"), NULL, 0);
	uint64_t count = (uint32_t)strtoul(accounts_next_word(&rest, ":"), NULL, 0);
	subids->used = arena_more(&subids->arena, subids->used, subids->used_count, sizeof *subids->used);
	subids->used[subids->used_count++] = (struct subid_range){start, start + count};
	buffer_put(&subids->text, bytes_of_string(line));
	buffer_put_u8(&subids->text, '\n');
}

static int subids_order(const void *left, const void *right)
{
	const struct subid_range *one = left, *other = right;
	return (one->start > other->start) - (one->start < other->start);
}

static void subids_allocate(struct subids *subids, const char *prefix)
{
	struct arena *arena = &subids->arena;
	uint64_t start = accounts_login_setting(arena_format(arena, "%s_MIN", prefix), SUBID_MIN);
	uint64_t last = accounts_login_setting(arena_format(arena, "%s_MAX", prefix), SUBID_MAX);
	uint64_t count = accounts_login_setting(arena_format(arena, "%s_COUNT", prefix), SUBID_COUNT);
	if (subids->used_count > 1)
		qsort(subids->used, subids->used_count, sizeof *subids->used, subids_order);
	for (size_t at = 0, next = 0; at < subids->users->count && count != 0; at++) {
		const struct row *row = subids->users->rows[at];
		const char *user = row->fields[ROW_NAME];
		if (row->type != ROW_ACCOUNT || subids->has_range[row->number] ||
		    table_find(subids->old_users, user) != NULL)
			continue;
		for (; next < subids->used_count && subids->used[next].start < start + count; next++)
			start = subids->used[next].end > start ? subids->used[next].end : start;
		if (start + count - 1 > last) {
			log_warn("sync_subids_exhausted", "user=%s limit=%s_MAX", user, prefix);
			return;
		}
		buffer_put(&subids->text,
		           bytes_of_string(arena_format(arena, "%s:%" PRIu64 ":%" PRIu64 "\n", user, start, count)));
		subids->is_changed = true;
		start += count;
	}
}

/* A failure is only logged, because it must not block the deletion of a user. */
static void subids_update(struct subids subids, const char *path, const char *prefix)
{
	char *rest = accounts_read_text(path, &subids.arena);
	bool exists = rest != NULL;
	subids.has_range = arena_zero(&subids.arena, subids.users->count + 1, sizeof *subids.has_range);
	buffer_init(&subids.text, 2 * (size_t)LIMIT_VALUE_BYTES); /* the old file, and at most NAMES_MAX short lines */
	while (rest != NULL && rest[0] != '\0')
		subids_keep_line(&subids, strsep(&rest, "\n"));
	if (exists)
		subids_allocate(&subids, prefix);
	int error = subids.is_changed ? accounts_replace_file(path, buffer_bytes(&subids.text), subids.spares) : 0;
	if (error != 0)
		log_warn("sync_subids_not_written", "path=%s error=\"%s\"", path, strerror(error));
	buffer_fini(&subids.text);
	arena_fini(&subids.arena);
}

void accounts_update_subids(const struct accounts *accounts, const struct accounts_table *users, const char *spares)
{
	const struct subids subids = {.old_users = &accounts->tables[TABLE_PASSWD], .users = users, .spares = spares};
	subids_update(subids, "/etc/subuid", "SUB_UID");
	subids_update(subids, "/etc/subgid", "SUB_GID");
}
