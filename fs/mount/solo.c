/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/solo.h"

#include "base/clock.h"
#include "base/wait.h"
#include "fs/options.h"

void solo_init(struct solo *solo)
{
	pthread_mutex_init(&solo->mutex, NULL);
	wait_cond_init(&solo->ended);
}

void solo_fini(struct solo *solo)
{
	pthread_cond_destroy(&solo->ended);
	pthread_mutex_destroy(&solo->mutex);
}

static void solo_step_aside(struct solo *solo)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&solo->mutex);
	for (uint64_t seen = 0, streak; (streak = atomic_load(&solo->streak)) >= SOLO_REQUESTS; seen = streak) {
		if (streak == seen) {
			atomic_store(&solo->streak, 0);
			pthread_cond_broadcast(&solo->ended);
			return;
		}
		wait_until(&solo->ended, &solo->mutex, clock_steady_ns() + SOLO_PAUSE_MS * CLOCK_NS_PER_MS);
	}
}

void solo_begin_read(struct solo *solo)
{
	if (atomic_load(&solo->streak) >= SOLO_REQUESTS && atomic_load(&solo->readers) != 0)
		solo_step_aside(solo);
	atomic_fetch_add(&solo->readers, 1);
}

void solo_end_read(struct solo *solo, uint32_t caller)
{
	atomic_fetch_sub(&solo->readers, 1);
	if (caller == 0)
		return;
	if (atomic_exchange(&solo->caller, caller) == caller) {
		atomic_fetch_add(&solo->streak, 1);
	} else if (atomic_exchange(&solo->streak, 0) >= SOLO_REQUESTS) {
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&solo->mutex);
		pthread_cond_broadcast(&solo->ended);
	}
}
