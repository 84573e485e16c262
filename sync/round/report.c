/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/round/report.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/utsname.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/proto.h"
#include "client/local/template_facts.h"
#include "sync/machine/sshd.h"
#include "sync/policy/upgrade.h"
#include "sync/round/upgrades.h"

/* With these, the report of SYNCED_MAX paths stays below the node's limit. */
enum { REPORT_FILES_MAX = 10, REPORT_TEXT_BYTES_MAX = 600 };
/* How long a failed check waits for another path. In a rollout, the timeout of the stage normally comes first. */
enum { REPORT_PATIENCE_MS = 60 * 1000, REPORT_STAGED_PATIENCE_MS = 60 * 60 * 1000 };

static Etcfs__Control__FollowedPart *report_part(const struct synced *part, struct arena *arena)
{
	Etcfs__Control__FollowedPart *reported = arena_take(arena, sizeof *reported);
	*reported = (Etcfs__Control__FollowedPart){.base = PROTO_BASE(etcfs__control__followed_part),
	                                           .path = proto_data(bytes_of_string(part->path)),
	                                           .key = proto_data(bytes_of_string(part->key)),
	                                           .except = (char **)part->except,
	                                           .n_except = part->except_count};
	return reported;
}

void report_note(struct report *report, size_t place, const struct synced *synced, struct bytes outcome)
{
	ProtobufCMessage *message;
	arena_reset(&report->arenas[place]);
	enum err err = control_unpack(&etcfs__control__followed__descriptor, outcome, &report->arenas[place], &message);
	check(err == ERR_OK);
	Etcfs__Control__Followed *path = report->paths[place] = (Etcfs__Control__Followed *)message;
	path->path = proto_data(bytes_of_string(synced->path));
	path->key = proto_data(bytes_of_string(synced->key));
	path->except = (char **)synced->except;
	path->n_except = synced->except_count;
	path->parts = arena_zero(&report->arenas[place], synced->part_count + 1, sizeof(void *));
	path->n_parts = synced->part_count;
	for (size_t at = 0; at < synced->part_count; at++)
		path->parts[at] = report_part(&synced->parts[at], &report->arenas[place]);
	path->is_paused = synced->is_paused;
	path->is_staged = synced_is_staged(synced);
	path->facts = template_facts_encode(template_facts_read(&report->arenas[place]), &report->arenas[place]);
}

void report_init(struct report *report, const struct synced_list *list)
{
	*report = (struct report){.follower = {.base = PROTO_BASE(etcfs__control__follower),
	                                       .n_paths = list->count < SYNCED_MAX ? list->count : SYNCED_MAX,
	                                       .paths = report->paths}};
	for (size_t at = 0; at < report->follower.n_paths; at++)
		report_note(report, at, &list->all[at], BYTES_LITERAL(""));
}

void report_fini(struct report *report)
{
	for (size_t at = 0; at < SYNCED_MAX; at++)
		arena_fini(&report->arenas[at]);
}

/* ---- rounds ---- */

static char *report_text(const char *text, struct arena *arena)
{
	return arena_format(arena, "%.*s", REPORT_TEXT_BYTES_MAX, text != NULL ? text : "");
}

/* A revision since which the cluster's version has not changed. That of a directory would not cover its files. */
static uint64_t report_last_change(const struct name *name)
{
	if (!name_exists(name, SIDE_CLUSTER) && name->base.mode == 0)
		return 1;
	uint64_t revision = name->saved.stamps[SIDE_CLUSTER];
	return revision != 0 && S_ISREG(name->at[SIDE_CLUSTER].mode) ? revision : UINT64_MAX;
}

/* Such a file keeps no change of the cluster from this machine. But an access file may undo an earlier revocation. */
static bool report_is_from_package(const struct name *name)
{
	enum cause_code cause = name->decision.cause.code;
	return (cause == CAUSE_DPKG || cause == CAUSE_RPM) && name_is_base(name, SIDE_CLUSTER) &&
	       !name_controls_access(name);
}

static void report_add_holds(Etcfs__Control__Followed *path, const struct round *round, struct arena *arena)
{
	const struct names *names = &round->state.names;
	path->files = arena_zero(arena, REPORT_FILES_MAX, sizeof(void *));
	uint64_t unlisted = path->held != 0 ? UINT64_MAX : 0; /* the whole path is held */
	FOR_EACH_NAME(name, names) {
		path->kept += name->saved.kept.text != NULL;
		if (!name_is_held(name))
			continue;
		path->held++;
		path->package_holds += report_is_from_package(name);
		if (path->n_files == REPORT_FILES_MAX || strlen(name->text) > REPORT_TEXT_BYTES_MAX) {
			unlisted = MAX(unlisted, report_last_change(name));
			continue;
		}
		Etcfs__Control__HeldFile *file = path->files[path->n_files++] = arena_take(arena, sizeof *file);
		*file = (Etcfs__Control__HeldFile){
		    .base = PROTO_BASE(etcfs__control__held_file),
		    .path = proto_data(bytes_of_string(round_show(round, name, arena))),
		    .key = proto_data(bytes_of_string(name_path(name, round->synced->key, arena))),
		    .reason = report_text(name->decision.cause.text, arena),
		    .cause = (char *)cause_rows[name->decision.cause.code].code,
		    .awaits_upgrades = upgrade_is_routine(names, name),
		    .is_from_package = report_is_from_package(name)};
	}
	path->unlisted_revision = unlisted <= INT64_MAX ? unlisted : 0;
}

