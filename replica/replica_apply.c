/* SPDX-License-Identifier: Apache-2.0 */
/* The apply role: applies committed entries in order, and answers the requests that wait for them. */
#include "replica/private.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/role.h"

enum { REPLICA_REPLAY_TELL_MS = 1000 };

static struct apply_job *replica_next_apply(struct replica *replica)
{
	pthread_mutex_lock(&replica->jobs_mutex);
	struct apply_job *job = STAILQ_FIRST(&replica->applies);
	while (job != NULL && atomic_load(&replica->differs) && !replica_mend_takes(replica, job))
		job = STAILQ_NEXT(job, next);
	if (job != NULL)
		STAILQ_REMOVE(&replica->applies, job, apply_job, next);
	pthread_mutex_unlock(&replica->jobs_mutex);
	return job;
}

static void replica_open_configuration(struct store_entry *entry, struct arena *arena)
{
	struct configuration configuration = {0};
	if (configuration_decode(entry->payload, arena, &configuration) != ERR_OK)
		log_fatal("entry_unreadable",
		          "index=%" PRIu64 " remedy=\"the entry was written by a newer version; upgrade this node\"",
		          entry->index);
	entry->members = configuration.members;
	entry->member_count = configuration.member_count;
	entry->facts = configuration.facts;
	entry->fact_count = configuration.fact_count;
}

struct store_entry replica_store_entry(const struct raftlog_entry *from, struct arena *arena)
{
	struct store_entry entry = {.index = from->index,
	                            .term = from->term,
	                            .is_config = from->kind == RAFT_ENTRY_CONFIG,
	                            .is_noop = from->kind == RAFT_ENTRY_NOOP,
	                            .time_ns = from->time_ns,
	                            .payload = from->payload};
	if (entry.is_config)
		replica_open_configuration(&entry, arena);
	return entry;
}

/* The proposal here that waits for this entry's result; 0: none. */
static uint64_t replica_waiter(struct replica *replica, const struct store_entry *entry, struct arena *arena)
{
	struct kv_origin origin;
	if (entry->is_config || entry->is_noop || kv_command_origin(entry->payload, &origin) != ERR_OK ||
	    origin.proposer != replica->identity.member)
		return 0;
	if (origin.kind != KV_COMMAND_SESSION)
		return pending_match(replica->pending, origin.session, origin.sequence);
	struct kv_command command;
	if (kv_command_decode(entry->payload, arena, &command) != ERR_OK)
		return 0;
	return pending_match_session(replica->pending, command.session_open.nonce);
}

bool replica_ends_applying(void *argument)
{
	struct replica *replica = argument;
	const struct replica_options *options = &replica->options;
	if (replica->crew != NULL)
		return !atomic_load(&replica->running);
	return options->give_up != NULL && options->give_up(options->patience_argument);
}

/* The proposals are answered after the state was replaced. */
static bool replica_is_interrupted(struct replica *replica, struct kv_result **results, size_t count)
{
	if (!store_is_unreadable(replica->store))
		return false;
	for (size_t i = 0; i < count; i++)
		kv_result_free(results[i]);
	return true;
}

static bool replica_has_configuration(const struct store_entry *entries, size_t count)
{
	bool has = false;
	for (size_t i = 0; i < count && !has; i++)
		has = entries[i].is_config;
	return has;
}

/* Applies a run of entries, and answers their proposals. Returns how many it applied: fewer if the node stops; 0: the
 * state is unreadable. */
