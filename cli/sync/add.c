/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync add. */
#include <string.h>
#include <unistd.h>

#include "base/visible.h"
#include "cli/sync/default_check.h"
#include "cli/sync/diff.h"
#include "cli/sync/entry.h"
#include "cli/sync/join.h"
#include "cli/sync/moves.h"
#include "cli/sync/show.h"
#include "cli/sync/unit.h"
#include "cli/sync/warnings.h"
#include "client/local/except.h"
#include "client/local/parts.h"
#include "client/local/suspect.h"
#include "client/node/setup_node.h"
#include "client/terminal/question.h"
#include "sync/policy/guards.h"

static const struct choice add_pull = {.winner = SIDE_CLUSTER, .below = "", .is_only_for_added = true};

/* ---- the path and its options ---- */

/* An empty value resets the option. */
static const char *add_amend_text(const char *given, const char *old)
{
	return given == NULL ? old : given[0] != '\0' ? given : NULL;
}

static struct setting_list add_amend_list(const char *const *given, struct setting_list old, struct arena *arena)
{
	return given[0] != NULL ? entry_values(given, arena) : old;
}

/* Exceptions accumulate, because dropping one publishes files. Only an empty one drops those that the path has. */
static void add_amend_exceptions(const char *const *given, struct synced *synced, struct arena *arena)
{
	const struct setting_list added = entry_values(given, arena);
	size_t kept = given[added.count] == NULL ? synced->except_count : 0;
	const char **all = arena_zero(arena, kept + added.count + 1, sizeof *all);
	for (size_t at = 0; at < kept + added.count; at++)
		all[at] = at < kept ? synced->except[at] : added.words[at - kept];
	synced->except = all;
	synced->except_count = kept + added.count;
}

/* Changes the options that the command line names. */
static enum cli_exit add_amend(const struct invocation *invocation, struct synced *synced, struct arena *arena)
{
	const struct setting_list groups = entry_values(invocation->groups, arena);
	const char *conflict = add_amend_text(invocation->on_conflict, synced_conflict_word(synced));
	struct problem problem;
	synced->key = add_amend_text(invocation->as, synced->key);
	synced->checks = add_amend_list(invocation->checks, synced->checks, arena);
	synced->has_no_check |= invocation->checks[0] != NULL;
	synced->reloads = add_amend_list(invocation->reloads, synced->reloads, arena);
	synced->tests = add_amend_list(invocation->tests, synced_own_tests(synced), arena);
	synced->has_default_test = false;
	synced->test_timeout =
	    add_amend_text(invocation->test_timeout, synced->tests.count != 0 ? synced->test_timeout : NULL);
	synced->test_timeout_ms = 0;
	synced->stopped_if = add_amend_text(invocation->stopped_if, synced->stopped_if);
	add_amend_exceptions(invocation->except, synced, arena);
	if (invocation->is_named[OPT_STAGED])
		synced->is_unstaged = !invocation->staged;
	if (invocation->is_named[OPT_RECEIVE_ONLY])
		synced->is_receive_only = invocation->receive_only;
	if (invocation->is_named[OPT_ALLOW_SYSTEM_FILE])
		synced->is_system_file = invocation->allow_system_file;
	if (invocation->groups[0] != NULL)
		synced->groups = NULL;
	for (size_t at = 0; at < groups.count; at++)
		synced_add_groups(synced, groups.words[at], arena);
	synced->on_conflict = SYNCED_CONFLICT_DEFAULT;
	if (conflict != NULL && synced_set_conflict(synced, conflict, &problem) != ERR_OK)
		return command_fail(EXIT_USAGE, "--%s", problem.text);
	return EXIT_OK;
}

/* An entry that cannot be read may have exceptions and checks, so replacing it would drop them unseen. */
static enum cli_exit add_read_entry(const char *path, struct synced *ret_synced, struct arena *arena)
{
	*ret_synced = (struct synced){.path = path};
	const struct synced old = parts_read_path(path, arena);
	if (old.mistake != NULL && entry_is_listed(&old, arena))
		return command_fail(EXIT_FAILED, "%s: %s", old.path, old.mistake);
	if (old.mistake == NULL && parts_include(&old, path))
		*ret_synced = old;
	return EXIT_OK;
}

