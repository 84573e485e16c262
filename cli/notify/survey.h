/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the findings, holds and rollouts that a node reports into notices. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"
#include "cli/notify/policy.h"

/* Cuts the text to a length that fits into a line of a mail, and escapes its control characters. */
char *survey_text(struct bytes text, struct arena *arena);
void survey_add_down(const char *member, const char *problem, struct observation *seen, struct arena *arena);
void survey_add_plans(const Etcfs__Control__PlansResponse *plans, struct observation *seen, struct arena *arena);
/* Asks the machines which files and paths are meant. If the members cannot be asked, it sets seen->shared to NULL. */
void survey_add_findings(const struct invocation *invocation, const Etcfs__Control__StatusResponse *status,
                         struct observation *seen, struct arena *arena);
