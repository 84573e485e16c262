/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/worker.h"

#include <malloc.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/proto.h"
#include "base/temporary_name.h"
#include "client/local/template_facts.h"
#include "sync/machine/machine.h"
#include "sync/policy/verify.h"
#include "sync/round/journal.h"
#include "sync/round/report.h"
#include "sync/service/agreement.h"
#include "sync/service/channel.h"
#include "sync/service/probe.h"
#include "sync/service/service.pb-c.h"
#include "sync/service/standbys.h"
#include "sync/service/watches.h"

enum {
	WORKER_QUIET_MS = 100,     /* a save can be several calls, and a change several saves */
	WORKER_DELETIONS_MS = 500, /* without a further deletion in the cluster */
	WORKER_AGAIN_MS = 1000,    /* also between the rounds while local events do not stop */
	WORKER_RETRY_MS = 4000,    /* for a hold; it doubles up to WORKER_ALL_MS */
	WORKER_ALL_MS = 60 * 1000,
	WORKER_ECHOES_MAX = 3, /* rounds in a row whose failing check has changed files, before they slow down */
	WORKER_REST_MS_PER_FILE =
	    24, /* a listing takes microseconds for each, so an idle path costs 0.05 % of a core */
};

/* All times are those of the steady clock, and 0 means "none". */
struct worker {
	const struct invocation *invocation;
	const struct synced *synced;
	int socket;       /* -1: it was closed */
	uint64_t stop_ms; /* then, until when it may record the last local changes */
	struct watches watches;
	uint64_t first_event_ms; /* that no round has seen */
	uint64_t unrest_ms;      /* since when the events have come without a pause */
	uint64_t noted_ms;       /* the last event that these two know of */
	bool has_caught_up;      /* with the local changes from before its start */

	bool has_watch, others_are_pending;
	bool must_look; /* these two as in struct round */
	enum standby_past past;
	struct report_moment moment;
	ProtobufCMessage *acceptance; /* until a round has seen both sides; NULL: none */
	struct arena acceptance_arena;
	struct changes changes; /* of both sides, that no complete round has seen */
	enum round_kind kind;
	bool has_templates;
	unsigned lost_turns;     /* as in struct round */
	unsigned echoes;         /* see worker_damp_echoes() */
	uint32_t facts_checksum; /* from before they were last rendered */
	size_t deletions;        /* in the cluster, that are not applied yet */
	uint64_t first_deletion_ms, last_deletion_ms;
	uint64_t rename_began_ms, rename_until_ms; /* rounds wait while a tool is saving on the mount */

	uint64_t began_ms, command_ms; /* of the present round, and of its check or reload */
	uint64_t due_ms, all_due_ms, retry_ms;
	uint64_t stalled_ms; /* since when no round has come to its end, so that unknown changes may be waiting */
	uint64_t behind_ms;  /* since when the oldest change has been waiting */
	uint64_t reported_ms;
	Etcfs__Control__Followed *outcome;
	struct arena outcome_arena;
	struct agreement agreement;
	struct standbys standbys;
	struct journal journal;
	struct probe probe;
};

/* ---- etcfs sync serve ---- */

/* If the socket is closed, the round still ends, and the next read finds out. */
static void worker_send(const struct worker *worker, Sync__Progress progress)
{
	progress.base = (ProtobufCMessage)PROTO_BASE(sync__progress);
	enum err err = channel_send(worker->socket, &progress.base);
	(void)err;
}

static Sync__Progress worker_progress(struct worker *worker, struct arena *arena)
{
	worker->reported_ms = clock_steady_ms();
	worker->outcome->behind_ms = worker->behind_ms != 0 ? worker->reported_ms + 1 - worker->behind_ms : 0;
	return (Sync__Progress){.followed = proto_data(control_pack(&worker->outcome->base, arena))};
}

static void worker_retry(struct worker *worker)
{
	if (worker->outcome->state != ETCFS__CONTROL__FOLLOWED_STATE__done)
		worker->due_ms =
		    MIN(worker->due_ms, MAX(clock_steady_ms() + WORKER_QUIET_MS, worker->began_ms + WORKER_AGAIN_MS));
}

static void worker_set_acceptance(struct worker *worker, struct bytes packed)
{
	arena_fini(&worker->acceptance_arena);
	if (packed.size == 0 || control_unpack(&etcfs__control__acceptance__descriptor, packed,
	                                       &worker->acceptance_arena, &worker->acceptance) != ERR_OK)
		worker->acceptance = NULL;
}

/* On the mount, a tool such as `sed -i` writes a file like sedAb12Cd, and then renames it. That name is too ordinary to
 * be excluded, so the round waits for the rename, which also names the real file, and then briefly for the next file.
 */
