/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the options of a synced path that probably do not mean what their author intended, such as several patterns in
 * one --except, or a command in quotes. The rules are the same for flags, lists and setup files.
 *
 * Invariants:
 *  1. A value is never reinterpreted, because earlier releases may have stored it.
 *  2. A value is refused only if it is new on this machine, and could not have done what was meant on any machine.
 */
#pragma once

#include "client/local/synced.h"

/* Returns a warning for each option of the path that looks like a mistake. Each warning says how to correct it. */
struct setting_list suspect_warnings(const struct synced *synced, struct arena *arena);
/* For a complete entry that is about to be added. It reads this machine's stored entry to see which values are new. */
enum err suspect_check(const struct synced *synced, struct problem *ret_problem);
