/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/undo/conflicts.h"

#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/proto.h"
#include "cli/common/authors.h"
#include "cli/history/content.h"
#include "cli/undo/merge.h"
#include "cli/history/show_edits.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum { CONFLICTS_NAMED_MAX = 20, CONFLICTS_LATER_CHANGES_MAX = 1000 };

/* Who besides the owner may read a file or enter a directory. */
enum audience { AUDIENCE_NOBODY, AUDIENCE_GROUP, AUDIENCE_ALL };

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

/* ---- secrets ---- */

static enum audience version_audience(const struct file_version *version)
{
	uint32_t mode = version->entry->mode, right = S_ISDIR(mode) ? S_IXOTH : S_IROTH;
	if (mode == 0 || (mode & right) != 0)
		return AUDIENCE_ALL;
	return (mode & (right << 3)) != 0 ? AUDIENCE_GROUP : AUDIENCE_NOBODY;
}

bool conflicts_opens(const struct revert_file *file)
{
	const struct file_version *now = &(file->moved_from ?: file)->now;
	if (!file_exists(now) || !file_exists(&file->wanted))
		return false;
	enum audience current = version_audience(now), wanted = version_audience(&file->wanted);
	return wanted > current ||
	       (wanted == AUDIENCE_GROUP && current == AUDIENCE_GROUP && !file_has_same_acl(now, &file->wanted));
}

/* A file also gains readers if a directory above it is opened, or if it moves out of a private directory. */
static bool conflicts_widens_audience(const struct revert_file *file)
{
	enum audience current = AUDIENCE_ALL, wanted = AUDIENCE_ALL;
	bool opens_any = false;
	for (const struct revert_file *step = file->moved_from ?: file; step != NULL; step = step->parent)
		current = MIN(current, version_audience(&step->now));
	for (const struct revert_file *step = file; step != NULL; step = step->parent) {
		wanted = MIN(wanted, version_audience(&step->wanted));
		opens_any |= conflicts_opens(step);
	}
	return conflicts_opens(file) || wanted > current || (opens_any && wanted != AUDIENCE_NOBODY);
}

/* Somebody may have stored a secret in a file because the edit had made it private. */
static enum cli_exit conflicts_check_secret(const struct revert *revert, struct revert_file *file)
{
	struct revert_file *current = file->moved_from ?: file;
	struct file_version then;
	if (!S_ISREG(file->wanted.entry->mode) || current->now.entry->revision < revert->edit.first ||
	    !conflicts_widens_audience(file))
		return EXIT_OK;
	TRY_EXIT(revert_load(revert, file));
	TRY_EXIT(revert_read_version(revert, file->key, revert->edit.first - 1, &then));
	if (!file_exists(&then) || !file_has_same_content(&then, &file->wanted))
		current->conflict = "has later content that would become readable by its group or by others";
	return EXIT_OK;
}

/* ---- revocations ---- */

static enum cli_exit conflicts_find_revocation(const struct revert *revert, struct revert_file *file)
{
	Etcfs__Control__LogRequest request = {.base = PROTO_BASE(etcfs__control__log_request),
	                                      .path = proto_data(file->key),
	                                      .before = revert->revision + 1,
	                                      .limit = 1,
	                                      .seeks = true,
	                                      .details = true};
	for (size_t count = 0; request.before > revert->edit.last + 1 && file->conflict == NULL; count++) {
		AUTO_ARENA struct arena arena = {0};
		const Etcfs__Control__LogResponse *page;
		TRY_EXIT(client_ask(revert->invocation, "log", &request.base, &arena, &page));
		bool is_later = page->n_changes != 0 && page->changes[0]->revision > revert->edit.last;
		const struct file_version replaced = {.entry = is_later ? page->changes[0]->events[0]->before : NULL};
		if (file_exists(&replaced) && file_has_same_content(&replaced, &file->wanted))
			file->conflict = "was put back later and then changed again, perhaps to revoke access";
		else if (count == CONFLICTS_LATER_CHANGES_MAX)
			file->conflict = "has too many later changes to check them for a revocation";
		request.before = page->next;
	}
	return EXIT_OK;
}

/* An SSH key that the edit removed by mistake may have been put back, and then revoked on purpose. The file then looks
 * as if nobody had touched it since the edit, so only its history shows the revocation. */
static enum cli_exit conflicts_check_revocation(const struct revert *revert, struct revert_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes text;
	if (revert->edit.last == revert->revision || !revert_changes(file) || !S_ISREG(file->wanted.entry->mode))
		return EXIT_OK;
	if (file_exists(&file->now) &&
	    (file->now.entry->revision <= revert->edit.last || file_has_same_content(&file->now, &file->wanted)))
		return EXIT_OK;
	TRY_EXIT(content_read(revert->invocation, &file->wanted, &arena, &text));
	return merge_is_access_file(file->key, text) ? conflicts_find_revocation(revert, file) : EXIT_OK;
}

/* ---- the report ---- */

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
	command_fail(
	    EXIT_FAILED,
	    "nothing was changed. Edit the files by hand, undo the later edits first, or use one of these commands:");
	fprintf(stderr,
	        "  to see the later edits:           etcfs log -p FILE\n"
	        "  to undo a part without conflicts: etcfs undo --edit %s PATH\n"
	        "  to discard the later edits too:   etcfs restore --at %" PRId64 " FILE\n"
	        "Look at the later edits before you discard them: one of them may have revoked somebody's access.\n",
	        edit_name(&revert->edit, arena), revert->edit.first - 1);
	return EXIT_FAILED;
}

enum cli_exit conflicts_check(const struct revert *revert)
{
	for (size_t at = 0; at < revert->count; at++) {
		struct revert_file *file = &revert->files[at];
		if (!file_exists(&file->wanted))
			continue;
		TRY_EXIT(conflicts_check_name(revert, file));
		TRY_EXIT(conflicts_check_secret(revert, file));
		TRY_EXIT(conflicts_check_revocation(revert, file));
		conflicts_check_membership(revert, file);
	}
	return conflicts_report(revert);
}
