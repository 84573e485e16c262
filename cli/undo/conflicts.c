/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/conflicts.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/proto.h"
#include "cli/common/authors.h"
#include "cli/history/show_edits.h"
#include "cli/undo/access.h"
#include "cli/undo/exposure.h"
#include "client/local/synced.h"
#include "client/terminal/table.h"

enum { CONFLICTS_NAMED_MAX = 20 };

static bool is_added(const struct revert_file *file)
{
	return !file_exists(&file->now) && file_exists(&file->wanted);
}

static bool is_removed(const struct revert_file *file)
{
	return file_exists(&file->now) && !file_exists(&file->wanted);
}

/* ---- names ---- */

/* A directory with its own mode and owner has protected its files, so they must not come back without it. */
static enum cli_exit conflicts_check_directory(const struct revert *revert, struct revert_file *directory)
{
	struct file_version then;
	if (directory->is_required)
		return EXIT_OK;
	directory->is_required = true;
	if (file_exists(&directory->wanted) && (directory->now.entry->revision != 0 || revert_changes(directory)))
		return EXIT_OK;
	TRY_EXIT(revert_read_version(revert, directory->key, revert->edit.first - 1, &then));
	if (!file_exists(&then) || then.entry->details->bare)
		return EXIT_OK;
	if (!scope_holds(revert->path, directory->key))
		return command_fail(EXIT_FAILED,
		                    "nothing was changed, because the directory %s no longer exists; create it first, "
		                    "or pass it as the PATH to undo its removal",
		                    table_escape(scope_trim(directory->key), 0, revert->arena));
	directory->conflict = "was removed or renamed later";
	return EXIT_OK;
}

/* The store could hold a file and a directory of the same name, but one would hide the other. */
static void conflicts_check_namesake(const struct revert *revert, const struct revert_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes other = scope_trim(file->key);
	if (other.size == file->key.size)
		other = bytes_of_string(arena_format(&arena, "%s/", arena_dup_string(&arena, file->key)));
	struct revert_file *namesake = revert_find(revert, other);
	if (namesake != NULL && file_exists(&namesake->now) && file_exists(&namesake->wanted))
		namesake->conflict = "was created later, and is in the way";
}

static enum cli_exit conflicts_check_name(const struct revert *revert, struct revert_file *file)
{
	if (file->parent != NULL && is_removed(file->parent) && file->conflict == NULL)
		file->conflict = "was added later to a directory that would be removed";
	if (!is_added(file))
		return EXIT_OK;
	conflicts_check_namesake(revert, file);
	for (struct revert_file *above = file->parent; above != NULL; above = above->parent) {
		if (!file_exists(&above->now))
			conflicts_check_namesake(revert, above);
		TRY_EXIT(conflicts_check_directory(revert, above));
	}
	return EXIT_OK;
}

/* A group membership without its user would be inherited by the next user of that name. */
static void conflicts_check_membership(const struct revert *revert, struct revert_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	const char *key = arena_dup_string(&arena, file->key), *member = strstr(key, ":member:");
	if (!scope_holds(revert->accounts, file->key) || member == NULL)
		return;
	struct revert_file *user =
	    revert_find(revert, bytes_of_string(arena_format(&arena, "%.*s:passwd", (int)(member - key), key)));
	if (user != NULL && file_exists(&user->wanted))
		user->is_required |= is_added(file);
	else if (is_added(file) || (user != NULL && is_removed(user)))
		file->conflict = "would be a group membership of a user who does not exist";
}

/* ---- all files ---- */

static enum cli_exit conflicts_find(const struct revert *revert)
{
	struct revert_file *end = revert->files + revert->count;
	for (struct revert_file *file = revert->files; file < end; file++) {
		if (!file_exists(&file->wanted))
			continue;
		TRY_EXIT(conflicts_check_name(revert, file));
		conflicts_check_membership(revert, file);
	}
	for (struct revert_file *file = revert->files; file < end; file++) {
		TRY_EXIT(access_check(revert, file));
		if (file_exists(&file->wanted))
			TRY_EXIT(exposure_check(revert, file));
	}
	return EXIT_OK;
}

/* Half of a rename, or of a change to access rules, could leave a state that nobody has ever approved. */
static enum cli_exit conflicts_is_ordinary(const struct revert *revert, const struct revert_file *file, bool *ret_is)
{
	bool is_access = true;
	if (file->edited.entry != NULL && !file->is_renamed && scope_trim(file->key).size == file->key.size)
		TRY_EXIT(access_is_held(revert, file, &is_access));
	*ret_is = !is_access;
	return EXIT_OK;
}

