/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/guards.h"

#include <string.h>
#include <sys/stat.h>

#include "client/local/except.h"
#include "client/local/parts.h"
#include "sync/policy/access.h"
#include "sync/policy/earlier.h"
#include "sync/policy/refusal.h"
#include "sync/policy/verify.h"

static struct cause guard_if(bool objects, enum cause_code code)
{
	return objects ? cause_of(code) : NO_CAUSE;
}

/* Additions to an access file pile up during a pause. They must not keep a later removal from the machine. */
struct cause guard_pause(const struct policy *policy, struct name *name)
{
	name->decision.loses_lines = policy->synced->is_paused && access_loses_lines(policy, name);
	return guard_if(policy->synced->is_paused && !name->decision.loses_lines, CAUSE_PAUSED);
}

struct cause guard_generated(const struct policy *policy, struct name *name)
{
	return guard_if(name_is_to_publish(name) && generated_is_suspect(name), CAUSE_MAYBE_GENERATED);
}

/* A joining machine keeps its default files while a package manager may still be installing more of them. */
struct cause guard_packages(const struct policy *policy, struct name *name)
{
	return guard_if(name->saved.is_default && name->facts.access == ACCESS_NONE && policy->accounts == NULL &&
	                    policy->ask->runs_packages(policy->source),
	                CAUSE_AWAITS_PACKAGES);
}

/* A dry run neither runs checks nor tries steps, so it shows what the last round has found for the same versions. */
struct cause guard_known_failure(const struct policy *policy, struct name *name)
{
	struct cause before = name->saved.cause;
	bool has_failed =
	    cause_is(before, CLASS_CHECK) || cause_is(before, CLASS_ERROR) || before.code == CAUSE_TOGETHER;
	bool has_changed = name->facts.has_changed[SIDE_LOCAL] || name->facts.has_changed[SIDE_CLUSTER];
	return policy->is_dry_run && has_failed && !has_changed && !name->decision.is_chosen ? before : NO_CAUSE;
}

/* ---- patterns that look like lists ---- */

static bool guard_matches_any(struct setting_list patterns, const char *path, const char *top)
{
	for (size_t at = 0; at < patterns.count; at++)
		if (except_matches(patterns.words[at], path, path + strlen(top)))
			return true;
	return false;
}

/* An --except such as "a, b" or "*.{a,b}" is matched as one pattern. If one of its parts matches a new local file or a
 * directory above it, the administrator probably meant to keep that file on this machine, so it is held. Files that the
 * cluster already has are exempt, so no revocation is held. */
const char *guard_find_except_list(const struct synced *synced, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	if (synced_is_users(synced) || name_exists(name, SIDE_CLUSTER) || !name_exists(name, SIDE_LOCAL) ||
	    name_is_directory(name) || name->facts.lists_revoked)
		return NULL;
	const struct synced own = parts_path(synced, parts_find(synced, name->text));
	for (size_t at = 0; at < own.except_count; at++) {
		const struct setting_list parts = except_split(own.except[at], own.path, &arena);
		for (const struct name *above = name; parts.count != 0 && above->parent != NULL; above = above->parent)
			if (guard_matches_any(parts, name_path(above, synced->path, &arena), own.path))
				return own.except[at];
	}
	return NULL;
}

struct cause guard_except_list(const struct policy *policy, struct name *name)
{
	const char *pattern = name_is_to_publish(name) ? guard_find_except_list(policy->synced, name) : NULL;
	return pattern != NULL ? cause_with(policy->arena, CAUSE_EXCEPT_LIST, synced_quote(pattern, policy->arena))
	                       : NO_CAUSE;
}

/* ---- templates: what one renders to on this machine must never reach the others ---- */

static const char *guard_quote_key(const struct policy *policy, const struct name *name)
{
	return synced_quote(name_path(name, policy->synced->key, policy->arena), policy->arena);
}

/* The merge fails if the edit adds a tag, or changes, removes or duplicates a line that has one, or makes it ambiguous
 * which line that is. Unless it is pushed, it also fails with ERR_EXISTS if it adds a line with this machine's name, or
 * with an address that a tag has found. */
