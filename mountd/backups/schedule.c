/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/backups/schedule.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "base/wait.h"
#include "mountd/backups/priority.h"
#include "mountd/backups/shelf.h"
#include "mountd/backups/state.h"
#include "mountd/backups/worker.h"
#include "store/backup/backup.h"

enum {
	SCHEDULE_HANG_MS = 60 * 1000,    /* a disk that answers nothing for so long has failed */
	SCHEDULE_BARRIER_MS = 10 * 1000, /* for the cluster's answer */
	SCHEDULE_SAY_S = 3600,           /* between two log lines about the same failure */
};

struct schedule {
	struct schedule_options options;
	struct replica *replica;
	uint64_t cluster;
	pthread_t thread;
	struct worker *worker; /* NULL: it was never started */
	bool is_started;
	/* of the thread: the last failure in the log */
	enum err said;
	uint64_t said_ns;
	bool has_said_gone;

	pthread_mutex_t lock; /* guards the members below; a leaf */
	pthread_cond_t bell;
	bool stops, is_answered;
	enum err answer; /* of the cluster */
	struct schedule_state state;
};

static int64_t schedule_now_ns(void)
{
	return (int64_t)clock_steady_ns();
}

static struct schedule_state schedule_state(struct schedule *schedule)
{
	pthread_mutex_lock(&schedule->lock);
	struct schedule_state state = schedule->state;
	pthread_mutex_unlock(&schedule->lock);
	return state;
}

static bool schedule_stops(struct schedule *schedule)
{
	pthread_mutex_lock(&schedule->lock);
	bool stops = schedule->stops;
	pthread_mutex_unlock(&schedule->lock);
	return stops;
}

/* ---- the state ---- */

static void schedule_is_answered(void *argument, enum err err)
{
	struct schedule *schedule = argument;
	pthread_mutex_lock(&schedule->lock);
	schedule->is_answered = true;
	schedule->answer = err;
	pthread_cond_signal(&schedule->bell);
	pthread_mutex_unlock(&schedule->lock);
}

/* Waits until the state here has all that was acknowledged before. Asks only once after a stop, so there is never more
 * than one answer to come. */
static enum err schedule_catch_up(struct schedule *schedule, struct problem *ret_problem)
{
	bool pending = false;
	pthread_mutex_lock(&schedule->lock);
	schedule->is_answered = false;
	pthread_mutex_unlock(&schedule->lock);
	uint64_t deadline_ns = clock_steady_ns() + SCHEDULE_BARRIER_MS * CLOCK_NS_PER_MS;
	enum err err = replica_barrier(schedule->replica, deadline_ns, schedule_is_answered, schedule, &pending);
	if (err == ERR_OK && pending) {
		pthread_mutex_lock(&schedule->lock);
		while (!schedule->is_answered && !schedule->stops)
			pthread_cond_wait(&schedule->bell, &schedule->lock);
		err = schedule->stops ? ERR_STOPPED : schedule->answer;
		pthread_mutex_unlock(&schedule->lock);
	}
	const struct replica_trouble *trouble = err != ERR_OK ? replica_trouble(schedule->replica) : NULL;
	if (err == ERR_OK)
		return ERR_OK;
	return problem_of(err, ret_problem, "cannot confirm that this node's data is up to date: %s; %s",
	                  trouble != NULL ? trouble->reason : err_text(err),
	                  trouble != NULL ? trouble->remedy : "the backup will be retried soon");
}

/* ---- one backup ---- */

/* Runs a step of the shelf. If the disk does not answer, the shelf is gone. */
static enum err schedule_step(struct schedule *schedule, struct shelf **shelf,
                              void (*step)(struct worker *worker, void *shelf), struct problem *ret_problem)
{
	const struct worker_task task = {step, shelf_free, *shelf};
	enum err err = worker_run(schedule->worker, &task);
	if (err != ERR_OK) {
		*shelf = NULL;
		return problem_of(err, ret_problem, "%s is not responding; check its disk, its server and the network",
		                  schedule->options.directory);
	}
	if ((*shelf)->err != ERR_OK)
		*ret_problem = (*shelf)->problem;
	return (*shelf)->err;
}

/* Appends the next piece of the file to the shelf's content. */
static enum err schedule_add(struct backup_writer *writer, struct shelf *shelf, bool *ret_done,
                             struct problem *ret_problem)
{
	struct seal *seal = shelf->seal;
	struct buffer *content = &shelf->content;
	AUTO_BUFFER struct buffer piece;
	buffer_init(&piece, BACKUP_PIECE_BYTES);
	enum err err = backup_writer_next(writer, seal != NULL ? &piece : content, ret_done);
	if (err != ERR_OK)
		return problem_of(err, ret_problem, "cannot read this node's data: %s; see the node's log for details",
		                  err_text(err));
	if (seal != NULL)
		seal_add(seal, buffer_bytes(&piece), content);
	if (seal != NULL && *ret_done)
		seal_finish(seal, content);
	return ERR_OK;
}

