/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a command when files have changed, so that a service reads them again.
 *
 *     watching --change--> waiting --nothing changes for a moment, and the node serves--> running --ended--> watching
 *
 * Before each run, the files are read for their links. If these lead to other keys now, the watch begins again, and the
 * files are read again: so each change is either read or watched.
 *
 * After a lost connection, the command runs if the files differ from those before its last run, if it had failed, or if
 * the mount is a new one: a service may have failed while there was none.
 *
 * The watcher of `etcfs service add` follows further rules, which are those of sync: a failed run is repeated until it
 * succeeds, the reload has a time limit, and a failed unit is started even if the check fails.
 */
#include "cli/service/reload.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/quantity.h"
#include "base/random.h"
#include "cli/common/descendants.h"
#include "cli/common/stale_reads.h"
#include "cli/service/followed.h"
#include "cli/service/reload_changes.h"
#include "cli/service/reload_report.h"
#include "cli/service/rewrites.h"
#include "cli/service/tee.h"
#include "client/node/client.h"
#include "client/reload/reload.h"
#include "client/terminal/signals.h"
#include "client/terminal/table.h"
#include "client/terminal/terminal.h"

enum {
	RELOAD_SETTLE_MS = 500,      /* editors and deployments change several files */
	RELOAD_SETTLE_MAX_MS = 5000, /* for files that do not stop changing */
	RELOAD_AGAIN_MS = 1000,      /* between two questions whether the node serves */
	RELOAD_RECONNECT_MS = 20,
	RELOAD_CHECK_AGAIN_MS = 30000, /* after a failed check, whose cause may be outside the mount */
	RELOAD_RETRY_MS = 4000,        /* for a service, after its first failed run; it doubles up to the time above */
	RELOAD_RECHECKS_MAX = 3,       /* in a row, for files that change during each check */
	RELOAD_OLD_MOUNT_MS = 2000,    /* between two checks whether a unit with an old mount was restarted */
};

#define RELOAD_NEEDS_RESTART "the service needs a restart, because it still has an old mount; see 'etcfs status' there"
#define RELOAD_KEEPS_CHANGING "the files changed during each check, so the reload was skipped; it will be repeated"

struct reload {
	const struct invocation *invocation;
	const char *command;
	const char *const *checks;    /* ends with NULL */
	struct local_service service; /* Its name is NULL unless `etcfs service add` has set this watcher up. */
	struct reload_changes changes;
	struct service_reload service_reload;
	struct rewrites rewrites; /* only for a service */
	char *node;               /* the name of this machine's node; NULL at first */
	uint64_t retry_ms;        /* the pause after the latest run, if it has failed */
	struct problem trouble;   /* why a service is not well although its last run has succeeded; may be empty */
	int64_t good_revision;    /* the latest one whose files have passed the checks; 0: unknown */
	uint32_t bad_digest;      /* of the first files that have failed them since then */
	unsigned bad_versions;    /* 0, 1, or 2 for more */
	unsigned rechecks;
	char *changed;         /* The path, or the key behind a link, that has changed last. NULL at first. */
	bool check_has_failed; /* It is the reason for `has_failed`. */
	bool has_gap; /* The watch has begun anew since the files were last read, so it may have missed changes. */
	uint64_t spread_ms;
	struct random random;
	struct bytes path;
	struct followed followed; /* the keys of the watch */
	bool is_due;              /* the files have to be read */
	bool must_run;            /* even if they are as before */
	bool was_cut_off, has_failed, has_run, said_why, is_on_observer;
	bool has_old_mount;          /* The unit cannot see the current files until it is restarted. */
	uint32_t checksum;           /* of the files before the last run */
	uint64_t first_ms, delay_ms; /* of the changes that the command has not seen */
	uint64_t due_ms;             /* by clock_steady_ms() */
	struct reload_report report;
	struct problem failure; /* of the last run */
	struct tee output;      /* the same */
};

