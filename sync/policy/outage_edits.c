/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/outage_edits.h"

#include <sys/param.h>

#include "base/clock.h"

/* Whether the service uses an unpublished version of this file, which a rollout will stage. */
static bool outage_edit_is_live(const struct policy *policy, const struct name *name)
{
	const struct synced *synced = policy->synced;
	if (!name_is_unpublished(name) || name_controls_access(name) || name->saved.mark != CAUSE_NONE)
		return false;
	return synced->tests.count != 0 ? name->saved.has_passed
	                                : name->saved.is_reloaded || synced->reloads.count == 0;
}

static bool outage_edit_is_published(const struct name *name)
{
	return name->decision.step == STEP_PUBLISH && name_is_done(name) && !name_controls_access(name);
}

/* If the answer to a publication is lost, the next round merely finds that the edits are no longer pending. Edits that
 * are held after the outage do not count, because whoever ends that hold can also approve them. */
void outage_edits_follow(const struct policy *policy)
{
	struct outage_edits *outage = &policy->state->outage;
	int64_t revision = MAX(policy->state->revision, policy->state->sent_revision);
	size_t waiting = 0, held = 0;
	if (!synced_is_staged(policy->synced) ||
	    outage->revision > revision) { /* the latter after a restore of the cluster */
		*outage = (struct outage_edits){0};
		return;
	}
	FOR_EACH_NAME(name, policy->names) {
		waiting += outage_edit_is_live(policy, name) && !name_is_held(name);
		held += outage_edit_is_live(policy, name) && name_is_held(name);
	}
	if (policy->is_offline && outage->since_ns == 0 && waiting != 0)
		outage->since_ns = policy->now_ns;
	if (policy->is_offline && !names_have(policy->names, name_is_unpublished))
		outage->since_ns = 0;
	if (policy->is_offline || !policy->has_decided || outage->since_ns == 0)
		return;
	if (names_have(policy->names, outage_edit_is_published) || waiting + held == 0) {
		outage->live_ms = (uint64_t)MAX(policy->now_ns - outage->since_ns, 0) / CLOCK_NS_PER_MS;
		outage->revision = revision;
	}
	if (waiting == 0)
		outage->since_ns = 0;
}
