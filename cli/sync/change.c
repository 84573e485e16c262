/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync remove, pause, resume, push, pull and ack. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/proto.h"
#include "cli/common/message.h"
#include "cli/sync/entry.h"
#include "cli/sync/moves.h"
#include "cli/sync/show.h"
#include "client/local/parts.h"
#include "client/terminal/question.h"
#include "sync/service/serve.h"
#include "sync/state/lost.h"

static enum cli_exit change_check_usage(const struct invocation *invocation)
{
	bool has_names = invocation->argument_count != 0 || invocation->users;
	if (has_names && invocation->all)
		return command_fail(EXIT_USAGE, "--all cannot be combined with a path or --users");
	return has_names || invocation->all
	           ? EXIT_OK
	           : command_fail(EXIT_USAGE, "missing path; specify a synced path, or --users");
}

/* Opens the session, and selects what the paths, --users or --all name. One of them is required. */
static enum cli_exit change_select(struct session *session)
{
	enum cli_exit status = change_check_usage(session->invocation);
	if (status == EXIT_OK)
		status = session_open(session);
	return status == EXIT_OK ? session_select(session) : status;
}

/* The synced path that contains the selection, which must not be a whole entry. */
static const char *change_path_of(const struct selection *selection)
{
	return parts_path(selection->synced, parts_find(selection->synced, selection->below)).path;
}

/* ---- pause, resume ---- */

static enum cli_exit pause_check(const struct selection *selection)
{
	const struct synced *synced = selection->synced;
	if (synced->mistake != NULL)
		return command_fail(EXIT_FAILED, "%s: %s", synced->path, synced->mistake);
	if (!parts_is_top(synced, selection->below))
		return command_fail(EXIT_FAILED,
		                    "cannot pause or resume only part of a synced path; specify %s instead",
		                    change_path_of(selection));
	return EXIT_OK;
}

static enum cli_exit pause_write(const struct session *session, const struct synced *synced)
{
	struct problem problem;
	if (!synced_is_current(synced) && synced_write(synced, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	for (size_t at = 0; at < parts_count(synced) && !session->invocation->json; at++) {
		const char *path = parts_path(synced, at).path;
		if (synced->is_paused)
			printf("%-*s %s, until you run: etcfs sync resume %s\n", SHOW_COLUMN_WIDTH, "paused", path,
			       path);
		else
			printf("%-*s %s\n", SHOW_COLUMN_WIDTH, "resumed", path);
	}
	return EXIT_OK;
}

enum pause_action { PAUSE_BEGIN, PAUSE_END };

/* The daemon is not contacted, because it may be the reason for the pause. */
static enum cli_exit pause_run(const struct invocation *invocation, struct arena *arena, enum pause_action action)
{
	AUTO_SESSION struct session session = {.invocation = invocation, .arena = arena};
	enum cli_exit status = change_check_usage(invocation);
	if (status == EXIT_OK)
		status = session_prepare(invocation);
	if (status != EXIT_OK)
		return status;
	AUTO_ENTRY_LOCK int lock = entry_lock_list();
	if (lock < 0 || session_read_list(&session) != EXIT_OK)
		return EXIT_FAILED;
	status = session_select(&session);
	for (size_t at = 0; at < session.selected_count && status == EXIT_OK; at++)
		status = pause_check(&session.selected[at]);
	for (size_t at = 0; at < session.selected_count && status == EXIT_OK; at++) {
		struct synced synced = *session.selected[at].synced;
		synced.is_paused = action == PAUSE_BEGIN;
		status = pause_write(&session, &synced);
	}
	return status;
}

static enum cli_exit command_sync_pause(const struct invocation *invocation, struct arena *arena)
{
	return pause_run(invocation, arena, PAUSE_BEGIN);
}

const struct command cmd_sync_pause = {
    .name = "sync pause",
    .group = "Your /etc",
    .summary = "work on a path without affecting other machines",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_ALL_SYNCED, OPT_USERS},
    .run = command_sync_pause,
    .help = "Stops publishing local edits and applying the cluster's changes until you run etcfs sync\n"
            "resume. Revocations still get through: locked accounts, and deleted accounts, sudoers files and\n"
            "authorized keys. A pause survives a reboot and shows in etcfs health. Works without etcfsd.\n"
            "Joined paths are paused and resumed together.\n"
            "\n"
            "Example\n"
            "  etcfs sync pause /etc/nginx\n",
};

static enum cli_exit command_sync_resume(const struct invocation *invocation, struct arena *arena)
{
	return pause_run(invocation, arena, PAUSE_END);
}

const struct command cmd_sync_resume = {
    .name = "sync resume",
    .group = "Your /etc",
    .summary = "continue syncing a paused path",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_ALL_SYNCED, OPT_USERS},
    .run = command_sync_resume,
    .help = "Edits made during the pause are published, so review them first with etcfs sync diff.\n"
            "\n"
            "Example\n"
            "  etcfs sync resume /etc/nginx\n",
};

