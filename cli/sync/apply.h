/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The phase of a round that installs the cluster's changes. The state is saved before any file changes, with the
 * reload that will be due, so a crash loses no reload.
 */
#pragma once

#include "cli/sync/round.h"

/* Afterwards each STEP_TAKE is done, held or waiting. */
enum err apply_steps(struct round *round, struct problem *ret_problem) MUST_USE;
/* The end of apply_steps(): puts the staged files in place. */
enum err apply_staged(struct round *round, struct problem *ret_problem) MUST_USE;
/* For /etc/hosts: sets `old` to the version of the whole file, and adds this machine's own lines to `content`. */
enum err apply_merge_hosts(struct round *round, struct version *old, struct bytes *content, struct arena *arena,
                           struct problem *ret_problem) MUST_USE;