static struct cause guard_merge_edit(const struct policy *policy, struct name *name)
{
	const struct rendition *rendition = name->facts.rendition;
	struct template_edit edit = {
	    .source = rendition->source, .facts = rendition->machine, .allows_own_values = name->decision.is_chosen};
	struct problem problem;
	if (policy->ask->read(policy->source, name, SIDE_LOCAL, policy->arena, &edit.edited, &problem) != ERR_OK)
		return cause_of(CAUSE_BEING_WRITTEN);
	enum err err = template_merge(&edit, policy->arena, &name->decision.template, &problem);
	if (err == ERR_OK)
		return NO_CAUSE;
	return cause_with(policy->arena, err == ERR_EXISTS ? CAUSE_TEMPLATE_OWN_VALUE : CAUSE_TEMPLATE_CONFLICT,
	                  problem.text, guard_quote_key(policy, name));
}

/* Holds a file that has gained a line which a template in this path has rendered with this machine's values (a trace).
 * The file was probably copied or renamed from the template's output, and would give those values to all machines. Once
 * it is held, the machine's name and addresses count on any line, because people go on to adapt the lines around them.
 * The hold ends when the values are removed. Access files are exempt. */
static struct cause guard_template_copy(const struct policy *policy, struct name *copy)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes before, text;
	struct problem problem;
	if (copy->decision.is_chosen || name_controls_access(copy) || !policy->cluster->has_traces)
		return NO_CAUSE;
	if (policy->ask->read(policy->source, copy, SIDE_LOCAL, &arena, &text, &problem) != ERR_OK)
		return cause_of(CAUSE_BEING_WRITTEN);
	FOR_EACH_NAME(name, policy->names) {
		const struct setting_list traces = name->saved.traces;
		if (traces.count == 0 || !template_has_new_trace(traces, BYTES_NONE, text, copy->saved.is_copy))
			continue; /* most edits end here, without a request to the node */
		if (policy->ask->read(policy->source, copy, SIDE_CLUSTER, &arena, &before, &problem) != ERR_OK)
			return cause_of(CAUSE_BEING_WRITTEN);
		if (template_has_new_trace(traces, before, text, copy->saved.is_copy)) {
			copy->saved.is_copy = true;
			return cause_with(policy->arena, CAUSE_TEMPLATE_COPIED, guard_quote_key(policy, name));
		}
	}
	return NO_CAUSE;
}

/* If a template's output is deleted here, or replaced with a link or a directory, it is held until it is a regular file
 * again. Otherwise a file that is moved away and back would return as an ordinary file with this machine's values.
 * Access files are exempt, because deleting one may be a revocation, and a lost synced path is `removed-here` instead.
 * A template that the cluster has lost is deleted or held like any other file, so only a push finds it missing. That
 * push is held, because it would publish this machine's values. */
struct cause guard_template(const struct policy *policy, struct name *name)
{
	bool was_template = name->saved.templating == TEMPLATING_TEMPLATE;
	if (!name_is_to_publish(name))
		return NO_CAUSE;
	if (!S_ISREG(name->at[SIDE_LOCAL].mode))
		return guard_if(name_is_template(name) && !name_controls_access(name), CAUSE_TEMPLATE_DELETED);
	if (refusal_of_template(name).code != CAUSE_NONE)
		return refusal_of_template(name);
	if (was_template && name->facts.rendition != NULL)
		return guard_merge_edit(policy, name);
	if (was_template && name->base.mode != 0)
		return cause_of(CAUSE_TEMPLATE_MISSING);
	return guard_template_copy(policy, name);
}

/* ---- tests and stages ---- */

/* The test fails with a local edit, and also with the previous files. That does not clear the edit, because its author
 * may have restarted the service with it, and a reload does not revive a dead service. The edit is tested again when
 * the service recovers, or when the path is edited again (verify_retry_edits()). */
struct cause guard_failed_edit(const struct policy *policy, struct name *name)
{
	return guard_if(name_is_to_publish(name) && name->saved.has_failed && verify_is_needed(policy, name),
	                CAUSE_EDIT_FAILS_TEST);
}

