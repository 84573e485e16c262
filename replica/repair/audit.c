/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/repair/audit.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "replica/repair/repair.h"

void audit_init(struct audit *audit)
{
	pthread_mutex_init(&audit->mutex, NULL);
	audit->reports = reports_new();
}

static struct kv_view *audit_take(struct audit *audit)
{
	pthread_mutex_lock(&audit->mutex);
	struct kv_view *view = audit->view;
	audit->view = NULL;
	pthread_mutex_unlock(&audit->mutex);
	return view;
}

static void audit_drop(struct audit *audit)
{
	atomic_store(&audit->at, 0);
	struct kv_view *view = audit_take(audit);
	if (view != NULL)
		kv_view_close(view);
	kv_sum_free(audit->sum);
	audit->sum = NULL;
}

void audit_fini(struct audit *audit)
{
	audit_drop(audit);
	reports_free(audit->reports);
	pthread_mutex_destroy(&audit->mutex);
}

/* ---- at the index ---- */

size_t audit_split(const struct audit *audit, uint64_t first, size_t count)
{
	uint64_t at = atomic_load(&audit->at);
	return at >= first && at - first < count - 1 ? (size_t)(at - first + 1) : 0;
}

void audit_applied(struct replica *replica)
{
	struct audit *audit = &replica->repair->audit;
	uint64_t at = atomic_load(&audit->at);
	if (at == 0 || store_applied(replica->store) != at)
		return;
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	pthread_mutex_lock(&audit->mutex);
	/* The keeper may have taken the view already, or may want another index by now. */
	bool wanted = atomic_load(&audit->at) == at && kv_view_index(view) == at && audit->view == NULL;
	if (wanted) {
		audit->view = view;
		atomic_store(&audit->at, 0);
	}
	pthread_mutex_unlock(&audit->mutex);
	if (!wanted)
		kv_view_close(view);
}

/* ---- the choice of an index ---- */

static void audit_measure(struct replica *replica, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	uint64_t last = atomic_load(&replica->shown.last_index), passed_ns = now_ns - audit->last_seen_ns;
	if (passed_ns < AUDIT_AHEAD_S * CLOCK_NS_PER_S)
		return;
	audit->is_measured = audit->last_seen_ns != 0;
	audit->per_s = last > audit->last_seen ? (last - audit->last_seen) * CLOCK_NS_PER_S / passed_ns + 1 : 0;
	audit->last_seen = last;
	audit->last_seen_ns = now_ns;
}

static bool audit_is_alone(struct replica *replica)
{
	pthread_mutex_lock(&replica->facts_mutex);
	bool alone = replica->config.count < 2;
	pthread_mutex_unlock(&replica->facts_mutex);
	return alone;
}

/* Names an index. If the log is idle: its last index, which all members have applied. Else: the index that the log will
 * reach after all have heard of it. */
static void audit_name(struct replica *replica, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	bool is_done = audit->done_ns >= audit->began_ns;
	uint64_t since_ns = is_done ? audit->done_ns : audit->began_ns;
	uint64_t rest_ms = is_done ? AUDIT_REST_MS : AUDIT_PATIENCE_MS;
	if (!audit->is_measured || audit->sum != NULL || now_ns - since_ns < rest_ms * CLOCK_NS_PER_MS ||
	    audit_is_alone(replica))
		return;
	atomic_store(&audit->named, atomic_load(&replica->shown.last_index) + audit->per_s * AUDIT_AHEAD_S);
	atomic_store(&audit->round, now_ns);
}

/* ---- reading ---- */

static void audit_begin(struct replica *replica, uint64_t round, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	uint64_t index = atomic_load(&audit->named);
	audit_drop(audit);
	audit->round_begun = round;
	audit->index = index;
	audit->began_ns = now_ns;
	atomic_store(&audit->at, index);
	audit_applied(replica); /* the state may be at this index already */
}

static void audit_conclude(struct replica *replica, uint64_t value, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	pthread_mutex_lock(&replica->facts_mutex);
	report_marks_add(&audit->marks, (struct report_mark){audit->index, value}); /* a round may be repeated */
	pthread_mutex_unlock(&replica->facts_mutex);
	audit->done_ns = now_ns;
	log_debug("state_summed", "index=%" PRIu64 " sum=%016" PRIx64, audit->index, value);
}

