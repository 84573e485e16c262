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
 * A unit follows the rules of sync (client/reload/policy.h), whether `etcfs service add` or --reload has named it: it
 * is awaited while it starts, a failed run is repeated until it succeeds, and a failed unit is started even if the
 * check fails, provided that the files have passed it before. A command runs again only after the next change.
 */
#include "cli/service/reload.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/quantity.h"
#include "base/random.h"
#include "cli/common/stale_reads.h"
#include "cli/service/exec.h"
#include "cli/service/followed.h"
#include "cli/service/reload_changes.h"
#include "cli/service/reload_report.h"
#include "cli/service/rewrites.h"
#include "client/local/synced.h"
#include "client/node/client.h"
#include "client/reload/job.h"
#include "client/reload/passed.h"
#include "client/reload/sent.h"
#include "client/reload/services.h"
#include "client/terminal/table.h"

enum {
	RELOAD_SETTLE_MS = 500,      /* editors and deployments change several files */
	RELOAD_SETTLE_MAX_MS = 5000, /* for files that do not stop changing */
	RELOAD_AGAIN_MS = 1000, /* between two questions whether the node serves, or whether systemd has finished */
	RELOAD_RECONNECT_MS = 20,
	RELOAD_CHECK_AGAIN_MS = 30000, /* after a failed check, whose cause may be outside the mount */
	RELOAD_RETRY_MS = 4000,        /* for a unit, after its first failed run; it doubles up to the time above */
	RELOAD_RECHECKS_MAX = 3,       /* in a row, for files that change during each check */
	RELOAD_OLD_MOUNT_MS = 2000,    /* between two checks whether a unit with an old mount was restarted */
};

#define RELOAD_NEEDS_RESTART "the service needs a restart, because it still has an old mount; see 'etcfs status' there"
#define RELOAD_KEEPS_CHANGING "the files changed during each check, so the reload was skipped; it will be repeated"

/* The next three enums are independent of each other. They describe the last run, the next one, and the service. A
 * change can arrive in any state, and a service can get into trouble whatever its run has reported. */

/* Where the last run has left the service. A run can lead from each state to any other but the first. Without a run,
 * systemd's job leads from PENDING or STUCK to any of the last four. */
enum watcher_state {
	WATCHER_NEW, /* There was no run yet. */
	WATCHER_CHECK_FAILED,
	WATCHER_PENDING, /* systemd is still working on the job. */
	WATCHER_STUCK,   /* The same, but it is overdue. */
	WATCHER_RELOAD_FAILED,
	WATCHER_DONE,
};

/* When the next reading of the files leads to a run. Each includes the earlier ones, so it only rises until then. */
enum watcher_due {
	DUE_NEVER,         /* No reading is planned. */
	DUE_IF_IT_MATTERS, /* See reload_changes.h. */
	DUE_IF_DIFFERENT,  /* The watch has begun anew, so it may have missed changes. */
	DUE_IF_REMOUNTED,  /* The connection was lost. It also runs if its last run has failed. */
	DUE_ALWAYS,
};

/* Why the service may be unwell, whatever its last run says. */
enum watcher_trouble { TROUBLE_NONE, TROUBLE_FAILED, TROUBLE_REWRITES, TROUBLE_OLD_MOUNT };

struct reload {
	const struct invocation *invocation;
	struct bytes path;
	const char *const *checks;    /* ends with NULL */
	const char *command;          /* if there is no unit */
	struct reload_target target;  /* Its unit is NULL for a command. */
	struct arena exited_arena;    /* of the target's list */
	struct local_service service; /* Its name is NULL unless `etcfs service add` has set this watcher up. */
	uint64_t spread_ms;
	struct random random;

	enum watcher_state state;
	struct problem failure; /* of the last run */
	struct tee output;      /* the same */
	uint32_t checksum;      /* of the files before the last run */
	uint64_t sent_ms;       /* when the last job was sent, by clock_steady_ms(); 0: none was */
	uint64_t retry_ms;      /* the pause after the last run, if it has failed */
	enum watcher_trouble trouble;
	struct problem trouble_text;