static void reload_set_state(struct reload *reload)
{
	Etcfs__Control__Followed *state = &reload->report.state;
	bool has_trouble = reload->trouble.text[0] != '\0';
	bool shows_failure = (reload->has_failed || reload->has_old_mount || has_trouble) && !reload->is_due;
	const char *failure = reload->has_old_mount && !reload->check_has_failed ? RELOAD_NEEDS_RESTART
	                      : has_trouble                                      ? reload->trouble.text
	                                                                         : reload->failure.text;
	state->state = shows_failure && reload->check_has_failed ? ETCFS__CONTROL__FOLLOWED_STATE__check_failed
	               : shows_failure                           ? ETCFS__CONTROL__FOLLOWED_STATE__reload_failed
	               : reload->is_due                          ? ETCFS__CONTROL__FOLLOWED_STATE__waiting
	                                                         : ETCFS__CONTROL__FOLLOWED_STATE__done;
	state->reason = (char *)(shows_failure ? failure : reload->is_due ? "the command is pending or running" : "");
	state->output = (char *)(shows_failure ? reload->output.kept : "");
}

static bool reload_is_rewritten(const struct reload *reload)
{
	return rewrites_find(&reload->rewrites).size != 0;
}

static void reload_find_trouble(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	const char *text = NULL;
	if (reload_is_rewritten(reload))
		text = arena_format(
		    &arena,
		    "%.200s is rewritten by the service, its reload or its check, so changes to it may not be "
		    "reloaded; keep that file on the local disk",
		    table_escape(rewrites_find(&reload->rewrites), 0, &arena));
	else if (reload->service.name != NULL && !reload->has_failed && !reload->is_due)
		text = reload_find_loop(reload->invocation->reloads[0], &arena);
	if (text != NULL && reload->trouble.text[0] == '\0')
		command_fail(EXIT_FAILED, "%s", text);
	snprintf(reload->trouble.text, sizeof reload->trouble.text, "%s", text ?: "");
}

static void reload_tell(struct reload *reload)
{
	reload_find_trouble(reload);
	reload_set_state(reload);
	reload_report_send(&reload->report, &reload->followed);
}

static void reload_note_change(struct reload *reload)
{
	uint64_t now_ms = clock_steady_ms();
	if (!reload->is_due) {
		reload->is_due = true;
		reload->first_ms = now_ms;
		reload->delay_ms = random_below(&reload->random, reload->spread_ms + 1);
	}
	uint64_t settled_ms = now_ms + RELOAD_SETTLE_MS, latest_ms = reload->first_ms + RELOAD_SETTLE_MAX_MS;
	reload->due_ms = (settled_ms < latest_ms ? settled_ms : latest_ms) + reload->delay_ms;
}

/* Returns NULL if the node does not answer. */
static const Etcfs__Control__StatusResponse *reload_get_status(struct reload *reload, struct arena *arena)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *status;
	if (client_ask(reload->invocation, "status", &request.base, arena, &status) != EXIT_OK)
		return NULL;
	free(reload->node);
	reload->node = memory_dup_string(status->name);
	reload->is_on_observer = status->observing != NULL;
	reload->must_run |= reload->was_cut_off && (!status->kept_mount || reload->has_failed);
	return status;
}

static void reload_explain_wait(struct reload *reload, const Etcfs__Control__StatusResponse *status)
{
	if (status == NULL || status->trouble[0] == '\0' || reload->said_why)
		return;
	command_fail(EXIT_FAILED, "the command will run once the node is serving files: %s", status->trouble);
	reload->said_why = true;
}

/*
 * Reads the files. Returns false if programs cannot read them on this node, because the command would then fail, or see
 * nothing. An unhealthy member may still serve its files, for example with a full disk, and a change that has arrived
 * may be a revocation. So we try the same kind of read as its mount.
 */
static bool reload_read_files(struct reload *reload, struct followed *ret_followed)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__StatusResponse *status = reload_get_status(reload, &arena);
	if (status == NULL)
		return false;
	struct invocation reader = *reload->invocation;
	bool may_serve = status->observing == NULL || status->observing->has_files;
	if (status->observing == NULL && status->trouble[0] != '\0') {
		reader.local = status_has_stale_reads(status);
		may_serve = (reader.local || status->has_quorum) && !status->damaged && !status->differs;
	}
	if (!may_serve || !followed_find(&reader, reload->path, ret_followed)) {
		reload_explain_wait(reload, status);
		return false;
	}
	reload->said_why = false;
	return true;
}