static size_t replica_apply_entries(struct replica *replica, const struct store_entry *entries, size_t count,
                                    struct arena *arena)
{
	uint64_t *waiters = arena_zero(arena, count, sizeof *waiters);
	bool *wanted = arena_zero(arena, count, sizeof *wanted);
	struct kv_result **results = arena_zero(arena, count, sizeof(struct kv_result *));
	bool somebody = false;
	if (!pending_is_empty(replica->pending)) {
		for (size_t i = 0; i < count; i++) {
			waiters[i] = replica_waiter(replica, &entries[i], arena);
			wanted[i] = waiters[i] != 0;
			somebody = somebody || wanted[i];
		}
	}
	/* Do this before anybody sees the result, so that a later start shows no older state. */
	raftlog_commit(replica->log, entries[count - 1].index, entries[count - 1].term);
	uint64_t began_ns = clock_steady_ns();
	size_t split = audit_split(&replica->repair->audit, entries[0].index, count), done = 0;
	if (split != 0) {
		done = store_apply(replica->store, entries, split, somebody ? wanted : NULL, somebody ? results : NULL);
		audit_applied(replica);
	}
	if (done == split && !store_is_unreadable(replica->store))
		done += store_apply(replica->store, entries + split, count - split, somebody ? wanted + split : NULL,
		                    somebody ? results + split : NULL);
	if (replica_is_interrupted(replica, results, count))
		return 0;
	audit_applied(replica);
	if (replica_has_configuration(entries, done)) {
		replica_follow_readers(replica);
		replica_keeper_wake(replica); /* it tells the transport the members' URLs */
	}
	histogram_add(&replica->applies_took, clock_steady_ns() - began_ns);
	replica_mark(replica, entries[0].index, entries[done - 1].index);
	for (size_t i = 0; i < done && somebody; i++)
		if (waiters[i] != 0)
			pending_finish(replica->pending, waiters[i], results[i]);
	uint64_t applied = entries[done - 1].index;
	barriers_applied(replica->barriers, applied);
	atomic_store(&replica->applied, applied);
	return done;
}

static bool replica_apply_from_memory(struct replica *replica, const struct apply_job *job, struct arena *arena)
{
	uint64_t applied = store_applied(replica->store);
	size_t known = applied >= job->first ? (size_t)(applied + 1 - job->first) : 0;
	struct store_entry *entries = arena_zero(arena, job->count - known, sizeof *entries);
	for (size_t i = 0; i < job->count - known; i++) {
		const struct entry *entry = &job->entries[known + i];
		const struct raftlog_entry from = {.index = entry->index,
		                                   .term = entry->term,
		                                   .kind = (uint8_t)entry->kind,
		                                   .time_ns = entry->time_ns,
		                                   .payload = entry_payload(entry)};
		entries[i] = replica_store_entry(&from, arena);
	}
	return replica_apply_entries(replica, entries, job->count - known, arena) != 0;
}

static bool replica_apply_from_log(struct replica *replica, const struct apply_job *job, struct arena *arena)
{
	uint64_t applied = store_applied(replica->store);
	uint64_t index = applied >= job->first ? applied + 1 : job->first;
	while (index <= job->last && !replica_ends_applying(replica)) {
		struct raftlog_entry *read = NULL;
		size_t count = 0;
		arena_reset(arena);
		enum err err = raftlog_read(replica->log, index, (size_t)(job->last - index + 1), LOOP_APPLY_BYTES_MAX,
		                            arena, &read, &count);
		if (err != ERR_OK)
			log_fatal("apply_failed",
			          "index=%" PRIu64
			          " reason=\"a committed entry cannot be read from the log: %s\" remedy=\"restart the "
			          "node; if the error persists, replace this member\"",
			          index, err_text(err));
		check(count > 0);
		struct store_entry *entries = arena_zero(arena, count, sizeof *entries);
		for (size_t i = 0; i < count; i++)
			entries[i] = replica_store_entry(&read[i], arena);
		count = replica_apply_entries(replica, entries, count, arena);
		if (count == 0)
			return false;
		index += count;
	}
	return true;
}

/* ---- at the start ---- */

static void replica_tell_replay(struct replica *replica, uint64_t done, uint64_t total)
{
	const struct replica_options *options = &replica->options;
	if (done != 0)
		log_info("replaying", "path=%s entries=%" PRIu64 " of=%" PRIu64, options->data_directory, done, total);
	if (options->replaying != NULL)
		options->replaying(options->patience_argument, done, total);
}

struct replay {
	struct replica *replica;
	uint64_t last;
	enum err err;
};

static void *replica_replay_main(void *argument)
{
	struct replay *replay = argument;
	struct replica *replica = replay->replica;
	const uint64_t before = store_applied(replica->store), last = replay->last;
	uint64_t began_ns = clock_steady_ns(), told_ns = began_ns;
	role_take(&role_apply);
	AUTO_ARENA struct arena arena = {0};
	replica_tell_replay(replica, 0, last - before);
	for (uint64_t applied = before; applied < last; applied = store_applied(replica->store)) {
		struct apply_job job = {.first = applied + 1, .last = applied + LOOP_APPLY_ENTRIES_MAX};
		job.last = job.last < last ? job.last : last;
		if (!replica_apply_from_log(replica, &job, &arena))
			return NULL; /* replica_open() sees to it */
		if (store_applied(replica->store) < job.last || replica_ends_applying(replica)) {
			replay->err = ERR_CANCELED;
			return NULL;
		}
		if (clock_steady_ns() - told_ns < REPLICA_REPLAY_TELL_MS * CLOCK_NS_PER_MS)
			continue;
		told_ns = clock_steady_ns();
		replica_tell_replay(replica, job.last - before, last - before);
	}
	log_info("replayed", "entries=%" PRIu64 " ms=%" PRIu64, last - before,
	         (clock_steady_ns() - began_ns) / CLOCK_NS_PER_MS);
	return NULL;
}

