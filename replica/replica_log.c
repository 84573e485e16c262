/* SPDX-License-Identifier: Apache-2.0 */
/* The log role: writes all waiting jobs to disk as one. */
#include "replica/private.h"

#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"

/* Several writes as one: their entries in order, without those that a later write truncates. */
struct batch {
	struct raftlog_entry *entries;
	size_t count, capacity;
	struct raftlog_batch write;
	uint64_t write_id, trim_to;
	size_t payload_bytes;
};

static void batch_truncate(struct batch *batch, uint64_t from)
{
	while (batch->count != 0 && batch->entries[batch->count - 1].index >= from)
		batch->count--;
	/* It does no harm to truncate entries that only this batch had: the log has none there. */
	if (batch->write.truncate_from == 0 || from < batch->write.truncate_from)
		batch->write.truncate_from = from;
}

static void batch_add(struct batch *batch, const struct write_job *job)
{
	if (job->trim_to > batch->trim_to)
		batch->trim_to = job->trim_to;
	if (job->write_id == 0)
		return;
	check(job->write_id > batch->write_id);
	batch->write_id = job->write_id;
	batch->write.term = job->term;
	batch->write.vote = job->vote;
	if (job->truncate_from != 0)
		batch_truncate(batch, job->truncate_from);
	while (batch->count + job->count > batch->capacity) {
		batch->capacity = batch->capacity != 0 ? batch->capacity * 2 : 64;
		batch->entries = memory_resize(batch->entries, batch->capacity, sizeof *batch->entries);
	}
	for (size_t i = 0; i < job->count; i++)
		batch->payload_bytes += entry_payload(&job->entries[i]).size;
	for (size_t i = 0; i < job->count; i++)
		batch->entries[batch->count++] = (struct raftlog_entry){.index = job->entries[i].index,
		                                                        .term = job->entries[i].term,
		                                                        .kind = (uint8_t)job->entries[i].kind,
		                                                        .time_ns = job->entries[i].time_ns,
		                                                        .payload = entry_payload(&job->entries[i])};
}

static void replica_write_entries(struct replica *replica, struct batch *batch)
{
	batch->write.entries = batch->entries;
	batch->write.count = batch->count;
	uint64_t began_ns = clock_steady_ns();
	atomic_store(&replica->driver->write_bytes, batch->payload_bytes);
	atomic_store(&replica->write_began_ns, began_ns);
	if (HAS_BUG(WRITTEN_BEFORE_SYNC))
		atomic_store(&replica->driver->written, batch->write_id);
	if (!raftlog_write(replica->log, &batch->write)) {
		replica->driver->log_is_abandoned = true;
		return;
	}
	histogram_add(&replica->writes_took, clock_steady_ns() - began_ns);
	atomic_store(&replica->write_began_ns, 0);
	atomic_store(&replica->driver->written, batch->write_id);
	crew_want(replica->crew, CREW_RAFT);
}

/* Writes what was gathered. */
static void replica_write_batch(struct replica *replica, struct batch *batch)
{
	if (batch->write_id != 0 && !replica->driver->log_is_abandoned)
		replica_write_entries(replica, batch);
	/* Trimmed entries were applied and flushed, so they come before every write of the batch. */
	if (batch->trim_to != 0 && !replica->driver->log_is_abandoned)
		raftlog_trim(replica->log, batch->trim_to);
	free(batch->entries);
	*batch = (struct batch){0};
}

static void replica_reset_log(struct replica *replica, struct write_job *job)
{
	if (replica->driver->log_is_abandoned) { /* The next start finishes the installation. */
		letter_free(job->reset_to);
		job->reset_to = NULL;
		return;
	}
	if (!HAS_BUG(INSTALL_KEEPS_LOG))
		raftlog_reset(replica->log, job->reset_to->index, job->reset_to->term);
	enum err err = installing_forget(replica->options.data_directory);
	if (err == ERR_OK && replica->repair->distrusts_log)
		err = twin_forget(replica->options.data_directory);
	(void)err; /* logged; the next start removes the note, or repeats the installation */
	replica_post(replica, job->reset_to);
	job->reset_to = NULL;
}

void replica_log(void *argument)
{
	struct replica *replica = argument;
	crew_check(replica->crew, CREW_LOG);
	struct write_jobs jobs = STAILQ_HEAD_INITIALIZER(jobs);
	struct batch batch = {0};
	struct write_job *job;
	pthread_mutex_lock(&replica->jobs_mutex);
	STAILQ_CONCAT(&jobs, &replica->writes);
	pthread_mutex_unlock(&replica->jobs_mutex);
	STAILQ_FOREACH(job, &jobs, next)
	{
		if (job->reset_to != NULL) {
			replica_write_batch(replica, &batch);
			replica_reset_log(replica, job);
		} else {
			batch_add(&batch, job);
		}
	}
	replica_write_batch(replica, &batch);
	uint64_t erase_index = atomic_exchange(&replica->driver->erase_index, 0);
	if (erase_index != 0 && !replica->driver->log_is_abandoned)
		raftlog_erase(replica->log, erase_index);
	while ((job = STAILQ_FIRST(&jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&jobs, next);
		write_job_free(job);
	}
}