static void worker_await_rename(struct worker *worker, const Sync__Notice *notice)
{
	size_t count = 0;
	for (size_t at = 0; at < notice->n_names; at++)
		count += temporary_name_is(basename(notice->names[at]), TEMPORARY_BRIEF);
	if (count == 0)
		return;
	uint64_t now_ms = clock_steady_ms();
	worker->rename_began_ms = worker->rename_began_ms != 0 ? worker->rename_began_ms : now_ms;
	worker->rename_until_ms = worker->rename_began_ms + WORKER_AGAIN_MS;
	if (count < notice->n_names)
		worker->rename_until_ms = MIN(worker->rename_until_ms, now_ms + WORKER_QUIET_MS);
}

static void worker_read_notices(struct worker *worker)
{
	AUTO_ARENA struct arena arena = {0};
	const Sync__Notice *notice;
	enum err err;
	while ((err = channel_receive(worker->socket, &sync__notice__descriptor, &arena, &notice)) == ERR_OK) {
		worker->has_watch = notice->has_watch;
		worker->others_are_pending = notice->others_are_pending;
		worker->moment = (struct report_moment){notice->revision, notice->question};
		worker->changes.is_all |= notice->is_all;
		for (size_t at = 0; at < notice->n_names; at++)
			changes_add(&worker->changes, notice->names[at]);
		worker_await_rename(worker, notice);
		if (notice->is_all || notice->n_names != 0) {
			worker->kind = ROUND_WHOLE;
			worker->due_ms = MIN(worker->due_ms, clock_steady_ms());
		}
		if (notice->acceptance.len != 0)
			worker_set_acceptance(worker, proto_bytes(notice->acceptance));
		if (notice->retry)
			worker_retry(worker);
	}
	if (err != ERR_BUSY && worker->socket >= 0) {
		worker->socket = -1;
		worker->stop_ms = clock_steady_ms() + WORKER_STOP_MS;
	}
}

/* ---- local events ---- */

/* A save that a full disk has cut short must be held, and space may be freed before the round, so this checks now. */
static void worker_read_events(struct worker *worker)
{
	struct watches *watches = &worker->watches;
	watches_read(watches);
	if (watches->last_ms != worker->noted_ms && machine_is_full(worker->synced))
		state_note_full_disk(worker->synced);
	worker->noted_ms = watches->last_ms;
	if (changes_are_empty(&watches->changes))
		return;
	worker->first_event_ms = worker->first_event_ms != 0 ? worker->first_event_ms : watches->last_ms;
	worker->unrest_ms = worker->unrest_ms != 0 ? worker->unrest_ms : watches->last_ms;
}

static bool worker_is_recent(const struct worker *worker, uint64_t event_ms)
{
	return event_ms + WORKER_QUIET_MS > worker->began_ms;
}

static void worker_enters(void *argument, const char *directory)
{
	struct worker *worker = argument;
	watches_add_inside(&worker->watches, directory);
}

static uint64_t worker_unrest_ms(void *argument)
{
	struct worker *worker = argument;
	worker_read_events(worker);
	return worker_is_recent(worker, worker->watches.last_ms) ? clock_steady_ms() + 1 - worker->unrest_ms : 0;
}

static bool worker_is_changing(void *argument, const struct name *name)
{
	const struct worker *worker = argument;
	return worker_is_recent(worker, watches_changed_ms(&worker->watches, name));
}

static uint32_t worker_find_author(void *argument, struct name *const *changed, size_t count)
{
	struct worker *worker = argument;
	return authors_find(&worker->watches.authors, changed, count);
}

static struct starter worker_find_starter(void *argument, const struct name *name)
{
	struct worker *worker = argument;
	return authors_find_starter(&worker->watches.authors, name->text);
}

/* ---- rounds ---- */

static bool worker_awaits_deletions(void *argument, size_t count)
{
	struct worker *worker = argument;
	uint64_t now_ms = clock_steady_ms();
	if (count > worker->deletions) {
		worker->first_deletion_ms = worker->first_deletion_ms != 0 ? worker->first_deletion_ms : now_ms;
		worker->last_deletion_ms = now_ms;
		worker->deletions = count;
	}
	if (now_ms >= worker->last_deletion_ms + WORKER_DELETIONS_MS ||
	    now_ms >= worker->first_deletion_ms + WORKER_ALL_MS)
		worker->first_deletion_ms = 0;
	return worker->first_deletion_ms != 0;
}

