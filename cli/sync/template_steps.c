/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/template_steps.h"

#include "cli/local/template_facts.h"
#include "cli/sync/steps.h"

bool template_is_in_use(const struct name *name)
{
	return name->templating == TEMPLATING_TEMPLATE && name_exists(name, SIDE_CLUSTER);
}

/* A key that root has just created on the mount names no owner, and may be empty for a moment. */
static enum templating template_classify(const struct name *name, enum template_mark mark, struct bytes source)
{
	if (mark != TEMPLATE_UNMARKED)
		return mark == TEMPLATE_MARKED ? TEMPLATING_TEMPLATE : TEMPLATING_NONE;
	bool has_tags = template_has_tags(source);
	if (name->templating == TEMPLATING_TEMPLATE && name->at[SIDE_CLUSTER].lacks_owner &&
	    name->at[SIDE_CLUSTER].refusal == NULL && (has_tags || source.size == 0))
		return TEMPLATING_TEMPLATE;
	return has_tags ? TEMPLATING_UNDECIDED : TEMPLATING_NONE;
}

struct bytes template_list(struct cluster *cluster, struct name *name, enum template_mark mark, struct bytes source,
                           struct arena *arena)
{
	struct problem problem;
	name->templating = template_classify(name, mark, source);
	if (name->templating == TEMPLATING_NONE)
		return source;
	if (cluster->facts == NULL)
		cluster->facts = template_facts_read(arena);
	struct rendition *rendition = name->rendition = arena_take(arena, sizeof *rendition);
	source = arena_dup(arena, source);
	*rendition = (struct rendition){
	    .source = source, .content = source, .facts = cluster->facts, .lacks_mark = mark != TEMPLATE_MARKED};
	if (name->templating == TEMPLATING_UNDECIDED)
		rendition->failure = "the cluster's version contains template tags, but is not marked as a template; "
		                     "run 'etcfs sync template' on this file, or add --off to install the tags as text";
	else if (template_render(source, cluster->facts, arena, &rendition->content, &problem) != ERR_OK)
		rendition->failure =
		    arena_format(arena, "its template cannot be rendered: %s; to change the template, use 'etcfs edit'",
		                 problem.text);
	const char *mistake = rendition->failure == NULL ? template_find_mistake(source, source, arena).text : NULL;
	if (mistake != NULL && cluster->warning == NULL)
		cluster->warning =
		    arena_format(arena, "the template%s%s may have a mistake: %s", name->text[0] != '\0' ? " " : "",
		                 name->text + (name->text[0] == '/'), mistake);
	return rendition->content;
}

/* Text in a comment must not keep a revocation from a machine. */
const char *template_refuse(const struct name *name)
{
	bool is_wanted = name_controls_access(name) || name_is_same(name) || name_is_base(name, SIDE_CLUSTER);
	if (name->rendition == NULL || (name->templating == TEMPLATING_UNDECIDED && is_wanted))
		return NULL;
	return name->rendition->failure;
}

static void template_merge_edit(struct round *round, struct name *name)
{
	struct arena *arena = &round->arena;
	struct template_edit edit = {
	    .source = name->rendition->source, .facts = name->rendition->facts, .allows_own_values = name->is_chosen};
	const char *key = name_path(name, round->synced->key, arena);
	struct problem problem;
	if (steps_read(round, name, SIDE_LOCAL, arena, &edit.edited, &problem) != ERR_OK) {
		name_wait_for(name, REASON_NONE);
		return;
	}
	enum err err = template_merge(&edit, arena, &name->rendition->merged, &problem);
	if (err != ERR_OK)
		name_hold(name,
		          arena_format(
		              arena,
		              "the edit cannot be merged into its template: %s; make the change with 'etcfs edit %s'%s",
		              problem.text, synced_quote(key, arena),
		              err == ERR_EXISTS ? ", or run 'etcfs sync push' to give all machines that same line"
		                                : ", then run 'etcfs sync pull' to discard the local edit"));
}

/* A new file that was renamed or copied from a template's output, and perhaps edited since. */
static void template_hold_copy(struct round *round, struct name *copy)
{
	AUTO_ARENA struct arena arena = {0};
	const struct names *names = &round->state.names;
	struct problem problem;
	struct bytes text;
	if (round->cluster->facts == NULL || name_exists(copy, SIDE_CLUSTER) || copy->is_chosen ||
	    name_controls_access(copy))
		return;
	if (steps_read(round, copy, SIDE_LOCAL, &arena, &text, &problem) != ERR_OK) {
		name_wait_for(copy, REASON_NONE);
		return;
	}
	for (size_t at = 0; at < names->count && copy->step == STEP_SEND; at++) {
		const struct rendition *rendition = names->all[at]->rendition;
		if (rendition == NULL || rendition->failure != NULL ||
		    !template_has_values(rendition->source, rendition->content, text))
			continue;
		const char *key = name_path(names->all[at], round->synced->key, &arena);
		name_hold(copy,
		          arena_format(&round->arena,
		                       "it contains this machine's values from the template %s; copy or rename the "
		                       "template on the mount instead, or run 'etcfs sync push' to give all "
		                       "machines these same values",
		                       synced_quote(key, &arena)));
	}
}

/* If the file could be moved away and back, it would return as an ordinary file with this machine's values. */
bool template_admit_edit(struct round *round, struct name *name)
{
	bool is_file = S_ISREG(name->at[SIDE_LOCAL].version.mode),
	     is_template = name->templating == TEMPLATING_TEMPLATE;
	if (is_file && template_refuse(name) != NULL)
		name_hold(name, template_refuse(name));
	else if (is_file && is_template && name->rendition != NULL)
		template_merge_edit(round, name);
	else if (is_file && is_template && name->base.mode != 0)
		name_hold(name,
		          "its template is missing from the cluster, and the local file has this machine's values; "
		          "bring the template back with 'etcfs restore', or recreate it with 'etcfs edit'");
	else if (is_file)
		template_hold_copy(round, name);
	else if (template_is_in_use(name) && !name->is_chosen && !name_controls_access(name))
		name_hold(name,
		          "it comes from a template, and was deleted or replaced here; run 'etcfs sync pull' to get "
		          "it back, or 'etcfs sync push' to delete the template on all machines");
	return name->step == STEP_SEND;
}
