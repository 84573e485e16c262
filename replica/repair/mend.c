/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs a member whose state differs from that of a majority of the voters. Its log is sound, so it continues to vote
 * and to acknowledge. But it serves nobody, applies nothing, and installs the state of a member that agrees with the
 * majority. Then it continues from there.
 *
 *     serves --contradicted, or unreadable--> differs --state installed--> serves
 */
#include "replica/repair/repair.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"

enum {
	MEND_MARK_MODE = 0600,
	/* The time before another member is asked. It doubles each time, because a member with a large state answers
	 * late. */
	MEND_ASK_MS = 5000,
	MEND_ASK_DOUBLINGS = 7,
	MEND_ALIVE_MS = 10000,   /* a member is alive if it was heard from within this time */
	MEND_DISPUTE_MS = 10000, /* time for slow members to report their checksums */
	/* If a state goes wrong repeatedly, the cause is not in its rows. After a repair, the next one waits this long,
	 * and the member serves nobody meanwhile. */
	MEND_REST_MS = 600000,
};

/* ---- the note for a restart ---- */

static char *mend_mark(const struct replica *replica)
{
	return memory_format("%s/differs", replica->options.data_directory);
}

bool replica_differed(const struct replica *replica)
{
	AUTO_FREE char *path = mend_mark(replica);
	return access(path, F_OK) == 0;
}

static void mend_note(const struct replica *replica)
{
	AUTO_FREE char *path = mend_mark(replica);
	enum err err = file_replace(path, BYTES_LITERAL("the state of this node must be replaced\n"), MEND_MARK_MODE);
	(void)err; /* logged; a restart would serve until the states are compared again */
}

/* ---- the comparison ---- */

bool replica_contradicts(struct replica *replica, uint64_t member, struct arena *arena, uint64_t *ret_index)
{
	struct report_comparison marks = replica_comparison(replica, arena), sums = audit_comparison(replica, arena);
	return reports_contradict(replica->reports, &marks, member, ret_index) ||
	       reports_contradict(replica->repair->audit.reports, &sums, member, ret_index);
}

static void mend_begin(struct replica *replica, uint64_t index, const char *reason)
{
	log_error("state_differs",
	          "index=%" PRIu64
	          " path=%s reason=\"%s\" remedy=\"none needed: this node refuses requests until it has fetched the "
	          "other members' data; if this happens again, check its disk and its memory\"",
	          index, replica->options.data_directory, reason);
	mend_note(replica);
	atomic_store(&replica->differs, true);
	atomic_store(&replica->shown.lease_until_ms, 0);
	barriers_drop(replica->barriers, ERR_DAMAGED);
}

static bool mend_has_other_voter(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	uint64_t *voters = NULL;
	size_t count = replica_voters(replica, &arena, &voters);
	for (size_t i = 0; i < count; i++)
		if (voters[i] != replica->identity.member)
			return true;
	return false;
}

void replica_mend_unreadable(struct replica *replica)
{
	if (!mend_has_other_voter(replica))
		log_fatal("state_damaged",
		          "path=%s reason=\"a part of the state cannot be read from the disk, and there is no other "
		          "voter\" remedy=\"start the node again; if this happens again, restore a backup of its data "
		          "directory, or start a new cluster with the files of another node: docs/recovery.md\"",
		          replica->options.data_directory);
	mend_begin(replica, store_applied(replica->store), "a part of the state cannot be read from the disk");
}

static bool mend_differ(const struct report *report, const struct report_comparison *comparison)
{
	for (size_t i = 0; i < report->marks.count; i++)
		for (size_t j = 0; j < comparison->marks.count; j++)
			if (report->marks.all[i].index == comparison->marks.all[j].index &&
			    report->marks.all[i].checksum != comparison->marks.all[j].checksum)
				return true;
	return false;
}

/* A member with another state, if a majority contradicts neither that member nor this one. 0: none. */
static uint64_t mend_adversary(struct replica *replica, struct arena *arena)
{
	struct report_comparison comparison = audit_comparison(replica, arena);
	struct report *reports = NULL;
	uint64_t index = 0;
	size_t count = reports_all(replica->repair->audit.reports, arena, &reports);
	for (size_t i = 0; i < count; i++)
		if (mend_differ(&reports[i], &comparison) &&
		    !replica_contradicts(replica, reports[i].member, arena, &index))
			return reports[i].member;
	return 0;
}