static const char *report_name(const struct round *round, const struct name *name, struct arena *arena)
{
	return arena_format(arena, "%s: %s", round_show(round, name, arena), name_cause(name).text);
}

/* There is none if only single files are held. */
static struct cause report_cause(const struct round *round, struct arena *arena)
{
	struct cause summary = round_summarize(round, arena);
	if (summary.code != CAUSE_NONE)
		return summary;
	FOR_EACH_NAME(name, &round->state.names) {
		if (name->decision.step == STEP_WAIT && name->facts.is_busy)
			return (struct cause){CAUSE_BEING_WRITTEN, arena_format(arena, "a program is writing %s",
			                                                        round_show(round, name, arena))};
		if (name->decision.step == STEP_WAIT)
			return (struct cause){name_cause(name).code, report_name(round, name, arena)};
	}
	return NO_CAUSE;
}

static void report_add_oldest(Etcfs__Control__Followed *path, const struct round *round, struct arena *arena)
{
	const struct name *oldest = NULL;
	for (size_t at = 0; at < round->state.names.count && round_has_local(round); at++) {
		const struct name *name = round->state.names.all[at];
		if (name->saved.pending_ms != 0 &&
		    (oldest == NULL || name->saved.pending_ms < oldest->saved.pending_ms))
			oldest = name;
	}
	path->behind_ms = oldest != NULL ? name_age_ms(oldest, clock_steady_ms()) + 1 : 0;
	path->behind_reason =
	    report_text(round_cause(round).code != CAUSE_NONE || oldest == NULL ? round_cause(round).text
	                                                                        : report_name(round, oldest, arena),
	                arena);
}

static bool report_waits_too_long(const struct name *name)
{
	return !name_is_held(name) && name_age_ms(name, clock_steady_ms()) > CONTROL_SYNC_LATE_MS;
}

/* An error holds the whole path, and so explains the files that are waiting too. */
static bool report_is_behind_by_hold(const struct round *round)
{
	const struct names *names = &round->state.names;
	if (cause_is(round->state.trouble, CLASS_ERROR))
		return true;
	return (round_trouble(round).code != CAUSE_NONE || names_have(names, name_is_held)) &&
	       !names_have(names, report_waits_too_long);
}

static bool report_may_blame_cluster(const struct name *name)
{
	return !name_is_base(name, SIDE_CLUSTER) && name->decision.cause.code != CAUSE_RELOAD_POSTPONED;
}

/* Whether a failure says nothing about the cluster's latest change: the service was failing before it, or the machine
 * has installed it, and a local edit has failed since, or such an edit keeps the change from its test. Likewise, the
 * installed files have passed their check before, and a unit cannot have died of a change that is still held. */
static bool report_is_unrelated(const struct round *round)
{
	const struct state *state = &round->state;
	if (round->finding.code != CAUSE_NONE && !round_has_failed_command(round))
		return round->finding.code == CAUSE_CHECK_FAILING ||
		       names_have(&state->names, report_may_blame_cluster);
	if (state->verification.phase == VERIFY_FAILING ||
	    (round->synced->tests.count == 0 && round_state(round) == PATH_RELOAD_FAILED))
		return state->verification.was_failing;
	return round_state(round) == PATH_CHECK_FAILED && !names_have(&state->names, report_may_blame_cluster);
}

/* Why a failure may only mean that the machine is not ready yet. No cause: it counts. */
static struct cause report_excuse(const struct round *round, struct arena *arena)
{
	const struct state *state = &round->state;
	uint64_t patience_ms = state->has_plan ? REPORT_STAGED_PATIENCE_MS : REPORT_PATIENCE_MS;
	const struct name *unapplied = NULL;
	FOR_EACH_NAME(name, &state->names) {
		if (!cause_is(name->decision.cause, CLASS_CHECK))
			continue;
		if (name->decision.cause.code != CAUSE_CHANGE_FAILS_CHECK || !round->others_are_pending ||
		    name_age_ms(name, clock_steady_ms()) >= patience_ms)
			return NO_CAUSE;
		unapplied = name;
	}
	struct cause cause = round_summarize(round, arena);
	if (cause.code == CAUSE_CHECK_FAILING && round->others_are_pending)
		return cause_with(arena, CAUSE_AWAITS_PATH, cause.text);
	if (cause.code == CAUSE_RELOAD_FAILED || cause.code == CAUSE_TEST_FAILING || cause.code == CAUSE_STANDBY ||
	    cause.code == CAUSE_TEST_SUSPENDED || cause.code == CAUSE_CHECK_FAILING)
		return state->ready_by_ms != 0 ? cause_with(arena, CAUSE_BOOTING, cause.text) : NO_CAUSE;
	if (unapplied == NULL || !cause_is(cause, CLASS_WAIT))
		return NO_CAUSE;
	return cause_with(arena, CAUSE_AWAITS_PATH, report_name(round, unapplied, arena));
}