	enum watcher_due due;
	uint64_t first_ms, delay_ms; /* of the changes that the command has not seen */
	uint64_t due_ms;             /* by clock_steady_ms() */
	unsigned rechecks;
	struct followed followed; /* the keys of the watch */
	struct reload_changes changes;
	struct rewrites rewrites;

	/* From the node's latest status: */
	char *node;       /* its name; NULL at first */
	int64_t revision; /* -1: it has not answered */
	unsigned waits;   /* how often in a row it has had a reason not to serve the files */
	struct reload_report report;
};

static bool reload_has_failed(const struct reload *reload)
{
	return reload->state == WATCHER_CHECK_FAILED || reload->state == WATCHER_STUCK ||
	       reload->state == WATCHER_RELOAD_FAILED;
}

static bool reload_has_job(const struct reload *reload)
{
	return reload->state == WATCHER_PENDING || reload->state == WATCHER_STUCK;
}

/* ---- reporting ---- */

static Etcfs__Control__FollowedState reload_classify(const struct reload *reload)
{
	if (reload->due != DUE_NEVER || reload->state == WATCHER_NEW || reload->state == WATCHER_PENDING)
		return ETCFS__CONTROL__FOLLOWED_STATE__waiting;
	if (reload->state == WATCHER_CHECK_FAILED)
		return ETCFS__CONTROL__FOLLOWED_STATE__check_failed;
	return reload->state == WATCHER_DONE && reload->trouble == TROUBLE_NONE
	           ? ETCFS__CONTROL__FOLLOWED_STATE__done
	           : ETCFS__CONTROL__FOLLOWED_STATE__reload_failed;
}

static void reload_set_state(struct reload *reload)
{
	Etcfs__Control__Followed *report = &reload->report.state;
	report->state = reload_classify(reload);
	report->reason = report->output = (char *)"";
	if (report->state == ETCFS__CONTROL__FOLLOWED_STATE__waiting) {
		report->reason = (char *)"the command is pending or running";
	} else if (report->state != ETCFS__CONTROL__FOLLOWED_STATE__done) {
		bool shows_trouble = reload->trouble != TROUBLE_NONE &&
		                     (reload->trouble != TROUBLE_OLD_MOUNT || reload->state != WATCHER_CHECK_FAILED);
		report->reason = shows_trouble ? reload->trouble_text.text : reload->failure.text;
		report->output = reload->output.kept;
	}
}

static void reload_set_trouble(struct reload *reload, enum watcher_trouble trouble, const char *text)
{
	if (trouble != TROUBLE_NONE && trouble != reload->trouble)
		command_fail(EXIT_FAILED, "%s", text);
	reload->trouble = trouble;
	snprintf(reload->trouble_text.text, sizeof reload->trouble_text.text, "%s", text ?: "");
}

static bool reload_is_rewritten(const struct reload *reload)
{
	return rewrites_find(&reload->rewrites) != NULL;
}

static void reload_find_trouble(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	if (reload->trouble == TROUBLE_OLD_MOUNT)
		return;
	const struct rewrite *rewrite = rewrites_find(&reload->rewrites);
	if (rewrite != NULL) {
		const char *text = arena_format(
		    &arena,
		    "%.200s %s may not be reloaded; keep such files on the local disk. If you made these "
		    "changes yourself, touch one of the files",
		    table_escape(rewrite->key, 0, &arena),
		    rewrite->is_new || rewrite->is_gone
		        ? "is one of the files that the service, its reload or its check keeps creating, so new and "
		          "deleted files"
		        : "is rewritten by the service, its reload or its check, so changes to it");
		reload_set_trouble(reload, TROUBLE_REWRITES, text);
		return;
	}
	bool may_have_failed = reload->target.unit != NULL && reload->state == WATCHER_DONE && reload->due == DUE_NEVER;
	const char *failure =
	    may_have_failed
	        ? job_look(reload->target.unit, (struct job_moment){.steady_ms = reload->sent_ms}, &arena).failure
	        : NULL;
	reload_set_trouble(reload, failure != NULL ? TROUBLE_FAILED : TROUBLE_NONE, failure);
}

static void reload_tell(struct reload *reload)
{
	reload_find_trouble(reload);
	reload_set_state(reload);
	reload_report_send(&reload->report, &reload->followed);
}

