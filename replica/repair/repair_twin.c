/* SPDX-License-Identifier: Apache-2.0 */
/* This node's reaction to a twin: see replica/member/twin.h. */
#include "replica/repair/repair.h"

#include <inttypes.h>

#include "base/clock.h"
#include "base/log.h"

/* The latest reports of the other voters; in the arena. */
static size_t replica_other_voters(struct replica *replica, struct arena *arena, struct twin_voter **ret_others)
{
	uint64_t *voters = NULL;
	size_t voter_count = replica_voters(replica, arena, &voters), count = 0;
	struct twin_voter *others = arena_zero(arena, voter_count, sizeof *others);
	for (size_t i = 0; i < voter_count; i++) {
		struct report report = {0};
		if (voters[i] == replica->identity.member)
			continue;
		if (reports_find(replica->reports, voters[i], &report))
			others[count] = (struct twin_voter){.term = report.term, .heard_ns = report.heard_ns};
		count++;
	}
	*ret_others = others;
	return count;
}

/* Saves the note, so that a restart knows about the twin, too. */
static void replica_note_twin(struct replica *replica, uint64_t incarnation)
{
	const struct twin_note note = {.incarnation = incarnation};
	const char *directory = replica->options.data_directory;
	if (atomic_exchange(&replica->repair->twin_noted, incarnation) == incarnation)
		return;
	if (twin_save(directory, &note) != ERR_OK) {
		atomic_store(&replica->repair->twin_noted, 0); /* the peers will report the twin again */
		return;
	}
	log_error("data_directory_copied",
	          "path=%s reason=\"another node runs, or ran, with a copy of this directory, under this member's id\" "
	          "remedy=\"stop that node permanently; this one then resumes automatically\"",
	          directory);
}

void replica_twin_told(struct replica *replica, const Peer__Hello *answer)
{
	AUTO_ARENA struct arena arena = {0};
	struct twin_voter *others = NULL;
	if (replica_other_voters(replica, &arena, &others) == 0 || atomic_load(&replica->repair->wants_restart))
		return;
	if (!atomic_exchange(&replica->has_twin, true)) /* and stop leading */
		replica_post(replica, letter_new((struct letter){.kind = LETTER_STAND_BACK}));
	pthread_mutex_lock(&replica->facts_mutex);
	twin_told(&replica->repair->twin, answer->later, answer->later_is_here, clock_steady_ns());
	uint64_t incarnation = replica->repair->twin.incarnation;
	pthread_mutex_unlock(&replica->facts_mutex);
	replica_note_twin(replica, incarnation);
}

void replica_twin_review(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	if (!atomic_load(&replica->has_twin) || atomic_load(&replica->repair->wants_restart))
		return;
	struct twin_voter *others = NULL;
	struct twin_note note;
	pthread_mutex_lock(&replica->facts_mutex);
	struct twin twin = replica->repair->twin;
	pthread_mutex_unlock(&replica->facts_mutex);
	size_t count = replica_other_voters(replica, arena, &others);
	if (!twin_is_gone(&twin, others, count, now_ns, &note) ||
	    twin_save(replica->options.data_directory, &note) != ERR_OK)
		return;
	log_info("copy_gone", "incarnation=%" PRIu64 " term=%" PRIu64 " repair=%d", note.incarnation, note.term,
	         note.repair);
	atomic_store(&replica->repair->wants_restart, true);
}

bool replica_wants_restart(struct replica *replica)
{
	return atomic_load(&replica->repair->wants_restart);
}