static enum err schedule_write(struct schedule *schedule, struct shelf **shelf, struct backup_writer *writer,
                               struct problem *ret_problem)
{
	bool is_done = false;
	enum err err = ERR_OK;
	while (err == ERR_OK && !is_done) {
		err = schedule_stops(schedule) ? ERR_STOPPED : schedule_add(writer, *shelf, &is_done, ret_problem);
		if (err == ERR_OK && (is_done || (*shelf)->content.size >= SHELF_CONTENT_BYTES))
			err = schedule_step(schedule, shelf, shelf_write, ret_problem);
	}
	return err;
}

static enum err schedule_write_view(struct schedule *schedule, struct shelf **shelf, struct kv_view *view,
                                    struct problem *ret_problem)
{
	const struct backup_wish wish = {.kind = BACKUP_ETCFS,
	                                 .history = schedule->options.history,
	                                 .version = schedule->options.version,
	                                 .node = schedule->options.node,
	                                 .cluster = schedule->cluster,
	                                 .made_ns = clock_wall_ns()};
	struct backup_writer *writer;
	(*shelf)->time_s = wish.made_ns / (int64_t)CLOCK_NS_PER_S;
	(*shelf)->revision = kv_view_revision(view);
	enum err err = schedule_step(schedule, shelf, shelf_begin, ret_problem);
	if (err != ERR_OK)
		return err;
	err = backup_writer_new(view, &wish, &writer);
	if (err != ERR_OK)
		return problem_of(err, ret_problem, "cannot read this node's data: %s; see the node's log for details",
		                  err_text(err));
	err = schedule_write(schedule, shelf, writer, ret_problem);
	backup_writer_free(writer);
	return err;
}

static enum err schedule_make(struct schedule *schedule, struct shelf **shelf, struct problem *ret_problem)
{
	enum err err = schedule_catch_up(schedule, ret_problem);
	if (err != ERR_OK)
		return err;
	struct kv_view *view = kv_view_open(replica_kv(schedule->replica));
	err = schedule_write_view(schedule, shelf, view, ret_problem);
	kv_view_close(view);
	return err == ERR_OK ? schedule_step(schedule, shelf, shelf_finish, ret_problem) : err;
}

/* ---- the thread ---- */

static void schedule_succeeded(struct schedule *schedule, const struct shelf *shelf, int64_t begun_ns)
{
	uint64_t took_ns = (uint64_t)(schedule_now_ns() - begun_ns);
	pthread_mutex_lock(&schedule->lock);
	schedule->state.found = shelf->found;
	schedule->state.took_ns = took_ns;
	timing_made(&schedule->state.timing, begun_ns);
	pthread_mutex_unlock(&schedule->lock);
	schedule->said = ERR_OK;
	log_info("backup_made", "path=%s/%s bytes=%" PRIu64 " revision=%" PRId64 " took_ms=%" PRIu64,
	         shelf->options.directory, shelf->name, shelf->found.bytes, shelf->found.revision,
	         took_ns / CLOCK_NS_PER_MS);
}

static void schedule_failed(struct schedule *schedule, enum err err, const struct problem *problem)
{
	uint64_t now_ns = clock_steady_ns();
	pthread_mutex_lock(&schedule->lock);
	schedule->state.failed_ns = clock_wall_ns();
	schedule->state.problem = *problem;
	schedule->state.failures++;
	timing_failed(&schedule->state.timing, (int64_t)now_ns);
	pthread_mutex_unlock(&schedule->lock);
	if (err == schedule->said && now_ns < schedule->said_ns + SCHEDULE_SAY_S * CLOCK_NS_PER_S)
		return;
	schedule->said = err;
	schedule->said_ns = now_ns;
	log_warn("backup_failed", "directory=%s reason=\"%s\" consequence=\"older backups are not removed\"",
	         schedule->options.directory, problem->text);
}

/* Reads the directory. *ret_is_due: a backup is due now. */
static enum err schedule_look(struct schedule *schedule, struct shelf **shelf, bool *ret_is_due,
                              struct problem *ret_problem)
{
	int64_t wall_s = clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
	(*shelf)->time_s = wall_s;
	enum err err = schedule_step(schedule, shelf, shelf_look, ret_problem);
	if (err != ERR_OK)
		return err;
	const struct shelf_found *found = &(*shelf)->found;
	bool has_age = found->newest_s != 0 && found->newest_s <= wall_s;
	int64_t age_ns = has_age ? (wall_s - found->newest_s) * (int64_t)CLOCK_NS_PER_S : -1,
	        now_ns = schedule_now_ns();
	pthread_mutex_lock(&schedule->lock);
	struct schedule_state *state = &schedule->state;
	state->found = *found;
	timing_found(&state->timing, now_ns, age_ns);
	*ret_is_due = now_ns >= timing_next(&state->timing);
	state->begun_ns = *ret_is_due ? clock_wall_ns() : 0;
	pthread_mutex_unlock(&schedule->lock);
	if ((*shelf)->was_emptied && !schedule->has_said_gone)
		log_warn("backups_gone", "directory=%s reason=\"the backups that were there have been removed\"",
		         schedule->options.directory);
	schedule->has_said_gone = (*shelf)->was_emptied;
	return ERR_OK;
}

