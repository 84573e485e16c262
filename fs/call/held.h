/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests that cannot be answered until the kernel's cache has been corrected. No thread waits with them: they stay in
 * a list, and continue when their condition ends. The rule numbers are those of fs/cache/cache.h. ON_ANY_THREAD
 */
#pragma once

#include <stdbool.h>

struct call;
struct fs;
struct kv_view;

enum {
	/* The helper can be stuck on a directory's lock, whose holder waits here for the helper. After this time, the
	 * requests that may come from the holder get ESTALE, so the kernel releases the lock and repeats the call. The
	 * others wait until the read timeout, because the kernel repeats a call only once, and fstat(2) never. */
	HELD_STUCK_MS = 1500,
	/* The limit for rule 10, which the next held_review() enforces. The request may come from a program that has
	 * locked the new parent. Then the helper cannot move anything into it until the request is answered. */
	HELD_ARRIVAL_MS = 300,
	/* When a request reaches that limit, rule 10 is switched off for this long, in all directories. The replay has
	 * a single queue, so each such request delays all later events, and a few programs could keep it far behind. */
	HELD_ARRIVAL_PAUSE_MS = 30 * 1000,
};

struct held_calls *held_new(void);
void held_free(struct held_calls *calls);
/* Continues the calls whose condition has ended. */
void held_continue(void *fs);
/* The same, and fails the calls that have waited too long. The background thread calls this at every tick. */
void held_review(struct fs *fs);
/* Fails all calls that still wait. Call it after cache_stop(), and again when the replica has stopped. */
void held_give_up(struct fs *fs);

/* Holds the call while `waits` returns true, and then passes it to `then`. `waits` may take only leaf mutexes. Returns
 * false, without calling `then`, if there is nothing to wait for. */
bool call_hold(struct call *call, bool (*waits)(struct call *call), void (*then)(struct call *call));
/* A `then` that executes the call again, with a new view. */
void call_look_again(struct call *call);
/* A directory's GETATTR must wait while the kernel has stale dentries in it (rule 4), or while a directory has yet to
 * be moved into it (rule 10). Returns true if the call now waits; it is run again when the wait ends. */
bool call_hold_directory(struct call *call, struct kv_view *view);
/* Runs a parked call that removes or renames a name, once the dentries of its names have expired (rule 5). */
void call_run_removal(struct call *call);
