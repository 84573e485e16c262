/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/publish.h"

#include <pwd.h>

#include "base/clock.h"
#include "base/proto.h"
#include "cli/local/checks.h"
#include "cli/sync/excluded.h"
#include "cli/sync/ownership.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"
#include "cli/sync/verify.h"
#include "cli/sync/vet.h"

/* Of one revision. A larger change takes several. */
enum { PUBLISH_NAMES_MAX = 5000, PUBLISH_BYTES_MAX = 8 << 20 };

static bool publish_is_due(const struct name *name)
{
	return name->step == STEP_SEND && !name->is_done;
}

/* ---- before the check ---- */

/* Whether another part of the change may still be in the making. */
static bool publish_is_early(const struct names *names)
{
	uint64_t now_ms = clock_steady_ms();
	bool is_early = false;
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		if (name->step == STEP_SEND && name_age_ms(name, now_ms) >= ROUND_SETTLE_MS)
			return false;
		is_early |= name->step == STEP_WAIT && (name->is_busy || name->reason == REASON_GENERATED) &&
		            name_age_ms(name, now_ms) < ROUND_SETTLE_MS;
	}
	return is_early;
}

/* A held file that belongs to a change of this age, or that can never follow it. */
static bool publish_depends_on(const struct name *held, uint64_t pending_ms)
{
	return held->step == STEP_HOLD && !name_is_base(held, SIDE_LOCAL) && held->mark != MARK_GENERATED &&
	       (held->reason == REASON_REFUSED || held->pending_ms >= pending_ms || held->at[SIDE_LOCAL].has_changed);
}

/* A check sees all local changes, so they are published together or not at all. Access files do not wait for others:
 * like the files of a push, they are checked without them. */
static void publish_keep_together(struct round *round)
{
	const struct names *names = &round->state.names;
	const char *text = NULL;
	uint64_t oldest_ms = UINT64_MAX;
	bool is_early = round->watcher != NULL && publish_is_early(names);
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		uint64_t since_ms = name->reason_before == REASON_TOGETHER ? 0 : name->pending_ms;
		oldest_ms = publish_is_due(name) && since_ms < oldest_ms ? since_ms : oldest_ms;
	}
	for (size_t at = 0; at < names->count && text == NULL; at++)
		if (publish_depends_on(names->all[at], oldest_ms) &&
		    excluded_find_list(round->synced, names->all[at]) == NULL)
			text = arena_format(&round->arena,
			                    "it is checked together with %s, which is on hold, so neither is published",
			                    round_show(round, names->all[at], &round->arena));
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (!publish_is_due(name) || name->access != ACCESS_NONE || name->parent == NULL)
			continue;
		if (text != NULL && !(name->is_chosen && round->choice->below[0] != '\0'))
			name_hold_for(name, REASON_TOGETHER, text);
		else if (is_early)
			name_wait_for(name, REASON_NONE);
	}
}

/* ---- one revision ---- */

/* Picks the next names in the order in which they may take effect. Deleted accounts free their ids first. */
static size_t publish_pick(const struct round *round)
{
	const struct names *names = &round->state.names;
	size_t count = 0, bytes = 0;
	for (size_t at = 0; at < TURNS * names->count; at++) {
		enum turn turn = (enum turn)(at / names->count);
		struct name *name = names_in_turn(names, turn, at % names->count);
		if (!publish_is_due(name))
			continue;
		bool makes_room = round->accounts != NULL && !name_exists(name, SIDE_LOCAL);
		if ((makes_room ? TURN_MAKE_ROOM : name_turn(names, name, SIDE_LOCAL)) != turn)
			continue;
		if (count == (round->is_over_quota ? 1 : PUBLISH_NAMES_MAX) ||
		    (count != 0 && name->size != 0 && bytes + name->size > PUBLISH_BYTES_MAX))
			break;
		name->sending.is_open = true;
		name->sending.version = name->at[SIDE_LOCAL].version;
		name->sending.stamp = name->at[SIDE_CLUSTER].stamp;
		bytes += name->size;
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
	for (size_t at = 0; at < change->names->count; at++) {
		struct name *name = change->names->all[at];
		if (!name->sending.is_open)
			continue;
		enum err err = steps_read(round, name, SIDE_LOCAL, arena, &change->contents[change->count], problem);
		if (err == ERR_BUSY && name->is_restless) {
			name->sending.is_open = false;
			name_wait_for(name, REASON_NONE);
			continue;
		}
		TRY(err);
		change->sent[change->count++] = name;
		round->state.reload_is_due |= !name->is_reloaded;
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
	return name->step == STEP_SEND && !name_exists(name, SIDE_LOCAL);
}

/* Ends the steps that are left: with a hold if there is a text. Nothing of them has reached the cluster. */
static void publish_give_up(struct round *round, const char *text)
{
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		name->sending.is_open = false;
		if (publish_is_due(name) && text != NULL)
			name_hold_for(name, REASON_ERROR, text);
		else if (publish_is_due(name))
			name_wait_for(name, REASON_NONE);
	}
}

/* A full quota refuses a whole revision, even if only one of its files has grown. That file must not keep a revocation
 * from being published, so the other files are held, and the access files are then sent one by one. */
static void publish_spare_access_files(struct round *round, const char *text)
{
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		if (publish_is_due(name) &&
		    (!name_controls_access(name) || (round->is_over_quota && name->sending.is_open)))
			name_hold_for(name, REASON_ERROR, text);
		name->sending.is_open = false;
	}
	round->is_over_quota = true;
	rule_fit_tree(&round->state.names);
}

