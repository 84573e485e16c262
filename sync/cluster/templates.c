/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/cluster/templates.h"

#include "client/local/template_facts.h"
#include "store/object/sync_attr.h"

/* A key that root has just created on the mount names no owner, and may be empty for a moment. */
static enum templating template_classify(const struct name *name, enum template_mark mark, struct bytes source)
{
	if (mark != TEMPLATE_UNMARKED)
		return mark == TEMPLATE_MARKED ? TEMPLATING_TEMPLATE : TEMPLATING_NONE;
	bool has_tags = template_has_tags(source);
	if (name->saved.templating == TEMPLATING_TEMPLATE && name->facts.lacks_owner &&
	    name->facts.refusals[SIDE_CLUSTER].code == CAUSE_NONE && (has_tags || source.size == 0))
		return TEMPLATING_TEMPLATE;
	return has_tags ? TEMPLATING_UNDECIDED : TEMPLATING_NONE;
}

/*
 * Renders a template for this machine. Each listing tries again after one of these failures, which hold the file:
 *  - The key has tags, but is marked neither as a template nor as plain text. That is held only if the key has changed
 *    and differs from the local file. Access files are installed as they are, because the change may be a revocation.
 *  - A tag is malformed, there are too many tags, or this machine has no value for one, such as an address in the tag's
 *    network. That is held even if the key has not changed, and so is any local edit.
 */
struct bytes template_list(struct cluster *cluster, struct name *name, enum template_mark mark, struct bytes source,
                           struct arena *arena)
{
	struct problem problem;
	name->saved.templating = template_classify(name, mark, source);
	if (name->saved.templating == TEMPLATING_NONE)
		return source;
	if (cluster->machine == NULL)
		cluster->machine = template_facts_read(arena);
	struct rendition *rendition = arena_take(arena, sizeof *rendition);
	name->facts.rendition = rendition;
	source = arena_dup(arena, source);
	*rendition = (struct rendition){
	    .source = source, .content = source, .machine = cluster->machine, .lacks_mark = mark != TEMPLATE_MARKED};
	if (name->saved.templating == TEMPLATING_UNDECIDED)
		rendition->failure = cause_of(CAUSE_TEMPLATE_UNMARKED);
	else if (template_render(source, cluster->machine, arena, &rendition->content, &problem) != ERR_OK)
		rendition->failure = cause_with(arena, CAUSE_TEMPLATE_FAILS, problem.text);
	else
		template_add_traces(source, cluster->machine, arena, &name->saved.traces);
	const char *mistake =
	    rendition->failure.code == CAUSE_NONE ? template_find_mistake(source, source, arena).text : NULL;
	if (mistake != NULL && cluster->warning == NULL)
		cluster->warning =
		    arena_format(arena, "the template%s%s may have a mistake: %s", name->text[0] != '\0' ? " " : "",
		                 name->text + (name->text[0] == '/'), mistake);
	return rendition->content;
}

static enum err template_restore_one(struct cluster *cluster, const struct synced *synced, const struct name *name,
                                     struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct version *version = &name->at[SIDE_CLUSTER];
	bool is_template = name->saved.templating == TEMPLATING_TEMPLATE;
	if (!name->facts.lacks_owner || !S_ISREG(version->mode) || name_is_done(name) ||
	    name->decision.doubt != DOUBT_NONE || name->saved.templating == TEMPLATING_UNDECIDED ||
	    (!is_template && strcmp(version->owner, SYNC_ATTR_ROOT) == 0))
		return ERR_OK;
	Etcfs__Control__Author nobody = ETCFS__CONTROL__AUTHOR__INIT;
	struct cluster_marking marking = {.key = name_path(name, synced->key, &arena),
	                                  .version = *version,
	                                  .is_template = is_template,
	                                  .login = &nobody};
	TRY(cluster_read(cluster, marking.key, &arena, &marking.content, problem));
	if (marking.content.size == 0) /* an editor may have created it, and not have written it yet */
		return ERR_OK;
	return cluster_mark(cluster, &marking, problem);
}

void template_restore_attributes(struct cluster *cluster, const struct synced *synced, const struct names *names)
{
	struct problem problem;
	enum err err = ERR_OK;
	if (cluster->facts.is_observer || cluster->facts.is_read_only || synced->is_receive_only)
		return;
	for (size_t at = 0; at < names->count && (err == ERR_OK || err == ERR_CONFLICT); at++)
		err = template_restore_one(cluster, synced, names->all[at], &problem);
}
