/* SPDX-License-Identifier: Apache-2.0 */
/* The threads that have ever got attributes from this mount, or opened something. Others can set a watch only by what
 * the kernel has just cached. All zero is the empty set; memory is used only for the numbers that occur.
 * ON_ANY_THREAD */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { ASKERS_THREADS = 1 << 22 /* Linux: PID_MAX_LIMIT */ };

struct askers {
	bool has_all; /* an earlier daemon has served the mount */
	_Atomic uint8_t bits[ASKERS_THREADS / 8];
};

static inline bool askers_have(const struct askers *askers, int32_t thread)
{
	return askers->has_all ||
	       (atomic_load(&askers->bits[(uint32_t)thread % ASKERS_THREADS / 8]) >> (thread & 7) & 1);
}

static inline void askers_add(struct askers *askers, int32_t thread)
{
	if (!askers_have(askers, thread))
		atomic_fetch_or(&askers->bits[(uint32_t)thread % ASKERS_THREADS / 8], (uint8_t)(1U << (thread & 7)));
}
