/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs compare: chooses the machines and the path, and decides the exit status. */
#include <fnmatch.h>
#include <string.h>

#include "base/name.h"
#include "base/proto.h"
#include "base/recorded.h"
#include "cli/common/observer_list.h"
#include "cli/compare/comparison.h"
#include "cli/compare/show_comparison.h"
#include "cli/diff/difference.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/node/kept.h"

struct selection {
	const char **patterns; /* Without any, all machines are chosen. */
	size_t pattern_count;
	const char *path; /* As in struct fleet. */
};

/* Machines that have no record, although they run a recorder. */
struct unrecorded {
	char **names;
	size_t count;
};

/* ---- the arguments ---- */

static enum cli_exit selection_set_path(struct selection *selection, char *rest, struct arena *arena)
{
	const char *path = "";
	for (const char *name; (name = strsep(&rest, "/")) != NULL;) {
		if (strcmp(name, "..") == 0)
			return command_fail(EXIT_USAGE, "the path must not contain '..'");
		if (name[0] != '\0' && strcmp(name, ".") != 0)
			path = arena_format(arena, "%s%s%s", path, path[0] != '\0' ? "/" : "", name);
	}
	if (path[0] != '\0' && selection->path[0] != '\0' && strcmp(path, selection->path) != 0)
		return command_fail(EXIT_USAGE, "cannot compare both %s and %s; specify one path at a time",
		                    selection->path, path);
	if (path[0] != '\0')
		selection->path = path;
	return EXIT_OK;
}

/* A word is MACHINE[/PATH], a path in /etc, or the path of a record, as a shell pattern on the mount produces it. */
static enum cli_exit selection_add(struct selection *selection, const char *word, struct arena *arena)
{
	const char *ended = arena_format(arena, "/%s/", word), *top = strstr(ended, RECORDED_PATH "/");
	const char *in_etc = top == NULL ? synced_rest("/etc", word) : NULL;
	if (in_etc != NULL)
		return selection_set_path(selection, arena_format(arena, "%s", in_etc), arena);
	if (top == NULL && word[0] == '/')
		return command_fail(EXIT_USAGE, "%s is not in /etc, and only /etc is recorded", word);
	char *rest = arena_format(arena, "%s", top != NULL ? top + strlen(RECORDED_PATH "/") : word);
	const char *pattern = strsep(&rest, "/");
	selection->patterns = arena_more(arena, selection->patterns, selection->pattern_count, sizeof(char *));
	selection->patterns[selection->pattern_count++] = pattern[0] != '\0' ? pattern : "*";
	return selection_set_path(selection, rest, arena);
}

/* ---- the machines ---- */

static enum cli_exit compare_list(const struct invocation *invocation, struct arena *arena,
                                  const Etcfs__Control__RecordsResponse **ret_records)
{
	const Etcfs__Control__RecordsRequest request = ETCFS__CONTROL__RECORDS_REQUEST__INIT;
	return client_ask(invocation, "records", &request.base, arena, ret_records);
}

static const Etcfs__Control__RecordedMachine *records_find(const Etcfs__Control__RecordsResponse *records,
                                                           const char *machine)
{
	for (size_t at = 0; at < records->n_machines; at++)
		if (strcmp(records->machines[at]->name, machine) == 0)
			return records->machines[at];
	return NULL;
}

static void unrecorded_add(struct unrecorded *unrecorded, const Etcfs__Control__RecordsResponse *records,
                           const char *node, struct arena *arena)
{
	char *name = arena_take(arena, NAME_PLAIN_BYTES_MAX + 1);
	if (records_find(records, name_plain(node, name)) != NULL)
		return;
	unrecorded->names = arena_more(arena, unrecorded->names, unrecorded->count, sizeof(char *));
	unrecorded->names[unrecorded->count++] = name;
}