static void worker_runs(void *argument, unsigned count)
{
	struct worker *worker = argument;
	uint64_t now_ms = clock_steady_ms();
	if (count == 0 && worker->stalled_ms != 0 && worker->command_ms != 0)
		worker->stalled_ms += now_ms - worker->command_ms;
	worker->command_ms = count != 0 ? now_ms : 0;
	worker_send(worker, (Sync__Progress){.commands = count});
}

static bool worker_has_error(const struct name *name)
{
	return cause_is(name->decision.cause, CLASS_ERROR) && name_is_base(name, SIDE_LOCAL);
}

static bool worker_waits_briefly(const struct name *name)
{
	return name->decision.step == STEP_WAIT && name->decision.cause.code != CAUSE_PAUSED &&
	       name->decision.cause.code != CAUSE_AWAITS_TEST && !name_awaits_stage(name);
}

/* The watches do not cover SYNCED_KEPT. */
static bool worker_has_open_copy(const struct name *name)
{
	return name->saved.open_copy_count != 0;
}

/* Until the next round, if no event comes. Nothing announces that a disk has room again or is writable, or that
 * a process has ended. */
static uint64_t worker_rest_ms(struct worker *worker, const struct round *round)
{
	const struct state *state = &round->state;
	uint64_t again_ms = MAX(WORKER_AGAIN_MS, state->names.count / 10);
	if (round->waits.code == CAUSE_DELETING)
		return WORKER_DELETIONS_MS;
	if (round->waits.code == CAUSE_AWAITS_UNIT || state->trouble.code == CAUSE_USER_HAS_PROCESSES)
		return again_ms;
	if (round->waits.code == CAUSE_CHANGING)
		return worker->retry_ms = MIN(2 * worker->retry_ms + WORKER_QUIET_MS, again_ms);
	if (cause_is(state->trouble, CLASS_ERROR) || names_have(&state->names, worker_has_error) ||
	    names_have(&state->names, worker_waits_briefly) || names_have(&state->names, worker_has_open_copy))
		return again_ms;
	if (round->waits.code == CAUSE_NO_QUORUM || (round->waits.code == CAUSE_NO_NODE && worker->has_watch))
		return again_ms;
	if (verify_is_running(&state->verification))
		return worker->probe.socket >= 0 ? UINT32_MAX : again_ms;
	if (round_state(round) == PATH_SAME ||
	    (round_state(round) == PATH_WAITING && names_have(&state->names, name_awaits_stage))) {
		worker->retry_ms = 0;
		return UINT32_MAX;
	}
	return worker->retry_ms = MIN(MAX(2 * worker->retry_ms, WORKER_RETRY_MS), WORKER_ALL_MS);
}

static bool worker_is_unjudged(const struct name *name)
{
	return name->facts.is_busy && name_age_ms(name, clock_steady_ms()) < SETTLE_MS;
}

/* Each round repeats a failed check. If that writes below the path, its own events would start the next round at once,
 * for as long as it fails. So they wait for the usual retry. Any later event still starts a round. */
static void worker_damp_echoes(struct worker *worker, const struct round *round)
{
	bool is_echo = round->has_writing_check && round_state(round) == PATH_CHECK_FAILED &&
	               !names_have(&round->state.names, name_is_done);
	worker->echoes = is_echo ? worker->echoes + 1 : 0;
	if (worker->echoes < WORKER_ECHOES_MAX)
		return;
	changes_add_all(&worker->changes, &worker->watches.changes);
	changes_clear(&worker->watches.changes);
	worker->first_event_ms = worker->unrest_ms = 0;
	uint64_t rest_ms = (uint64_t)WORKER_RETRY_MS * (worker->echoes - WORKER_ECHOES_MAX + 1);
	worker->due_ms = clock_steady_ms() + MIN(rest_ms, WORKER_ALL_MS);
}

