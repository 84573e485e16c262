/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs restore, etcfs apply: many files in one revision. */
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/control/scope.h"
#include "base/clock.h"
#include "base/proto.h"
#include "base/visible.h"
#include "base/when.h"
#include "cli/common/message.h"
#include "cli/common/owner_list.h"
#include "cli/common/authors.h"
#include "cli/change/checked.h"
#include "cli/files/foreign.h"
#include "cli/change/trees.h"
#include "cli/local/local.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/terminal/table.h"
#include "client/terminal/terminal.h"

static const struct {
	const char *word;
	enum colour colour;
} trees_kinds[] = {
    [ETCFS__CONTROL__PLANNED_KIND__added] = {"added", COLOUR_GOOD},
    [ETCFS__CONTROL__PLANNED_KIND__removed] = {"removed", COLOUR_BAD},
    [ETCFS__CONTROL__PLANNED_KIND__changed] = {"changed", COLOUR_NONE},
    [ETCFS__CONTROL__PLANNED_KIND__attributes] = {"attributes", COLOUR_NONE},
};

void trees_print(Etcfs__Control__PlannedChange *const *changes, size_t count, struct arena *arena)
{
	for (size_t at = 0; at < count; at++) {
		size_t kind = (size_t)changes[at]->kind < sizeof trees_kinds / sizeof *trees_kinds
		                  ? (size_t)changes[at]->kind
		                  : ETCFS__CONTROL__PLANNED_KIND__changed;
		printf("%s%-10s%s  %s\n", terminal_begin(trees_kinds[kind].colour), trees_kinds[kind].word,
		       terminal_end(trees_kinds[kind].colour), table_escape(proto_bytes(changes[at]->key), 0, arena));
	}
}

static void trees_print_end(const struct invocation *invocation, size_t count, int64_t revision)
{
	if (count == 0)
		printf("nothing to do\n");
	else if (invocation->dry_run)
		printf("a dry run: nothing was changed\n");
	else
		printf("revision %" PRId64 "\n", revision);
}

static ProtobufCBinaryData trees_path(const char *path)
{
	return proto_data(bytes_of_string(path));
}

bool trees_asks_first(const struct invocation *invocation)
{
	return terminal_has_person() && !invocation->yes && !invocation->dry_run && !invocation->json;
}

enum cli_exit trees_begin_change(const struct invocation *invocation, struct arena *arena, int64_t *ret_revision)
{
	const Etcfs__Control__ImportRequest nothing = {
	    .base = PROTO_BASE(etcfs__control__import_request), .more = true, .dry_run = true};
	const Etcfs__Control__ImportResponse *response;
	enum cli_exit status = client_ask(invocation, "import", &nothing.base, arena, &response);
	if (status == EXIT_OK)
		*ret_revision = response->at_revision;
	return status;
}

Etcfs__Control__Shown *trees_shown_at(int64_t revision, struct arena *arena)
{
	Etcfs__Control__Shown *shown = arena_take(arena, sizeof *shown);
	*shown = (Etcfs__Control__Shown){.base = PROTO_BASE(etcfs__control__shown), .revision = revision};
	return shown;
}

enum cli_exit trees_declined(void)
{
	return command_fail(EXIT_FAILED, "nothing was changed");
}

enum cli_exit trees_confirm(const struct invocation *invocation, uint64_t changes, uint64_t removals,
                            const char *question, struct arena *arena)
{
	const char *text = arena_format(
	    arena, "This will make %" PRIu64 " changes in the cluster under %s, including %" PRIu64 " deletions. %s",
	    changes, invocation->to != NULL ? invocation->to : "the root", removals, question);
	return terminal_confirm(text) ? EXIT_OK : trees_declined();
}

/* ---- restore ---- */

/* Prints the chosen moment on standard error, because a time zone or a day is easily wrong. */
static void restore_say_moment(const struct moment *moment, const Etcfs__Control__RestoreResponse *response,
                               struct arena *arena)
{
	struct when made;
	int64_t now_ns = clock_wall_ns(), time_ns = moment->time_ns;
	if (time_ns == 0 && when_parse(response->at_time, now_ns, &made) == ERR_OK)
		time_ns = made.time_ns;
	if (time_ns != 0)
		fprintf(stderr, "as it was on %s (revision %" PRId64 ")\n", moment_words(time_ns, now_ns, arena),
		        response->at_revision);
}

