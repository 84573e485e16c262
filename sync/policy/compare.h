/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of sync/policy/policy.c that compare the three versions of a name. Each returns whether it applies. */
#pragma once

#include "sync/policy/context.h"

/* Before the refusals. If the answer to a publication was lost, but the cluster has that version, it is the base. */
void compare_confirm(struct name *name);
/* Before the first row: forgets the previous decision, and ends the marks whose causes are gone. */
void compare_begin(struct name *name);

bool compare_ignored(const struct policy *policy, struct name *name);
bool compare_overridden(const struct policy *policy, struct name *name);
bool compare_busy(const struct policy *policy, struct name *name);
bool compare_untested(const struct policy *policy, struct name *name);
bool compare_equal(const struct policy *policy, struct name *name);
bool compare_chosen(const struct policy *policy, struct name *name);
bool compare_refused(const struct policy *policy, struct name *name);
bool compare_marked(const struct policy *policy, struct name *name);
bool compare_one_sided(const struct policy *policy, struct name *name);
bool compare_conflict(const struct policy *policy, struct name *name);

/* In place of all these, as long as the cluster has not been listed. */
void compare_alone(struct name *name);