/* Plans to leave the files with conflicts as they are, if all of them are ordinary. That must not cause conflicts of
 * its own, as it does if the undo removes or opens the directory of such a file. */
static enum cli_exit conflicts_leave_out(struct revert *revert)
{
	const char **found = arena_zero(revert->arena, revert->count, sizeof *found);
	bool has_conflicts = false, has_rest = false, is_possible = true;
	for (size_t at = 0; at < revert->count && is_possible; at++) {
		found[at] = revert->files[at].conflict;
		has_conflicts |= found[at] != NULL;
		has_rest |= found[at] == NULL && revert_changes(&revert->files[at]);
		if (found[at] != NULL)
			TRY_EXIT(conflicts_is_ordinary(revert, &revert->files[at], &is_possible));
	}
	if (!is_possible || !has_conflicts || !has_rest)
		return EXIT_OK;
	for (size_t at = 0; at < revert->count; at++) {
		if (found[at] != NULL)
			revert->files[at].wanted = revert->files[at].now;
		revert->files[at].conflict = NULL;
	}
	TRY_EXIT(conflicts_find(revert));
	for (size_t at = 0; at < revert->count; at++) {
		is_possible &= revert->files[at].conflict == NULL;
		revert->files[at].conflict = found[at] ?: revert->files[at].conflict;
	}
	revert->is_partial = is_possible;
	return EXIT_OK;
}

/* ---- the report ---- */

/* Restoring one file undoes the edit only if that file existed before it, under the same name. And it must not expose
 * the content that the refusal has just protected. */
static bool conflicts_can_restore(const struct revert_file *file)
{
	return file->edited.entry != NULL && file_exists(&file->then) && !S_ISDIR(file->then.entry->mode) &&
	       !file->is_renamed && !file->would_expose;
}

static enum cli_exit conflicts_advise(const struct revert *revert)
{
	struct arena *arena = revert->arena;
	const struct revert_file *first = NULL;
	bool has_rest = false;
	for (const struct revert_file *file = revert->files; file < revert->files + revert->count; file++) {
		first = first == NULL && file->conflict != NULL ? file : first;
		has_rest |= file->conflict == NULL && revert_changes(file);
	}
	check(first != NULL);
	const char *path = synced_quote(table_escape(first->key, 0, arena), arena);
	command_fail(
	    EXIT_FAILED,
	    "nothing was changed. Edit the files by hand, undo the later edits first, or use one of these commands:");
	fprintf(stderr, "  to see the later edits:           etcfs log -p %s\n", path);
	if (has_rest)
		fprintf(stderr, "  to undo a part without conflicts: etcfs undo --edit %s PATH\n",
		        edit_name(&revert->edit, arena));
	if (conflicts_can_restore(first))
		fprintf(stderr,
		        "  to discard the later edits too:   etcfs restore --at %" PRId64 " %s\n"
		        "Look at the later edits before you discard them: one of them may have revoked somebody's "
		        "access.\n",
		        revert->edit.first - 1, path);
	return EXIT_FAILED;
}

static enum cli_exit conflicts_report(const struct revert *revert)
{
	struct arena *arena = revert->arena;
	size_t count = 0;
	for (size_t at = 0; at < revert->count; at++) {
		const struct revert_file *file = &revert->files[at];
		if (file->conflict == NULL || ++count > CONFLICTS_NAMED_MAX)
			continue;
		Etcfs__Control__PlannedChange change = {.key = proto_data(file->key)}, *changes = &change;
		const struct authors_query query = {.path = file->key,
		                                    .after = revert->edit.first,
		                                    .changes = &changes,
		                                    .change_count = 1,
		                                    .except = revert->edit.changes[0],
		                                    .except_until = revert->edit.last};
		const char *authors = authors_describe(revert->invocation, &query, arena);
		command_fail(EXIT_FAILED, "conflict: %s %s%s%s", table_escape(file->key, 0, arena), file->conflict,
		             authors[0] != '\0' ? "; changed by " : "", authors);
	}
	if (count == 0)
		return EXIT_OK;
	if (count > CONFLICTS_NAMED_MAX)
		command_fail(EXIT_FAILED, "and %zu more conflicts", count - CONFLICTS_NAMED_MAX);
	return revert->is_partial ? EXIT_OK : conflicts_advise(revert);
}

enum cli_exit conflicts_check(struct revert *revert)
{
	TRY_EXIT(conflicts_find(revert));
	if (revert_is_attended(revert))
		TRY_EXIT(conflicts_leave_out(revert));
	return conflicts_report(revert);
}
