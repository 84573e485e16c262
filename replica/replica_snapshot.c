/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the results of the snapshot thread on: letters to the raft role, and jobs to the apply role. */
#include "replica/private.h"

static void replica_snapshot_made(void *argument, uint64_t peer, const struct store_snapshot *snapshot)
{
	struct letter *letter = letter_new((struct letter){
	    .kind = LETTER_SNAPSHOT_READY, .peer = peer, .index = snapshot->index, .term = snapshot->term});
	letter->config = arena_dup(&letter->arena, snapshot->config_payload);
	replica_post(argument, letter);
}

static void replica_snapshot_failed(void *argument, uint64_t peer, uint64_t index, uint64_t term)
{
	replica_post(argument, letter_new((struct letter){
	                           .kind = LETTER_SNAPSHOT_FAILED, .peer = peer, .index = index, .term = term}));
}

static void replica_snapshot_fetched(void *argument, const struct snapshots_state *state)
{
	struct replica *replica = argument;
	struct apply_job *job = apply_job_new(state->index, state->index, 0);
	job->directory = state->directory;
	if (state->mends)
		atomic_store(&replica->repair->mend.fetched, true);
	else
		job->install = letter_new(
		    (struct letter){.kind = LETTER_SNAPSHOT_INSTALLED, .index = state->index, .term = state->term});
	replica_apply_later(replica, job);
}

static void replica_snapshot_damaged(void *argument)
{
	replica_transfer(argument, 0);
}

/* A member that was greeted before the cluster had a version, and has missed the first entries, learns it only here. */
static void replica_snapshot_too_new(void *argument)
{
	struct replica *replica = argument;
	atomic_store(&replica->driver->told, ERR_FORMAT_NEWER);
}

struct snapshots *replica_snapshots_new(struct replica *replica)
{
	const struct snapshots_options options = {
	    .data_directory = replica->options.data_directory,
	    .cluster = replica->identity.cluster,
	    .member = replica->identity.member,
	    .store = replica->store,
	    .transport = replica->transport,
	    .argument = replica,
	    .made = replica_snapshot_made,
	    .failed = replica_snapshot_failed,
	    .fetched = replica_snapshot_fetched,
	    .damaged = replica_snapshot_damaged,
	    .too_new = replica_snapshot_too_new,
	};
	return snapshots_new(&options);
}
