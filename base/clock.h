/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All clocks in one place, so that other code gets the time as an argument. Nanoseconds. The core, the store and the
 * simulator never call these functions.
 */
#pragma once

#include <stdint.h>

#define CLOCK_NS_PER_US UINT64_C(1000)
#define CLOCK_NS_PER_MS UINT64_C(1000000)
#define CLOCK_NS_PER_S UINT64_C(1000000000)
#define CLOCK_MS_PER_S INT64_C(1000)

/* CLOCK_BOOTTIME. It also runs while the machine is suspended, so a lease cannot outlive a suspend. */
uint64_t clock_steady_ns(void);
uint64_t clock_steady_ms(void);
/* CLOCK_MONOTONIC, which stops during a suspend. It is the only clock to compare with the times that systemd shows. */
uint64_t clock_systemd_us(void);
/* CLOCK_REALTIME since 1970. For records that people read, never for an order or a deadline. */
int64_t clock_wall_ns(void);
/* The CPU time of the calling thread. */
uint64_t clock_thread_ns(void);
