/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of sync/policy/policy.c that can stop a step. Each returns its objection, or no cause. */
#pragma once

#include "sync/policy/context.h"

struct cause guard_pause(const struct policy *policy, struct name *name);
struct cause guard_generated(const struct policy *policy, struct name *name);
struct cause guard_packages(const struct policy *policy, struct name *name);
struct cause guard_known_failure(const struct policy *policy, struct name *name);
struct cause guard_except_list(const struct policy *policy, struct name *name);
/* It also merges a local edit into its template. */
struct cause guard_template(const struct policy *policy, struct name *name);
struct cause guard_access_name(const struct policy *policy, struct name *name);
struct cause guard_failed_edit(const struct policy *policy, struct name *name);
struct cause guard_stuck_edit(const struct policy *policy, struct name *name);
void guard_find_way_back(const struct policy *policy);
struct cause guard_stage(const struct policy *policy, struct name *name);
struct cause guard_running_test(const struct policy *policy, struct name *name);

/* The --except that looks like a list of patterns, one of which would exclude this new file. NULL: there is none. */
const char *guard_find_except_list(const struct synced *synced, const struct name *name);
