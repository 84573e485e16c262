/* SPDX-License-Identifier: Apache-2.0 */
/* Publishes the local edits. The state is saved before each revision, with the versions that are on their way and the
 * reload that will be due, so a crash loses neither. Files that change meanwhile do not end the round. */
#include "sync/round/phases.h"

#include <pwd.h>
#include <string.h>

#include "base/clock.h"
#include "base/proto.h"
#include "client/local/parts.h"
#include "client/reload/checks.h"
#include "sync/cluster/templates.h"
#include "sync/policy/outcome.h"
#include "sync/policy/tree.h"
#include "sync/policy/upgrade.h"
#include "sync/round/upgrades.h"

/* Of one revision. A larger change takes several. */
enum { PUBLISH_NAMES_MAX = 5000, PUBLISH_BYTES_MAX = 8 << 20 };

/* ---- one revision ---- */

/* Picks the next names in the order in which they may take effect. Deleted accounts free their ids first. */
static size_t publish_pick(const struct round *round)
{
	const struct names *names = &round->state.names;
	size_t count = 0, bytes = 0;
	for (size_t at = 0; at < TURNS * names->count; at++) {
		enum turn turn = (enum turn)(at / names->count);
		struct name *name = names_in_turn(names, turn, at % names->count);
		if (!name_is_to_publish(name))
			continue;
		bool makes_room = round->source.kind->is_one_table && !name_exists(name, SIDE_LOCAL);
		if ((makes_room ? TURN_MAKE_ROOM : name_turn(names, name, SIDE_LOCAL)) != turn)
			continue;
		if (count == (round->is_over_quota ? 1 : PUBLISH_NAMES_MAX) ||
		    (count != 0 && name->facts.size != 0 && bytes + name->facts.size > PUBLISH_BYTES_MAX))
			break;
		name->saved.publishing.is_open = true;
		name->saved.publishing.version = name_published_version(name);
		name->saved.publishing.stamp = name->saved.stamps[SIDE_CLUSTER];
		if (name->decision.is_chosen) /* a running test must not revert a push whose answer is lost */
			memset(&name->saved.tested, 0, sizeof name->saved.tested);
		bytes += name->facts.size;
		count++;
	}
	return count;
}

/* The files are read after the check, and must be those that were listed before it. */
static enum err publish_gather(struct round *round, struct cluster_change *change, struct arena *arena,
                               struct problem *problem)
{
	size_t count = publish_pick(round);
	change->sent = arena_zero(arena, count, sizeof(void *));
	change->contents = arena_zero(arena, count, sizeof *change->contents);
	FOR_EACH_NAME(name, change->names) {
		if (!name->saved.publishing.is_open)
			continue;
		enum err err =
		    source_content(&round->source, name, SIDE_LOCAL, arena, &change->contents[change->count], problem);
		if (err == ERR_BUSY && name->facts.is_restless) {
			name->saved.publishing.is_open = false;
			outcome_stop(name, NO_CAUSE);
			continue;
		}
		TRY(err);
		change->sent[change->count++] = name;
		round->state.reload_is_due |= !name->saved.is_reloaded;
	}
	return ERR_OK;
}

/* The service always states the author, or the node would record whoever has started the service. */
static Etcfs__Control__Author *publish_find_login(const struct round *round, const struct cluster_change *change,
                                                  struct arena *arena)
{
	if (round->watcher == NULL)
		return NULL;
	uint32_t uid = round->watcher->find_author(round->watcher->argument, change->sent, change->count);
	const struct passwd *user = uid != 0 ? getpwuid(uid) : NULL;
	Etcfs__Control__Author *login = arena_take(arena, sizeof *login);
	*login = (Etcfs__Control__Author){.base = PROTO_BASE(etcfs__control__author),
	                                  .uid = uid,
	                                  .name = arena_format(arena, "%s", user != NULL ? user->pw_name : "")};
	return login;
}

static bool publish_leaves_file(const struct name *name)
{
	return !name_is_directory(name) && name_exists(name, name_source(name, SIDE_CLUSTER));
}

static bool publish_deletes(const struct name *name)
{
	return name->decision.step == STEP_PUBLISH && !name_exists(name, SIDE_LOCAL);
}

static void publish_find_emptied(struct cluster_change *change, struct arena *arena)
{
	for (size_t part = 0; part < parts_count(change->synced); part++) {
		const struct names names = names_below(change->names, parts_name(change->synced, part), arena);
		change->empties[part] = names_have(&names, publish_deletes) && !names_have(&names, publish_leaves_file);
	}
}