enum err replica_replay(struct replica *replica, uint64_t last)
{
	struct replay replay = {.replica = replica, .last = last};
	pthread_t thread;
	if (store_applied(replica->store) >= last)
		return ERR_OK;
	/* The apply role needs a thread of its own. */
	int error = pthread_create(&thread, NULL, replica_replay_main, &replay);
	check(error == 0);
	pthread_join(thread, NULL);
	return replay.err;
}

/* ---- snapshots ---- */

/* Replaces the state, then empties the log, then tells the core. If a crash interrupts this after the first step, the
 * next start finishes it: installing_note() leaves a note. */
static void replica_install(struct replica *replica, struct apply_job *job)
{
	struct letter *letter = job->install;
	job->install = NULL;
	enum err err = HAS_BUG(INSTALL_NOT_NOTED)
	                   ? ERR_OK
	                   : installing_note(replica->options.data_directory, letter->index, letter->term);
	if (err == ERR_OK) {
		replica_mend_keep(replica, job->directory);
		err = store_snapshot_install(replica->store, job->directory);
	}
	if (err != ERR_OK) {
		/* Remove the note: the log may reach this index on its own. */
		enum err ignored = installing_forget(replica->options.data_directory);
		ignored = file_remove_tree(job->directory);
		(void)ignored; /* logged */
		letter->kind = LETTER_SNAPSHOT_FAILED;
		letter->peer = 0;
		replica_post(replica, letter);
		return;
	}
	/* The state is replaced, and there is no way back: the next start finishes the installation because of the
	 * note. */
	err = store_config(replica->store, &letter->arena, &letter->config);
	if (err != ERR_OK)
		log_fatal("install_failed",
		          "path=%s index=%" PRIu64 " reason=\"the configuration cannot be read: %s\" remedy=\"restart "
		          "the node; if the error persists, replace this member\"",
		          replica->options.data_directory, letter->index, err_text(err));
	check(store_applied(replica->store) == letter->index);
	replica_mended(replica);
	barriers_applied(replica->barriers, letter->index);
	struct write_job *reset = write_job_new(0);
	reset->reset_to = letter;
	replica_write(replica, reset);
}

/* False: the state became unreadable. */
static bool replica_apply_job(struct replica *replica, struct apply_job *job, struct arena *arena)
{
	if (job->install != NULL)
		replica_install(replica, job);
	else if (job->directory != NULL)
		replica_mend_install(replica, job);
	else if (job->last <= store_applied(replica->store)) /* an installed state included it */
		atomic_store(&replica->applied, job->last);
	else if (job->count != 0)
		return replica_apply_from_memory(replica, job, arena);
	else
		return replica_apply_from_log(replica, job, arena);
	return true;
}

/* The job is done again once the state was replaced. */
static void replica_apply_again(struct replica *replica, struct apply_job *job)
{
	replica_mend_unreadable(replica);
	pthread_mutex_lock(&replica->jobs_mutex);
	STAILQ_INSERT_HEAD(&replica->applies, job, next);
	pthread_mutex_unlock(&replica->jobs_mutex);
}

void replica_apply(void *argument)
{
	struct replica *replica = argument;
	crew_check(replica->crew, CREW_APPLY);
	AUTO_ARENA struct arena arena = {0};
	struct apply_job *job;
	while (!replica_ends_applying(replica) && (job = replica_next_apply(replica)) != NULL) {
		arena_reset(&arena);
		if (!replica_apply_job(replica, job, &arena)) {
			replica_apply_again(replica, job);
			continue;
		}
		apply_job_free(job);
		crew_want(replica->crew, CREW_RAFT);
	}
	store_refresh(replica->store);
	/* Release the readers that began to wait while their entries were being applied. */
	barriers_applied(replica->barriers, store_applied(replica->store));
}