static void restore_say_too_old(const Etcfs__Control__RestoreResponse *response, struct arena *arena)
{
	if (response->too_old_count != 0)
		fprintf(
		    stderr,
		    "etcfs: %s%s: cannot restore that version, because keys that etcd clients can write have a "
		    "shorter history than files. Such keys are left unchanged; their old values may be in a backup\n",
		    table_escape(proto_bytes(response->too_old_first), 0, arena),
		    response->too_old_count > 1
		        ? arena_format(arena, " and %" PRIu64 " more", response->too_old_count - 1)
		        : "");
}

/* A restore also takes back what colleagues have done since, which is easy to overlook in a list of files. The revision
 * of a backup may be another cluster's, so it does not tell us where to look. */
static void restore_say_authors(const struct invocation *invocation, const Etcfs__Control__RestoreResponse *response,
                                struct arena *arena)
{
	if (response->revision != 0 || response->n_changes == 0 || invocation->from != NULL ||
	    isatty(STDERR_FILENO) != 1)
		return;
	const struct authors_query query = {.path = bytes_of_string(invocation->arguments[0]),
	                                    .after = response->at_revision,
	                                    .changes = response->changes,
	                                    .change_count = response->n_changes};
	const char *authors = authors_describe(invocation, &query, arena);
	fflush(stdout);
	if (authors[0] != '\0')
		fprintf(stderr, "this undoes changes by %s\n", authors);
}

void trees_print_restored(const struct invocation *invocation, const struct trees_restored *restored,
                          struct arena *arena)
{
	restore_say_moment(&restored->moment, &restored->response, arena);
	trees_print(restored->response.changes, restored->response.n_changes, arena);
	restore_say_too_old(&restored->response, arena);
	restore_say_authors(invocation, &restored->response, arena);
}

static bool restore_is_staged(const Etcfs__Control__RestoreResponse *response, const Etcfs__Control__PlanStatus *status)
{
	if (status->plan == NULL || strcmp(status->plan->good->hash, status->current->hash) == 0)
		return false;
	for (size_t at = 0; at < response->n_changes; at++) {
		struct bytes key = proto_bytes(response->changes[at]->key);
		if (scope_overlaps(bytes_of_string(status->path), scope_trim(key)) && !control_key_is_access(key))
			return true;
	}
	return false;
}

/* Whoever undoes a bad change expects that to take effect immediately. Only root can read the plans. */
static void restore_say_staged(const struct invocation *invocation, const Etcfs__Control__RestoreResponse *response,
                               struct arena *arena)
{
	const Etcfs__Control__PlansRequest request = ETCFS__CONTROL__PLANS_REQUEST__INIT;
	const Etcfs__Control__PlansResponse *list;
	if (invocation->dry_run || response->n_changes == 0 ||
	    client_try(invocation, "plans", &request.base, arena, &list) != ERR_OK)
		return;
	fflush(stdout);
	for (size_t at = 0; at < list->n_plans; at++) {
		const char *path = visible_string(list->plans[at]->path, arena);
		if (restore_is_staged(response, list->plans[at]))
			command_fail(EXIT_OK,
			             "%s has a rollout plan, so the restored files now go through its stages; to skip "
			             "them, run: etcfs rollout promote --all --revision %" PRId64 " %s",
			             path, response->revision, synced_quote(path, arena));
	}
}

void trees_print_end_of_restore(const struct invocation *invocation, const struct trees_restored *restored,
                                struct arena *arena)
{
	const Etcfs__Control__RestoreResponse *response = &restored->response;
	if (invocation->json) {
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
	} else {
		if (!restored->is_shown)
			trees_print_restored(invocation, restored, arena);
		trees_print_end(invocation, response->n_changes, response->revision);
	}
	restore_say_staged(invocation, response, arena);
	if (response->n_changes != 0 && !invocation->users)
		owner_warn_restored(invocation, invocation->to
		                                    ?: invocation->argument_count != 0 ? invocation->arguments[0]
		                                                                       : "/");
}

/* Shows the changes and asks. Afterwards, the request can make only those changes. */
static enum cli_exit restore_confirm(const struct invocation *invocation, Etcfs__Control__RestoreRequest *request,
                                     struct trees_restored *restored, struct arena *arena)
{
	const Etcfs__Control__RestoreResponse *response;
	int64_t revision;
	enum cli_exit status = trees_begin_change(invocation, arena, &revision);
	if (status != EXIT_OK)
		return status;
	request->dry_run = true;
	status = client_ask(invocation, "restore", &request->base, arena, &response);
	request->dry_run = false;
	request->shown = trees_shown_at(revision, arena);
	if (status != EXIT_OK || response->n_changes == 0)
		return status;
	restored->response = *response;
	restored->is_shown = true;
	trees_print_restored(invocation, restored, arena);
	request->when = arena_format(arena, "%" PRId64, response->at_revision);
	return terminal_confirm("Restore this?") ? EXIT_OK : trees_declined();
}