static enum cli_exit add_describe(const struct session *session, const char *word, struct synced *synced)
{
	const struct invocation *invocation = session->invocation;
	struct problem problem;
	TRY_EXIT(
	    add_read_entry(word != NULL ? session_path(word, session->arena) : SYNCED_USERS, synced, session->arena));
	TRY_EXIT(add_amend(invocation, synced, session->arena));
	if (synced->key != NULL && synced->key[0] == '/')
		synced->key = session_path(synced->key, session->arena);
	if (synced_complete(synced, session->arena, &problem) != ERR_OK ||
	    synced_check_new(synced, &problem) != ERR_OK || suspect_check(synced, &problem) != ERR_OK)
		return command_fail(EXIT_USAGE, "%s", problem.text);
	if (invocation->allow_system_file && !synced->is_system_file)
		command_fail(EXIT_OK,
		             "warning: --allow-system-file has no effect on %s; it applies only to a file that you add "
		             "by its own path",
		             synced->path);
	default_check_explain(synced, session->arena);
	return warnings_refuse_blind_checks(synced);
}

/* Takes over the settings of the old entry that are not options. Returns whether that entry was imported. */
static bool add_inherit(struct synced *synced, struct arena *arena)
{
	const struct synced old = synced_read_one(synced->file, arena);
	synced->is_paused = old.is_paused;
	synced->is_imported = old.is_imported && strcmp(old.key, synced->key) == 0;
	return old.is_imported;
}

/* ---- the dry run before any change ---- */

static bool add_exists(const struct name *name)
{
	return name_exists(name, SIDE_LOCAL) || name_exists(name, SIDE_CLUSTER) || name->facts.is_busy;
}

static bool add_differs(const struct name *name)
{
	return name->decision.step == STEP_HOLD && !name_is_refused(name, SIDE_CLUSTER) &&
	       (name->saved.mark == CAUSE_ADDED || (name_exists(name, SIDE_LOCAL) && name_exists(name, SIDE_CLUSTER)));
}

static bool add_has_differed(const struct name *name)
{
	return name->saved.mark == CAUSE_ADDED && add_differs(name);
}

/* Whether the user must choose between the local files and the cluster's. Accounts are merged instead. */
static bool add_needs_choice(const struct round *look)
{
	return !synced_is_users(look->synced) &&
	       names_have(&look->state.names, round_is_first(look) ? add_differs : add_has_differed);
}

/* Refuses a pattern if a file is about to be published that its probable meaning would have excluded. */
static enum cli_exit add_check_meaning(const struct round *look, const char *top, const char *pattern,
                                       const char *meant)
{
	FOR_EACH_NAME(name, &look->state.names) {
		AUTO_ARENA struct arena arena = {0};
		const char *path = name_path(name, look->synced->path, &arena);
		if ((name->decision.step == STEP_PUBLISH || guard_find_except_list(look->synced, name) != NULL) &&
		    name->parent != NULL && synced_rest(top, path) != NULL &&
		    except_matches(except_normalize(meant, top, &arena), path, path + strlen(top)))
			return command_fail(EXIT_USAGE,
			                    "--except '%s' does not exclude %s, so nothing was changed; did you mean "
			                    "--except '%s'? To keep the pattern's literal meaning, use '%s%s'",
			                    pattern, path, meant,
			                    pattern[0] == '/'              ? "."
			                    : strchr(pattern, '/') != NULL ? "./"
			                                                   : "./**/",
			                    pattern);
	}
	return EXIT_OK;
}

/* People write a comma-separated list, or begin with the name of the synced directory, as rsync can require. */
static enum cli_exit add_check_pattern(const struct round *look, const char *top, const char *pattern,
                                       struct arena *arena)
{
	const char *name = strrchr(top, '/') + 1;
	const char *rest = synced_rest(name, pattern + (pattern[0] == '/'));
	const struct setting_list parts = setting_list(pattern, arena);
	enum cli_exit status = EXIT_OK;
	if (synced_rest(".", pattern) != NULL)
		return EXIT_OK;
	if (rest != NULL && rest[0] != '\0' && access(arena_format(arena, "%s/%s", top, name), F_OK) != 0)
		status = add_check_meaning(look, top, pattern, rest);
	for (size_t at = 0; parts.count > 1 && at < parts.count && status == EXIT_OK; at++)
		if (strcmp(parts.words[at], "*") != 0) /* "*,v" is for the files of RCS */
			status = add_check_meaning(look, top, pattern, parts.words[at]);
	return status;
}

