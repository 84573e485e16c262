/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync template: lists the templates, or changes the mark of a key. It never changes the key's content. */
#include "base/visible.h"
#include "cli/common/message.h"
#include "cli/sync/session.h"
#include "client/local/template_facts.h"
#include "sync/machine/sshd.h"
#include "sync/source/hosts.h"

static void marking_list(const struct session *session, Etcfs__Control__SyncTemplates *output)
{
	FOR_EACH_NAME(name, &session->round.state.names) {
		if (!name_is_template(name))
			continue;
		const char *path = round_show(&session->round, name, session->arena);
		output->paths = arena_more(session->arena, output->paths, output->n_paths, sizeof *output->paths);
		output->paths[output->n_paths++] = (char *)visible_string(path, session->arena);
		if (!session->invocation->json)
			puts(output->paths[output->n_paths - 1]);
	}
}

static enum err marking_check(struct session *session, struct name *name, const struct cluster_marking *marking,
                              struct problem *problem)
{
	const struct synced *synced = session->round.synced;
	struct cause refusal = name->decision.refusals[SIDE_CLUSTER];
	struct bytes content;
	if (refusal.code != CAUSE_NONE && refusal.code != CAUSE_TEMPLATE_UNMARKED &&
	    refusal.code != CAUSE_TEMPLATE_FAILS)
		return problem_set(problem, "%s", refusal.text);
	if (synced->is_receive_only)
		return problem_set(problem,
		                   "the path was added with --receive-only; run this command on another machine");
	if (!marking->is_template && template_has_tags(marking->content) &&
	    !session_confirms(session, "The file contains tags, which all machines will install as text. Continue?"))
		return problem_set(problem, "it still contains tags; remove them with 'etcfs edit', or pass --yes to "
		                            "install them as text on all machines");
	if (!marking->is_template)
		return ERR_OK;
	if (strcmp(name_path(name, synced->path, session->arena), HOSTS_PATH) == 0)
		return problem_set(problem, "it cannot be a template, because sync already keeps each machine's own "
		                            "names on its loopback lines; list all other addresses in the shared file");
	name->base = VERSION_UNKNOWN; /* access_classify() skips settled names */
	access_classify(synced, &session->round.state.names);
	if (name_controls_access(name))
		return problem_set(problem,
		                   "sudo rules and lists of SSH keys cannot be templates, because an error in the "
		                   "template would keep a revocation from taking effect");
	enum err err =
	    template_render(marking->content, template_facts_read(session->arena), session->arena, &content, problem);
	const char *mistake = template_find_mistake(marking->content, marking->content, session->arena).text;
	if (err != ERR_INVALID && mistake != NULL)
		command_fail(EXIT_OK, "warning: the template may have a mistake: %s", mistake);
	return err == ERR_INVALID ? err : ERR_OK;
}

static enum err marking_change(struct session *session, const char *below, struct problem *problem)
{
	const struct round *look = &session->round;
	struct name *name = names_find(&look->state.names, below);
	if (name == NULL || !S_ISREG(name->at[SIDE_CLUSTER].mode) || look->source.accounts != NULL)
		return problem_set(problem, "it is not a regular file in the cluster; specify a single file that has "
		                            "been published");
	struct cluster_marking marking = {.key = name_path(name, look->synced->key, session->arena),
	                                  .version = name->at[SIDE_CLUSTER],
	                                  .is_template = !session->invocation->remove};
	bool is_marked = name->facts.rendition != NULL && !name->facts.rendition->lacks_mark;
	if (marking.is_template ? is_marked : name->facts.rendition == NULL)
		return ERR_OK;
	if (name->decision.doubt == DOUBT_HELD)
		return problem_set(problem, "%s", name->decision.refusals[SIDE_CLUSTER].text);
	TRY(cluster_read(look->cluster, marking.key, session->arena, &marking.content, problem));
	TRY(marking_check(session, name, &marking, problem));
	TRY(cluster_mark(look->cluster, &marking, problem));
	session->has_changed = true;
	return ERR_OK;
}

static enum cli_exit marking_run(struct session *session, const struct selection *selection)
{
	struct arena *arena = session->arena;
	const char *path =
	    visible_string(arena_format(arena, "%s%s", selection->synced->path, selection->below), arena);
	struct problem problem;
	if (marking_change(session, selection->below, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s was not changed: %s", path, problem.text);
	if (!session->invocation->json && session->invocation->remove)
		printf("%s is an ordinary file\n", path);
	else if (!session->invocation->json)
		printf("%s is a template; to add or change tags, run: etcfs edit %s\n", path,
		       synced_quote(path, arena));
	return EXIT_OK;
}

static enum cli_exit command_sync_template(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__SyncTemplates output = ETCFS__CONTROL__SYNC_TEMPLATES__INIT;
	AUTO_SESSION struct session session = {.invocation = invocation, .arena = arena};
	if (invocation->remove && invocation->argument_count == 0)
		return command_fail(EXIT_USAGE,
		                    "missing file; specify the template to turn back into an ordinary file");
	enum cli_exit status = session_open(&session);
	if (status == EXIT_OK)
		status = message_check(invocation);
	if (status == EXIT_OK)
		status = session_select(&session);
	for (size_t at = 0; at < session.selected_count && status == EXIT_OK; at++) {
		status = session_look(&session, session.selected[at].synced, session.selected[at].below, NULL);
		if (status == EXIT_OK && invocation->argument_count == 0)
			marking_list(&session, &output);
		else if (status == EXIT_OK)
			status = marking_run(&session, &session.selected[at]);
	}
	output.changed = session.has_changed;
	if (invocation->json && status == EXIT_OK)
		control_print_json(stdout, &output.base, CONTROL_INDENTED);
	return status;
}

const struct command cmd_sync_template = {
    .name = "sync template",
    .group = "Your /etc",
    .summary = "give a synced file different values on each machine",
    .usage = "[FILE...]",
    .arguments = {{.type = ARG_SYNCED_FILE, .optional = true}},
    .repeats_up_to = COMMAND_FILES_MAX,
    .options = {OPT_TIMEOUT, OPT_OFF, OPT_MESSAGE, OPT_YES},
    .run = command_sync_template,
    .help = "Marks FILE as a template on all machines. Without FILE, it lists the templates. Add tags to the\n"
            "template with etcfs edit, and each machine replaces them when it installs the file:\n"
            "\n"
            "  {{etcfs hostname}}                the host name\n"
            "  {{etcfs shortname}}               the host name up to the first dot\n"
            "  {{etcfs fqdn}}                    the fully qualified name, from the host name or /etc/hosts\n"
            "  {{etcfs address 10.0.0.0/24}}     the machine's address in this network\n"
            "  {{etcfs choose lb1=150 *=100}}    the value of the first pattern that matches the host name\n"
            "\n"
            "You can still edit the installed file on any machine, except for the lines that have tags. If a\n"
            "machine cannot render the template, it keeps its old file, and etcfs sync names the line.\n"
            "\n"
            "Examples\n"
            "  etcfs sync template /etc/postfix/main.cf\n"
            "  etcfs edit /etc/postfix/main.cf\n",
};
