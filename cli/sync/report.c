/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/report.h"

#include <string.h>
#include <sys/utsname.h>

#include "base/proto.h"

/* With these, the report of SYNCED_MAX paths stays below the node's limit. */
enum { REPORT_FILES_MAX = 10, REPORT_TEXT_BYTES_MAX = 600 };

static Etcfs__Control__Followed *report_path(const struct synced *synced, struct arena *arena)
{
	Etcfs__Control__Followed *path = arena_take(arena, sizeof *path);
	etcfs__control__followed__init(path);
	path->path = proto_data(bytes_of_string(synced->path));
	path->key = proto_data(bytes_of_string(synced->key));
	path->except = (char **)synced->except;
	path->n_except = synced->except_count;
	return path;
}

void report_init(struct report *report, const struct synced_list *list)
{
	*report = (struct report){.follower = {.base = PROTO_BASE(etcfs__control__follower),
	                                       .n_paths = list->count < SYNCED_MAX ? list->count : SYNCED_MAX,
	                                       .paths = report->paths}};
	for (size_t at = 0; at < report->follower.n_paths; at++)
		report->paths[at] = report_path(&list->all[at], &report->arenas[at]);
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

static void report_add_holds(Etcfs__Control__Followed *path, const struct round *round, struct arena *arena)
{
	const struct names *names = &round->state.names;
	path->files = arena_zero(arena, REPORT_FILES_MAX, sizeof(void *));
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		path->held += name->hold != NULL;
		if (name->hold == NULL || path->n_files == REPORT_FILES_MAX ||
		    strlen(name->text) > REPORT_TEXT_BYTES_MAX)
			continue;
		Etcfs__Control__HeldFile *file = path->files[path->n_files++] = arena_take(arena, sizeof *file);
		*file = (Etcfs__Control__HeldFile){
		    .base = PROTO_BASE(etcfs__control__held_file),
		    .path = proto_data(bytes_of_string(round_show(round, name, arena))),
		    .key = proto_data(bytes_of_string(name_path(name, round->synced->key, arena))),
		    .reason = report_text(name->hold, arena)};
	}
}

/* A round that ends early runs no check, so the holds that a check has made are still its. */
static Etcfs__Control__FollowedState report_state(const struct round *round, Etcfs__Control__FollowedState before)
{
	bool is_held = state_count_holds(&round->state) != 0, was_cut = round->waits != NULL;
	if (round->has_failed_reload ||
	    (was_cut && round->state.trouble != NULL && before == ETCFS__CONTROL__FOLLOWED_STATE__reload_failed))
		return ETCFS__CONTROL__FOLLOWED_STATE__reload_failed;
	if (is_held && (round->has_failed_check || (was_cut && before == ETCFS__CONTROL__FOLLOWED_STATE__check_failed)))
		return ETCFS__CONTROL__FOLLOWED_STATE__check_failed;
	if (is_held)
		return ETCFS__CONTROL__FOLLOWED_STATE__held;
	return round_is_unfinished(round) ? ETCFS__CONTROL__FOLLOWED_STATE__waiting
	                                  : ETCFS__CONTROL__FOLLOWED_STATE__done;
}

static const char *report_reason(const struct round *round, struct arena *arena)
{
	const struct names *names = &round->state.names;
	if (round->state.trouble != NULL || round->waits != NULL)
		return round->state.trouble != NULL ? round->state.trouble : round->waits;
	for (size_t at = 0; at < names->count; at++)
		if (names->all[at]->step == STEP_WAIT)
			return arena_format(arena, "a program is writing %s", round_show(round, names->all[at], arena));
	return NULL;
}

/* A round that ends early says nothing new about revisions and questions. */
void report_note(struct report *report, size_t place, const struct round *round, struct report_moment moment)
{
	const Etcfs__Control__Followed *before = report->paths[place];
	const struct state *state = &round->state;
	struct arena arena = {0};
	Etcfs__Control__Followed *path = report_path(round->synced, &arena);
	int64_t seen = round->has_cluster && state->revision > moment.revision ? state->revision : moment.revision;
	path->state = report_state(round, before->state);
	path->seen = round->waits == NULL ? seen : before->seen;
	path->question = round->waits == NULL ? moment.question : before->question;
	path->revision = path->state == ETCFS__CONTROL__FOLLOWED_STATE__done ? path->seen : before->revision;
	path->reason = report_text(report_reason(round, &arena), &arena);
	path->held = state->trouble != NULL && path->state != ETCFS__CONTROL__FOLLOWED_STATE__reload_failed;
	if (state->output != NULL && state_count_holds(state) != 0)
		path->output = arena_format(&arena, "%s", state->output);
	report_add_holds(path, round, &arena);
	arena_fini(&report->arenas[place]);
	report->arenas[place] = arena;
	report->paths[place] = path;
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
	for (size_t at = 0; at < report->follower.n_paths; at++)
		request.held += report->paths[at]->held +
		                (report->paths[at]->state == ETCFS__CONTROL__FOLLOWED_STATE__reload_failed);
	return cluster_report(cluster, &request, ret_problem);
}