/* ---- remove ---- */

enum { CHANGE_FORGET_MS = 5000 /* for the answer, which needs no other node */ };

/* A join that was interrupted may have left the part's old entry, which would count again. */
static void remove_leftover(const struct synced *part, struct arena *arena)
{
	lost_forget(part);
	unlink(arena_format(arena, SYNCED_DIRECTORY "/%s", part->file));
}

/* The entry keeps its key, and so its rollout plan, even if only one part is left. Its next round forgets the names of
 * this part. *ret_is_last: nothing was changed, because the whole entry has to go. */
static enum cli_exit remove_part(const char *path, struct arena *arena, bool *ret_is_last)
{
	struct problem problem;
	AUTO_ENTRY_LOCK int lock = entry_lock_list();
	struct synced entry = parts_read_entry(path, arena);
	*ret_is_last = entry.part_count == 1;
	if (entry.part_count <= 1)
		return EXIT_OK;
	size_t at = parts_find(&entry, synced_rest(entry.path, path));
	remove_leftover(&entry.parts[at], arena);
	if (parts_remove(&entry, at, arena, &problem) != ERR_OK || synced_write(&entry, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	return EXIT_OK;
}

static enum cli_exit remove_entry(const struct synced *synced, struct arena *arena)
{
	const char *file = arena_format(arena, SYNCED_DIRECTORY "/%s", synced->file);
	struct problem problem;
	int lock = entry_lock_list(); /* if that fails, as on a full disk, remove the path anyway */
	for (size_t at = 0; at < synced->part_count; at++)
		remove_leftover(&synced->parts[at], arena);
	lost_forget(synced);
	int error = unlink(file) == 0 ? 0 : errno;
	if (error == ENOENT)
		serve_wake();
	entry_unlock(&lock);
	if (error != 0 && error != ENOENT)
		return command_fail(EXIT_FAILED, "%s: %s", file, strerror(error));
	return round_forget(synced, ROUND_SKIPS, &problem) == ERR_OK ? EXIT_OK
	                                                             : command_fail(EXIT_FAILED, "%s", problem.text);
}

static enum cli_exit remove_one(const struct session *session, const struct selection *selection)
{
	const struct synced *entry = selection->synced;
	bool is_whole = selection->below[0] == '\0', is_last = is_whole;
	if (!parts_is_top(entry, selection->below))
		return command_fail(EXIT_FAILED,
		                    "cannot stop syncing only part of %s; to exclude that part, run 'etcfs sync add "
		                    "%s' again with --except",
		                    change_path_of(selection), change_path_of(selection));
	if (!is_whole)
		TRY_EXIT(remove_part(change_path_of(selection), session->arena, &is_last));
	if (is_last)
		TRY_EXIT(remove_entry(entry, session->arena));
	for (size_t at = 0; at < parts_count(entry); at++) {
		const char *path = parts_path(entry, at).path;
		if (!is_whole && at != parts_find(entry, selection->below))
			continue;
		lost_note_removal(path);
		if (!session->invocation->json)
			printf("%s is not synced any more; its files stay, here and in the cluster\n", path);
	}
	return EXIT_OK;
}

/* A rebuilt machine has no list entry for a path that it used to sync, but its node still expects it. */
static bool remove_former(const struct invocation *invocation, const struct synced_list *list, const char *word,
                          struct arena *arena)
{
	const char *path = word != NULL ? session_path(word, arena) : SYNCED_USERS;
	const Etcfs__Control__RolloutForgetRequest request = {.base =
	                                                          PROTO_BASE(etcfs__control__rollout_forget_request),
	                                                      .only_former = true,
	                                                      .path = proto_data(bytes_of_string(path))};
	const Etcfs__Control__RolloutForgetResponse *response;
	struct problem ignored;
	struct client client;
	for (size_t at = 0; at < list->count; at++)
		if (synced_rest(list->all[at].path, path) != NULL)
			return false;
	if (client_open_at_once(invocation, arena, &client, &ignored) != EXIT_OK)
		return false;
	bool is_removed = client_send(&client, "rollout_forget", false, &request.base) == EXIT_OK &&
	                  client_receive(&client, CHANGE_FORGET_MS, arena, &response) == EXIT_OK &&
	                  response->forgotten != 0;
	client_close(&client);
	if (is_removed && !invocation->json)
		printf("%s was synced here before this machine was rebuilt, and is no longer expected\n", path);
	return is_removed;
}

/* Removes the former paths, and takes them out of the invocation. True: it named no others. */
static bool remove_all_former(struct invocation *rest, struct arena *arena)
{
	struct synced_list list;
	struct problem ignored;
	size_t count = rest->argument_count;
	if (synced_read(arena, &list, &ignored) != ERR_OK)
		return false;
	if (rest->users)
		return count == 0 && remove_former(rest, &list, NULL, arena);
	rest->argument_count = 0;
	for (size_t at = 0; at < count; at++)
		if (!remove_former(rest, &list, rest->arguments[at], arena))
			rest->arguments[rest->argument_count++] = rest->arguments[at];
	return count != 0 && rest->argument_count == 0;
}

static enum cli_exit command_sync_remove(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__SyncRemoval output = ETCFS__CONTROL__SYNC_REMOVAL__INIT;
	struct invocation rest = *invocation;
	AUTO_SESSION struct session session = {.invocation = &rest, .arena = arena};
	bool is_finished = remove_all_former(&rest, arena);
	output.changed = is_finished || rest.argument_count != invocation->argument_count;
	enum cli_exit status = is_finished ? EXIT_OK : change_select(&session);
	for (size_t at = 0; at < session.selected_count && status == EXIT_OK; at++) {
		status = remove_one(&session, &session.selected[at]);
		output.changed |= status == EXIT_OK;
	}
	session_report_list(&session);
	if (invocation->json && status != EXIT_USAGE)
		control_print_json(stdout, &output.base, CONTROL_INDENTED);
	return status;
}

const struct command cmd_sync_remove = {
    .name = "sync remove",
    .group = "Your /etc",
    .summary = "stop syncing a path on this machine",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_USERS},
    .run = command_sync_remove,
    .help = "The files are kept, both on this machine and in the cluster. Works without etcfsd.\n"
            "\n"
            "Examples\n"
            "  etcfs sync remove /etc/nginx\n"
            "  etcfs sync remove --users\n",
};

/* ---- push, pull ---- */

static bool choose_removes(const struct name *name)
{
	return name->decision.is_chosen && name_is_copied(name) &&
	       !name_exists(name, name->decision.step == STEP_PUBLISH ? SIDE_LOCAL : SIDE_CLUSTER);
}

/* Discarding a local edit only brings back a version that this machine has already had. */
static bool choose_needs_stage(const struct name *name)
{
	return name->decision.is_chosen && name_is_to_apply(name) && !name_is_base(name, SIDE_CLUSTER) &&
	       !name_controls_access(name) && !name->decision.leads_to_access;
}

/* Asks the questions about the last round, a dry run. */
static enum cli_exit choose_confirm(struct session *session)
{
	const struct round *look = &session->round;
	bool removes = names_have(&look->state.names, choose_removes);
	bool skips_stage = names_have(&look->state.names, choose_needs_stage) && session->cluster.facts.gate.is_closed;
	const struct question question = {.text = removes ? "This deletes files. Continue?" : "Continue?"};
	if (skips_stage)
		command_warn("%s: the rollout has not released the latest change to this machine, but pull installs it "
		             "immediately, and a failed test will not revert it; see 'etcfs rollout plan'",
		             look->synced->path);
	if (question_is_open(session->invocation) && (removes || skips_stage)) {
		show_steps(look);
		TRY_EXIT(question_ask(session->invocation, &question));
		TRY_EXIT(session_look_again(session));
	}
	return look->choice->winner == SIDE_LOCAL ? session_confirm_private(session) : EXIT_OK;
}

static struct choice choose_of(const struct selection *selection, enum side winner)
{
	return (struct choice){.winner = winner, .below = selection->below, .accounts = selection->accounts};
}

/* Accounts that swap their IDs can only be pulled together, so those of one pull become one selection. */
static enum cli_exit choose_unite_accounts(struct session *session)
{
	const char **accounts = arena_zero(session->arena, session->selected_count + 1, sizeof *accounts);
	for (size_t at = 0; at < session->selected_count; at++) {
		accounts[at] = session->selected[at].below;
		TRY_EXIT(session_look(session, session->selected[at].synced, accounts[at], NULL));
	}
	session->selected[0] = (struct selection){session->selected[0].synced, "", accounts};
	session->selected_count = 1;
	return EXIT_OK;
}

/* If nobody can answer a question about one of several paths, the others must not be changed either. */
static enum cli_exit choose_foresee(struct session *session, enum side winner)
{
	for (size_t at = 0; at < session->selected_count; at++) {
		const struct choice choice = choose_of(&session->selected[at], winner);
		session_run(session, session->selected[at].synced, ROUND_DRY_RUN, &choice);
		if (round_has_cluster(&session->round))
			TRY_EXIT(choose_confirm(session));
	}
	return EXIT_OK;
}

/* The accounts have no checks that could be replaced. */
static const struct synced *choose_checks(const struct session *session, const struct synced *listed)
{
	if (session->invocation->checks[0] == NULL || synced_is_users(listed))
		return listed;
	struct synced *synced = arena_take(session->arena, sizeof *synced);
	*synced = *listed;
	synced->checks = entry_values(session->invocation->checks, session->arena);
	synced->skips_built_in_checks = true;
	return synced;
}

static bool choose_fails_check(const struct name *name)
{
	return name->decision.is_chosen && name->decision.cause.code == CAUSE_CHANGE_FAILS_CHECK;
}

/* A dry run comes first, so that nothing changes after a typo, or if the user declines. */
static enum cli_exit choose_one(struct session *session, const struct selection *selection, enum side winner)
{
	const struct choice choice = choose_of(selection, winner);
	const struct synced *synced = choose_checks(session, selection->synced);
	TRY_EXIT(session_look(session, synced, selection->below, &choice));
	if (winner == SIDE_LOCAL)
		moves_print_outgoing(&session->round);
	TRY_EXIT(choose_confirm(session));
	session->has_sent_choice |= names_have(&session->round.state.names, name_is_to_publish);
	TRY_EXIT(session_change(session, synced, &choice));
	if (winner == SIDE_CLUSTER && names_have(&session->round.state.names, choose_fails_check))
		command_note("%s: if you know that the files are right, and the check fails for another reason, pull "
		             "with '--check true'",
		             synced->path);
	return EXIT_OK;
}

static enum cli_exit choose_all(const struct invocation *invocation, struct arena *arena, enum side winner)
{
	AUTO_SESSION struct session session = {.invocation = invocation, .arena = arena};
	enum cli_exit status = change_select(&session);
	if (status == EXIT_OK)
		status = message_check(invocation);
	if (status == EXIT_OK && winner == SIDE_CLUSTER && invocation->users && session.selected_count > 1)
		status = choose_unite_accounts(&session);
	if (status == EXIT_OK && session.selected_count > 1 && question_has_nobody(invocation))
		status = choose_foresee(&session, winner);
	for (size_t at = 0; at < session.selected_count && status == EXIT_OK; at++) {
		enum cli_exit outcome = choose_one(&session, &session.selected[at], winner);
		session.has_missed_choice |= outcome != EXIT_OK;
		if (!invocation->all || outcome == EXIT_NO_CONNECTION) /* one broken path does not stop --all */
			status = outcome;
	}
	enum cli_exit shown = session.summary.n_paths != 0 ? show_summary(&session) : EXIT_OK;
	(void)shown; /* holds of other files are no failure of this command */
	if (status == EXIT_OK && invocation->message != NULL && !session.has_sent_choice)
		command_fail(EXIT_OK, "warning: there was nothing to publish, so the message was not recorded; the "
		                      "sync service publishes each save immediately, so to attach a message to a "
		                      "change, use 'etcfs edit -m TEXT PATH'");
	return status == EXIT_OK && session.has_missed_choice ? EXIT_FAILED : status;
}

static enum cli_exit command_sync_push(const struct invocation *invocation, struct arena *arena)
{
	return choose_all(invocation, arena, SIDE_LOCAL);
}

const struct command cmd_sync_push = {
    .name = "sync push",
    .group = "Your /etc",
    .summary = "resolve a held change by publishing this machine's version",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_USERS, OPT_MESSAGE, OPT_YES},
    .run = command_sync_push,
    .help = "Makes the cluster match this machine at and below FILE, including deletions. It asks before it\n"
            "deletes files or publishes private ones; a script must pass --yes. It cannot bypass a failed\n"
            "check. To undo it, use etcfs restore. With --users, name the accounts (default: all).\n"
            "\n"
            "Examples\n"
            "  etcfs sync push /etc/nginx/nginx.conf\n"
            "  etcfs sync push --users alice\n",
};