/* ---- reading the files ---- */

/* Plans the next reading, or postpones it until the files have settled. */
static void reload_plan(struct reload *reload, enum watcher_due due)
{
	uint64_t now_ms = clock_steady_ms();
	if (reload->due == DUE_NEVER) {
		reload->first_ms = now_ms;
		reload->delay_ms = random_below(&reload->random, reload->spread_ms + 1);
	}
	reload->due = MAX(reload->due, due);
	reload->due_ms = MIN(now_ms + RELOAD_SETTLE_MS, reload->first_ms + RELOAD_SETTLE_MAX_MS) + reload->delay_ms +
	                 rewrites_pause_ms(&reload->rewrites);
}

/* Returns NULL if the node does not answer. */
static const Etcfs__Control__StatusResponse *reload_get_status(struct reload *reload, struct arena *arena)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *status;
	if (client_ask(reload->invocation, "status", &request.base, arena, &status) != EXIT_OK) {
		reload->revision = -1;
		return NULL;
	}
	free(reload->node);
	reload->node = memory_dup_string(status->name);
	reload->revision = status->revision;
	if (reload->due == DUE_IF_REMOUNTED &&
	    (!status->kept_mount || (reload_has_failed(reload) && !reload_has_job(reload))))
		reload->due = DUE_ALWAYS;
	return status;
}

static void reload_explain_wait(struct reload *reload, const Etcfs__Control__StatusResponse *status)
{
	if (status == NULL || status->trouble[0] == '\0')
		return;
	if (reload->waits == 0)
		command_fail(EXIT_FAILED, "the command will run once the node is serving files: %s", status->trouble);
	reload->waits++;
}

/*
 * Reads the files. Returns false if programs cannot read them on this node, because the command would then fail, or see
 * nothing. An unhealthy member may still serve its files, for example with a full disk, and a change that has arrived
 * may be a revocation. So we try the same kind of read as its mount.
 */
static bool reload_read_files(struct reload *reload, const Etcfs__Control__StatusResponse *status,
                              struct followed *ret_followed)
{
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
	reload->waits = 0;
	return true;
}

/* Whether the files are still those that were read for this run. */
static bool reload_has_same_files(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	struct followed now;
	if (!reload_read_files(reload, reload_get_status(reload, &arena), &now))
		return false;
	bool is_same = now.digest == reload->followed.digest;
	followed_fini(&now);
	return is_same;
}

/* ---- a run ---- */

static void reload_keep_output(struct reload *reload, const struct shell_result *result)
{
	const char *output = result->output ?: "";
	size_t size = strlen(output);
	if (size != 0)
		fprintf(stderr, "%s\n", output);
	snprintf(reload->output.kept, sizeof reload->output.kept, "%s",
	         output + (size > TEE_BYTES_MAX ? size - TEE_BYTES_MAX : 0));
}

/* A check such as `sshd -t` cannot pass while its service is down, so the advice must not only blame the files. */
static void reload_fail_check(struct reload *reload, const struct shell_result *result)
{
	AUTO_ARENA struct arena arena = {0};
	const char *name = reload->target.unit;
	const struct unit unit = name != NULL ? unit_peek(name, &arena) : (struct unit){0};
	reload->state = WATCHER_CHECK_FAILED;
	reload_keep_output(reload, result);
	snprintf(reload->failure.text, sizeof reload->failure.text,
	         "%.200s, so the reload was skipped; correct the error, or undo one of the edits that 'etcfs rollout' "
	         "lists%s",
	         result->failure,
	         policy_unit_is_down(&unit)
	             ? arena_format(&arena,
	                            "; if the check only needs the failed service, run 'systemctl restart %.80s'", name)
	             : "");
}

static bool reload_revive(struct reload *reload)
{
	const char *unit = reload->target.unit;
	return unit != NULL && passed_has(unit, reload->checks, reload->followed.digest) &&
	       reload_has_same_files(reload) && job_revive(&reload->target);
}

