/* SPDX-License-Identifier: Apache-2.0 */
/* COMPAT 0.8.0: its plans have only keys, and its `apply` stores the modes as they are sent and ignores ACLs. So the
 * command predicts the attributes, and limits the modes itself. */
#pragma once

#include "cli/change/change.h"

/* Whether the plan writes files, but does not return their attributes. */
bool former_has_planned(const struct change *change);
/* Applies attr_mode_of_copy() to the request, and refuses it if the daemon would have to update or inherit an ACL. */
enum cli_exit former_limit_modes(const struct change *change, Etcfs__Control__ApplyRequest *request) MUST_USE;
/* Gives a copy of the requested file the attributes that it will keep of the present one, which may be NULL. */
void former_predict(const struct change *change, const Etcfs__Control__ApplyFile *now,
                    Etcfs__Control__ApplyFile *wanted);