/* ---- the command ---- */

/* For the signal handler: the running command, negated if it has a process group of its own. 0: none */
static volatile sig_atomic_t reload_running;

/* Otherwise a command that hangs would stay, and run beside that of the next etcfs. A signal from the terminal has
 * already reached a command in this process group. */
static void reload_end(int number, siginfo_t *info, void *context)
{
	if (reload_running < 0)
		kill(reload_running, number);
	else if (reload_running > 0 && info->si_code != SI_KERNEL)
		descendants_signal(number, 0);
	reload_report_leave();
	signals_end_by(number);
}

static void reload_end_by_signals(void)
{
	static const int ends[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction action = {.sa_sigaction = reload_end, .sa_flags = SA_SIGINFO | SA_RESTART};
	for (size_t at = 0; at < sizeof ends / sizeof *ends; at++) {
		struct sigaction before;
		if (sigaction(ends[at], NULL, &before) == 0 && before.sa_handler != SIG_IGN) /* nohup(1) */
			sigaction(ends[at], &action, NULL);
	}
}

/* At a terminal the command stays in the foreground, so that it can ask for a password. */
static pid_t reload_fork(void)
{
	bool has_group = !terminal_is_available();
	pid_t child = fork();
	if (child >= 0 && has_group)
		setpgid(child, child); /* in both processes: either may be first */
	if (child > 0)
		reload_running = has_group ? -child : child;
	return child;
}

/* As process 1, this also reaps the processes that earlier commands have left. */
static enum err reload_execute(const char *command, struct tee *output, struct problem *problem)
{
	int status = 0;
	tee_open(output);
	pid_t child = reload_fork();
	int error = errno;
	if (child == 0) {
		tee_enter(output);
		execl("/bin/sh", "sh", "-c", command, (char *)NULL);
		_exit(127);
	}
	tee_follow(output, child);
	if (child < 0)
		return problem_set(problem, "cannot start the command: %s", strerror(error));
	for (pid_t ended = 0; ended != child && (ended >= 0 || errno == EINTR);)
		ended = wait(&status);
	reload_running = 0;
	if (WIFSIGNALED(status))
		return problem_set(problem, "the command was killed by signal %d (%s)", WTERMSIG(status),
		                   strsignal(WTERMSIG(status)));
	if (WEXITSTATUS(status) != 0)
		return problem_set(problem,
		                   "the command failed with status %d; it will run again after the next change",
		                   WEXITSTATUS(status));
	return ERR_OK;
}

static void reload_keep_output(struct reload *reload, const struct shell_result *result)
{
	const char *output = result->output ?: "";
	size_t size = strlen(output);
	if (size != 0)
		fprintf(stderr, "%s\n", output);
	snprintf(reload->output.kept, sizeof reload->output.kept, "%s",
	         output + (size > TEE_BYTES_MAX ? size - TEE_BYTES_MAX : 0));
}

/* After a correction that has failed too, an undo would only bring back the first mistake. */
static const char *reload_advise(const struct reload *reload, struct arena *arena)
{
	const char *key = synced_quote(reload->changed ?: table_escape(reload->path, 0, arena), arena);
	if (reload->bad_versions < 2)
		return arena_format(arena, "if the latest edit has caused it, run 'etcfs undo %.100s'", key);
	if (reload->good_revision == 0)
		return arena_format(arena, "find the last good revision with 'etcfs log %.100s', and restore it", key);
	return arena_format(arena,
	                    "to return to the last files that passed, run 'etcfs restore --at %" PRId64 " %.100s'",
	                    reload->good_revision, key);
}

static bool reload_passes_checks(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	struct shell_result result = services_check(reload->checks, NULL, &arena);
	if (result.failure != NULL && reload->service.name != NULL &&
	    reload_revive(reload->invocation->reloads[0], &arena)) {
		reload->service_reload.may_be_fresh = true;
		result = services_check(reload->checks, NULL, &arena);
	}
	if (result.failure == NULL) {
		reload->good_revision = reload->report.state.seen;
		reload->bad_versions = 0;
		return true;
	}
	if (reload->bad_versions == 0)
		reload->bad_digest = reload->followed.digest;
	reload->bad_versions = reload->bad_digest != reload->followed.digest ? 2 : MAX(reload->bad_versions, 1);
	reload_keep_output(reload, &result);
	snprintf(reload->failure.text, sizeof reload->failure.text,
	         "%.200s, so the reload was skipped; correct the error, or %s", result.failure,
	         reload_advise(reload, &arena));
	return false;
}

static bool reload_files_have_changed(struct reload *reload)
{
	struct followed now;
	if (!reload_read_files(reload, &now))
		return false;
	bool differs = now.digest != reload->followed.digest;
	followed_fini(&now);
	return differs;
}

static void reload_run_command(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	if (reload->service.name == NULL) {
		reload->has_failed = reload_execute(reload->command, &reload->output, &reload->failure) != ERR_OK;
		return;
	}
	reload->service_reload.digest = reload->followed.digest;
	const struct shell_result result = reload_run_service(&reload->service, &reload->service_reload, &arena);
	reload_keep_output(reload, &result);
	reload->has_failed = result.failure != NULL;
	if (reload->has_failed)
		snprintf(reload->failure.text, sizeof reload->failure.text, "%.300s; it will be repeated",
		         result.failure);
}

/* Runs the checks, and then the command. False: the files have changed in between, so begin again.
 *
 * A typo that is saved while the check runs must not reach the service. If the files never stop changing, a service
 * fails its run, which is repeated. Other watchers repeat nothing, so they run their command after a few tries. */
static bool reload_run_checked(struct reload *reload)
{
	reload_tell(reload);
	reload->has_failed = reload->check_has_failed = !reload_passes_checks(reload);
	bool is_unchecked = !reload->has_failed && reload->checks[0] != NULL && reload_files_have_changed(reload);
	if (is_unchecked && reload->rechecks < RELOAD_RECHECKS_MAX) {
		reload->rechecks++;
		reload->must_run = true;
		return false;
	}
	if (is_unchecked && reload->service.name != NULL) {
		reload->has_failed = reload->check_has_failed = true;
		reload->output.kept[0] = '\0';
		snprintf(reload->failure.text, sizeof reload->failure.text, "%s", RELOAD_KEEPS_CHANGING);
	}
	if (!reload->has_failed)
		reload_run_command(reload);
	if (reload->has_failed)
		command_fail(EXIT_FAILED, "%s", reload->failure.text);
	bool retries = reload->has_failed && reload->service.name != NULL;
	reload->retry_ms = retries ? MIN(MAX(2 * reload->retry_ms, RELOAD_RETRY_MS), RELOAD_CHECK_AGAIN_MS) : 0;
	reload->service_reload.may_be_fresh &= reload->has_failed; /* A retry may start the service. */
	reload->checksum = reload->followed.checksum;
	reload->rechecks = 0;
	return true;
}

/* ---- changes ---- */

static void reload_warn(const struct reload *reload)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const char *path = table_escape(reload->path, 0, &arena);
	if (reload->followed.refusal != ERR_OK)
		command_fail(EXIT_FAILED,
		             "warning: cannot follow all symbolic links in %s (%s), so changes to their targets may be "
		             "missed; add the targets to the watched paths",
		             path, err_text(reload->followed.refusal));
	else if (!reload->followed.has_files)
		command_fail(EXIT_FAILED,
		             "warning: %s does not exist yet; if you meant a file on the mount, start the path with ./ "
		             "or the mount point",
		             path);
}