static void mend_dispute(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	uint64_t other = mend_adversary(replica, arena);
	if (other == 0) {
		replica->repair->mend.disputed_ns = 0;
		atomic_store(&replica->repair->mend.disputed, false);
		return;
	}
	if (replica->repair->mend.disputed_ns == 0)
		replica->repair->mend.disputed_ns = now_ns;
	if (now_ns - replica->repair->mend.disputed_ns < MEND_DISPUTE_MS * CLOCK_NS_PER_MS ||
	    atomic_exchange(&replica->repair->mend.disputed, true))
		return;
	log_error("states_disputed",
	          "self=%016" PRIx64 " other=%016" PRIx64
	          " reason=\"these members have different states, and no majority agrees on one\" "
	          "remedy=\"compare the files on both, and save again what one of them lacks; then, if they are the "
	          "only members, "
	          "add a third one; if not, let one join again with an empty directory: --join URL --replace NAME\"",
	          replica->identity.member, other);
}

/* ---- the source of the new state ---- */

/* A live member that reports checksums and that no majority contradicts; another one each time. 0: none. */
static uint64_t mend_source(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	struct report *reports = NULL;
	uint64_t index = 0;
	size_t count = reports_all(replica->repair->audit.reports, arena, &reports);
	for (size_t i = 0; i < count; i++) {
		const struct report *report = &reports[(i + replica->repair->mend.asked) % count];
		bool alive = now_ns - report->heard_ns < MEND_ALIVE_MS * CLOCK_NS_PER_MS;
		if (replica_is_fellow_learner(replica, report->member)) /* the connection would not last */
			continue;
		if (alive && report->marks.count != 0 && !replica_contradicts(replica, report->member, arena, &index))
			return report->member;
	}
	return 0;
}

static void mend_go_on(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	bool rests = replica->repair->mend.done_ns != 0 &&
	             now_ns - replica->repair->mend.done_ns < MEND_REST_MS * CLOCK_NS_PER_MS;
	uint64_t asked = replica->repair->mend.asked,
	         doublings = asked < MEND_ASK_DOUBLINGS ? asked : MEND_ASK_DOUBLINGS;
	bool waits =
	    asked != 0 && now_ns - replica->repair->mend.asked_ns < (MEND_ASK_MS << doublings) * CLOCK_NS_PER_MS;
	if (snapshots_progress(replica->snapshots).busy || rests || waits ||
	    atomic_load(&replica->repair->mend.fetched))
		return;
	if (atomic_load(&replica->shown.leader) == replica->identity.member) {
		replica_transfer(replica, 0);
		return;
	}
	uint64_t from = mend_source(replica, now_ns, arena);
	if (from == 0)
		return;
	replica->repair->mend.asked_ns = now_ns;
	replica->repair->mend.asked++;
	snapshots_mend(replica->snapshots, from);
}

void replica_mend_review(struct replica *replica, uint64_t now_ns, struct arena *arena)
{
	uint64_t index = 0;
	if (atomic_load(&replica->differs)) {
		mend_go_on(replica, now_ns, arena);
		return;
	}
	if (atomic_exchange(&replica->repair->mend.installed, false)) {
		replica->repair->mend.done_ns = now_ns;
		replica->repair->mend.asked = 0;
		audit_forget(replica);
	}
	audit_go_on(replica, now_ns);
	if (replica_contradicts(replica, replica->identity.member, arena, &index))
		mend_begin(replica, index, "a majority has another state");
	else
		mend_dispute(replica, now_ns, arena);
}

/* ---- the installation: by the apply role ---- */

bool replica_mend_takes(struct replica *replica, const struct apply_job *job)
{
	return job->install != NULL || (job->directory != NULL && job->last <= atomic_load(&replica->shown.apply_to));
}

static enum err mend_outcome(void *argument, uint64_t session, uint64_t sequence, struct kv_result **ret_result)
{
	struct replica *replica = argument;
	return store_session_outcome(replica->store, session, sequence, ret_result);
}

void replica_mended(struct replica *replica)
{
	pending_skipped(replica->pending, mend_outcome, replica);
	replica_follow_readers(replica);
	if (!atomic_load(&replica->differs))
		return;
	AUTO_FREE char *path = mend_mark(replica);
	if (unlink(path) != 0 && errno != ENOENT)
		log_warn("file_failed", "call=unlink path=%s error=\"%s\"", path, strerror(errno));
	/* Set this first: the checksums of the old state do not count any more. */
	atomic_store(&replica->repair->mend.installed, true);
	atomic_store(&replica->differs, false);
	log_info("state_mended", "index=%" PRIu64, store_applied(replica->store));
}

void replica_mend_keep(struct replica *replica, const char *directory)
{
	if (atomic_load(&replica->differs))
		replaced_keep(replica->store, replica->options.data_directory, directory);
}

void replica_mend_install(struct replica *replica, const struct apply_job *job)
{
	atomic_store(&replica->repair->mend.fetched, false);
	replica_mend_keep(replica, job->directory);
	if (!atomic_load(&replica->differs) || store_snapshot_install(replica->store, job->directory) != ERR_OK) {
		enum err ignored = file_remove_tree(job->directory);
		(void)ignored; /* logged; another state will be requested */
		return;
	}
	replica_mended(replica);
}