/* `path` is the one of the entry that is being added. */
static enum cli_exit add_look(struct session *session, const struct synced *synced, const char *path)
{
	const struct round *look = &session->round;
	enum cli_exit status = session_look(session, synced, "", NULL);
	if (status != EXIT_OK)
		return status;
	if (!names_have(&look->state.names, add_exists))
		return command_fail(
		    EXIT_NOT_FOUND,
		    "nothing to sync: %s does not exist on this machine, and %s does not exist in the cluster",
		    synced->path, synced->key);
	if (synced_is_users(synced))
		return EXIT_OK;
	const struct name *file = names_find(&look->state.names, ""), *directory = names_find(&look->state.names, "/");
	if (round_is_first(look) && file != NULL && S_ISLNK(file->at[SIDE_CLUSTER].mode) && directory != NULL &&
	    name_exists(directory, SIDE_LOCAL))
		return command_fail(EXIT_FAILED,
		                    "%s is a directory, but %s in the cluster is a symbolic link; choose another key "
		                    "with --as, or remove one of them",
		                    synced->path, synced->key);
	const struct setting_list patterns = entry_values(session->invocation->except, session->arena);
	for (size_t at = 0; at < patterns.count && status == EXIT_OK; at++)
		status = add_check_pattern(look, path, patterns.words[at], session->arena);
	return status;
}

static enum cli_exit add_show_differences(struct session *session)
{
	bool differs = false;
	if (session->invocation->json)
		return EXIT_OK;
	TRY_EXIT(diff_print(session, "", DIFF_PREVIEW, &differs));
	moves_print_incoming(&session->round);
	return EXIT_OK;
}

/* Whoever adds the path later gets these files without a question, so this is the only chance to ask. */
static enum cli_exit add_confirm_outgoing(struct session *session)
{
	const struct question question = {
	    .text = "Give these to all machines that sync the path?",
	    .refusal = "nothing was changed, because all machines that sync the path would get this machine's jobs or "
	               "access; pass --yes to publish them, or --except to keep them local",
	    .advice = "pass --except to keep them local"};
	moves_print_outgoing(&session->round);
	if (session_publishes_private(session) || !moves_spread_rights(&session->round))
		return session_confirm_private(session);
	TRY_EXIT(question_ask(session->invocation, &question));
	return session->invocation->yes ? EXIT_OK : session_look_again(session);
}

/* New exceptions are one way to resolve the holds of a synced path, and they lose nothing. So they need no answer about
 * the other held files. With --yes, those are replaced all the same. */
static bool add_has_question(const struct session *session)
{
	bool excludes =
	    !round_is_first(&session->round) && entry_values(session->invocation->except, session->arena).count != 0;
	return add_needs_choice(&session->round) && (session->invocation->yes || !excludes);
}

/* A person who declines gets the path with its differences held. A script must not get that far without --yes. */
static enum cli_exit add_refuse_unanswered(struct session *session)
{
	if (!question_has_nobody(session->invocation) || !add_has_question(session))
		return EXIT_OK;
	TRY_EXIT(add_show_differences(session));
	fflush(stdout);
	return command_fail(EXIT_FAILED,
	                    "nothing was changed, because %s differs from the cluster's version; pass --yes to replace "
	                    "it, --except to keep single files local, or run the command on a terminal to keep both "
	                    "versions for now",
	                    parts_describe(session->round.synced, session->arena));
}

/* Sets *ret_choice if the user wants the cluster's files to replace the local ones that the last dry run has held. */
static enum cli_exit add_ask(struct session *session, const struct choice **ret_choice)
{
	if (!add_has_question(session))
		return EXIT_OK;
	const char *question =
	    arena_format(session->arena, "Replace %s with the cluster's version? The old files will be saved.",
	                 parts_describe(session->round.synced, session->arena));
	enum cli_exit status = add_show_differences(session);
	if (status != EXIT_OK || !session_confirms(session, question))
		return status;
	if (!session->invocation->yes)
		status = session_look_again(session);
	if (status == EXIT_OK)
		*ret_choice = &add_pull;
	return status;
}