static enum cli_exit command_sync_pull(const struct invocation *invocation, struct arena *arena)
{
	if (invocation->users && invocation->checks[0] != NULL)
		return command_fail(EXIT_USAGE, "--users cannot be combined with --check");
	return choose_all(invocation, arena, SIDE_CLUSTER);
}

const struct command cmd_sync_pull = {
    .name = "sync pull",
    .group = "Your /etc",
    .summary = "resolve a held change by applying the cluster's version",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_ALL_SYNCED, OPT_USERS, OPT_CHECK, OPT_YES},
    .run = command_sync_pull,
    .help = "Makes this machine match the cluster at and below FILE, including deletions. It asks before it\n"
            "deletes files or skips a rollout's stage; a script must pass --yes. The old files are saved in\n"
            "/etc/etcfs-sync/.kept. With --users, name the accounts (default: all). The machine's last\n"
            "administrator is removed or locked only if you name that account.\n"
            "\n"
            "The new files must pass the path's checks. If a check fails for another reason, and you know that\n"
            "the files are right, pass --check true to install them and reload the service. That also skips\n"
            "the built-in checks of sudoers and sshd_config.\n"
            "\n"
            "Examples\n"
            "  etcfs sync pull /etc/nginx\n"
            "  etcfs sync pull --all\n",
};

