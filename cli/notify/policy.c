/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/policy.h"

#include <string.h>
#include <sys/param.h>

#include "api/control/control.h"

enum {
	POLICY_STEP_MS_MAX = 10000,   /* nothing is known about a longer gap between two observations */
	POLICY_BATCH_MS = 10000,      /* how long a due notice waits for others that are about to be due */
	POLICY_CLEAR_MS = 30000,      /* four times as long with each repeat */
	POLICY_CLEAR_MS_MAX = 270000, /* if a problem comes every ten minutes, it or its absence lasts longer */
	POLICY_REPEATS_MAX = 5,
	POLICY_FORGET_MS = 24 * 3600 * 1000,
	POLICY_DAEMON_MS = 5 * 60 * 1000, /* the other members normally report a dead daemon much earlier */
	POLICY_QUIET_MS = 5 * 60 * 1000,  /* ends a series of changes */
	POLICY_ROUTINE_MS = 24 * 3600 * 1000,
	POLICY_ROUTINE_SAVE_MS = 10 * 60 * 1000, /* a restart loses at most this much of that wait */
	POLICY_RETRY_MS = 10000,
	POLICY_DOUBLINGS_MAX = 5, /* of the waits for a retry and for further changes */
};

#define FOR_EACH_TRACK(track, state)                                                                                   \
	for (Notify__Track **each = (state)->tracks, *(track);                                                         \
	     each != NULL && each < (state)->tracks + (state)->n_tracks && ((track) = *each) != NULL; each++)

static bool notice_is(const Notify__Notice *one, const Notify__Notice *other)
{
	return one != NULL && strcmp(one->name, other->name) == 0 && strcmp(one->member, other->member) == 0 &&
	       strcmp(one->path, other->path) == 0 && strcmp(one->event, other->event) == 0;
}

static bool notice_is_among(const Notify__Notice *notice, Notify__Notice *const *notices, size_t count)
{
	for (size_t at = 0; at < count; at++)
		if (notice_is(notice, notices[at]))
			return true;
	return false;
}

bool notify_is_observed(const struct observation *seen, const Notify__Notice *notice)
{
	return notice_is_among(notice, seen->notices, seen->notice_count);
}

bool notify_is_routine(const struct observation *seen, const Notify__Notice *notice)
{
	return notice_is_among(notice, seen->routine, seen->routine_count);
}

static Notify__Track *state_find(const Notify__State *state, const Notify__Notice *notice)
{
	FOR_EACH_TRACK(track, state) {
		if (notice_is(track->notice, notice))
			return track;
	}
	return NULL;
}

static void policy_track(struct notify_policy *policy, const Notify__Notice *notice)
{
	Notify__State *state = policy->state;
	if (state->n_tracks == NOTIFY_TRACKS_MAX || state_find(state, notice) != NULL)
		return;
	Notify__Track *track = state->tracks[state->n_tracks++] = arena_take(&policy->arena, sizeof *track);
	notify__track__init(track);
	track->notice = control_copy(&notice->base, &policy->arena);
}

static bool track_is_over(const Notify__Track *track, bool is_crowded)
{
	if (track->notice == NULL)
		return true;
	bool may_clear = track->told[0] != '\0' && track->notice->event[0] == '\0';
	return !may_clear && !track->is_due && track->absent_ms > (is_crowded ? 0 : POLICY_FORGET_MS);
}

/* Moves the state into a new arena, without the tracks that are over, and with room for new ones. */
static void policy_renew(struct notify_policy *policy, const Notify__State *old)
{
	AUTO_ARENA struct arena former = policy->arena;
	policy->arena = (struct arena){0};
	Notify__State *state = policy->state = arena_take(&policy->arena, sizeof *state);
	notify__state__init(state);
	state->revision = old->revision;
	state->owes_greeting = old->owes_greeting;
	state->tracks = arena_zero(&policy->arena, NOTIFY_TRACKS_MAX, sizeof(void *));
	FOR_EACH_TRACK(track, old) {
		if (state->n_tracks < NOTIFY_TRACKS_MAX && !track_is_over(track, old->n_tracks > NOTIFY_TRACKS_MAX / 2))
			state->tracks[state->n_tracks++] = control_copy(&track->base, &policy->arena);
	}
}

void notify_policy_init(struct notify_policy *policy, const Notify__State *saved)
{
	*policy = (struct notify_policy){0};
	policy_renew(policy, saved ?: &(Notify__State)NOTIFY__STATE__INIT);
	FOR_EACH_TRACK(track, policy->state) {
		policy->owes_record |= track->is_unshared;
	}
}