/* The observer's error tells whether its profile lacks the path. */
static void reload_warn_of_absence(const struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__GetRequest request = {.base = PROTO_BASE(etcfs__control__get_request),
	                                            .key = proto_data(reload->path)};
	const Etcfs__Control__GetResponse *response;
	struct problem problem;
	const struct invocation quiet = client_quiet(reload->invocation, &problem);
	enum cli_exit status = client_ask(&quiet, "get", &request.base, &arena, &response);
	if (status != EXIT_OK)
		command_fail(EXIT_FAILED, "warning: %s", problem.text);
}

/* A service with an old mount may accept its reload, although it cannot read the new files. */
static void reload_check_mount(struct reload *reload, const Etcfs__Control__StatusResponse *status)
{
	bool had_old_mount = reload->has_old_mount;
	if (status != NULL && reload->invocation->exec == NULL)
		reload->has_old_mount = reload_has_process(reload->invocation->reloads[0], status->old_mount_pids,
		                                           status->n_old_mount_pids);
	if (reload->has_old_mount && !had_old_mount)
		command_fail(EXIT_FAILED, "%s", RELOAD_NEEDS_RESTART);
	uint64_t pause_ms = reload->retry_ms != 0 ? reload->retry_ms : RELOAD_CHECK_AGAIN_MS;
	reload->due_ms = clock_steady_ms() + (reload->has_old_mount ? RELOAD_OLD_MOUNT_MS : pause_ms);
}