/* A local edit has failed the test, but is still on the disk: the file was open for writing or could not be replaced,
 * or the previous version's copy or owner was missing. Publishing it would break the other machines, so it is held
 * until the file changes again, or a later test of the path replaces the record of that failure. */
struct cause guard_stuck_edit(const struct policy *policy, struct name *name)
{
	return guard_if(name_is_to_publish(name) && verify_is_stuck(name) && !verify_is_urgent(name), CAUSE_EDIT_STUCK);
}

/*
 * Holds a new local file, such as conf.d/authorized_keys, if all of these are true:
 *  - Only its name makes it an access file. That is not so in .ssh, in a directory of access files such as sudoers.d or
 *    /etc/ssh/keys, or if sshd's configuration names the file.
 *  - Its directory does not belong to root, or is writable by its group or by others.
 *  - A rollout plan covers it. If the query for plans fails, that is assumed until a later round gets an answer.
 * Access files skip the stages, and many services read every file in a directory, so a user who can write there could
 * bypass the plan. A file that the cluster already has is not held, because its change may be a revocation.
 */
struct cause guard_access_name(const struct policy *policy, struct name *name)
{
	if (!name->facts.has_access_name || !name_is_to_publish(name) || name_exists(name, SIDE_CLUSTER))
		return NO_CAUSE;
	const struct version *directory = &name->parent->at[SIDE_LOCAL];
	bool is_roots =
	    strncmp(directory->owner, "root:", strlen("root:")) == 0 && (directory->mode & (S_IWGRP | S_IWOTH)) == 0;
	return guard_if(!is_roots && policy->ask->has_plan(policy->source, name), CAUSE_ACCESS_NAME);
}

/* NULL: the pending change does not touch the file. */
static const struct pending_file *guard_find_pending(const struct policy *policy, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *key = name_path(name, policy->synced->key, &arena);
	for (size_t at = 0; at < policy->cluster->gate.pending_count; at++)
		if (strcmp(policy->cluster->gate.pending[at].key, key) == 0)
			return &policy->cluster->gate.pending[at];
	return NULL;
}

/* Whether the file would have its approved content if the files outside the pending change went back. */
static bool guard_becomes_approved(const struct policy *policy, const struct name *name)
{
	const struct pending_file *pending = guard_find_pending(policy, name);
	const struct version *local = &name->at[SIDE_LOCAL];
	if (pending != NULL)
		return bytes_equal(pending->approved,
		                   bytes_of(local->digest, local->mode != 0 ? sizeof local->digest : 0));
	return !name->saved.is_unsynced &&
	       (!name_exists(name, SIDE_CLUSTER) || (earlier_has(name, &name->at[SIDE_CLUSTER]) &&
	                                             (name->parent == NULL || name_exists(name->parent, SIDE_LOCAL))));
}

static bool guard_file_is_staged(const struct name *name)
{
	return name_is_to_apply(name) && !name_is_directory(name) && !verify_is_urgent(name);
}

/* A machine that has missed a revert must not keep the reverted files until the next change reaches it. But a deletion
 * can also be half of an approved change that it has missed. So the machine goes back only if it then has all of
 * the approved files. */
void guard_find_way_back(const struct policy *policy)
{
	if (!policy->cluster->gate.is_closed || policy->cluster->gate.pending_count == 0)
		return;
	FOR_EACH_NAME(name, policy->names)
		if (guard_file_is_staged(name) && !guard_becomes_approved(policy, name))
			return;
	FOR_EACH_NAME(name, policy->names)
		name->decision.goes_back = guard_file_is_staged(name) && guard_find_pending(policy, name) == NULL;
}

struct cause guard_stage(const struct policy *policy, struct name *name)
{
	return guard_if(name_is_to_apply(name) && policy->cluster->gate.is_closed && !verify_is_urgent(name) &&
	                    !name->decision.goes_back,
	                CAUSE_AWAITS_STAGE);
}

struct cause guard_running_test(const struct policy *policy, struct name *name)
{
	const struct verification *verification = &policy->state->verification;
	bool is_running = policy->synced->tests.count != 0 && verify_is_running(verification);
	return guard_if((is_running || verification->swap != SWAP_NONE) && !verify_is_urgent(name), CAUSE_AWAITS_TEST);
}