void notify_policy_fini(struct notify_policy *policy)
{
	arena_fini(&policy->arena);
}

/* Some machine has sent the news about the track. */
static void policy_settle(struct notify_policy *policy, Notify__Track *track)
{
	track->is_due = false;
	track->differs_ms = track->returned_ms = 0;
	track->has_ended = track->told[0] != '\0' && track->notice->is_over;
	policy->is_unsaved = true;
}

static void policy_tell(struct notify_policy *policy, Notify__Track *track, const char *level)
{
	if (strcmp(track->told, level) == 0)
		return;
	track->repeats += track->told[0] != '\0';
	track->was_seen &= level[0] != '\0';
	track->told = arena_format(&policy->arena, "%s", level);
	policy_settle(policy, track);
}

static void policy_move_revision(struct notify_policy *policy, int64_t revision)
{
	if (revision == policy->state->revision)
		return;
	policy->bursts += policy->changes_ms != 0;
	policy->changes_ms = 0;
	policy->state->revision = revision;
	policy->is_unsaved = true;
}

/* Learns what the others have sent. A revision in the future is from before the cluster was rolled back. */
static void policy_adopt(struct notify_policy *policy, const struct observation *seen)
{
	FOR_EACH_TRACK(shared, seen->shared) {
		if (shared->told[0] != '\0' && shared->notice != NULL && shared->notice->event[0] == '\0')
			policy_track(policy, shared->notice);
	}
	FOR_EACH_TRACK(track, policy->state) {
		const Notify__Track *shared = state_find(seen->shared, track->notice);
		if (!track->is_unshared)
			policy_tell(policy, track, shared != NULL ? shared->told : "");
		if (shared == NULL || shared->sent_revision <= track->sent_revision)
			continue;
		track->sent_revision = shared->sent_revision;
		/* Another machine has reported its return, or all of it while this notifier was stopped. */
		if (!track->is_due || track->sent_revision >= track->due_revision) {
			policy_settle(policy, track);
			track->has_ended = shared->has_ended;
		}
	}
	policy->revision = seen->revision;
	int64_t own = policy->state->revision <= seen->revision ? policy->state->revision : 0;
	policy_move_revision(policy, MAX(own, seen->shared->revision) ?: seen->revision);
}

/* A new or worse problem is never delayed beyond the grace period. Instead, one that keeps coming back takes longer to
 * count as cleared. One that only another machine has seen, such as a link that is broken in one direction, takes
 * hours. */
static uint64_t track_patience_ms(const Notify__Track *track)
{
	if (track->told[0] == '\0')
		return strcmp(track->notice->name, "etcfsd_down") == 0 ? POLICY_DAEMON_MS : NOTIFY_GRACE_MS;
	if (track->is_present && strcmp(track->notice->level, "ERROR") == 0 && strcmp(track->told, "ERROR") != 0)
		return NOTIFY_GRACE_MS;
	if (!track->was_seen)
		return (uint64_t)POLICY_CLEAR_MS << (2 * POLICY_REPEATS_MAX);
	return MIN((uint64_t)POLICY_CLEAR_MS << (2 * MIN(track->repeats, POLICY_REPEATS_MAX)), POLICY_CLEAR_MS_MAX);
}

static const char *track_news(const Notify__Track *track)
{
	return track->is_present || track->told[0] == '\0' ? track->notice->level : "";
}

static bool gap_hides(const struct gap *gap, const Notify__Notice *notice)
{
	size_t size = strlen(gap->member);
	bool is_profile = size != 0 && gap->member[size - 1] == '/';
	return strncmp(gap->member, notice->member, is_profile ? size : size + 1) == 0 &&
	       (gap->name == NULL || (strcmp(gap->name, notice->name) == 0 && notice->path[0] == '\0'));
}

/* A problem can end and come back before it has counted as cleared. The administrator may have seen it end, so it is
 * news again if it lasts. */
static void policy_observe_return(struct notify_policy *policy, Notify__Track *track, uint64_t step_ms)
{
	if (track->told[0] == '\0' || track->notice->event[0] != '\0')
		return;
	if (track->notice->is_over) {
		policy->is_unsaved |= !track->has_ended;
		track->has_ended = true;
		track->returned_ms = 0;
	} else if (track->has_ended && track->is_present) {
		track->returned_ms += step_ms;
	}
}

/* The finding about a crash lasts for an hour, and only its text shows that there has been another one, which may have
 * lost the mount. So a new text counts as the end and the return of the problem. */