/* A round that ends early leaves its changes for the next one. */
static void worker_plan(struct worker *worker, const struct round *round)
{
	const struct state *state = &round->state;
	uint64_t now_ms = clock_steady_ms();
	bool is_listed = round_has_local(round) && !cause_is(state->trouble, CLASS_ERROR);
	if (is_listed && round->waits.code == CAUSE_NONE) {
		changes_clear(&worker->changes);
		worker->kind = ROUND_LOCAL;
	}
	if (is_listed)
		worker->has_templates = names_have(&state->names, name_is_template);
	if (round->phase >= PHASE_DECIDED)
		worker->deletions = names_count(&state->names, name_is_deleted_in_cluster);
	if (names_have(&state->names, name_is_done))
		worker->retry_ms = 0;
	if (round->has_lost_turn)
		worker->lost_turns++;
	else if (state->verification.phase != VERIFY_BASELINE) /* the change is checked again after that test */
		worker->lost_turns = 0;
	if (!worker->has_caught_up && is_listed && !names_have(&state->names, worker_is_unjudged)) {
		worker->has_caught_up = true;
		machine_outdate_backups(worker->synced); /* also those from before an upgrade */
	}
	if (round->source.scope.width == SCOPE_ALL) {
		uint64_t idle_ms = MAX(WORKER_ALL_MS, state->names.count * WORKER_REST_MS_PER_FILE);
		worker->all_due_ms = now_ms + (worker->watches.has_failed ? WORKER_RETRY_MS : idle_ms);
	}
	worker->due_ms = now_ms + worker_rest_ms(worker, round);
	if (state->ready_by_ms > now_ms) /* a failure counts from then on */
		worker->due_ms = MIN(worker->due_ms, state->ready_by_ms);
	/* Files that the round has put off get another one as soon as the events stop. */
	worker->first_event_ms = worker_unrest_ms(worker) != 0 ? now_ms : 0;
	worker->unrest_ms = worker->first_event_ms != 0 ? worker->unrest_ms : 0;
	worker_damp_echoes(worker, round);
}

static void worker_report(struct worker *worker, const struct round *round)
{
	AUTO_ARENA struct arena old = worker->outcome_arena;
	worker->outcome_arena = (struct arena){0};
	worker->outcome = report_describe(round, worker->outcome, worker->moment, &worker->outcome_arena);
	standbys_report(&worker->standbys, worker->outcome);
	uint64_t now_ms = clock_steady_ms();
	bool has_ended = round_cause(round).code == CAUSE_NONE || round_cause(round).code == CAUSE_AWAITS_UNIT ||
	                 (round->phase == PHASE_APPLIED && round->waits.code == CAUSE_CHANGING);
	worker->stalled_ms = has_ended ? 0 : worker->stalled_ms != 0 ? worker->stalled_ms : now_ms;
	if (!has_ended && round->waits.code != CAUSE_NONE && now_ms - worker->stalled_ms > CONTROL_SYNC_LATE_MS)
		worker->outcome->is_behind_by_hold = false;
	uint64_t age_ms = MAX(worker->outcome->behind_ms, has_ended ? 0 : now_ms + 1 - worker->stalled_ms);
	worker->behind_ms = age_ms != 0 ? now_ms + 1 - age_ms : 0;
	Sync__Progress progress = worker_progress(worker, &old);
	progress.has_changed = names_have(&round->state.names, name_is_done);
	worker_send(worker, progress);
}

/* A round that could not list the local files has not saved what it made of the probe's result. */
static void worker_probe(struct worker *worker, const struct round *round)
{
	if (!round_has_local(round))
		return;
	const struct probe_job job = verify_next_job(&round->state, round->reload_failure);
	worker->probe.has_result &= !round->has_used_probe;
	probe_ensure(&worker->probe, worker->invocation, worker->synced, &job);
}

/* While the service has no watch on the cluster, a round only records the local changes, and reloads them. */
static void worker_round(struct worker *worker)
{
	AUTO_ARENA struct arena arena = {0};
	struct cluster cluster;
	struct problem problem;
	bool is_open = cluster_open(worker->invocation, &arena, &cluster, &problem) == ERR_OK;
	const struct watcher watcher = {.enters = worker_enters,
	                                .unrest_ms = worker_unrest_ms,
	                                .is_changing = worker_is_changing,
	                                .awaits_deletions = worker_awaits_deletions,
	                                .runs = worker_runs,
	                                .find_author = worker_find_author,
	                                .find_starter = worker_find_starter,
	                                .argument = worker};
	watches_add_above(&worker->watches);
	authors_begin_round(&worker->watches.authors);
	worker_read_events(worker);
	worker->began_ms = clock_steady_ms();
	worker->rename_began_ms = worker->rename_until_ms = 0;
	worker->changes.is_all |= worker->began_ms >= worker->all_due_ms || worker->probe.has_result;
	changes_add_all(&worker->changes, &worker->watches.changes);
	changes_clear(&worker->watches.changes);
	struct round round = {.invocation = worker->invocation,
	                      .synced = worker->synced,
	                      .kind = worker->kind,
	                      .cluster = is_open && worker->has_watch ? &cluster : NULL,
	                      .absence = is_open ? "the node has no quorum yet" : problem.text,
	                      .watcher = &watcher,
	                      .was_unwatched = !worker->has_caught_up,
	                      .others_are_pending = worker->others_are_pending,
	                      .lost_turns = worker->lost_turns,
	                      .changes = &worker->changes,
	                      .revision = worker->moment.revision,
	                      .probed = worker->probe.has_result ? &worker->probe.result : NULL,
	                      .acceptance = (const Etcfs__Control__Acceptance *)worker->acceptance,
	                      .agreed = &worker->agreement.agreed,
	                      .must_look = worker->must_look || worker->moment.question != worker->outcome->question,
	                      .past = worker->past,
	                      .is_asked = worker->moment.question != worker->outcome->question};
	round_run(&round);
	worker->must_look = round.must_look;
	worker->past = round.past;
	uint64_t again_ms = agreement_seek(&worker->agreement, &round);
	standbys_survey(&worker->standbys, &round);
	if (is_open)
		cluster_close(&cluster);
	if (round_has_local(&round))
		authors_end_round(&worker->watches.authors, &round.state.names,
		                  round.source.scope.width == SCOPE_ALL ? AUTHORS_LISTED_ALL : AUTHORS_LISTED_SOME);
	if (round_has_cluster(&round))
		worker_set_acceptance(worker, BYTES_NONE);
	worker_probe(worker, &round);
	journal_round(&worker->journal, &round);
	worker_report(worker, &round);
	worker_plan(worker, &round);
	worker->due_ms = MIN(worker->due_ms, again_ms);
	round_fini(&round);
}

