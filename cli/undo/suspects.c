/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/suspects.h"

#include <inttypes.h>

#include "base/proto.h"
#include "cli/history/file_role.h"
#include "cli/history/net.h"
#include "cli/history/show_edits.h"
#include "cli/undo/caller.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum {
	SUSPECTS_READ_MAX = 100,
	SUSPECTS_GUESSED = 3, /* These many are read if nobody knows what has last passed. */
	SUSPECTS_AT_EACH_END =
	    5 /* Of a long list. The cause is the first edit, unless an older hold hides its start. */
};

struct suspect {
	struct edit edit;
	const char *time, *files;
};

struct suspects {
	struct arena *arena;
	struct suspect all[SUSPECTS_READ_MAX]; /* The newest comes first. */
	size_t count;
	Etcfs__Control__Change **changes; /* Those of all the edits. */
	size_t change_count;
	bool has_more;
};

static void suspects_add(struct suspects *suspects, const struct edit_reader *reader, struct edit edit)
{
	struct arena *arena = suspects->arena;
	Etcfs__Control__Change **copies = arena_zero(arena, edit.count, sizeof(void *));
	for (size_t at = 0; at < edit.count; at++) {
		copies[at] = control_copy(&edit.changes[at]->base, arena);
		suspects->changes = arena_more(arena, suspects->changes, suspects->change_count, sizeof(void *));
		suspects->changes[suspects->change_count++] = copies[at];
	}
	edit.changes = copies;
	suspects->all[suspects->count++] =
	    (struct suspect){.edit = edit, .time = edit_reader_time(reader, &edit, arena)};
}

static enum cli_exit suspects_read(struct suspects *suspects, const struct invocation *invocation, struct bytes path,
                                   int64_t passed_revision)
{
	size_t count_max = passed_revision != 0 ? SUSPECTS_READ_MAX : SUSPECTS_GUESSED;
	AUTO_EDIT_READER struct edit_reader reader = edit_reader_of(invocation, SUSPECTS_GUESSED);
	reader.request.path = proto_data(path);
	for (;;) {
		struct edit edit;
		TRY_EXIT(edit_reader_next(&reader, &edit));
		suspects->has_more = edit.count != 0 && edit.last > passed_revision;
		if (!suspects->has_more || suspects->count == count_max)
			return EXIT_OK;
		suspects_add(suspects, &reader, edit);
	}
}

/* Such a change is installed although the check fails, and an undo could bring back somebody's access. */
static bool suspect_may_revoke(const struct net_file *file, struct arena *arena)
{
	const char *path = arena_format(arena, "/etc%s", arena_dup_string(arena, file->key));
	enum control_access_file access = control_access_of(path);
	return access == CONTROL_ACCESS_KEYS || (access == CONTROL_ACCESS_SUDOERS && !file_exists(&file->after));
}

/* Names the edit's files that still differ from what has passed. NULL: it has none, as after its undo. */
static const char *suspect_name_files(const struct suspect *suspect, const struct net *overall, struct arena *arena)
{
	const struct net net = net_of(suspect->edit.changes, suspect->edit.count, arena);
	const char *name = NULL;
	size_t count = 0;
	for (const struct net_file *file = net.files; file < net.files + net.count; file++) {
		const struct net_file *since = net_find(overall, file->key);
		if (file_role_of(file->key) == FILE_ORDINARY && !file_is_same(&file->before, &file->after) &&
		    !file_is_same(&since->before, &since->after) && !suspect_may_revoke(file, arena) && count++ == 0)
			name = table_escape(file->key, 0, arena);
	}
	return count > 1 ? arena_format(arena, "%s and %zu more", name, count - 1) : name;
}

/* An undo of one of the other edits has only moved towards the files that passed. */
static void suspects_keep_effective(struct suspects *suspects, int64_t passed_revision)
{
	const struct net overall = net_of(suspects->changes, suspects->change_count, suspects->arena);
	size_t count = 0;
	for (struct suspect *suspect = suspects->all; suspect < suspects->all + suspects->count; suspect++) {
		int64_t undone = change_find_undone(suspect->edit.changes[0], suspects->arena).first;
		suspect->files = suspect_name_files(suspect, &overall, suspects->arena);
		if (suspect->files != NULL && (passed_revision == 0 || undone <= passed_revision))
			suspects->all[count++] = *suspect;
	}
	suspects->count = count;
}

void suspects_print(const struct invocation *invocation, struct bytes path, int64_t passed_revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct problem ignored;
	const struct invocation quiet = client_quiet(invocation, &ignored);
	struct suspects suspects = {.arena = &arena};
	const char *word = path.size != 0 ? synced_quote(table_escape(path, 0, &arena), &arena) : "/";
	if (suspects_read(&suspects, &quiet, path.size != 0 ? path : BYTES_LITERAL("/"), passed_revision) != EXIT_OK)
		return;
	suspects_keep_effective(&suspects, passed_revision);
	if (suspects.count == 0)
		return;
	command_note("%s %s. If one of them is the cause, correct it or undo it:", word,
	             passed_revision != 0 ? "has had these edits since it last passed" : "has had these edits lately");
	for (size_t at = suspects.count; at-- > 0;) {
		const struct suspect *suspect = &suspects.all[at];
		if (at >= SUSPECTS_AT_EACH_END && suspects.count - at > SUSPECTS_AT_EACH_END) {
			suspects.has_more = true;
			continue;
		}
		fprintf(stderr, "  %s  %s: %s\n    etcfs undo --edit %s %s\n", suspect->time,
		        change_name_author(suspect->edit.changes[0], &arena), suspect->files,
		        edit_name(&suspect->edit, &arena), word);
	}
	if (suspects.has_more)
		fprintf(stderr, "  For the other edits, run: etcfs log --edits %s\n", word);
}
