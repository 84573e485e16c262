/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync, which shows the state of the paths. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/proto.h"
#include "cli/sync/show.h"
#include "sync/machine/boot.h"
#include "sync/service/serve.h"

#define STATUS_OUT_OF_SPACE "etcfsd cannot store changes, because the disk of its data directory is full"

/* The service knows since when a change has been waiting, even if the disk cannot record that. Its last report may be
 * older than the dry run, so it does not count once both sides are the same. Returns the reason if the path is late. */
static const char *status_find_age(const struct round *look, Etcfs__Control__SyncPath *path, struct arena *arena)
{
	const Etcfs__Control__Observing *observing = look->cluster != NULL ? look->cluster->status->observing : NULL;
	const char *reason = NULL;
	bool is_other_part = look->synced->part_count != 0 && strcmp(path->state, "same") == 0;
	uint64_t age_ms =
	    round_state(look) != PATH_SAME && !is_other_part ? serve_behind_ms(look->synced->path, arena, &reason) : 0;
	if (observing != NULL && observing->age_ms > CONTROL_SYNC_LATE_MS && observing->age_ms > age_ms) {
		age_ms = observing->age_ms;
		reason = look->cluster->status->out_of_space
		             ? STATUS_OUT_OF_SPACE
		             : "this observer has lost contact with the cluster; see 'etcfs status'";
	}
	path->behind_seconds = age_ms / CLOCK_MS_PER_S;
	return age_ms > CONTROL_SYNC_LATE_MS ? reason : NULL;
}

/* The path was compared with the node's copy, which may lack a revocation that the cluster has. */
static void status_mark_outdated(Etcfs__Control__SyncPath *path)
{
	if (strcmp(path->state, "same") != 0 && cause_find(path->cause) != CAUSE_NO_QUORUM)
		return;
	path->state = (char *)"waiting";
	path->cause = (char *)cause_rows[CAUSE_NO_NODE].code;
	path->reason = (char *)STATUS_OUT_OF_SPACE;
}

/* `late` is the reason why the path is behind, or NULL. */
static enum cli_exit status_warn(const Etcfs__Control__SyncPath *path, const struct synced *synced, const char *late)
{
	AUTO_ARENA struct arena arena = {0};
	const char *name = arena_dup_string(&arena, proto_bytes(path->path));
	if (path->paused)
		command_fail(EXIT_OK, "warning: %s is paused on this machine; to continue, run: etcfs sync resume %s",
		             name, name);
	if (path->n_kept != 0 && synced->tests.count != 0)
		command_fail(EXIT_FAILED,
		             "local changes were backed up and replaced, for the reasons listed above. Review them, "
		             "and reapply any that are still needed. Then run: etcfs sync ack %s",
		             name);
	else if (path->n_kept != 0)
		command_fail(EXIT_FAILED,
		             "local changes were backed up and replaced with the cluster's versions. Review them, and "
		             "reapply any that revoked someone's access. Then run: etcfs sync ack %s",
		             name);
	if (late != NULL)
		command_fail(EXIT_FAILED, "%s has been behind for %" PRIu64 " s: %s", name, path->behind_seconds, late);
	return path->n_kept != 0 || late != NULL ? EXIT_FAILED : EXIT_OK;
}

static enum cli_exit command_sync(const struct invocation *invocation, struct arena *arena)
{
	AUTO_SESSION struct session session = {.invocation = invocation, .arena = arena};
	const Etcfs__Control__SyncSummary *summary = &session.summary;
	enum cli_exit status = session_open(&session);
	if (status == EXIT_OK)
		status = session_select(&session);
	if (status != EXIT_OK)
		return status;
	size_t count = session.selected_count;
	bool is_out_of_space = count != 0 && session.has_cluster && session.cluster.status->out_of_space;
	struct shown {
		const struct synced *entry;
		const char *late;
	} *shown = NULL; /* for each path of the summary */
	for (size_t at = 0, path = 0; at < count; at++) {
		session_run(&session, session.selected[at].synced, ROUND_DRY_RUN, NULL);
		show_add(&session, session.selected[at].below);
		for (; path < summary->n_paths; path++) {
			shown = arena_more(arena, shown, path, sizeof *shown);
			shown[path] = (struct shown){session.selected[at].synced,
			                             status_find_age(&session.round, summary->paths[path], arena)};
			if (is_out_of_space)
				status_mark_outdated(summary->paths[path]);
		}
	}
	status = show_summary(&session);
	for (size_t at = 0; shown != NULL && at < summary->n_paths; at++)
		if (status_warn(summary->paths[at], shown[at].entry, shown[at].late) != EXIT_OK)
			status = EXIT_FAILED;
	if (is_out_of_space)
		status = command_fail(EXIT_FAILED, "no changes reach this machine, not even revocations; free up space "
		                                   "on the disk of etcfsd's data directory");
	if (count == 0 && !invocation->json)
		printf("nothing is synced on this machine; see etcfs sync add --help\n");
	if (count != 0 && !summary->serves)
		status =
		    command_fail(EXIT_FAILED, "the sync service is not running, so no changes are being synced; %s",
		                 boot_has_systemd() ? "run 'systemctl enable --now etcfs-sync'"
		                                    : "configure your init system to run 'etcfs sync serve'");
	return status;
}

const struct command cmd_sync = {
    .name = "sync",
    .group = "Your /etc",
    .summary = "keep files in /etc identical on all machines",
    .options = {OPT_TIMEOUT},
    .run = command_sync,
    .help = "Keeps chosen files and directories of the real /etc identical on all your machines. Run etcfs\n"
            "sync add once on each machine, then edit the files on any of them as usual. Each edit is\n"
            "checked and published to the cluster, and the other machines apply it and reload the service.\n"
            "The files stay on the local disk, so they keep working when the cluster is down.\n"
            "\n"
            "If a change conflicts with another, fails its check or looks like an accident, it is held: both\n"
            "versions stay as they are until you decide. Compare them with etcfs sync diff, then keep this\n"
            "machine's with push or the cluster's with pull. See SYNCED FILES in etcfs(1).\n"
            "\n"
            "Examples\n"
            "  etcfs sync add /etc/nginx --check 'nginx -t' --reload nginx\n"
            "  etcfs sync                    # short for etcfs sync status\n",
};

const struct command cmd_sync_status = {
    .name = "sync status",
    .group = "Your /etc",
    .summary = "show whether each path is in sync, and if not, why",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_USERS},
    .run = command_sync,
    .help = "Shows whether each synced path matches the cluster, is waiting, or is held. Exits with status 1\n"
            "if anything is held, a change is over 30 seconds late, or the sync service is not running.\n"
            "\n"
            "Example\n"
            "  etcfs sync status --json | jq -r '.paths[].files[].path'\n",
};