/* ---- --dry-run ---- */

static void add_show_plan(const struct round *look, struct arena *arena)
{
	show_steps(look);
	FOR_EACH_NAME(name, &look->state.names) {
		if (name_is_held(name))
			printf("to hold  %s: %s\n", visible_string(round_show(look, name, arena), arena),
			       visible_string(name->decision.cause.text, arena));
	}
}

/* Sets *ret_entry to the entry that the path would have, for dry runs. It is in the session's arena. */
static enum cli_exit add_pretend(struct session *session, const struct synced *path, struct synced **ret_entry)
{
	struct synced *entry = *ret_entry = arena_take(session->arena, sizeof *entry);
	TRY_EXIT(entry_check(session, path));
	TRY_EXIT(join_find_entry(path, session->arena, entry));
	add_inherit(entry, session->arena);
	session->has_changed |= session->invocation->dry_run && !synced_is_current(entry);
	entry_pretend(session, entry);
	if (!entry_is_listed(entry, session->arena))
		entry->file = ENTRY_WITHOUT_STATE;
	return EXIT_OK;
}

/* Shows what add would do if every question were answered with yes. */
static enum cli_exit add_rehearse(struct session *session, const struct synced *path)
{
	struct synced *entry;
	TRY_EXIT(add_pretend(session, path, &entry));
	enum cli_exit status = add_look(session, entry, path->path);
	if (status == EXIT_OK)
		moves_print_outgoing(&session->round);
	if (status == EXIT_OK && add_needs_choice(&session->round)) {
		status = add_show_differences(session);
		if (status == EXIT_OK)
			status = session_look(session, entry, "", &add_pull);
	}
	session->has_changed |= names_have(&session->round.state.names, name_is_copied);
	if (status == EXIT_OK && session->invocation->json)
		show_replace(session, "");
	else if (status == EXIT_OK)
		add_show_plan(&session->round, session->arena);
	return status;
}

/* ---- adding ---- */

static bool add_is_complete(const struct round *round)
{
	return !names_have(&round->state.names, name_is_pending);
}

/* The first round runs before the entry is written, so that the service does not run it. Another machine may have
 * published the path since the dry run. Then the round holds the differences, and the user is asked only now. */
static enum cli_exit add_first(struct session *session, struct synced *synced, const struct choice *choice)
{
	bool has_asked = add_needs_choice(&session->round);
	enum cli_exit status = session_change(session, synced, choice);
	if (status == EXIT_OK && !has_asked && !add_is_complete(&session->round)) {
		status = session_look(session, synced, "", NULL);
		if (status == EXIT_OK)
			status = add_ask(session, &choice);
		if (choice != NULL)
			status = session_change(session, synced, choice);
	}
	return status == EXIT_OK ? entry_write(session, synced) : status;
}

static enum cli_exit add_one(struct session *session, struct added *added)
{
	const struct choice *choice = NULL;
	struct synced *synced = arena_take(session->arena, sizeof *synced);
	AUTO_ENTRY_LOCK int lock = entry_lock(added->path, session->arena);
	if (lock < 0 || session_read_list(session) != EXIT_OK || entry_check(session, added->path) != EXIT_OK ||
	    join_find_entry(added->path, session->arena, synced) != EXIT_OK ||
	    entry_forget_stale(synced, session->arena) != EXIT_OK)
		return EXIT_FAILED;
	bool was_imported = add_inherit(synced, session->arena);
	enum cli_exit status = add_look(session, synced, added->path->path);
	if (status == EXIT_OK && synced_is_users(synced) && !session->invocation->yes)
		show_steps(&session->round);
	if (status == EXIT_OK && !session->is_confirmed)
		status = add_confirm_outgoing(session);
	if (status == EXIT_OK)
		status = add_refuse_unanswered(session);
	if (status == EXIT_OK)
		status = add_ask(session, &choice);
	if (status != EXIT_OK)
		return status;
	added->is_replaced = choice != NULL;
	if (synced->part_count > 1 && !synced_is_current(synced))
		command_warn("%s are joined, so they share all options but --except",
		             parts_describe(synced, session->arena));
	entry_pretend(session, synced);
	/* An imported entry is replaced first, because the service must not see it with the state of another key. */
	if (round_is_first(&session->round) && !was_imported)
		return add_first(session, synced, choice);
	status = entry_write(session, synced);
	return status == EXIT_OK ? session_change(session, synced, choice) : status;
}