static bool reload_awaits_repair(const struct reload *reload)
{
	if (reload->service.name == NULL || reload->has_old_mount)
		return reload->has_old_mount || reload->check_has_failed;
	return (reload->has_failed || reload->trouble.text[0] != '\0') && !reload_is_rewritten(reload);
}

/* Restarting the unit, or correcting a local file that the check reads, raises no event. So these are polled, and the
 * failed run is then repeated. */
static void reload_await_repair(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	reload_check_mount(reload, reload_get_status(reload, &arena));
	if (reload->has_old_mount)
		return;
	if (reload->check_has_failed && reload->service.name == NULL &&
	    services_check(reload->checks, NULL, &arena).failure != NULL) {
		reload->due_ms = clock_steady_ms() + RELOAD_CHECK_AGAIN_MS; /* The check may have taken long. */
		return;
	}
	if (reload->has_failed) {
		reload->must_run = true;
		reload_note_change(reload);
	}
	reload_tell(reload);
}

/* Changes that come while the command runs wait in the connection. False: the watch is for the wrong keys. */
static bool reload_run_if_served(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	struct followed now;
	if (!reload_read_files(reload, &now)) {
		reload->due_ms = clock_steady_ms() + RELOAD_AGAIN_MS;
		return true;
	}
	bool is_watched = followed_have_same_keys(&reload->followed, &now);
	followed_fini(&reload->followed);
	reload->followed = now;
	if (!is_watched)
		return false;
	if (reload->is_on_observer && !now.has_files && now.refusal == ERR_OK)
		reload_warn_of_absence(reload);
	else if (!reload->has_run)
		reload_warn(reload);
	bool differs = now.checksum != reload->checksum && (reload->has_gap || !now.is_everything);
	bool runs = reload->must_run || reload_changes_matter(&reload->changes) || now.refusal != ERR_OK || differs;
	uint64_t began_ms = clock_steady_ms();
	if (runs && !reload_run_checked(reload))
		return true;
	reload_changes_clear(&reload->changes);
	reload->has_run = true;
	reload->is_due = reload->must_run = reload->was_cut_off = reload->has_gap = false;
	const Etcfs__Control__StatusResponse *status = reload_get_status(reload, &arena);
	if (runs)
		reload->changes.run_revision = status != NULL ? status->revision : INT64_MAX;
	if (runs && reload->service.name != NULL)
		rewrites_note_run(&reload->rewrites, status != NULL ? status->revision : 0,
		                  clock_steady_ms() - began_ms, reload->spread_ms);
	reload_check_mount(reload, status);
	reload_tell(reload);
	return true;
}

static void reload_note_key(struct reload *reload, struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	free(reload->changed);
	reload->changed =
	    memory_dup_string(table_escape(scope_holds(reload->path, key) ? reload->path : key, 0, &arena));
}

/* False: none of the events matters. A temporary file can be the cause of a failure, so after one, all of them do. */
static bool reload_add_events(struct reload *reload, const Etcfs__Control__Change *change)
{
	bool cares = false;
	for (size_t at = 0; at < change->n_events; at++) {
		struct bytes key = proto_bytes(change->events[at]->record->key);
		if (!followed_has(&reload->followed, key) ||
		    (!reload->has_failed && followed_is_temporary(&reload->followed, key)))
			continue;
		bool is_own = reload->node != NULL && strcmp(change->node, reload->node) == 0;
		if (rewrites_add(&reload->rewrites, key, change->revision, is_own))
			continue;
		reload_changes_add(&reload->changes, change->events[at]);
		reload_note_key(reload, key);
		cares = true;
	}
	return cares;
}