static void policy_observe_crash(struct notify_policy *policy, Notify__Track *track, const Notify__Notice *notice)
{
	if (track->told[0] == '\0' || track->has_ended || strcmp(notice->name, "crashed") != 0 ||
	    strcmp(notice->text, track->notice->text) == 0)
		return;
	track->has_ended = true;
	track->repeats++;
	policy->is_unsaved = true;
}

/* Returns whether the problem is routine, and may still end by itself. */
static bool policy_observe_routine(struct notify_policy *policy, Notify__Track *track, const struct observation *seen,
                                   uint64_t step_ms)
{
	uint64_t before_ms = track->routine_ms;
	bool waits = notify_is_routine(seen, track->notice) && before_ms < POLICY_ROUTINE_MS;
	track->routine_ms = track->notice->is_over ? 0 : before_ms + (waits ? step_ms : 0);
	policy->is_unsaved |= track->routine_ms / POLICY_ROUTINE_SAVE_MS != before_ms / POLICY_ROUTINE_SAVE_MS;
	return waits;
}

/* How long there has been something to say. */
static uint64_t track_news_ms(const Notify__Track *track)
{
	return MAX(track->differs_ms, track->is_present ? track->returned_ms : 0);
}

static void policy_observe(struct notify_policy *policy, Notify__Track *track, const struct observation *seen,
                           uint64_t step_ms)
{
	size_t at = 0;
	while (at < seen->notice_count && !notice_is(track->notice, seen->notices[at]))
		at++;
	track->is_present = at < seen->notice_count;
	bool is_known = seen->shared != NULL, is_new = track->told[0] == '\0';
	for (size_t gap = 0; gap < seen->gap_count; gap++)
		is_known &= !gap_hides(&seen->gaps[gap], track->notice);
	char *since = track->notice->since;
	if (track->is_present) {
		policy_observe_crash(policy, track, seen->notices[at]);
		track->notice = control_copy(&seen->notices[at]->base, &policy->arena);
	} else if (!is_known && !is_new) {
		step_ms = 0;
	}
	bool begins = is_new ? !track->is_due && track->differs_ms == 0 : track->has_ended && track->returned_ms == 0;
	if (!begins || track->routine_ms != 0)
		track->notice->since = since;
	track->was_seen |= track->is_present;
	track->absent_ms = track->is_present ? 0 : track->absent_ms + step_ms;
	track->notice->is_over = is_known && track->absent_ms >= NOTIFY_GRACE_MS;
	bool is_routine = policy_observe_routine(policy, track, seen, step_ms);
	/* A new problem that is present most of the time becomes due, even if it has gaps. */
	if (is_new ? track->is_present && !is_routine
	           : track->notice->event[0] == '\0' && strcmp(track_news(track), track->told) != 0)
		track->differs_ms += step_ms;
	else
		track->differs_ms -= is_new ? MIN(track->differs_ms, step_ms) : track->differs_ms;
	policy_observe_return(policy, track, step_ms);
	/* If the command fails, a new problem stays due although it may be over by the next attempt. */
	bool is_due = track_news_ms(track) >= track_patience_ms(track) || (is_new && track->is_due);
	if (is_due && !track->is_due)
		track->due_revision = policy->revision ?: INT64_MAX;
	policy->is_unsaved |= is_due != track->is_due;
	track->is_due = is_due;
}

/* One cause often has several effects, which belong in one message. */
static bool policy_has_message(struct notify_policy *policy, const struct observation *seen, uint64_t step_ms)
{
	bool has_changes = seen->shared != NULL && seen->changed_revision > policy->state->revision;
	policy->changes_ms += has_changes ? step_ms : 0;
	policy->unchanged_ms = has_changes ? 0 : policy->unchanged_ms + step_ms;
	if (policy->unchanged_ms >= POLICY_QUIET_MS)
		policy->bursts = 0;
	uint64_t window_ms = (uint64_t)NOTIFY_GRACE_MS << MIN(policy->bursts, POLICY_DOUBLINGS_MAX);
	bool is_due = has_changes && policy->changes_ms >= window_ms, is_growing = false;
	is_due |= policy->owes_record && seen->shared != NULL;
	FOR_EACH_TRACK(track, policy->state) {
		is_due |= track->is_due;
		is_growing |= !track->is_due && track_news_ms(track) != 0 &&
		              track_news_ms(track) + POLICY_BATCH_MS >= track_patience_ms(track);
	}
	policy->due_ms = is_due ? policy->due_ms + step_ms : 0;
	return is_due && (!is_growing || policy->due_ms > POLICY_BATCH_MS);
}