/* If one of several paths is refused, the others must not be added either. So this finds the refusals, and asks the
 * questions that can end in one, before anything changes. */
static enum cli_exit add_foresee(struct session *session, const struct synced *path)
{
	struct synced *entry;
	TRY_EXIT(add_pretend(session, path, &entry));
	TRY_EXIT(add_look(session, entry, path->path));
	TRY_EXIT(add_confirm_outgoing(session));
	return add_refuse_unanswered(session);
}

static enum cli_exit add_finish(struct session *session)
{
	if (!session->invocation->dry_run)
		session_report_list(session);
	enum cli_exit started = unit_start(session);
	session->summary.change_case = ETCFS__CONTROL__SYNC_SUMMARY__CHANGE_CHANGED;
	session->summary.changed = session->has_changed;
	enum cli_exit shown = show_summary(session);
	return started != EXIT_OK || session->invocation->dry_run ? started : shown;
}

static enum cli_exit add_check_usage(const struct invocation *invocation)
{
	if (invocation->argument_count != 0 && invocation->users)
		return command_fail(EXIT_USAGE, "--users cannot be combined with a path; add them one after the other");
	if (invocation->argument_count == 0 && !invocation->users)
		return command_fail(
		    EXIT_USAGE, "missing path; specify files or directories, or --users (see 'etcfs sync add --help')");
	if (invocation->argument_count > 1 && invocation->as != NULL)
		return command_fail(EXIT_USAGE, "--as can only be used with a single path");
	return EXIT_OK;
}

/* A shell expands "--except *.key" to one pattern and further paths, which must not be published in the meantime. */
static enum cli_exit add_check_overlaps(const struct synced *all, size_t count)
{
	for (const struct synced *outer = all; outer < all + count; outer++)
		for (const struct synced *inner = all; inner < all + count; inner++)
			if (strcmp(outer->path, inner->path) != 0 && synced_contains(outer, inner))
				return command_fail(
				    EXIT_FAILED,
				    "nothing was changed, because %s overlaps with %s; if you meant to "
				    "exclude it, pass --except once for each pattern, and quote the wildcards",
				    inner->path, outer->path);
	return EXIT_OK;
}

static enum cli_exit command_sync_add(const struct invocation *invocation, struct arena *arena)
{
	AUTO_SESSION struct session session = {.invocation = invocation, .arena = arena, .is_adding = true};
	struct synced *all = arena_zero(arena, invocation->argument_count + 1, sizeof *all);
	struct added *added = arena_zero(arena, invocation->argument_count + 1, sizeof *added);
	size_t count = invocation->users ? 1 : invocation->argument_count;
	enum cli_exit status = add_check_usage(invocation);
	for (size_t at = 0; at < count && status == EXIT_OK; at++)
		status = add_describe(&session, invocation->arguments[at], &all[at]);
	if (status == EXIT_OK)
		status = session_open(&session);
	if (status == EXIT_OK)
		status = add_check_overlaps(all, count);
	bool foresees = count > 1 && !invocation->dry_run;
	for (size_t at = 0; at < count && foresees && status == EXIT_OK; at++)
		status = add_foresee(&session, &all[at]);
	session.is_confirmed = foresees;
	for (size_t at = 0; at < count && status == EXIT_OK; at++) {
		added[at] = (struct added){&all[at], .is_new = parts_read_path(all[at].path, arena).mistake != NULL};
		status = invocation->dry_run ? add_rehearse(&session, &all[at]) : add_one(&session, &added[at]);
		if (status == EXIT_OK && !invocation->dry_run && add_is_complete(&session.round)) {
			warnings_run_checks(&all[at], arena);
			default_check_try(&all[at], arena);
		}
		if (status == EXIT_OK)
			warnings_print(&all[at], arena);
	}
	if (status == EXIT_OK)
		status = join_added(&session, added, count);
	if (status == EXIT_OK && invocation->dry_run && !invocation->json)
		printf("dry run: nothing was changed, and the changes were not checked\n");
	enum cli_exit finished = session.summary.n_paths != 0 ? add_finish(&session) : EXIT_OK;
	return status != EXIT_OK ? status : finished;
}