static void reload_note_job(struct reload *reload, const struct job_result *result)
{
	static const enum watcher_state states[] = {[JOB_DONE] = WATCHER_DONE,
	                                            [JOB_REFUSED] = WATCHER_DONE, /* reload_find_trouble() reports it */
	                                            [JOB_PENDING] = WATCHER_PENDING,
	                                            [JOB_STUCK] = WATCHER_STUCK,
	                                            [JOB_FAILED] = WATCHER_RELOAD_FAILED};
	reload->state = states[result->status];
	if (!reload_has_job(reload))
		sent_forget(reload->target.unit, reload->path);
	if (result->status == JOB_DONE) {
		reload->target.exited = NULL;
		arena_fini(&reload->exited_arena);
	} else if (result->exited != NULL) {
		unit_list_merge(&reload->target.exited, result->exited, &reload->exited_arena);
	}
	reload_keep_output(reload, &result->shell);
	snprintf(reload->failure.text, sizeof reload->failure.text, "%.300s%s", result->shell.failure ?: "",
	         reload->state == WATCHER_RELOAD_FAILED ? "; it will be repeated" : "");
}

static const char *reload_name_job(const struct reload *reload, struct arena *arena)
{
	return arena_format(arena, "the %s of %s", reload->target.request.verb == VERB_RESTART ? "restart" : "reload",
	                    reload->service.name ?: reload->target.unit);
}

/* A service of `etcfs service add` records the files with which it starts. If those are the current ones, it needs no
 * restart. It needs no reload either, but only if it may have just started, because touching a file requests one. */
enum freshness { MAY_BE_FRESH, IS_NOT_FRESH };

/* False: the unit has become busy since the check, so nothing was done. */
static bool reload_run_unit(struct reload *reload, enum freshness freshness)
{
	AUTO_ARENA struct arena arena = {0};
	const struct local_service *service = &reload->service;
	struct reload_target target = reload->target;
	if (sent_has(target.unit, reload->path, reload->followed.checksum)) {
		const struct job_result result = job_resume(target.unit, reload_name_job(reload, &arena), 0, &arena);
		reload_note_job(reload, &result);
		return true;
	}
	if (service->name != NULL && (service->restarts || freshness == MAY_BE_FRESH) &&
	    services_started_with(service->name, reload->followed.digest))
		target.request.verb = VERB_NONE;
	else if (service->name != NULL) /* The record must not stand for the files that the service reads next. */
		services_forget_start(service->name);
	sent_note(target.unit, reload->path, reload->followed.checksum);
	uint64_t sent_ms = clock_steady_ms();
	const struct job_result result = job_run(&target, reload_name_job(reload, &arena), &arena);
	if (result.status == JOB_DEFERRED) {
		sent_forget(target.unit, reload->path);
		return false;
	}
	reload->sent_ms = target.request.verb != VERB_NONE ? sent_ms : 0;
	reload_note_job(reload, &result);
	return true;
}

/* Runs the checks, and then the reload. False: something has changed in between, so begin again.
 *
 * A typo that is saved while the check runs must not reach the service. If the files never stop changing, the run
 * fails, and is repeated later. */
static bool reload_run_checked(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	enum freshness freshness = reload->state == WATCHER_NEW ? MAY_BE_FRESH : IS_NOT_FRESH;
	struct shell_result result = services_check(reload->checks, NULL, &arena);
	if (result.failure != NULL && !result.timed_out && reload_revive(reload)) {
		freshness = MAY_BE_FRESH;
		result = services_check(reload->checks, NULL, &arena);
	}
	bool is_checked = reload->checks[0] == NULL || reload_has_same_files(reload);
	if (result.failure != NULL) {
		reload_fail_check(reload, &result);
		return true;
	}
	if (!is_checked && reload->rechecks < RELOAD_RECHECKS_MAX) {
		reload->rechecks++;
		return false;
	}
	if (!is_checked) {
		reload->state = WATCHER_CHECK_FAILED;
		reload->output.kept[0] = '\0';
		snprintf(reload->failure.text, sizeof reload->failure.text, "%s", RELOAD_KEEPS_CHANGING);
		return true;
	}
	if (reload->target.unit != NULL && reload->checks[0] != NULL)
		passed_add(reload->target.unit, reload->checks, reload->followed.digest);
	if (reload->target.unit != NULL)
		return reload_run_unit(reload, freshness);
	enum err err = exec_run(reload->command, &reload->output, &reload->failure);
	reload->state = err == ERR_OK ? WATCHER_DONE : WATCHER_RELOAD_FAILED;
	return true;
}

