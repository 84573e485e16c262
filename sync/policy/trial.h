/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which runs of the checks a round needs, and holds the steps of one direction that fail them.
 *
 *  1. All steps pass or fail together, as the machines that get them will see them.
 *  2. Local changes that are not published are left out of the check if they would decide it. So a local typo does not
 *     block the cluster's changes, and no edit is published that only works with a file that is held here.
 *  3. If that fails, each change of access files gets a check of its own. One that takes access away also
 *     passes if the check reports nothing that it does not report without the change. A sudoers file is left out if a
 *     file that is not applied with it has taken over one of its rules, or restricts one of its new rules.
 *  4. An incoming access file that still fails is applied in part if it removes lines: sync/policy/partial.h.
 *  5. If no access file is changing, a pull that fails together with other incoming changes gets a check of its own.
 */
#pragma once

#include "client/reload/run.h"
#include "sync/policy/context.h"

/* The steps that one run of the checks is about. The steps of one change have been pending since the same moment. */
struct trial {
	enum step step;
	enum { TRIAL_ALL, TRIAL_CHOSEN, TRIAL_ACCESS, TRIAL_REVOCATIONS, TRIAL_NONE } part;
	const struct name *change; /* one of its names, for TRIAL_ACCESS and TRIAL_REVOCATIONS */
	bool hides_local;          /* other local changes are replaced by the cluster's versions */
	struct bytes sudoers;      /* the content of the local sudoers files, once the check has failed */
	const struct name **left_out;
	size_t left_out_count;
};

/* Whether the checks have to see the cluster's version of this name instead of the local one. */
bool trial_shows_cluster(const struct trial *trial, const struct name *name);

struct checker {
	enum err (*run)(void *argument, const struct trial *trial, struct shell_result *ret_result,
	                struct problem *ret_problem);
	void *argument;
	bool has_passed; /* set by trial_check(): the local files pass as they will be after all these steps */
};

/* `step` is STEP_PUBLISH, or STEP_APPLY after staging. */
enum err trial_check(const struct policy *policy, enum step step, struct checker *checker, struct problem *ret_problem);
