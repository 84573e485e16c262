/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How long this member has not run. After a start, it votes for nobody until the promises of its last run have ended
 * (raft/lease.h). The time since a clean stop counts towards that wait.
 *
 * The file `stopped` has the boot id of the system, the incarnation and the steady time of the stop. It counts only in
 * the same boot, and only for the next incarnation. So it need not be removed, and its loss costs only time.
 */
#pragma once

#include <stdint.h>

/* Call it when this incarnation can answer no leader any more. */
void absence_begin(const char *data_directory, uint64_t incarnation, uint64_t now_ms);
/* The time since that incarnation stopped. 0: unknown. */
uint64_t absence_ms(const char *data_directory, uint64_t incarnation, uint64_t now_ms);
