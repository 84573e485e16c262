/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/upgrade.h"

#include <string.h>
#include <sys/stat.h>

#include "sync/policy/outcome.h"

/* dpkg keeps the mode and the owner, so a change of them is somebody else's. */
bool upgrade_is_plausible(const struct name *name)
{
	const struct version *local = &name->at[SIDE_LOCAL];
	return name->saved.mark == CAUSE_DPKG && name->facts.is_configured && !name->facts.is_busy &&
	       name->saved.conffile.backup_ns == name->facts.conffile.backup_ns && S_ISREG(local->mode) &&
	       local->mode == name->base.mode && strcmp(local->owner, name->base.owner) == 0 &&
	       !name_is_base(name, SIDE_LOCAL) && name_is_base(name, SIDE_CLUSTER) && !name_controls_access(name) &&
	       name->saved.templating == TEMPLATING_NONE && !name->saved.publishing.is_open;
}

static bool upgrade_delays(const struct name *name)
{
	return name->decision.cause.code == CAUSE_TOGETHER || name->decision.cause.code == CAUSE_EDIT_NEEDS_HELD;
}

/* dpkg's database cannot be read while dpkg is running, so meanwhile it is enough that the file was a conffile. */
bool upgrade_is_routine(const struct names *names, const struct name *name)
{
	bool is_known = name->facts.conffile.hash != 0;
	bool may_be_upgrade = is_known ? name->facts.upgrade != 0 : name->saved.conffile.hash != 0;
	return name->decision.cause.code == CAUSE_DPKG && may_be_upgrade && name_exists(name, SIDE_LOCAL) &&
	       name_is_base(name, SIDE_CLUSTER) && !name_controls_access(name) && !names_have(names, upgrade_delays);
}

bool upgrade_compare(const struct policy *policy, struct name *name)
{
	if (name->facts.is_agreed)
		decision_copy(name, SIDE_LOCAL);
	return name->facts.is_agreed;
}

static bool upgrade_is_other_edit(const struct name *name)
{
	return name_is_to_publish(name) && !name->facts.is_agreed;
}

/* The revision of an upgrade skips the stages, so nothing else may be in it. The edit goes first, because it may be a
 * revocation. */
void upgrade_keep_apart(const struct policy *policy)
{
	if (!names_have(policy->names, upgrade_is_other_edit))
		return;
	FOR_EACH_NAME(name, policy->names)
		if (upgrade_is_sent(name))
			outcome_stop(name, cause_of(name->saved.mark));
}

bool upgrade_is_sent(const struct name *name)
{
	return name->facts.is_agreed && name->decision.step == STEP_PUBLISH;
}

void upgrade_remember(struct name *name)
{
	if (name->facts.conffile.hash != 0 && !name->facts.is_busy && name_is_base(name, SIDE_LOCAL))
		name->saved.conffile = name->facts.conffile;
}
