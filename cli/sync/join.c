/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/join.h"

#include <string.h>

#include "cli/sync/entry.h"
#include "cli/sync/show.h"
#include "client/local/parts.h"
#include "sync/policy/join.h"
#include "sync/round/joining.h"

enum cli_exit join_find_entry(const struct synced *path, struct arena *arena, struct synced *ret_entry)
{
	struct problem problem;
	struct synced entry = parts_read_entry(path->path, arena);
	if (entry.part_count != 0 && parts_amend(&entry, path, arena, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	*ret_entry = entry.part_count != 0 ? entry : *path;
	return EXIT_OK;
}

static void join_append(struct synced_list *list, const struct synced *entry, struct arena *arena)
{
	list->all = arena_more(arena, list->all, list->count, sizeof *list->all);
	list->all[list->count++] = *entry;
}

static void join_say_apart(const struct synced *left, const struct synced *right, const char *obstacle,
                           struct arena *arena)
{
	command_warn("%s is not joined with %s, because %s; a change that needs both will be held. To try again, run: "
	             "etcfs sync add %s %s",
	             parts_describe(left, arena), parts_describe(right, arena), obstacle, parts_quote(left, arena),
	             parts_quote(right, arena));
}

void join_say_joined(const struct session *session, const struct synced *joined)
{
	if (!session->invocation->json)
		printf("%-*s %s, to be checked, installed and reloaded together\n",
		       session->is_adding ? SHOW_COLUMN_WIDTH : 9, session->invocation->dry_run ? "to join" : "joined",
		       parts_describe(joined, session->arena));
}

/* An entry is named after its directory, so a directory can have only one entry with parts. */
static enum err join_two(const struct session *session, const struct synced *left, const struct synced *right,
                         struct synced *ret_entry, struct problem *problem)
{
	struct synced joined;
	TRY(parts_join(left, right, session->arena, &joined, problem));
	for (const struct synced *other = session->list.all; other < session->list.all + session->list.count; other++)
		if (strcmp(other->file, joined.file) == 0 && !synced_contains(&joined, other))
			return problem_set(problem, "other paths in that directory are already joined");
	*ret_entry = joined;
	return ERR_OK;
}

/* ---- etcfs sync add ---- */

struct group {
	struct session *session;
	const struct added *added;
	size_t added_count;
	struct synced_list members;
	struct synced joined;
};

/* NULL: the command names none of the entry's paths. */
static const struct added *group_find_added(const struct group *group, const struct synced *entry)
{
	for (size_t at = 0; at < group->added_count; at++)
		if (parts_include(entry, group->added[at].path->path))
			return &group->added[at];
	return NULL;
}

/* A path that is new in a dry run has no state yet. */
static const char *group_find_obstacle(const struct group *group, const struct synced *entry)
{
	struct arena *arena = group->session->arena;
	struct problem problem;
	struct state state;
	if (!entry_is_listed(entry, arena))
		return NULL;
	const char *obstacle = state_load_unsettled(entry, arena, &state, &problem) == ERR_OK
	                           ? joining_find_obstacle(entry, &state, arena)
	                           : arena_format(arena, "%s", problem.text);
	names_fini(&state.names);
	return obstacle;
}

static void group_try(struct group *group, const struct synced *other)
{
	struct arena *arena = group->session->arena;
	struct problem problem;
	const char *obstacle = group_find_obstacle(group, group->members.all) ?: group_find_obstacle(group, other);
	if (obstacle == NULL && join_two(group->session, other, &group->joined, &group->joined, &problem) != ERR_OK)
		obstacle = problem.text;
	if (obstacle != NULL)
		join_say_apart(&group->joined, other, obstacle, arena);
	else
		join_append(&group->members, other, arena);
}

static void group_gather(struct group *group, const struct added *added)
{
	const struct synced_list *list = &group->session->list;
	const struct synced *own = parts_find_entry(list, added->path->path);
	if (own == NULL) /* it has just been removed */
		return;
	group->joined = *own;
	join_append(&group->members, &group->joined, group->session->arena);
	for (const struct synced *other = list->all; other < list->all + list->count; other++) {
		const struct added *named = group_find_added(group, other);
		bool is_due = named != NULL ? named > added : added->is_new;
		if (is_due && other != own && parts_belong_together(&group->joined, other))
			group_try(group, other);
	}
}

/* Whether the user has agreed to replace all files that still differ since their path was added. They may have failed
 * the check only for lack of each other. */
static bool group_may_pull(const struct group *group, const struct names *names)
{
	FOR_EACH_NAME(name, names) {
		if (name->saved.mark != CAUSE_ADDED)
			continue;
		const struct synced path = parts_path(&group->joined, parts_find(&group->joined, name->text));
		const struct added *added = group_find_added(group, &path);
		if (added == NULL || !added->is_replaced)
			return false;
	}
	return true;
}

/* The merged state has only one memory of reboots and package managers, so each member needs a recent round. */
static enum cli_exit group_join(struct group *group)
{
	static const struct choice pull = {.winner = SIDE_CLUSTER, .below = "", .is_only_for_added = true};
	struct session *session = group->session;
	struct problem problem;
	for (size_t at = 0; at < group->members.count; at++)
		if (group_find_added(group, &group->members.all[at]) == NULL)
			TRY_EXIT(session_change(session, &group->members.all[at], NULL));
	TRY_EXIT(entry_forget_stale(&group->joined, session->arena));
	if (joining_run(&group->members, &group->joined, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED,
		                    "the paths are synced separately, because %s; to join them, run: etcfs sync add %s",
		                    problem.text, parts_quote(&group->joined, session->arena));
	join_say_joined(session, &group->joined);
	TRY_EXIT(session_look(session, &group->joined, "", NULL));
	return session_change(session, &group->joined,
	                      group_may_pull(group, &session->round.state.names) ? &pull : NULL);
}

static enum cli_exit group_run(struct group *group, const struct added *added)
{
	struct session *session = group->session;
	bool is_dry_run = session->invocation->dry_run;
	AUTO_ENTRY_LOCK int lock = is_dry_run ? -1 : entry_lock(added->path, session->arena);
	if (!is_dry_run && (lock < 0 || session_read_list(session) != EXIT_OK))
		return EXIT_FAILED;
	group_gather(group, added);
	if (group->members.count < 2)
		return EXIT_OK;
	if (is_dry_run)
		join_say_joined(session, &group->joined);
	else
		TRY_EXIT(group_join(group));
	session->has_changed = true;
	entry_pretend(session, &group->joined);
	return EXIT_OK;
}

enum cli_exit join_added(struct session *session, const struct added *all, size_t count)
{
	for (const struct added *added = all; added < all + count; added++) {
		struct group *group = arena_take(session->arena, sizeof *group); /* the last round keeps its entry */
		*group = (struct group){.session = session, .added = all, .added_count = count};
		TRY_EXIT(group_run(group, added));
	}
	return EXIT_OK;
}

/* ---- etcfs sync import ---- */

/* The entry gets the commands of all its paths that are in the imported list. */
static enum cli_exit join_import_part(const struct synced_list *paths, const struct synced *first, struct synced *entry,
                                      struct arena *arena)
{
	struct synced all = *first;
	struct problem problem;
	for (const struct synced *path = first + 1; path < paths->all + paths->count; path++)
		if (parts_include(entry, path->path) && parts_join(&all, path, arena, &all, &problem) != ERR_OK)
			return command_fail(
			    EXIT_FAILED,
			    "nothing was changed, because %s are joined, but in the list, %s; to separate "
			    "them, run 'etcfs sync remove %s' first",
			    parts_describe(entry, arena), problem.text, synced_quote(path->path, arena));
	for (size_t at = 0; at < parts_count(&all); at++) {
		const struct synced path = parts_path(&all, at);
		if (parts_amend(entry, &path, arena, &problem) != ERR_OK)
			return command_fail(EXIT_FAILED, "%s", problem.text);
	}
	return EXIT_OK;
}

/* False: the path needs an entry of its own. */
static bool join_import_new(struct session *session, const struct synced *path, struct synced_list *entries)
{
	struct problem problem;
	for (struct synced *other = entries->all; other < entries->all + entries->count; other++) {
		if (!parts_belong_together(path, other) || entry_is_listed(other, session->arena))
			continue;
		if (join_two(session, other, path, other, &problem) == ERR_OK) {
			entry_pretend(session, other);
			return true;
		}
		join_say_apart(path, other, problem.text, session->arena);
	}
	return false;
}

enum cli_exit join_imported(struct session *session, const struct synced_list *paths, struct synced_list *ret_entries)
{
	struct arena *arena = session->arena;
	struct synced_list entries = {0};
	for (const struct synced *path = paths->all; path < paths->all + paths->count; path++) {
		struct synced entry = parts_read_entry(path->path, arena);
		if (parts_find_entry(&entries, path->path) != NULL ||
		    (entry.part_count == 0 && !entry_is_listed(path, arena)))
			continue;
		if (entry.part_count != 0)
			TRY_EXIT(join_import_part(paths, path, &entry, arena));
		join_append(&entries, entry.part_count != 0 ? &entry : path, arena);
	}
	for (const struct synced *path = paths->all; path < paths->all + paths->count; path++)
		if (parts_find_entry(&entries, path->path) == NULL && !join_import_new(session, path, &entries))
			join_append(&entries, path, arena);
	*ret_entries = entries;
	return EXIT_OK;
}

static bool join_has_own_files(const struct synced *entry)
{
	AUTO_ARENA struct arena arena = {0};
	struct state state;
	bool has_own_files = state_load_unsettled(entry, &arena, &state, &(struct problem){0}) == ERR_OK &&
	                     names_have(&state.names, join_awaits_consent);
	names_fini(&state.names);
	return has_own_files;
}

/* The yes for the new entry must not reach the files that its sibling holds. */
static const char *join_find_import_obstacle(struct session *session, const struct synced *entry,
                                             const struct synced *sibling)
{
	if (join_has_own_files(sibling))
		return "the first sync of the latter is on hold";
	if (session->invocation->root == NULL)
		session_run(session, entry, ROUND_DRY_RUN, NULL);
	return session->invocation->root == NULL && round_has_cluster(&session->round) ? NULL
	                                                                               : "it has not been synced yet";
}

enum cli_exit join_siblings(struct session *session, const struct synced_list *before, const struct synced *entry)
{
	struct arena *arena = session->arena;
	bool has_sibling = false;
	for (const struct synced *other = before->all; other < before->all + before->count; other++) {
		if (!parts_belong_together(entry, other))
			continue;
		const char *obstacle = join_find_import_obstacle(session, entry, other);
		if (obstacle != NULL) {
			join_say_apart(entry, other, obstacle, arena);
			return EXIT_OK;
		}
		has_sibling = true;
	}
	if (!has_sibling)
		return EXIT_OK;
	struct synced *path = arena_take(arena, sizeof *path);
	*path = parts_path(entry, 0);
	if (!session->invocation->dry_run)
		TRY_EXIT(session_change(session, entry, NULL));
	return join_added(session, &(struct added){path, .is_new = true}, 1);
}