/* During a test, it is not known yet whose fault a failure is, or whether it will last. */
static enum path_state report_state(const struct round *round)
{
	enum path_state state = round_state(round);
	bool has_failed = state == PATH_CHECK_FAILED || state == PATH_RELOAD_FAILED;
	return has_failed && verify_is_running(&round->state.verification) ? PATH_WAITING : state;
}

/* Held files are left out, because the report lists them. */
static bool report_awaits_only_stage(const struct round *round, struct arena *arena)
{
	const struct state *state = &round->state;
	if (round_cause(round).code != CAUSE_NONE || round->finding.code != CAUSE_NONE ||
	    (state_awaits_reload(state) && !state->verification.is_standby) ||
	    verify_is_running(&state->verification) ||
	    (verify_has_failed(&state->verification) && !state->verification.is_standby))
		return false;
	FOR_EACH_NAME(name, &state->names) {
		if (name_awaits_stage(name)
		        ? control_key_is_access(bytes_of_string(name_path(name, round->synced->key, arena)))
		        : !name_is_held(name) && name_is_pending(name))
			return false;
	}
	return true;
}

/* A round that ends early, or during a test, says nothing new about revisions and questions. */
Etcfs__Control__Followed *report_describe(const struct round *round, const Etcfs__Control__Followed *before,
                                          struct report_moment moment, struct arena *arena)
{
	static const Etcfs__Control__FollowedState states[] = {
	    [PATH_SAME] = ETCFS__CONTROL__FOLLOWED_STATE__done,
	    [PATH_WAITING] = ETCFS__CONTROL__FOLLOWED_STATE__waiting,
	    [PATH_HELD] = ETCFS__CONTROL__FOLLOWED_STATE__held,
	    [PATH_CHECK_FAILED] = ETCFS__CONTROL__FOLLOWED_STATE__check_failed,
	    [PATH_RELOAD_FAILED] = ETCFS__CONTROL__FOLLOWED_STATE__reload_failed,
	};
	const struct state *state = &round->state;
	Etcfs__Control__Followed *path = arena_take(arena, sizeof *path);
	int64_t seen =
	    round_has_cluster(round) && state->revision > moment.revision ? state->revision : moment.revision;
	bool has_ended = round->waits.code == CAUSE_NONE && !verify_is_running(&state->verification);
	etcfs__control__followed__init(path);
	struct cause excuse = report_excuse(round, arena);
	path->state = states[excuse.code != CAUSE_NONE ? PATH_WAITING : report_state(round)];
	path->seen = has_ended ? seen : before->seen;
	path->question = has_ended ? moment.question : before->question;
	path->revision = path->state == ETCFS__CONTROL__FOLLOWED_STATE__done ? path->seen : before->revision;
	struct cause cause = excuse.code != CAUSE_NONE ? excuse : report_cause(round, arena);
	path->reason = report_text(cause.text, arena);
	path->cause = (char *)cause_rows[cause.code].code;
	path->held = state->trouble.code != CAUSE_NONE && state->trouble.code != CAUSE_RELOAD_FAILED;
	if (round_output(round) != NULL)
		path->output = arena_format(arena, "%s", round_output(round));
	path->awaits_stage = names_have(&state->names, name_awaits_stage);
	path->awaits_only_stage = path->awaits_stage && report_awaits_only_stage(round, arena);
	path->outage_ms = state->outage.live_ms;
	path->outage_revision = state->outage.revision;
	path->lacks_test = round->synced->tests.count == 0;
	path->was_failing = report_is_unrelated(round);
	path->is_standby = state->verification.is_standby && excuse.code != CAUSE_BOOTING;
	const struct setting_list patterns = access_patterns_in(round->synced, arena);
	path->access = (char **)patterns.words;
	path->n_access = patterns.count;
	path->preview = round->preview != NULL ? control_copy(&round->preview->base, arena) : NULL;
	report_add_holds(path, round, arena);
	report_add_oldest(path, round, arena);
	path->is_behind_by_hold = report_is_behind_by_hold(round);
	upgrades_report(round, path, arena);
	return path;
}

/* ---- sending ---- */

/* Several machines without a node of their own may use the same one. */
Etcfs__Control__Follower *report_follower(struct report *report, const struct client *client, struct arena *arena)
{
	struct utsname machine;
	bool is_remote = client->remote.endpoint != NULL && uname(&machine) == 0;
	report->follower.name =
	    arena_format(arena, CONTROL_SYNC_NAME "%s%s", is_remote ? " " : "", is_remote ? machine.nodename : "");
	return &report->follower;
}

enum err report_send(struct report *report, struct cluster *cluster, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__SyncReportRequest request = {.base = PROTO_BASE(etcfs__control__sync_report_request),
	                                             .follower = report_follower(report, &cluster->client, &arena)};
	const Etcfs__Control__SyncReportResponse *response;
	return cluster_ask(cluster, &(struct cluster_call){"sync_report", &request.base, false, &arena}, &response,
	                   ret_problem);
}