static void schedule_turn(struct schedule *schedule)
{
	struct problem problem = {""};
	const struct schedule_state state = schedule_state(schedule);
	struct shelf *shelf = shelf_new(&(struct shelf_options){.directory = schedule->options.directory,
	                                                        .data_directory = schedule->options.data_directory,
	                                                        .node = schedule->options.node,
	                                                        .cluster = schedule->cluster,
	                                                        .keep = schedule->options.keep,
	                                                        .has_history = schedule->options.history,
	                                                        .passphrase = schedule->options.passphrase},
	                                &state.found);
	int64_t begun_ns = schedule_now_ns();
	bool is_due = false;
	enum err err = schedule_look(schedule, &shelf, &is_due, &problem);
	if (err == ERR_OK && is_due)
		err = schedule_make(schedule, &shelf, &problem);
	if (err != ERR_OK && !schedule_stops(schedule))
		schedule_failed(schedule, err, &problem);
	else if (err == ERR_OK && is_due)
		schedule_succeeded(schedule, shelf, begun_ns);
	if (shelf != NULL)
		worker_drop(schedule->worker, &(struct worker_task){.drop = shelf_free, .argument = shelf});
	pthread_mutex_lock(&schedule->lock);
	schedule->state.begun_ns = 0;
	pthread_mutex_unlock(&schedule->lock);
}

static void *schedule_run(void *argument)
{
	struct schedule *schedule = argument;
	pthread_setname_np(pthread_self(), "etcfs-backup");
	priority_lower(PRIORITY_DISK_LOW);
	while (!schedule_stops(schedule)) {
		schedule_turn(schedule);
		pthread_mutex_lock(&schedule->lock);
		uint64_t next_ns = (uint64_t)timing_next(&schedule->state.timing);
		while (!schedule->stops && wait_until(&schedule->bell, &schedule->lock, next_ns))
			;
		pthread_mutex_unlock(&schedule->lock);
	}
	return NULL;
}

/* ---- the whole ---- */

static struct schedule_now schedule_now(void)
{
	return (struct schedule_now){.steady_ns = schedule_now_ns(), .wall_ns = clock_wall_ns()};
}

static void schedule_show(void *argument, struct arena *arena, struct replica_status *status)
{
	struct schedule *schedule = argument;
	const struct schedule_state state = schedule_state(schedule);
	const struct schedule_now now = schedule_now();
	schedule_state_show(&state, schedule->options.directory, &now, arena, status);
}

static enum err schedule_measure(void *argument, struct buffer *buffer)
{
	const struct schedule_state state = schedule_state(argument);
	const struct schedule_now now = schedule_now();
	return schedule_state_measure(&state, &now, buffer);
}

struct schedule *schedule_new(const struct schedule_options *options, struct replica *replica)
{
	check(options->keep > 0 && options->every_s > 0);
	struct schedule *schedule = memory_new(sizeof *schedule);
	schedule->options = *options;
	schedule->replica = replica;
	schedule->cluster = replica_place(replica).cluster_id;
	pthread_mutex_init(&schedule->lock, NULL);
	wait_cond_init(&schedule->bell);
	timing_init(&schedule->state.timing, options->every_s, schedule_now_ns());
	replica_add_status(replica, &(struct replica_status_source){schedule_show, schedule});
	replica_add_metrics(replica, &(struct metrics_source){schedule_measure, schedule});
	return schedule;
}

void schedule_start(struct schedule *schedule)
{
	schedule->worker = worker_new(SCHEDULE_HANG_MS);
	check(pthread_create(&schedule->thread, NULL, schedule_run, schedule) == 0);
	schedule->is_started = true;
}

void schedule_stop(struct schedule *schedule)
{
	if (!schedule->is_started)
		return;
	pthread_mutex_lock(&schedule->lock);
	schedule->stops = true;
	pthread_cond_signal(&schedule->bell);
	pthread_mutex_unlock(&schedule->lock);
	worker_cancel(schedule->worker);
	pthread_join(schedule->thread, NULL);
	schedule->is_started = false;
}

void schedule_free(struct schedule *schedule)
{
	if (schedule == NULL)
		return;
	check(!schedule->is_started);
	if (schedule->worker != NULL)
		worker_free(schedule->worker); /* it had time to remove an unfinished file */
	pthread_mutex_destroy(&schedule->lock);
	pthread_cond_destroy(&schedule->bell);
	free(schedule);
}