static enum cli_exit restore_from_history(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__RestoreRequest request = ETCFS__CONTROL__RESTORE_REQUEST__INIT;
	const Etcfs__Control__RestoreResponse *response;
	struct trees_restored restored = {0};
	enum cli_exit status = moment_read(invocation->at, arena, &restored.moment);
	request.path = trees_path(invocation->arguments[0]);
	request.when = (char *)restored.moment.when;
	request.dry_run = invocation->dry_run;
	if (status == EXIT_OK)
		status = checked_restore(invocation, &request, arena);
	if (status == EXIT_OK && trees_asks_first(invocation))
		status = restore_confirm(invocation, &request, &restored, arena);
	if (status == EXIT_OK)
		status = client_ask(invocation, "restore", &request.base, arena, &response);
	if (status != EXIT_OK)
		return status;
	restored.response = *response;
	restored.is_shown = restored.is_shown && response->n_changes != 0;
	trees_print_end_of_restore(invocation, &restored, arena);
	return EXIT_OK;
}

enum cli_exit trees_check_restore(const struct invocation *invocation, struct arena *arena)
{
	if (invocation->argument_count == 0)
		return command_fail(EXIT_USAGE,
		                    "usage: etcfs restore PATH, or --users [NAME]; see 'etcfs restore --help'");
	if (invocation->users && (invocation->to != NULL || invocation->checks[0] != NULL))
		return command_fail(EXIT_USAGE, "--users cannot be combined with --to or --check");
	if (invocation->at != NULL && invocation->from != NULL)
		return command_fail(EXIT_USAGE, "--at and --from cannot be used together; use --at to restore from the "
		                                "history, or --from to restore from a backup");
	if (invocation->from == NULL && invocation->to != NULL)
		return command_fail(EXIT_USAGE, "--to requires --from");
	if (invocation->from == NULL && invocation->at == NULL)
		return command_fail(EXIT_USAGE,
		                    "missing --at or --from; run 'etcfs restore --at WHEN %s', where WHEN is a "
		                    "revision, a time or an age (-10m), or use --from BACKUP",
		                    invocation->users ? "--users [NAME]" : invocation->arguments[0]);
	return message_check(invocation, arena);
}

enum cli_exit trees_restore(const struct invocation *invocation, struct arena *arena)
{
	if (invocation->users && invocation->from == NULL)
		return restore_accounts(invocation, arena);
	return (invocation->from != NULL ? restore_from_backup : restore_from_history)(invocation, arena);
}

/* ---- apply ---- */

static size_t apply_count_removed(const Etcfs__Control__ApplyResponse *response)
{
	size_t count = 0;
	for (size_t at = 0; at < response->n_changes; at++)
		count += response->changes[at]->kind == ETCFS__CONTROL__PLANNED_KIND__removed;
	return count;
}

/* Shows the changes, and asks if files would be removed or --to is missing. Then only what was shown is changed. */
static enum cli_exit apply_confirm(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                                   struct arena *arena)
{
	const Etcfs__Control__ApplyResponse *response;
	request->dry_run = true;
	enum cli_exit status = client_ask(invocation, "apply", &request->base, arena, &response);
	request->dry_run = false;
	if (status != EXIT_OK)
		return status;
	size_t removed = apply_count_removed(response);
	if (request->remove || invocation->to == NULL)
		request->shown = trees_shown_at(response->at_revision, arena);
	if (removed == 0 && (invocation->to != NULL || response->n_changes == 0))
		return EXIT_OK;
	trees_print(response->changes, response->n_changes, arena);
	if (removed != 0)
		request->base_revision = response->at_revision;
	return trees_confirm(invocation, response->n_changes, removed, "Apply them?", arena);
}

void trees_print_applied(const struct invocation *invocation, const Etcfs__Control__ApplyResponse *response,
                         struct arena *arena)
{
	if (invocation->json) {
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
		return;
	}
	trees_print(response->changes, response->n_changes, arena);
	trees_print_end(invocation, response->n_changes, response->revision);
}

