/* SPDX-License-Identifier: Apache-2.0 */
/* Prints what rounds have found and done. */
#pragma once

#include "cli/sync/session.h"

enum { SHOW_COLUMN_WIDTH = sizeof "to publish" - 1 /* the longest word before a path */ };

/* Prints the steps that were made, or those of a dry run, and where old files were kept. Nothing with --json. */
void show_steps(const struct round *round);

/* Adds the state of the last round's paths to session->summary, and prints their warnings. `below` is as in struct
 * choice, and selects among the paths of an entry with parts. */
void show_add(struct session *session, const char *below);
/* The same, but an earlier state of those paths no longer counts. */
void show_replace(struct session *session, const char *below);
/* Prints the summary, with remedies. EXIT_FAILED: something is held. */
[[nodiscard]] enum cli_exit show_summary(struct session *session);