/* Nothing of the steps that are left has reached the cluster. */
static void publish_close(const struct names *names)
{
	FOR_EACH_NAME(name, names)
		name->saved.publishing.is_open = false;
}

/* If the node refuses the revision for a lasting reason, such as a full quota, the edits are held, and later rounds
 * send them again. After such a refusal or a conflict, nothing was stored. Other errors of the node leave that open. */
static enum err publish_part(struct round *round, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct state *state = &round->state;
	bool was_due = state->reload_is_due;
	struct cluster_change change = {.synced = round->synced,
	                                .names = &state->names,
	                                .guards_all = round->source.kind->is_one_table || round_is_first(round) ||
	                                              names_have(&state->names, upgrade_is_sent)};
	publish_find_emptied(&change, &arena);
	enum err err = publish_gather(round, &change, &arena, problem);
	change.login = publish_find_login(round, &change, &arena);
	if (err == ERR_OK)
		err = state_save(round->synced, state, problem);
	bool is_tried = err == ERR_OK && change.count != 0;
	if (is_tried)
		err = cluster_send(round->cluster, &change, problem);
	if (is_tried && err == ERR_OK) {
		state->sent_revision = round->cluster->sent_revision;
		state->seen_revision = round->cluster->seen_revision;
		state->seen_time_ns = round->cluster->seen_time_ns;
	}
	if (err == ERR_OK || (is_tried && err != ERR_CONFLICT && cluster_error_passes(err)))
		return err;
	bool is_refused = is_tried && err != ERR_CONFLICT;
	state->reload_is_due = was_due;
	struct cause cause = is_refused ? cause_with(&round->arena, CAUSE_REJECTED, problem->text) : NO_CAUSE;
	if (is_refused && err == ERR_QUOTA)
		outcome_over_quota(&state->names, cause, round->is_over_quota);
	else
		outcome_stop_all(&state->names, STEP_PUBLISH, cause);
	round->is_over_quota |= is_refused && err == ERR_QUOTA;
	publish_close(&state->names);
	return is_refused ? ERR_OK : err;
}

/* ---- all of them ---- */

/* A file that was saved during the check may belong to the same change. */
static enum err publish_confirm(struct round *round, struct problem *problem)
{
	const struct names *names = &round->state.names;
	uint64_t now_ms = clock_steady_ms();
	if (checks_count(round->synced) == 0 || source_unrest_ms(&round->source) == 0)
		return ERR_OK;
	round->files = FILES_UNCHECKED;
	FOR_EACH_NAME(name, names) {
		if (name_is_to_publish(name) &&
		    (name->facts.access != ACCESS_NONE || name_age_ms(name, now_ms) >= SETTLE_MS))
			return ERR_OK;
	}
	return source_is_changing(problem);
}

static enum err publish_checked(struct round *round, struct problem *problem)
{
	struct names *names = &round->state.names;
	if (names_have(names, name_is_to_publish))
		TRY(commands_check(round, STEP_PUBLISH, problem));
	TRY(tests_admit(round, STEP_PUBLISH, problem));
	if (!names_have(names, name_is_to_publish))
		return ERR_OK;
	enum err err = publish_confirm(round, problem);
	if (err == ERR_OK)
		err = commands_confirm_options(round, problem);
	if (err != ERR_OK)
		outcome_stop_all(names, STEP_PUBLISH, NO_CAUSE);
	while (err == ERR_OK && names_have(names, name_is_to_publish))
		err = publish_part(round, problem);
	upgrades_promote(round);
	return err;
}

/* If several machines add a path concurrently, one of them is first. The others must begin again, and then find that
 * their files differ from the cluster's. */
enum err publish_steps(struct round *round, struct problem *ret_problem)
{
	struct names *names = &round->state.names;
	enum err err = ERR_OK;
	if (names_have(names, name_is_to_publish)) {
		const struct policy policy = round_policy(round);
		policy_review_edits(&policy);
		TRY(scope_verify(&round->source.scope, names, ERR_OK, ret_problem));
		err = publish_checked(round, ret_problem);
	}
	if (err == ERR_OK)
		template_restore_attributes(round->cluster, round->synced, names);
	if (err != ERR_OK && round_is_first(round) && !names_have(names, name_is_done)) {
		round->state.cluster_id = "";
		return err;
	}
	if ((err != ERR_BUSY && err != ERR_CONFLICT) || names_have(names, name_is_to_publish))
		return err;
	round->files = FILES_UNCHECKED;
	round_wait(round, err, ret_problem);
	tree_fit(names);
	return ERR_OK;
}