static uint64_t worker_due_ms(const struct worker *worker)
{
	if (worker->first_event_ms != 0)
		return MIN(worker->watches.last_ms + WORKER_QUIET_MS, worker->first_event_ms + WORKER_AGAIN_MS);
	return MAX(MIN(worker->due_ms, worker->all_due_ms), worker->rename_until_ms);
}

/* An edit just before a shutdown would otherwise be first seen after the reboot, and be held. */
static bool worker_is_over(const struct worker *worker)
{
	return worker->socket < 0 && (worker->first_event_ms == 0 || clock_steady_ms() >= worker->stop_ms);
}

/* No event announces a new host name or address, so for templates they are polled at least every WORKER_REPORT_MS. */
static void worker_follow_facts(struct worker *worker)
{
	uint32_t checksum = template_facts_checksum();
	if (checksum == worker->facts_checksum)
		return;
	worker->facts_checksum = checksum;
	worker->changes.is_all = true;
	worker->kind = ROUND_WHOLE;
	worker->due_ms = MIN(worker->due_ms, clock_steady_ms());
}

static void worker_wait(struct worker *worker)
{
	struct pollfd ends[] = {{.fd = worker->watches.fd, .events = POLLIN},
	                        {.fd = worker->socket, .events = POLLIN},
	                        {.fd = worker->probe.socket, .events = POLLIN}};
	uint64_t now_ms = clock_steady_ms(),
	         until_ms = MIN(worker_due_ms(worker), worker->reported_ms + WORKER_REPORT_MS);
	poll(ends, sizeof ends / sizeof *ends,
	     until_ms > now_ms && !worker_is_over(worker) ? (int)(until_ms - now_ms) : 0);
	worker_read_events(worker);
	worker_read_notices(worker);
	if (probe_read(&worker->probe)) {
		worker->kind = ROUND_WHOLE;
		worker->due_ms =
		    MIN(worker->due_ms, clock_steady_ms() + (worker->probe.has_result ? 0 : WORKER_AGAIN_MS));
	}
	if (worker->has_templates)
		worker_follow_facts(worker);
	if (worker->watches.has_hint)
		worker_retry(worker);
	worker->watches.has_hint = false;
}

void worker_run(const struct invocation *invocation, const struct synced *synced, int socket)
{
	Etcfs__Control__Followed unknown = ETCFS__CONTROL__FOLLOWED__INIT;
	struct worker worker = {.invocation = invocation,
	                        .synced = synced,
	                        .socket = socket,
	                        .kind = ROUND_WHOLE,
	                        .reported_ms = clock_steady_ms(),
	                        .outcome = &unknown,
	                        .probe.socket = -1};
	watches_open(&worker.watches, synced);
	poll(&(struct pollfd){.fd = socket, .events = POLLIN}, 1, -1); /* the first notice means that it is its turn */
	for (;;) {
		AUTO_ARENA struct arena arena = {0};
		worker_wait(&worker);
		if (worker_is_over(&worker))
			_exit(0);
		if (worker_due_ms(&worker) <= clock_steady_ms()) {
			worker_round(&worker);
		} else if (worker.reported_ms + WORKER_REPORT_MS <= clock_steady_ms()) {
			worker_send(&worker, worker_progress(&worker, &arena));
			malloc_trim(0);
		}
	}
}