/* After a refusal or a conflict, nothing was sent. Other errors of the node leave that open. */
static enum err publish_part(struct round *round, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct state *state = &round->state;
	bool was_due = state->reload_is_due;
	struct cluster_change change = {.synced = round->synced,
	                                .names = &state->names,
	                                .guards_all = round->accounts != NULL || round_is_first(round),
	                                .empties = names_have(&state->names, publish_deletes) &&
	                                           !names_have(&state->names, publish_leaves_file)};
	enum err err = publish_gather(round, &change, &arena, problem);
	change.login = publish_find_login(round, &change, &arena);
	if (err == ERR_OK)
		err = state_save(round->synced, state, problem);
	bool is_tried = err == ERR_OK && change.count != 0;
	if (is_tried)
		err = cluster_send(round->cluster, &change, problem);
	if (is_tried && err == ERR_OK)
		state->sent_revision = round->cluster->sent_revision;
	if (err == ERR_OK || (is_tried && err != ERR_CONFLICT && cluster_error_passes(err)))
		return err;
	bool is_refused = is_tried && err != ERR_CONFLICT;
	state->reload_is_due = was_due;
	const char *text =
	    is_refused ? arena_format(&round->arena, "etcfsd rejected the change: %s", problem->text) : NULL;
	if (is_refused && err == ERR_QUOTA)
		publish_spare_access_files(round, text);
	else
		publish_give_up(round, text);
	return is_refused ? ERR_OK : err;
}

/* ---- all of them ---- */

/* A file that was saved during the check may belong to the same change. */
static enum err publish_confirm(struct round *round, struct problem *problem)
{
	const struct names *names = &round->state.names;
	uint64_t now_ms = clock_steady_ms();
	if (round->watcher == NULL || checks_count(round->synced) == 0 ||
	    round->watcher->unrest_ms(round->watcher->argument) == 0)
		return ERR_OK;
	round->files = FILES_UNCHECKED;
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		if (publish_is_due(name) &&
		    (name->access != ACCESS_NONE || name_age_ms(name, now_ms) >= ROUND_SETTLE_MS))
			return ERR_OK;
	}
	return problem_of(ERR_BUSY, problem, "files in the synced path are still being modified");
}

static enum err publish_checked(struct round *round, struct problem *problem)
{
	struct names *names = &round->state.names;
	if (round->accounts == NULL)
		excluded_hold_secrets(round);
	if (checks_count(round->synced) != 0 || round->synced->tests.count != 0)
		publish_keep_together(round);
	rule_fit_tree(names);
	if (names_have(names, publish_is_due))
		TRY(vet_steps(round, STEP_SEND, problem));
	TRY(verify_admit(round, STEP_SEND, problem));
	if (!names_have(names, publish_is_due))
		return ERR_OK;
	enum err err = publish_confirm(round, problem);
	if (err == ERR_OK)
		err = steps_check_options(round, problem);
	if (err != ERR_OK)
		publish_give_up(round, NULL);
	while (err == ERR_OK && names_have(names, publish_is_due))
		err = publish_part(round, problem);
	return err;
}

/* If several machines add a path concurrently, one of them is first. The others must begin again, and then find that
 * their files differ from the cluster's. */
enum err publish_steps(struct round *round, struct problem *ret_problem)
{
	struct names *names = &round->state.names;
	enum err err = names_have(names, publish_is_due) ? publish_checked(round, ret_problem) : ERR_OK;
	if (err == ERR_OK)
		ownership_restore(round);
	if (err != ERR_OK && round_is_first(round) && !names_have(names, name_is_done)) {
		round->state.cluster_id = "";
		return err;
	}
	if ((err != ERR_BUSY && err != ERR_CONFLICT) || names_have(names, publish_is_due))
		return err;
	round->files = FILES_UNCHECKED;
	steps_wait(round, err, ret_problem);
	rule_fit_tree(names);
	return ERR_OK;
}