/* ---- ack ---- */

static enum cli_exit command_sync_ack(const struct invocation *invocation, struct arena *arena)
{
	struct session session = {.invocation = invocation, .arena = arena};
	size_t total = 0;
	enum cli_exit status = change_select(&session);
	session_close(&session);
	if (status != EXIT_OK)
		return status;
	for (size_t at = 0; at < session.selected_count; at++) {
		const struct selection *selection = &session.selected[at];
		struct problem problem;
		size_t acknowledged = 0;
		if (round_acknowledge(selection->synced, selection->below, &acknowledged, &problem) == ERR_OK)
			total += acknowledged;
		else
			status = command_fail(EXIT_FAILED, "%s: %s", selection->synced->path, problem.text);
	}
	serve_wake();
	if (!invocation->json)
		printf("acknowledged %zu replaced %s\n", total, total == 1 ? "change" : "changes");
	return status;
}

const struct command cmd_sync_ack = {
    .name = "sync ack",
    .group = "Your /etc",
    .summary = "acknowledge local edits that the cluster's version replaced",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_ALL_SYNCED, OPT_USERS},
    .run = command_sync_ack,
    .help = "When the cluster wins a conflict, the local version is saved in /etc/etcfs-sync/.kept and\n"
            "reported until you acknowledge it. Read it first: if it revoked somebody's access, repeat\n"
            "that edit. The saved files are not deleted.\n"
            "\n"
            "Examples\n"
            "  etcfs sync ack /etc/sudoers.d\n"
            "  etcfs sync ack --all\n",
};
