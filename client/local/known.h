/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The services that etcfs knows: where their files are, how they are checked or tested, and how a reload shows.
 *
 * A row's check and test are never written to the sync list. They are looked up each time, so they also apply to a
 * service that is installed later, and to a path that was imported.
 */
#pragma once

#include "client/local/preview.h"
#include "client/local/synced.h"

enum { KNOWN_PATTERNS_MAX = 2 };

/* In `program`, `check` and `test`, {N} stands for the Nth directory of the path: {3} is 8.2 in /etc/php/8.2/fpm. */
struct known_service {
	const char *patterns[KNOWN_PATTERNS_MAX + 1]; /* The row is for everything at and below these paths. */
	const char *program;                          /* A machine without it has nothing to break. */
	const char *check;                            /* may be NULL */
	const char *script;                           /* If it is set, it runs instead, and `check` is only its name. */
	bool (*check_permissions)(const void *synced); /* It needs no program. May be NULL. */
	const char *test;                              /* may be NULL */
	bool is_mandatory;    /* A mistake locks the administrator out, so no --check replaces the row. */
	bool check_chowns;    /* Its check changes the owners of directories that the running service uses. */
	bool has_new_workers; /* It can refuse a reload in silence. One that succeeds replaces its worker processes. */
};

/* A row, with the names of a path filled in. */
struct known_match {
	const struct known_service *service;
	const char *check, *test; /* NULL if the row has none, or its program is not installed */
};

struct known_matches {
	struct known_match *all;
	size_t count;
};

/* The row for a file or directory, whether or not its program is installed. NULL: there is none. */
const struct known_service *known_find(const char *path);
/* The row for a program such as "nginx", or for the unit of the same name. NULL: there is none. */
const struct known_service *known_find_unit(const char *unit);
/* The rows that apply to the entry on this machine now. A directory above a service's files has its row only if such
 * files are synced, or are in one of the previews. */
struct known_matches known_match(const struct synced *synced, const struct preview *previews, size_t preview_count,
                                 struct arena *arena);
/* Whether the entry is above a service's files, so that a change could bring it a check by creating them. */
bool known_may_gain_check(const struct synced *synced);
/* Gives an entry without a test those of its rows. */
void known_set_tests(struct synced *synced, struct arena *arena);
/* Whether the path can have a row that --check '' turns off. */
bool known_is_optional(const char *path);
/* Whether the command is the check of a row with `check_chowns`. */
bool known_check_chowns(const char *command);
/* The value of PATH for checks, reloads and tests. */
const char *known_search_path(struct arena *arena);