static enum cli_exit apply_send(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                                const Etcfs__Control__ApplyResponse *report, bool keeps_tags, struct arena *arena)
{
	const Etcfs__Control__ApplyResponse *response;
	request->uid = geteuid();
	request->gid = getegid();
	enum cli_exit status = checked_apply(invocation, request, keeps_tags, arena);
	if (status == EXIT_OK)
		status = client_ask(invocation, "apply", &request->base, arena, &response);
	if (status != EXIT_OK)
		return status;
	Etcfs__Control__ApplyResponse shown = *response;
	shown.left_out = report->left_out;
	shown.n_left_out = report->n_left_out;
	trees_print_applied(invocation, &shown, arena);
	return EXIT_OK;
}

enum cli_exit trees_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                          struct arena *arena)
{
	return apply_send(invocation, request, &(Etcfs__Control__ApplyResponse){0}, false, arena);
}

/* The revision has changed the times of the directories. So this sends the directories again, alone. */
static enum cli_exit apply_directory_times(const struct invocation *invocation,
                                           const Etcfs__Control__ApplyRequest *whole, struct arena *arena)
{
	const Etcfs__Control__ApplyResponse *response;
	Etcfs__Control__ApplyRequest request = *whole;
	request.files = arena_take(arena, whole->n_files * sizeof *request.files);
	request.n_files = 0;
	request.remove = false;
	request.existing = true; /* somebody may have removed one since */
	request.base_revision = 0;
	request.shown = NULL;
	for (size_t at = 0; at < whole->n_files; at++)
		if (S_ISDIR(whole->files[at]->mode))
			request.files[request.n_files++] = whole->files[at];
	return request.n_files != 0 ? client_ask(invocation, "apply", &request.base, arena, &response) : EXIT_OK;
}

static enum cli_exit command_apply(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__ApplyRequest request = ETCFS__CONTROL__APPLY_REQUEST__INIT;
	request.archive = invocation->archive;
	Etcfs__Control__ApplyResponse report = ETCFS__CONTROL__APPLY_RESPONSE__INIT;
	enum cli_exit status = message_check(invocation, arena);
	if (status == EXIT_OK)
		status = local_read_without(invocation, arena, &request, &report);
	request.path = trees_path(invocation->to != NULL ? invocation->to : "/");
	request.remove = invocation->remove;
	request.dry_run = invocation->dry_run;
	if (status == EXIT_OK && trees_asks_first(invocation))
		status = apply_confirm(invocation, &request, arena);
	if (status == EXIT_OK)
		status = apply_send(invocation, &request, &report, true, arena);
	if (status == EXIT_OK && request.archive && !request.dry_run)
		status = apply_directory_times(invocation, &request, arena);
	if (status != EXIT_OK)
		return status;
	foreign_warn(invocation);
	if (request.archive) /* Otherwise the files belong to the caller, as if saved on the mount. */
		owner_warn_numeric(&request.base);
	return status;
}

const struct command cmd_apply = {
    .name = "apply",
    .group = "Many files",
    .summary = "copy a local directory to the cluster atomically",
    .usage = "DIR",
    .arguments = {{.type = ARG_LOCAL_DIRECTORY}},
    .options = {OPT_TIMEOUT, OPT_TO, OPT_DELETE, OPT_WITH_SECRETS, OPT_ARCHIVE, OPT_CHECK, OPT_MESSAGE, OPT_DRY_RUN,
                OPT_YES},
    .run = command_apply,
    .help = "Deploys a local directory, such as a git checkout, to the path given by --to (default: /).\n"
            "Files, directories and symbolic links that differ are written in one revision, or not at all.\n"
            "DIR can also be a single file. For a tree that is too large for one revision, use etcfs import.\n"
            "\n"
            "New files belong to you (and to the group of a setgid directory) and keep their local mode.\n"
            "Existing files keep their owner and extended attributes. --archive preserves everything that cp\n"
            "-a does instead: owners, modes, times, ACLs, extended attributes, hard links, special files.\n"
            "\n"
            "On a terminal, it asks first if files would be deleted or --to is missing. See COPYING TREES in\n"
            "etcfs(1).\n"
            "\n"
            "Examples\n"
            "  etcfs apply --to /nginx ./nginx\n"
            "  etcfs apply --delete --dry-run --to /nginx ./nginx\n"
            "  etcfs apply --archive --to /host /backup/host\n",
};
