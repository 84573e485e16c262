/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the versions that must never be copied to the other side, not even by push or pull. */
#pragma once

#include "sync/policy/context.h"

/* Sets the name's `refusals`, and those that it has `passed`. */
void refusal_decide(const struct policy *policy, struct name *name);
/* The `refuse` of file_rules. It also sets `doubt`. */
struct cause refusal_of_cluster_file(const struct policy *policy, struct name *name);
/* Why the cluster's template cannot be installed. */
struct cause refusal_of_template(const struct name *name);
