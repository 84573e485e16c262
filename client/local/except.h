/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The patterns of --except, in the style of .gitignore and rsync. A pattern without a slash matches a name
 * at any depth. One with a slash matches from the synced directory, or from the root if it is an absolute path.
 *
 * Patterns keep secrets on their machine. So where the styles disagree about a wildcard, the wider meaning applies, and
 * a later release must never make a pattern match less.
 */
#pragma once

#include "base/arena.h"
#include "base/problem.h"
#include "base/setting.h"

/* The form that is saved and matched: without trailing slashes, and with `top` in place of a leading ".". */
const char *except_normalize(const char *pattern, const char *top, struct arena *arena);
/* Refuses syntax of other tools that would silently match nothing. Saved patterns are not checked again. */
enum err except_check(const char *pattern, struct problem *ret_problem);
/* `rest` is the end of the absolute `path`, after the synced directory: "/a/b". It does not allocate. */
bool except_matches(const char *pattern, const char *path, const char *rest);

/* The patterns that a normalized one was probably meant to be, if it looks like a list: "a, b", "a b", "['a']" or
 * "*.{a,b}". Empty: it looks like a single pattern. A backslash before a separator says that it is part of a name. */
struct setting_list except_split(const char *pattern, const char *top, struct arena *arena);
