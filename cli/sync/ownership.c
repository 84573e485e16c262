/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/ownership.h"

#include <string.h>

#include "cli/sync/template_steps.h"
#include "store/object/sync_attr.h"

static bool version_is_roots(const struct version *version)
{
	return strcmp(version->owner, SYNC_ATTR_ROOT) == 0;
}

/* If root created the key before this machine first synced it, a service may still depend on owning the file here. */
static bool ownership_is_in_doubt(const struct name *name)
{
	const struct copy *cluster = &name->at[SIDE_CLUSTER], *local = &name->at[SIDE_LOCAL];
	bool is_roots_on_purpose = cluster->has_past_owner && name->base.mode != 0;
	return cluster->lacks_owner && !is_roots_on_purpose && !S_ISLNK(cluster->version.mode) &&
	       version_is_roots(&cluster->version) && local->version.mode != 0 && !version_is_roots(&local->version);
}

static bool ownership_has_no_secrets(const struct name *name)
{
	const uint32_t public = S_IROTH | S_IXOTH;
	if (!name_is_directory(name))
		return name->access == ACCESS_KEYS;
	return name->base.mode == 0 && (name->at[SIDE_CLUSTER].version.mode & public) == public;
}

const char *ownership_refuse(struct round *round, struct name *name)
{
	struct copy *cluster = &name->at[SIDE_CLUSTER];
	const struct copy *local = &name->at[SIDE_LOCAL];
	bool is_pulled = name->is_chosen && round->choice != NULL && !round->choice->is_only_for_added;
	if (!ownership_is_in_doubt(name))
		return NULL;
	if (ownership_has_no_secrets(name) && owners_find(&round->owners, local->version.owner) != NULL)
		cluster->doubt = DOUBT_KEEPS_OWNER;
	else if (!is_pulled && (name_is_directory(name) || !name_controls_access(name)))
		cluster->doubt = DOUBT_HELD;
	if (cluster->doubt != DOUBT_HELD)
		return NULL;
	return arena_format(
	    &round->arena,
	    "its key in the cluster names no owner, but here it belongs to %s; run 'etcfs sync push' to "
	    "publish this version with its owner, or 'etcfs sync pull' to install the cluster's as root's",
	    local->version.owner);
}

static enum err ownership_restore_one(struct round *round, const struct name *name, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct copy *cluster = &name->at[SIDE_CLUSTER];
	Etcfs__Control__Author nobody = ETCFS__CONTROL__AUTHOR__INIT;
	struct cluster_marking marking = {.key = name_path(name, round->synced->key, &arena),
	                                  .version = cluster->version,
	                                  .is_template = name->templating == TEMPLATING_TEMPLATE,
	                                  .login = &nobody};
	if (!cluster->lacks_owner || !S_ISREG(cluster->version.mode) || name->is_done || cluster->doubt != DOUBT_NONE ||
	    name->templating == TEMPLATING_UNDECIDED || (!marking.is_template && version_is_roots(&cluster->version)))
		return ERR_OK;
	TRY(cluster_read(round->cluster, marking.key, &arena, &marking.content, problem));
	if (marking.content.size == 0) /* an editor may have created it, and not have written it yet */
		return ERR_OK;
	return cluster_mark(round->cluster, &marking, problem);
}

void ownership_restore(struct round *round)
{
	const Etcfs__Control__StatusResponse *status = round->cluster->status;
	struct problem problem;
	enum err err = ERR_OK;
	if (status->observing != NULL || status->reads_only || round->synced->is_receive_only)
		return;
	for (size_t at = 0; at < round->state.names.count && (err == ERR_OK || err == ERR_CONFLICT); at++)
		err = ownership_restore_one(round, round->state.names.all[at], &problem);
}