static enum cli_exit unrecorded_fetch(const struct invocation *invocation,
                                      const Etcfs__Control__RecordsResponse *records, struct arena *arena,
                                      struct unrecorded *ret_unrecorded)
{
	const Etcfs__Control__ObserversRequest all = ETCFS__CONTROL__OBSERVERS_REQUEST__INIT;
	Etcfs__Control__ObserversResponse list = ETCFS__CONTROL__OBSERVERS_RESPONSE__INIT;
	struct unrecorded unrecorded = {0};
	if (records->has_failing_observers)
		TRY_EXIT(observer_list_fetch(invocation, all, arena, &list));
	if (list.partial)
		return command_fail(EXIT_FAILED, OBSERVERS_PARTIAL);
	for (size_t at = 0; at < records->n_failing_members; at++)
		unrecorded_add(&unrecorded, records, records->failing_members[at], arena);
	for (size_t at = 0; at < list.n_observers; at++)
		if (control_observer_has(list.observers[at], "record_failing"))
			unrecorded_add(&unrecorded, records, list.observers[at]->name, arena);
	*ret_unrecorded = unrecorded;
	return EXIT_OK;
}

/* Also notes which of the patterns match. */
static bool selection_has(const struct selection *selection, const char *machine, bool *has_matched)
{
	bool is_chosen = selection->pattern_count == 0;
	for (size_t at = 0; at < selection->pattern_count; at++) {
		bool matches = fnmatch(selection->patterns[at], machine, 0) == 0;
		has_matched[at] |= matches;
		is_chosen |= matches;
	}
	return is_chosen;
}

/* Sets the fleet's machines, and keeps only the chosen ones in `unrecorded`. */
static enum cli_exit compare_choose(const struct selection *selection, const Etcfs__Control__RecordsResponse *records,
                                    struct unrecorded *unrecorded, struct fleet *fleet, struct arena *arena)
{
	bool *has_matched = arena_zero(arena, selection->pattern_count + 1, sizeof *has_matched);
	const struct unrecorded all = *unrecorded;
	unrecorded->count = 0;
	for (size_t at = 0; at < all.count; at++)
		if (selection_has(selection, all.names[at], has_matched))
			unrecorded->names[unrecorded->count++] = all.names[at];
	fleet->machines = arena_zero(arena, records->n_machines + 1, sizeof *fleet->machines);
	for (size_t at = 0; at < records->n_machines; at++)
		if (selection_has(selection, records->machines[at]->name, has_matched))
			fleet->machines[fleet->machine_count++] = records->machines[at]->name;
	if (fleet->machine_count < 2 && unrecorded->count != 0)
		return command_fail(EXIT_FAILED,
		                    "%s has no record, because its recorder cannot record; run 'systemctl status "
		                    "etcfs-record' on that machine to see why",
		                    unrecorded->names[0]);
	if (records->n_machines == 0)
		return command_fail(EXIT_FAILED, "no machine records its /etc; run 'systemctl enable --now "
		                                 "etcfs-record' on each machine that you want to compare");
	for (size_t at = 0; at < selection->pattern_count; at++)
		if (!has_matched[at])
			return command_fail(EXIT_FAILED,
			                    "no recorded machine matches '%s'; 'etcfs ls %s' lists the machines, and a "
			                    "path must follow a machine or begin with /etc/",
			                    selection->patterns[at], RECORDED_PATH);
	if (fleet->machine_count == 1)
		return command_fail(
		    EXIT_FAILED,
		    "there is no other machine to compare %s with; to see its changes, run 'etcfs log %s/%s'",
		    fleet->machines[0], RECORDED_PATH, fleet->machines[0]);
	return EXIT_OK;
}

static bool records_have_current(const Etcfs__Control__RecordsResponse *records, const char *machine)
{
	const Etcfs__Control__RecordedMachine *found = records_find(records, machine);
	return found != NULL && found->is_current;
}

/* ---- the command ---- */

/* A recorder may catch up, or a record may be deleted, while the files are being read. So a record counts as current
 * only if it was current both before and afterwards. */
