/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how long an outage has kept local edits from being approved. The report passes that on to the coordinator of
 * the rollout (api/rollout/stages.h). */
#pragma once

#include "sync/policy/context.h"

/* At the end of a round: updates the state's struct outage_edits. */
void outage_edits_follow(const struct policy *policy);
