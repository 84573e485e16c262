/* SPDX-License-Identifier: Apache-2.0 */
/* Reports events that could not be raised. A watcher may then keep an old configuration for good, so the operator has
 * to know which file it was. */
#include "base/clock.h"
#include "base/log.h"
#include "fs/replay/route.h"

enum {
	LOSS_REPORTED_MS = 60 * 60 * 1000,
	LOSS_PERIOD_MS = 60 * 1000,
	LOSS_LINES_MAX = 100, /* In each period, because a node without a helper loses every event. */
};

void replay_set_lost_ms(struct replay *replay, uint64_t lost_ms)
{
	atomic_store(&replay->losses.last_ms, lost_ms);
	ledger_put(replay->options.ledger, &replay->losses.entry,
	           LEDGER_RECORD(LOST_EVENT_MS, .lost_event_ms = lost_ms));
}

bool replay_has_lost_events(struct replay *replay)
{
	uint64_t last_ms = atomic_load(&replay->losses.last_ms);
	return last_ms != 0 && clock_steady_ms() < last_ms + LOSS_REPORTED_MS;
}

/* Returns the number of losses in the current period. */
static uint64_t loss_count(struct replay *replay, uint64_t *counter)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	struct replay_losses *losses = &replay->losses;
	uint64_t now_ms = clock_steady_ms();
	++*counter;
	replay_set_lost_ms(replay, now_ms);
	if (now_ms >= losses->period_end_ms) {
		losses->period_end_ms = now_ms + LOSS_PERIOD_MS;
		losses->period_count = 0;
	}
	return ++losses->period_count;
}

static void loss_log(struct replay *replay, const struct step_place *place, const char *reason)
{
	AUTO_ARENA struct arena arena = {0};
	if (place->name == NULL || step_place_is_temporary(place))
		return;
	const char *directory = route_path(replay, place->directory, &arena);
	log_warn("event_lost", "path=%s reason=\"%s\" remedy=\"reload the programs that watch this path\"",
	         arena_format(&arena, "%s/%s%s", replay->options.mount_point, directory != NULL ? directory : ".../",
	                      place->name),
	         reason);
}

void replay_report_loss(struct replay *replay, const struct step *step, uint64_t *counter, const char *reason)
{
	uint64_t count = loss_count(replay, counter);
	if (count <= LOSS_LINES_MAX) {
		loss_log(replay, &step->at, reason);
		loss_log(replay, &step->to, reason);
	} else if (count == LOSS_LINES_MAX + 1) {
		log_warn("event_lost",
		         "path=%s reason=\"too many lost events to list in this minute\" "
		         "remedy=\"reload all programs that watch files on this mount\"",
		         replay->options.mount_point);
	}
}