/* A notifier that cannot write its claim, for example because the quota is full, lets the others go first. */
static enum notify_action policy_take_turn(struct notify_policy *policy, const struct observation *seen)
{
	if (seen->shared == NULL)
		return policy->alone_ms >= NOTIFY_GRACE_MS ? NOTIFY_SEND : NOTIFY_WAIT;
	if (seen->claim_revision != 0 && seen->now_ms < policy->claim_since_ms + NOTIFY_CLAIM_MS)
		return seen->is_own_claim ? NOTIFY_SEND : NOTIFY_WAIT;
	if (policy->asked_at_ms != 0)
		return seen->now_ms >= policy->asked_at_ms + NOTIFY_CLAIM_MS ? NOTIFY_SEND : NOTIFY_WAIT;
	policy->asked_at_ms = seen->now_ms;
	return NOTIFY_CLAIM;
}

enum notify_action notify_policy_step(struct notify_policy *policy, const struct observation *seen)
{
	uint64_t step_ms = policy->now_ms != 0 ? MIN(seen->now_ms - policy->now_ms, POLICY_STEP_MS_MAX) : 0;
	policy->now_ms = seen->now_ms;
	policy->alone_ms = seen->shared == NULL ? policy->alone_ms + step_ms : 0;
	for (size_t at = 0; at < seen->notice_count; at++)
		policy_track(policy, seen->notices[at]);
	if (seen->shared != NULL)
		policy_adopt(policy, seen);
	if (seen->shared != NULL && seen->claim_revision != policy->claim_revision) {
		policy->claim_revision = seen->claim_revision;
		policy->claim_since_ms = seen->now_ms;
		policy->asked_at_ms = 0;
	}
	FOR_EACH_TRACK(track, policy->state) {
		policy_observe(policy, track, seen, step_ms);
	}
	policy_renew(policy, policy->state);
	if (policy_has_message(policy, seen, step_ms) && seen->now_ms >= policy->retry_at_ms)
		return policy_take_turn(policy, seen);
	policy->asked_at_ms = 0;
	return NOTIFY_WAIT;
}

void notify_policy_fill(const struct notify_policy *policy, Notify__Message *message, struct arena *arena)
{
	message->problems = arena_zero(arena, NOTIFY_TRACKS_MAX, sizeof(void *));
	message->cleared = arena_zero(arena, NOTIFY_TRACKS_MAX, sizeof(void *));
	FOR_EACH_TRACK(track, policy->state) {
		if (track->is_due && strcmp(track_news(track), "ERROR") == 0)
			message->problems[message->n_problems++] = track->notice;
	}
	FOR_EACH_TRACK(track, policy->state) {
		if (track->is_due && track_news(track)[0] == '\0')
			message->cleared[message->n_cleared++] = track->notice;
		else if (track->is_due && strcmp(track_news(track), "ERROR") != 0)
			message->problems[message->n_problems++] = track->notice;
	}
}

size_t notify_policy_lasting(const struct notify_policy *policy, const Notify__Message *message, struct arena *arena,
                             Notify__Notice ***ret_notices)
{
	size_t count = 0;
	*ret_notices = arena_zero(arena, NOTIFY_TRACKS_MAX, sizeof(void *));
	FOR_EACH_TRACK(track, policy->state) {
		bool lasts = track->notice->event[0] == '\0' ? track->absent_ms == 0 : track->is_present;
		if (track->told[0] != '\0' && lasts &&
		    !notice_is_among(track->notice, message->problems, message->n_problems) &&
		    !notice_is_among(track->notice, message->cleared, message->n_cleared))
			(*ret_notices)[count++] = track->notice;
	}
	return count;
}

void notify_policy_sent(struct notify_policy *policy, int64_t revision)
{
	FOR_EACH_TRACK(track, policy->state) {
		if (!track->is_due)
			continue;
		track->is_unshared = true;
		track->sent_revision = MAX(track->sent_revision, policy->revision);
		policy_tell(policy, track, track_news(track));
		policy_settle(policy, track);
	}
	policy_move_revision(policy, MAX(revision, policy->state->revision));
	policy->owes_record = policy->alone_ms != 0;
	policy->failures = 0;
	policy->asked_at_ms = policy->due_ms = 0;
}

void notify_policy_failed(struct notify_policy *policy, uint64_t now_ms)
{
	policy->retry_at_ms = now_ms + ((uint64_t)POLICY_RETRY_MS << MIN(policy->failures, POLICY_DOUBLINGS_MAX));
	policy->failures++;
}

void notify_policy_shared(struct notify_policy *policy)
{
	FOR_EACH_TRACK(track, policy->state) {
		track->is_unshared = false;
	}
	policy->is_unsaved = true;
}
