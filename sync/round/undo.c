/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/round/undo.h"

#include "sync/policy/outcome.h"
#include "sync/round/phases.h"

static enum err undo_install(struct round *past, struct problem *problem)
{
	TRY(past->source.kind->install(&past->source, problem));
	state_remove(past->synced);
	return ERR_OK;
}

/* If an earlier undo was killed halfway, its slots may have the only copies of local edits, so it is completed. */
static enum err undo_recover(struct round *past, struct problem *problem)
{
	TRY(state_load(past->synced, &past->arena, &past->state, problem));
	if (names_have(&past->state.names, name_is_staged))
		TRY(undo_install(past, problem));
	names_fini(&past->state.names);
	past->state = state_empty(&past->arena);
	return ERR_OK;
}

static enum err undo_decide(struct undo *undo, struct problem *problem)
{
	struct round *past = &undo->past;
	struct source *source = &past->source;
	const struct cluster_listing listing = {.synced = past->synced,
	                                        .names = &past->state.names,
	                                        .owners = &source->owners,
	                                        .allows = source->kind->allows,
	                                        .filter = source->kind->shared,
	                                        .revision = undo->revision,
	                                        .is_past = true};
	past->state.names.has_parts = past->synced->part_count != 0;
	TRY(source->kind->list(source, &(struct circumstances){0}, problem));
	TRY(cluster_list(past->cluster, &listing, problem));
	TRY(source->kind->complete(source, problem));
	const struct policy policy = round_policy(past);
	policy_decide_undo(&policy);
	return ERR_OK;
}

/* Sync will merge the file into the current template. Unless that gives exactly the old template, the file would be
 * held, or would give this machine's values to the others. */
static bool undo_keeps_template(struct round *past, const struct name *step)
{
	const struct rendition *old = step->facts.rendition;
	struct bytes merged;
	struct problem problem;
	if (old == NULL || old->lacks_mark)
		return false;
	struct template_edit edit = {.edited = old->content, .facts = old->machine};
	int64_t revision = past->cluster->revision;
	past->cluster->revision = past->cluster->status->revision;
	enum err err = cluster_read(past->cluster, name_path(step, past->synced->key, &past->arena), &past->arena,
	                            &edit.source, &problem);
	past->cluster->revision = revision;
	return err == ERR_OK && template_merge(&edit, &past->arena, &merged, &problem) == ERR_OK &&
	       bytes_equal(merged, old->source);
}

/* NULL: there is none. */
static const char *undo_find_obstacle(const struct round *round, struct round *past, const struct name *step)
{
	const struct name *name = names_find(&round->state.names, step->text);
	enum cause_code mark = name != NULL ? name->saved.mark : CAUSE_NONE;
	bool is_template = name != NULL && name_is_template(name);
	if (step->saved.mark == CAUSE_REMOVED_IN_CLUSTER)
		return "the synced path had no files at that time";
	if (step->decision.step == STEP_NONE)
		return NULL;
	enum cause_code code = name_cause(step).code;
	if (code == CAUSE_CHANGE_FAILS_CHECK || code == CAUSE_PARTLY_APPLIED) /* their introductions are about sync */
		return name_cause(step).text + strcspn(cause_rows[code].message, "{");
	if (!name_is_to_apply(step) || name_is_partial(step))
		return step->facts.is_busy ? cause_of(CAUSE_BEING_WRITTEN).text : name_cause(step).text;
	if (mark != CAUSE_NONE && mark != CAUSE_REMOVED_HERE && cause_rows[mark].end != ENDS_WHEN_UNDONE)
		return arena_format(&past->arena, "it is on hold: %s", cause_of(mark).text);
	if (past->choice->since_ns != 0 && name != NULL && name_controls_access(name) &&
	    !name_is_base(name, SIDE_LOCAL))
		return "it has an unpublished change, which may be a revocation from before that time; to undo it "
		       "anyway, pass a revision instead of a time";
	if (is_template ? !undo_keeps_template(past, step) : name_is_template(step))
		return "its template tags have changed since then, which only a restore with a quorum can undo";
	return NULL;
}

static enum err undo_refuse(const struct round *round, struct round *past, struct problem *problem)
{
	FOR_EACH_NAME(step, &past->state.names) {
		const char *obstacle = step->decision.is_chosen ? undo_find_obstacle(round, past, step) : NULL;
		if (obstacle != NULL)
			return problem_set(problem, "nothing was changed, because %s cannot be restored: %s",
			                   round_show(past, step, &past->arena), obstacle);
	}
	return ERR_OK;
}

static enum err undo_apply(struct round *round, struct round *past, struct problem *problem)
{
	enum err err = past->source.kind->stage(&past->source, problem);
	if (err == ERR_OK)
		err = commands_check(past, STEP_APPLY, problem);
	if (err == ERR_OK)
		err = undo_refuse(round, past, problem);
	if (err != ERR_OK) {
		outcome_stop_all(&past->state.names, STEP_APPLY, NO_CAUSE);
		past->source.kind->unstage(&past->source);
		return err;
	}
	TRY(state_save(past->synced, &past->state, problem));
	return undo_install(past, problem);
}

/* When a file returns to an earlier version, sync normally suspects an accident and holds it. This return is
 * deliberate, so the restored version is recorded now, before the next listing can discover it. */
static void undo_note(struct round *round, const struct name *step)
{
	struct name *name = names_get(&round->state.names, step->text);
	if (version_equal(&name->at[SIDE_LOCAL], &step->at[SIDE_LOCAL]))
		return;
	outcome_undone(name, &step->at[SIDE_LOCAL]);
	name->facts.has_changed[SIDE_LOCAL] = true;
	name->facts.refusals[SIDE_LOCAL] = NO_CAUSE;
}

static enum err undo_make_steps(struct round *round, struct undo *undo, struct problem *problem)
{
	struct round *past = &undo->past;
	if (round->kind != ROUND_DRY_RUN)
		TRY(undo_recover(past, problem));
	TRY(undo_decide(undo, problem));
	TRY(undo_refuse(round, past, problem));
	if (round->kind == ROUND_DRY_RUN)
		return ERR_OK;
	enum err err = names_have(&past->state.names, name_is_to_apply) ? undo_apply(round, past, problem) : ERR_OK;
	FOR_EACH_NAME(step, &past->state.names) {
		if (step->decision.is_chosen && name_is_same(step))
			undo_note(round, step);
		else if (step->decision.is_chosen && step->decision.step != STEP_NONE && err == ERR_OK)
			err = problem_set(problem, "the restore is incomplete, because %s was not replaced: %s",
			                  round_show(past, step, &past->arena),
			                  step->decision.cause.text ?: "it was being modified");
	}
	names_sort(&round->state.names);
	policy_decide_alone(&round->state.names);
	return err;
}

void undo_run(struct round *round, struct undo *undo)
{
	struct round *past = &undo->past;
	undo->choice.goes_back = true;
	undo->synced = *round->synced;
	undo->synced.file = arena_format(&round->arena, "undo:%s", round->synced->file);
	*past = (struct round){.synced = &undo->synced, .choice = &undo->choice, .cluster = round->cluster};
	past->state = state_empty(&past->arena);
	past->source = (struct source){.kind = round->source.kind,
	                               .invocation = round->invocation,
	                               .synced = past->synced,
	                               .cluster = past->cluster,
	                               .state = &past->state,
	                               .arena = &past->arena,
	                               .has_choice = true,
	                               .location = round->source.location,
	                               .owners.arena = &past->arena};
	undo->err = undo_make_steps(round, undo, &undo->problem);
}