/* After a run, or after its job has changed the state. */
static void reload_note_outcome(struct reload *reload)
{
	if (reload_has_failed(reload))
		command_fail(EXIT_FAILED, "%s", reload->failure.text);
	if (!reload_has_failed(reload) || reload->target.unit == NULL)
		reload->retry_ms = 0;
	else
		reload->retry_ms = MIN(MAX(2 * reload->retry_ms, RELOAD_RETRY_MS), RELOAD_CHECK_AGAIN_MS);
}

/* Up to which revision this node's changes may be the work of the last run. A command may well take so long that a
 * script saves its file only during runs, so only its checks count, at whose end the revision was last read. */
static int64_t reload_find_end(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	if (reload_has_job(reload))
		return INT64_MAX;
	if (reload->target.unit != NULL)
		reload_get_status(reload, &arena);
	return reload->target.unit != NULL || reload->checks[0] != NULL ? reload->revision : 0;
}

static bool reload_run_once(struct reload *reload)
{
	uint64_t began_ms = clock_steady_ms();
	reload_tell(reload);
	if (!reload_run_checked(reload))
		return false;
	reload_note_outcome(reload);
	reload->checksum = reload->followed.checksum;
	reload->rechecks = 0;
	rewrites_note_run(&reload->rewrites, clock_steady_ms() - began_ms, reload->spread_ms);
	rewrites_note_end(&reload->rewrites, reload_find_end(reload));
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
	if (status == NULL || reload->target.unit == NULL)
		return;
	if (job_has_process(reload->target.unit, status->old_mount_pids, status->n_old_mount_pids))
		reload_set_trouble(reload, TROUBLE_OLD_MOUNT, RELOAD_NEEDS_RESTART);
	else if (reload->trouble == TROUBLE_OLD_MOUNT)
		reload_set_trouble(reload, TROUBLE_NONE, NULL);
}

/* The end of a job, the restart of a unit, and the correction of a local file that the check reads raise no event. */
static bool reload_needs_polling(const struct reload *reload)
{
	if (reload_has_job(reload) || reload->trouble == TROUBLE_OLD_MOUNT)
		return true;
	if (reload_is_rewritten(reload))
		return false;
	return reload->target.unit != NULL ? reload_has_failed(reload) || reload->trouble != TROUBLE_NONE
	                                   : reload->state == WATCHER_CHECK_FAILED;
}

static void reload_rest(struct reload *reload)
{
	uint64_t pause_ms = reload->retry_ms != 0 ? reload->retry_ms : RELOAD_CHECK_AGAIN_MS;
	if (reload_has_job(reload))
		pause_ms = RELOAD_AGAIN_MS;
	else if (reload->trouble == TROUBLE_OLD_MOUNT)
		pause_ms = RELOAD_OLD_MOUNT_MS;
	reload->due_ms = clock_steady_ms() + pause_ms;
}

static void reload_poll_job(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	const struct job_result result =
	    job_resume(reload->target.unit, reload_name_job(reload, &arena), reload->sent_ms, &arena);
	if (result.status == (reload->state == WATCHER_PENDING ? JOB_PENDING : JOB_STUCK))
		return;
	reload_note_job(reload, &result);
	reload_note_outcome(reload);
	rewrites_note_end(&reload->rewrites, reload_find_end(reload));
	reload_tell(reload);
}

/* Repeats a failed run. A command is not told about each check that still fails. */
static void reload_poll_repair(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	reload_check_mount(reload, reload_get_status(reload, &arena));
	if (reload->trouble == TROUBLE_OLD_MOUNT ||
	    (reload->target.unit == NULL && services_check(reload->checks, NULL, &arena).failure != NULL))
		return;
	if (reload_has_failed(reload))
		reload_plan(reload, DUE_ALWAYS);
	reload_tell(reload);
}

static void reload_poll(struct reload *reload)
{
	if (reload_has_job(reload))
		reload_poll_job(reload);
	else
		reload_poll_repair(reload);
	if (reload->due == DUE_NEVER)
		reload_rest(reload);
}