static void audit_read(struct replica *replica, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	bool done = false;
	uint64_t spent_ns = clock_thread_ns();
	enum err err = kv_sum_step(audit->sum, AUDIT_STEP_BYTES, &done);
	/* Pause in proportion to the CPU time of this step. This code runs only a few times a second, so steps begin
	 * later than planned. Up to a second of that delay is deducted from the pause, to keep the average rate. */
	audit->next_step_ns = MAX(audit->next_step_ns + CLOCK_NS_PER_S, now_ns) - CLOCK_NS_PER_S +
	                      (clock_thread_ns() - spent_ns) * AUDIT_CPU_SHARE;
	if (err == ERR_OK && !done)
		return;
	/* A state that cannot be read must equal no other state, not even another unreadable one: use the member's
	 * id. */
	audit_conclude(replica, err == ERR_OK ? kv_sum_value(audit->sum) : replica->identity.member, now_ns);
	kv_sum_free(audit->sum);
	audit->sum = NULL;
}

void audit_go_on(struct replica *replica, uint64_t now_ns)
{
	struct audit *audit = &replica->repair->audit;
	/* A round over a long history takes minutes, and `etcfs compact` would wait for its view. */
	bool is_erasing = kv_is_erasing(store_kv(replica->store));
	if (is_erasing && !audit->was_erasing)
		audit_drop(audit);
	audit->was_erasing = is_erasing;
	audit_measure(replica, now_ns);
	if (atomic_load(&replica->shown.leader) == replica->identity.member)
		audit_name(replica, now_ns);
	uint64_t round = atomic_load(&audit->round);
	/* A member that reads more slowly than the leader still finishes, and misses a round. */
	if (round != audit->round_begun && audit->sum == NULL)
		audit_begin(replica, round, now_ns);
	struct kv_view *view = audit->sum == NULL ? audit_take(audit) : NULL;
	if (view != NULL)
		audit->sum = kv_sum_new(view);
	if (audit->sum != NULL && now_ns >= audit->next_step_ns)
		audit_read(replica, now_ns);
}

void audit_forget(struct replica *replica)
{
	struct audit *audit = &replica->repair->audit;
	audit_drop(audit);
	pthread_mutex_lock(&replica->facts_mutex);
	audit->marks.count = replica->repair->marks.count = 0;
	pthread_mutex_unlock(&replica->facts_mutex);
}

/* ---- reports ---- */

void audit_tell(struct replica *replica, struct arena *arena, Peer__Status *status)
{
	struct audit *audit = &replica->repair->audit;
	bool leads = atomic_load(&replica->shown.leader) == replica->identity.member;
	status->sum_round = leads ? atomic_load(&audit->round) : 0;
	status->sum_at = atomic_load(&audit->named);
	pthread_mutex_lock(&replica->facts_mutex);
	status->n_sums = audit->marks.count;
	status->sums = report_marks_pack(&audit->marks, arena);
	pthread_mutex_unlock(&replica->facts_mutex);
}

void audit_heard(struct replica *replica, uint64_t member, const Peer__Status *status)
{
	Peer__Status sums = *status;
	sums.marks = status->sums;
	sums.n_marks = status->n_sums;
	reports_heard(replica->repair->audit.reports, member, &sums, 0);
	if (status->sum_round == 0 || member != atomic_load(&replica->shown.leader))
		return;
	atomic_store(&replica->repair->audit.named, status->sum_at);
	atomic_store(&replica->repair->audit.round, status->sum_round);
}

void replica_mark(struct replica *replica, uint64_t first, uint64_t last)
{
	if ((first - 1) / LOOP_MARK_EVERY == last / LOOP_MARK_EVERY)
		return;
	struct kv_stats stats;
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	if (err != ERR_OK || stats.mark_index == 0)
		return;
	pthread_mutex_lock(&replica->facts_mutex);
	report_marks_add(&replica->repair->marks, (struct report_mark){stats.mark_index, stats.mark_checksum});
	pthread_mutex_unlock(&replica->facts_mutex);
}

struct report_comparison replica_comparison(struct replica *replica, struct arena *arena)
{
	uint64_t *voters = NULL;
	size_t voter_count = replica_voters(replica, arena, &voters);
	struct report_comparison comparison = {
	    .voters = voters, .voter_count = voter_count, .self = replica->identity.member};
	pthread_mutex_lock(&replica->facts_mutex);
	comparison.marks = replica->repair->marks;
	pthread_mutex_unlock(&replica->facts_mutex);
	return comparison;
}

struct report_comparison audit_comparison(struct replica *replica, struct arena *arena)
{
	struct report_comparison comparison = replica_comparison(replica, arena);
	pthread_mutex_lock(&replica->facts_mutex);
	comparison.marks = replica->repair->audit.marks;
	pthread_mutex_unlock(&replica->facts_mutex);
	return comparison;
}
