/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The surroundings of the simulated nodes: virtual time, one seed, the queue of events, and each node's clocks and log.
 * Implements base/clock.h and base/log.h for the running node.
 *
 * The steady clock of a node has its own offset, and its own rate within WORLD_DRIFT_PPM of true time, as raft/lease.h
 * allows. The wall clock jumps. Events for a paused node wait.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "tests/sim/events.h"

enum {
	WORLD_NODES_MAX = 9,
	WORLD_DRIFT_PPM = 100000,
	WORLD_MS = 1000, /* microseconds */
	WORLD_S = 1000 * WORLD_MS,
};

enum world_event {
	WORLD_FIBRE,
	WORLD_FRAME,
	WORLD_UNREACHABLE,
	WORLD_BOOT,
	WORLD_CRASH,
	WORLD_FAULT,
	WORLD_CLIENT,
	WORLD_MEMBERS,
	WORLD_LEASES,
	WORLD_ACCOUNTS,
	WORLD_READS,
	WORLD_CHANGES,
	WORLD_EVENTS,
};

/* Also frees the data of the event. */
typedef void (*world_handler)(const struct event *event);

/* ---- start and end ---- */
void world_begin(uint64_t seed);
void world_end(void);
void world_handle(enum world_event kind, world_handler handler);
/* Runs until this time, or until `done` returns true. False: it never did. */
bool world_run(uint64_t until_us, bool (*done)(void));

/* ---- random numbers ---- */
uint64_t world_below(uint64_t bound); /* 0 for 0 */
uint64_t world_number(void);
bool world_chance(uint32_t ppm);

/* ---- time ---- */
uint64_t world_now_us(void);
uint64_t world_us_of(unsigned node, uint64_t steady_ns); /* when the node's clock will show this */
void world_clock_new(unsigned node);                     /* sets a new offset, because the machine was started */
void world_clock_jump(unsigned node, int64_t wall_ns);
void world_pause(unsigned node, uint64_t for_us); /* 0: ends the pause */
void world_stop(unsigned node, uint64_t for_us);  /* a pause in which the steady clock stops, too */

/* ---- events ---- */
void world_plan(enum world_event kind, unsigned node, uint64_t in_us, uint64_t number, void *data);
void world_plan_fibre(unsigned node, uint64_t in_us, uint64_t fibre, uint64_t wait);
/* Calls fn for each event of this kind in the queue. fn may take the data by setting it to NULL. */
void world_each(enum world_event kind, void (*fn)(struct event *event, void *argument), void *argument);

/* ---- the running node ---- */
unsigned world_node(void); /* 0: the simulator itself */
void world_enter(unsigned node);
void world_leave(void);

/* ---- output ---- */
extern uint64_t world_seed;
extern bool world_traces; /* prints text on standard output */
__attribute__((format(printf, 2, 3))) void world_say(unsigned node, const char *format, ...);
/* Ends the process. Prints the line that reruns the seed. */
_Noreturn __attribute__((format(printf, 1, 2))) void world_fail(const char *format, ...);
void world_hash(uint64_t number);
uint64_t world_trace_hash(void);