/* Returns when the connection ends, or with EXIT_OK when the watch is for the wrong keys. */
static enum cli_exit reload_listen(struct reload *reload, struct client *client)
{
	AUTO_ARENA struct arena arena; /* of one answer */
	arena_init(&arena);
	for (bool has_begun = false;; has_begun = true) {
		uint64_t now_ms = clock_steady_ms();
		if (has_begun && (reload->is_due || reload_awaits_repair(reload)) &&
		    (now_ms >= reload->due_ms || !client_hears(client, reload->due_ms - now_ms))) {
			if (!reload->is_due)
				reload_await_repair(reload);
			else if (!reload_run_if_served(reload))
				return EXIT_OK;
			continue;
		}
		const Etcfs__Control__WatchResponse *answer;
		arena_reset(&arena);
		enum cli_exit status = client_receive(client, -1, &arena, &answer);
		if (status != EXIT_OK)
			return status;
		bool cares = answer->repaired || (answer->change != NULL && reload_add_events(reload, answer->change));
		reload->must_run |= answer->repaired || (cares && reload->has_failed);
		if (cares || (!has_begun && (reload->was_cut_off || !reload->is_due)))
			reload_note_change(reload);
		reload->report.state.seen = answer->revision;
		if (answer->question != NULL)
			reload->report.state.question = answer->question->number;
		if (answer->question != NULL || (reload_is_rewritten(reload) && reload->trouble.text[0] == '\0'))
			reload_tell(reload);
	}
}

/* EXIT_OK: watch again. */
static enum cli_exit reload_watch(struct reload *reload)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	Etcfs__Control__WatchRequest request = followed_request(&reload->followed, &arena);
	struct client client;
	enum cli_exit status = client_open_patiently(reload->invocation, &arena, &client);
	if (status != EXIT_OK)
		return status;
	client.resumes = client.accepts_gaps = client.awaits_quorum = true;
	reload->has_gap = true;
	reload_set_state(reload);
	request.follower = reload_report_begin(&reload->report, &client, &reload->followed);
	status = client_send(&client, "watch", reload->invocation->local, &request.base);
	if (status == EXIT_OK)
		status = reload_listen(reload, &client);
	client_close(&client);
	if (!client.lost)
		return status;
	reload->was_cut_off = true;
	if (client.lacked_quorum)
		reload_explain_wait(reload, reload_get_status(reload, &arena));
	poll(NULL, 0, RELOAD_RECONNECT_MS);
	return EXIT_OK;
}

enum cli_exit reload_follow(const struct invocation *invocation, struct bytes path, struct arena *arena)
{
	struct reload reload = {
	    .invocation = invocation, .path = scope_trim(path), .must_run = true, .service_reload.may_be_fresh = true};
	enum cli_exit status = EXIT_OK;
	if (invocation->spread != NULL && quantity_ms(invocation->spread, &reload.spread_ms) != ERR_OK)
		return command_fail(EXIT_USAGE,
		                    "--spread: invalid duration '%s'; expected a number with a unit, up to 24h (for "
		                    "example, 10s or 2m)",
		                    invocation->spread);
	const char *service = invocation->exec == NULL ? getenv(SERVICES_VARIABLE) : NULL;
	if (service != NULL && services_read(service, arena, &reload.service, &reload.failure) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", reload.failure.text);
	reload.checks = service != NULL ? reload.service.checks : invocation->checks;
	reload.command = invocation->exec != NULL ? invocation->exec : reload_script(invocation->reloads[0], arena);
	random_init(&reload.random, random_from_system());
	reload_report_init(&reload.report, invocation, reload.path, arena);
	reload_end_by_signals();
	reload.followed = followed_of_path(reload.path);
	while (status == EXIT_OK)
		status = reload_watch(&reload);
	reload_changes_clear(&reload.changes);
	rewrites_fini(&reload.rewrites);
	free(reload.node);
	free(reload.changed);
	followed_fini(&reload.followed);
	return status;
}
