/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/templates.h"

#include <sys/stat.h>

#include "base/proto.h"
#include "cli/change/checks.h"
#include "cli/common/tree_client.h"
#include "client/local/template_facts.h"
#include "store/object/sync_attr.h"

bool change_marks_template(Etcfs__Control__Xattr *const *xattrs, size_t count)
{
	const Etcfs__Control__ApplyFile file = {.xattrs = (Etcfs__Control__Xattr **)xattrs, .n_xattrs = count};
	return bytes_have_prefix(plan_find_xattr(&file, BYTES_LITERAL(SYNC_ATTR_OWNER)),
	                         BYTES_LITERAL(SYNC_ATTR_TEMPLATE));
}

static bool file_is_template(const Etcfs__Control__ApplyFile *file)
{
	return file != NULL && change_marks_template(file->xattrs, file->n_xattrs);
}

/* A mistake that the template already has is only a warning, and so is one in an old version, which was in use once. */
static enum cli_exit templates_render(const struct change *change, struct planned_file *file, struct bytes stored)
{
	struct bytes source = proto_bytes(file->wanted->value);
	struct problem problem;
	const struct template_mistake mistake =
	    template_find_mistake(source, change->goes_back || stored.size == 0 ? source : stored, change->arena);
	if (!S_ISREG(file->wanted->mode) || (!template_has_tags(source) && mistake.text == NULL))
		return EXIT_OK;
	enum err err =
	    template_render(source, template_facts_read(change->arena), change->arena, &file->rendered, &problem);
	file->form = err == ERR_OK ? PLANNED_RENDERED : PLANNED_UNRENDERABLE;
	if (err == ERR_INVALID)
		return command_fail(EXIT_FAILED, "nothing was changed, because the template %s is invalid: %s",
		                    file->key, problem.text);
	if (err != ERR_OK && change_knows_paths(change->invocation))
		command_warn("the template %s cannot be rendered here: %s", file->key, problem.text);
	if (mistake.text != NULL && mistake.is_refused)
		return command_fail(EXIT_FAILED, "nothing was changed, because the template %s has a mistake: %s",
		                    file->key, mistake.text);
	if (mistake.text != NULL)
		command_warn("the template %s may have a mistake: %s", file->key, mistake.text);
	return EXIT_OK;
}

enum cli_exit change_protect_templates(struct plan *plan)
{
	const struct change *change = plan->change;
	struct question question = {.refusal = "nothing was changed; pass --yes to remove the template's tags anyway"};
	for (struct planned_file *file = plan->files; file < plan->files + plan->count; file++) {
		struct bytes stored = BYTES_NONE;
		if (!file_is_template(file->now) && !file_is_template(file->wanted))
			continue;
		TRY_EXIT(plan_load(plan, file));
		if (file_is_template(file->now))
			TRY_EXIT(tree_content(change->invocation, proto_data(bytes_of_string(file->key)), 0,
			                      change->arena, &stored));
		TRY_EXIT(templates_render(change, file, stored));
		/* A version from before the tags, or a copy of an installed file, has the values of one machine. */
		if (!template_has_tags(stored) || template_has_tags(proto_bytes(file->wanted->value)))
			continue;
		command_warn("the template %s is being replaced by a version without tags, which gives all machines "
		             "the same values",
		             file->key);
		question.text = change->is_handwritten ? NULL : "Continue?";
	}
	plan->is_approved |= question.text != NULL && !change->invocation->yes;
	return question_ask(change->invocation, &question);
}