/* While changes are being ignored as rewrites, the checksum differs because of them. */
static bool reload_must_run(const struct reload *reload)
{
	const struct followed *now = &reload->followed;
	bool compares = reload->due >= DUE_IF_DIFFERENT || (!now->is_everything && !reload_is_rewritten(reload));
	return reload->due == DUE_ALWAYS || reload->state == WATCHER_NEW || reload_changes_matter(&reload->changes) ||
	       now->refusal != ERR_OK || (compares && now->checksum != reload->checksum);
}

/* Changes that come while the command runs wait in the connection. False: the watch is for the wrong keys. */
static bool reload_run_if_served(struct reload *reload)
{
	AUTO_ARENA struct arena arena = {0};
	struct followed now;
	bool is_busy = reload->target.unit != NULL && job_must_wait(reload->target.unit);
	const Etcfs__Control__StatusResponse *status = reload_get_status(reload, &arena);
	if (is_busy || !reload_read_files(reload, status, &now)) {
		reload->due_ms = clock_steady_ms() + RELOAD_AGAIN_MS;
		return true;
	}
	bool is_watched = followed_have_same_keys(&reload->followed, &now);
	followed_fini(&reload->followed);
	reload->followed = now;
	if (!is_watched)
		return false;
	if (status->observing != NULL && !now.has_files && now.refusal == ERR_OK)
		reload_warn_of_absence(reload);
	else if (reload->state == WATCHER_NEW)
		reload_warn(reload);
	bool runs = reload_must_run(reload);
	if (runs && !reload_run_once(reload)) {
		reload->due = DUE_ALWAYS;
		return true;
	}
	reload_changes_clear(&reload->changes);
	reload->due = DUE_NEVER;
	status = reload_get_status(reload, &arena);
	if (runs)
		reload->changes.run_revision = status != NULL ? status->revision : INT64_MAX;
	reload_check_mount(reload, status);
	reload_rest(reload);
	reload_tell(reload);
	return true;
}

/* A temporary file can be the cause of a failure, so after one, every event leads to a run. But if the runs themselves
 * keep writing files, the temporary ones are probably their own. */
static void reload_add_events(struct reload *reload, const Etcfs__Control__Change *change)
{
	bool is_own = reload->node != NULL && strcmp(change->node, reload->node) == 0;
	bool has_failed = reload_has_failed(reload) && !reload_has_job(reload);
	for (size_t at = 0; at < change->n_events; at++) {
		struct bytes key = proto_bytes(change->events[at]->record->key);
		if (!followed_has(&reload->followed, key) ||
		    (!has_failed && followed_is_temporary(&reload->followed, key)))
			continue;
		if (rewrites_add(&reload->rewrites, change->events[at], change->revision, is_own))
			continue;
		bool is_habit = rewrites_are_habit(&reload->rewrites);
		if (is_habit)
			reload->changes.run_revision = 0;
		reload_changes_add(&reload->changes, change->events[at]);
		reload_plan(reload, has_failed && !is_habit ? DUE_ALWAYS : DUE_IF_IT_MATTERS);
	}
}

static void reload_hear(struct reload *reload, const Etcfs__Control__WatchResponse *answer)
{
	if (answer->repaired)
		reload_plan(reload, DUE_ALWAYS);
	else if (answer->change != NULL)
		reload_add_events(reload, answer->change);
	reload->report.state.seen = answer->revision;
	if (answer->question != NULL)
		reload->report.state.question = answer->question->number;
	if (answer->question != NULL || (reload_is_rewritten(reload) && reload->trouble < TROUBLE_REWRITES))
		reload_tell(reload);
}

/* Returns when the connection ends, or with EXIT_OK when the watch is for the wrong keys. `gap` is what the time
 * without a watch calls for. */
