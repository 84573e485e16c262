/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the excuses that checker_excuse() has recorded, and counts how often the checker needs each. */
#pragma once

#include "tests/sim/sync/checker.h"

void excuses_reset(void);
/* Whether an excuse of at least this kind covers the file on the machine. With ALL_FILES, one for any file will do. */
bool excuses_cover(enum excuse kind, const struct machine *machine, const char *name);
/* Counts an exception that needs no record. Returns `applies`. */
bool excuses_count(const char *why, bool applies);
/* Call it after judging a machine at rest. Until then, each excuse is counted only once. */
void excuses_end_machine(void);