static enum cli_exit compare_run(const struct invocation *invocation, struct arena *arena,
                                 Compare__Comparison *ret_result)
{
	struct selection selection = {.path = ""};
	const Etcfs__Control__RecordsResponse *before, *after;
	struct unrecorded unrecorded = {0};
	if (invocation->patch && invocation->json)
		return command_fail(EXIT_USAGE, "--patch and --json cannot be used together");
	for (size_t at = 0; at < invocation->argument_count; at++)
		TRY_EXIT(selection_add(&selection, invocation->arguments[at], arena));
	struct fleet fleet = {.path = selection.path};
	TRY_EXIT(compare_list(invocation, arena, &before));
	TRY_EXIT(unrecorded_fetch(invocation, before, arena, &unrecorded));
	TRY_EXIT(compare_choose(&selection, before, &unrecorded, &fleet, arena));
	TRY_EXIT(fleet_read(invocation, &fleet, arena));
	if (fleet.files == NULL)
		return command_fail(EXIT_FAILED, "nothing to compare: none of the records has /etc/%s", fleet.path);
	TRY_EXIT(compare_list(invocation, arena, &after));
	TRY_EXIT(comparison_make(invocation, &fleet, arena, ret_result));
	ret_result->stale = arena_zero(arena, fleet.machine_count + unrecorded.count, sizeof *ret_result->stale);
	for (size_t at = 0; at < unrecorded.count; at++)
		ret_result->stale[ret_result->n_stale++] = unrecorded.names[at];
	for (size_t at = 0; at < fleet.machine_count; at++)
		if (!records_have_current(before, fleet.machines[at]) ||
		    !records_have_current(after, fleet.machines[at]))
			ret_result->stale[ret_result->n_stale++] = fleet.machines[at];
	if (ret_result->n_stale != 0)
		ret_result->n_sync_commands = 0;
	if (invocation->json)
		control_print_json(stdout, &ret_result->base, CONTROL_INDENTED);
	else
		TRY_EXIT(comparison_show(invocation, ret_result, arena));
	return command_flush();
}

/* Why the result says nothing reliable about the machines. NULL: it does. */
static const char *compare_find_doubt(const Compare__Comparison *result)
{
	if (result->n_stale != 0)
		return "a stale record may not show its machine's present files; run 'systemctl status etcfs-record' "
		       "on that machine to see why";
	if (result->n_differences == 0 && result->n_not_compared != 0)
		return "found no difference, but some files could not be compared; 'etcfs get " RECORDED_PATH
		       "/MACHINE/PATH' says why, and 'etcfs record --reveal' records a private one";
	return NULL;
}

static enum cli_exit command_compare(const struct invocation *invocation, struct arena *arena)
{
	Compare__Comparison result = COMPARE__COMPARISON__INIT;
	kept_include_local();
	if (compare_run(invocation, arena, &result) != EXIT_OK)
		return difference_trouble();
	const char *doubt = compare_find_doubt(&result);
	if (doubt == NULL)
		return result.n_differences != 0 ? EXIT_FAILED : EXIT_OK;
	return invocation->json ? difference_trouble() : command_fail(difference_trouble(), "%s", doubt);
}

const struct command cmd_compare = {
    .name = "compare",
    .group = "Your /etc",
    .summary = "show how recorded machines differ, and who changed that",
    .usage = "[MACHINE[/PATH]...]",
    .arguments = {{.type = ARG_RECORDED, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_PATCH},
    .run = command_compare,
    .help = "Compares the /etc of machines that record it (default: all of them). MACHINE is a name or a\n"
            "shell pattern. PATH is a file or directory in /etc, which you can also pass as a separate\n"
            "argument that begins with /etc/. Run it as root on a member.\n"
            "\n"
            "It lists each file whose content, mode, owner or link differs, with the machines that lack the\n"
            "usual version, and who last changed what differs. It folds long lists; name a path to see\n"
            "the details. If the path is the same everywhere, it prints the command that would keep it so.\n"
            "The contents of private files are not recorded, so it lists those as not compared.\n"
            "\n"
            "Exits with 0 if everything is the same, and with 1 if something differs. Exits with 2 on error,\n"
            "if a record is stale, or if it finds no difference but could not compare every file.\n"
            "\n"
            "Examples\n"
            "  etcfs compare 'web*'\n"
            "  etcfs compare --patch 'web*/nginx'\n"
            "  etcfs compare db1 db2 /etc/postgresql\n",
};