const struct command cmd_sync_add = {
    .name = "sync add",
    .group = "Your /etc",
    .summary = "start syncing a file or directory",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_LOCAL_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_AS, OPT_EXCEPT, OPT_SYNC_RELOAD, OPT_TEST, OPT_TEST_TIMEOUT, OPT_STOPPED_IF,
                OPT_STAGED, OPT_GROUPS, OPT_RECEIVE_ONLY, OPT_ALLOW_SYSTEM_FILE, OPT_ON_CONFLICT, OPT_CHECK, OPT_USERS,
                OPT_DRY_RUN, OPT_YES},
    .amends = true,
    .run = command_sync_add,
    .help = "Run this on each machine. The first one publishes its files: /etc/nginx gets the key /nginx.\n"
            "The others apply the cluster's files. They ask first if that loses anything but a package's\n"
            "unmodified files and versions that the cluster has had; the old files are saved in\n"
            "/etc/etcfs-sync/.kept. If you decline, the differences are held. Publishing private files,\n"
            "accounts, sudo rules, SSH keys or cron jobs also needs a yes. A script must pass --yes. With\n"
            "--json, the field \"changed\" says whether the command changed anything.\n"
            "\n"
            "Repeating add changes only the options that you name, and adds to the exceptions. An empty value\n"
            "drops an option, as in --reload '' or --except ''. For a switch, write --receive-only=false.\n"
            "\n"
            "Paths in one directory below /etc that share a check or a reload are joined: they are checked,\n"
            "installed, tested and reverted together, and share all options but --except. To join paths that\n"
            "are already synced, name them in one command.\n"
            "\n"
            "--check runs before a change is published, and on each machine before it is applied; sudoers\n"
            "and sshd_config are always checked. The directories of some common services, such as /etc/nginx,\n"
            "get that service's check unless you pass one, or --check ''. A check that could not see the new\n"
            "files, such as 'podman exec', is refused. --reload names a systemd unit, or a command if it\n"
            "contains a space or a slash. --except takes a pattern as in .gitignore, without negation:\n"
            "'*.key', /local.conf, 'sites/**/secret'. These options and --groups can be repeated.\n"
            "\n"
            "--test runs after each reload. If it still fails after --test-timeout, or the machine loses\n"
            "contact with the cluster, the machine restores its previous files. A local edit is tested\n"
            "before it is published. If the path has an etcfs rollout plan, incoming changes wait for this\n"
            "machine's stage. Accounts, sudo rules and SSH keys are never tested, staged or reverted.\n"
            "\n"
            "A machine whose service is stopped on purpose is a standby: it installs changes, but neither\n"
            "passes nor fails a rollout. Sync recognizes a stopped unit in --reload. For other services,\n"
            "use --stopped-if with a command that is not also true after a crash: 'test ! -e /run/active'.\n"
            "\n"
            "Files are replaced by an atomic rename, which a bind mount of a single file does not follow:\n"
            "mount the directory into containers. Of a symbolic link, only the link is synced.\n"
            "\n"
            "A path outside /etc needs --as, and only root may be able to write to its parent directories.\n"
            "Files such as resolv.conf and pam.d/sshd need --allow-system-file. SSH private keys, etcfs's\n"
            "own files and a machine's identity are never synced.\n"
            "\n"
            "--users syncs regular users with their passwords and groups. Memberships in system groups\n"
            "are synced only for --groups. --except then names accounts: debian,admin.\n"
            "\n"
            "Examples\n"
            "  etcfs sync add --dry-run /etc/hosts\n"
            "  etcfs sync add /etc/nginx --check 'nginx -t' --reload nginx\n"
            "  etcfs sync add /etc/nginx --reload nginx --test 'curl -fsS localhost'\n"
            "  etcfs sync add /etc/nginx --as /staging/nginx --except 'conf.d/local*'\n"
            "  etcfs sync add /opt/app/conf --as /app\n"
            "  etcfs sync add --users --groups sudo\n",
};