static enum cli_exit reload_listen(struct reload *reload, struct client *client, enum watcher_due gap)
{
	AUTO_ARENA struct arena arena; /* of one answer */
	arena_init(&arena);
	for (bool has_begun = false;; has_begun = true) {
		uint64_t now_ms = clock_steady_ms();
		if (has_begun && (reload->due != DUE_NEVER || reload_needs_polling(reload)) &&
		    (now_ms >= reload->due_ms || !client_hears(client, reload->due_ms - now_ms))) {
			if (reload->due == DUE_NEVER)
				reload_poll(reload);
			else if (!reload_run_if_served(reload))
				return EXIT_OK;
			continue;
		}
		const Etcfs__Control__WatchResponse *answer;
		arena_reset(&arena);
		enum cli_exit status = client_receive(client, -1, &arena, &answer);
		if (status != EXIT_OK)
			return status;
		if (!has_begun && (gap == DUE_IF_REMOUNTED || reload->due == DUE_NEVER))
			reload_plan(reload, gap);
		else if (!has_begun) /* The files have settled already. */
			reload->due = MAX(reload->due, gap);
		reload_hear(reload, answer);
	}
}

/* EXIT_OK: watch again, with the new *gap. */
static enum cli_exit reload_watch(struct reload *reload, enum watcher_due *gap)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	Etcfs__Control__WatchRequest request = followed_request(&reload->followed, &arena);
	struct client client;
	enum cli_exit status = client_open_patiently(reload->invocation, &arena, &client);
	if (status != EXIT_OK)
		return status;
	client.resumes = client.accepts_gaps = client.awaits_quorum = true;
	reload_set_state(reload);
	request.follower = reload_report_begin(&reload->report, &client, &reload->followed);
	status = client_send(&client, "watch", reload->invocation->local, &request.base);
	if (status == EXIT_OK)
		status = reload_listen(reload, &client, *gap);
	client_close(&client);
	*gap = client.lost ? DUE_IF_REMOUNTED : DUE_IF_DIFFERENT;
	if (!client.lost)
		return status;
	if (client.lacked_quorum)
		reload_explain_wait(reload, reload_get_status(reload, &arena));
	poll(NULL, 0, RELOAD_RECONNECT_MS);
	return EXIT_OK;
}

/* A running service of `etcfs service add` is restarted only if it was added with --restart. */
static enum cli_exit reload_find_target(struct reload *reload, struct arena *arena)
{
	const struct invocation *invocation = reload->invocation;
	const char *service = invocation->exec == NULL ? getenv(SERVICES_VARIABLE) : NULL;
	reload->checks = invocation->checks;
	reload->command = invocation->exec ?: invocation->reloads[0];
	if (invocation->exec == NULL)
		reload->target = job_parse(reload->command);
	if (service == NULL)
		return EXIT_OK;
	if (services_read(service, arena, &reload->service, &reload->failure) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", reload->failure.text);
	bool restarts = reload->service.restarts;
	reload->checks = reload->service.checks;
	reload->target = (struct reload_target){.unit = arena_format(arena, "%s.service", service),
	                                        .request = {restarts ? VERB_RESTART : VERB_RELOAD_OR_RESTART,
	                                                    .starts_failed = true, .never_restarts = !restarts}};
	return EXIT_OK;
}

enum cli_exit reload_follow(const struct invocation *invocation, struct bytes path, struct arena *arena)
{
	struct reload reload = {.invocation = invocation, .path = scope_trim(path)};
	if (invocation->spread != NULL && quantity_ms(invocation->spread, &reload.spread_ms) != ERR_OK)
		return command_fail(EXIT_USAGE,
		                    "--spread: invalid duration '%s'; expected a number with a unit, up to 24h (for "
		                    "example, 10s or 2m)",
		                    invocation->spread);
	enum cli_exit status = reload_find_target(&reload, arena);
	if (status != EXIT_OK)
		return status;
	random_init(&reload.random, random_from_system());
	reload_report_init(&reload.report, invocation, reload.path, arena);
	exec_end_by_signals();
	reload.followed = followed_of_path(reload.path);
	for (enum watcher_due gap = DUE_IF_DIFFERENT; status == EXIT_OK;)
		status = reload_watch(&reload, &gap);
	reload_changes_clear(&reload.changes);
	rewrites_fini(&reload.rewrites);
	arena_fini(&reload.exited_arena);
	free(reload.node);
	followed_fini(&reload.followed);
	return status;
}
