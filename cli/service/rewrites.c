/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/rewrites.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/proto.h"

enum {
	REWRITES_HABIT_RUNS = 5, /* A person rarely saves during so many runs, and never between them. */
	REWRITES_OWN_RUNS = 9,   /* A script may, so this node's changes must also outlast the runs with a pause. */
	/* A check that writes only what another machine has overwritten leaves the file alone in some runs. */
	REWRITES_GAP_RUNS = 3,
	REWRITES_OTHERS_MS = 10000,
};

static void rewrites_remove(struct rewrites *rewrites, struct rewrite *rewrite)
{
	free((void *)rewrite->key.data);
	*rewrite = rewrites->all[--rewrites->count];
}

static bool rewrites_is_recent(const struct rewrites *rewrites, const struct rewrite *rewrite)
{
	return rewrite->runs != 0 && rewrites->run - rewrite->last_run < REWRITES_GAP_RUNS;
}

/* With many machines, this node may run several times before the same other machine writes again. */
static bool rewrites_is_kept(const struct rewrites *rewrites, const struct rewrite *rewrite)
{
	bool is_repeated_by_others = !rewrite->is_own && rewrite->runs > 1;
	return rewrites_is_recent(rewrites, is_repeated_by_others ? &rewrites->any : rewrite);
}

static void rewrites_count(const struct rewrites *rewrites, struct rewrite *rewrite)
{
	if (rewrite->last_run != rewrites->run && rewrite->runs < REWRITES_OWN_RUNS)
		rewrite->runs++;
	rewrite->last_run = rewrites->run;
}

/* Only now is it known which new files were not temporary ones. */
void rewrites_note_run(struct rewrites *rewrites, uint64_t run_ms, uint64_t spread_ms)
{
	for (size_t at = rewrites->count; at-- > 0;) {
		struct rewrite *rewrite = &rewrites->all[at];
		bool is_left = rewrite->is_new && !rewrite->is_gone;
		rewrite->is_new = false;
		if (is_left)
			rewrites_count(rewrites, rewrite->is_own ? &rewrites->own_series : &rewrites->others_series);
		if (is_left || !rewrites_is_kept(rewrites, rewrite))
			rewrites_remove(rewrites, rewrite);
	}
	if (!rewrites_is_recent(rewrites, &rewrites->any))
		rewrites->any.runs = 0;
	if (!rewrites_is_recent(rewrites, &rewrites->own_series))
		rewrites->own_series.runs = 0;
	if (!rewrites_is_recent(rewrites, &rewrites->others_series))
		rewrites->others_series.runs = 0;
	rewrites->run++;
	rewrites->run_ms = run_ms;
	/* Another machine may have to finish a run and a pause before its next run. */
	rewrites->others_ms = REWRITES_OTHERS_MS + 3 * run_ms + spread_ms;
}

void rewrites_note_end(struct rewrites *rewrites, int64_t revision)
{
	rewrites->revision = revision;
	rewrites->until_ms = revision == INT64_MAX ? UINT64_MAX : clock_steady_ms() + rewrites->others_ms;
}

static struct rewrite *rewrites_lookup(struct rewrites *rewrites, struct bytes key)
{
	for (size_t at = 0; at < rewrites->count; at++)
		if (bytes_equal(rewrites->all[at].key, key))
			return &rewrites->all[at];
	return NULL;
}

static bool rewrites_is_certain(const struct rewrite *rewrite)
{
	return rewrite->is_own && rewrite->runs >= REWRITES_OWN_RUNS;
}

static bool rewrites_has_series(const struct rewrites *rewrites, bool is_own)
{
	return is_own ? rewrites->own_series.runs >= REWRITES_OWN_RUNS
	              : rewrites->others_series.runs >= REWRITES_HABIT_RUNS;
}

static bool rewrites_is_ignored(const struct rewrites *rewrites, const struct rewrite *rewrite)
{
	return rewrite->runs >= (rewrite->is_own ? REWRITES_OWN_RUNS : REWRITES_HABIT_RUNS) ||
	       ((rewrite->is_new || rewrite->is_gone) && rewrites_has_series(rewrites, rewrite->is_own));
}

/* A key that is known to be rewritten here stays so after an edit, so that the loop does not begin again. Without such
 * a key, this node's edit suggests that a busy client has also made the changes during the runs. */
static void rewrites_note_edit(struct rewrites *rewrites, struct rewrite *rewrite, bool is_own)
{
	bool has_certain = rewrites_has_series(rewrites, true);
	if (rewrite != NULL && !rewrites_is_certain(rewrite))
		rewrites_remove(rewrites, rewrite);
	for (size_t at = 0; at < rewrites->count; at++)
		has_certain |= rewrites_is_certain(&rewrites->all[at]);
	if (is_own && !has_certain)
		rewrites->any.runs = rewrites->own_series.runs = 0;
}

bool rewrites_add(struct rewrites *rewrites, const Etcfs__Control__Event *event, int64_t revision, bool is_own)
{
	struct bytes key = proto_bytes(event->record->key);
	struct rewrite *rewrite = rewrites_lookup(rewrites, key);
	if (is_own ? revision > rewrites->revision : clock_steady_ms() >= rewrites->until_ms) {
		rewrites_note_edit(rewrites, rewrite, is_own);
		return false;
	}
	if (is_own)
		rewrites_count(rewrites, &rewrites->any);
	else if (rewrite != NULL && rewrite->is_own)
		return rewrites_is_certain(rewrite);
	else if (!rewrites_are_habit(rewrites))
		return false;
	if (rewrite == NULL && rewrites->count == REWRITES_KEYS_MAX)
		return rewrites_find(rewrites) != NULL;
	if (rewrite == NULL) {
		rewrite = &rewrites->all[rewrites->count++];
		*rewrite = (struct rewrite){.key = bytes_of(memory_dup(key.data, key.size), key.size),
		                            .is_new = event->created};
	}
	rewrite->is_own |= is_own;
	rewrite->is_gone = event->type == ETCFS__CONTROL__EVENT_TYPE__delete;
	rewrites_count(rewrites, rewrite);
	return rewrites_is_ignored(rewrites, rewrite);
}

bool rewrites_are_habit(const struct rewrites *rewrites)
{
	return rewrites->any.runs >= REWRITES_HABIT_RUNS;
}

uint64_t rewrites_pause_ms(const struct rewrites *rewrites)
{
	return rewrites_are_habit(rewrites) && rewrites->any.runs < REWRITES_OWN_RUNS ? rewrites->run_ms : 0;
}

const struct rewrite *rewrites_find(const struct rewrites *rewrites)
{
	const struct rewrite *found = NULL;
	for (const struct rewrite *one = rewrites->all; one < rewrites->all + rewrites->count; one++)
		if (rewrites_is_ignored(rewrites, one) && one->last_run == rewrites->run &&
		    (found == NULL || found->is_gone))
			found = one;
	return found;
}

void rewrites_fini(struct rewrites *rewrites)
{
	while (rewrites->count != 0)
		rewrites_remove(rewrites, rewrites->all);
}
