/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs cert observer and etcfs cert relay. They talk to no daemon, so they do not know which profiles exist. */
#include <string.h>

#include "base/name.h"
#include "cli/cert/cert.h"
#include "client/node/setup_node.h"
#include "client/terminal/terminal.h"

enum err cert_check_profile(const char *profile, struct problem *ret_problem)
{
	if (name_is_plain(profile))
		return ERR_OK;
	return problem_set(ret_problem, "'%.80s' is not a valid profile name: " NAME_PLAIN_RULE, profile);
}

enum err cert_check_observer(const struct cert_node *observer, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct issued_list list;
	TRY(issued_read(observer->ca_directory, &arena, &list, ret_problem));
	for (const struct issued *item = list.items + 1; item < list.items + list.count; item++)
		if (item->kind == ISSUED_OBSERVER && !item->is_revoked && !item->has_other_ca &&
		    strcmp(item->name, observer->name) == 0 && strcmp(item->profile, observer->profile) != 0)
			return problem_set(
			    ret_problem,
			    "%s already has a certificate for the profile %s (%s); choose a different name, "
			    "or revoke that certificate first",
			    item->name, item->profile, item->file);
	return ERR_OK;
}

static enum cli_exit observer_issue_each(const struct invocation *invocation, struct arena *arena)
{
	const char *profile = invocation->arguments[0];
	struct problem problem;
	for (size_t at = 1; at < invocation->argument_count; at++)
		if (!name_is_plain(invocation->arguments[at]))
			return command_fail(EXIT_USAGE, "'%.80s' is not a valid node name: " NAME_PLAIN_RULE,
			                    invocation->arguments[at]);
	for (size_t at = 1; at < invocation->argument_count; at++) {
		struct cert_node node = {
		    .name = invocation->arguments[at], .profile = profile, .ca_directory = cert_directory(invocation)};
		if (cert_node_issue(&node, arena, &problem) != ERR_OK)
			return command_fail(EXIT_FAILED, "%s", problem.text);
		terminal_print("%s contains the certificate for the observer %s of the profile %s, valid until %s.\n",
		               node.directory, node.name, profile, cert_day(node.expiry_s, arena));
	}
	terminal_print("\nCopy each directory to " SETUP_CERTIFICATES " on its machine. If a machine is stolen, run:\n"
	               "  etcfs cert revoke%s --publish NAME\n",
	               cert_option(invocation, arena));
	return EXIT_OK;
}

static enum cli_exit command_cert_observer(const struct invocation *invocation, struct arena *arena)
{
	const char *profile = invocation->arguments[0];
	struct cert_node node = {.name = profile, .profile = profile, .ca_directory = cert_directory(invocation)};
	struct problem problem;
	if (cert_check_profile(profile, &problem) != ERR_OK)
		return command_fail(EXIT_USAGE, "%s", problem.text);
	if (invocation->argument_count > 1)
		return observer_issue_each(invocation, arena);
	if (cert_node_issue(&node, arena, &problem) != ERR_OK)
		return command_fail(EXIT_FAILED, "%s", problem.text);
	terminal_print("%s contains the certificate for all observers of the profile %s, valid until %s.\n"
	               "Anyone with its key can read the files of this profile.\n"
	               "\n"
	               "If the profile does not exist yet, run this on a member:\n"
	               "  etcfs profile add %s PATH...\n"
	               "Copy the directory to each observer or into their machine image, and start the daemon there:\n"
	               "  etcfsd --observe https://10.0.0.1:" SETUP_OBSERVER_PORT " --certificates " SETUP_CERTIFICATES
	               " --mount " SETUP_MOUNT "\n",
	               node.directory, profile, cert_day(node.expiry_s, arena), profile);
	return EXIT_OK;
}

const struct command cmd_cert_observer = {
    .name = "cert observer",
    .group = "Setup",
    .summary = "issue certificates for the observers of a profile",
    .usage = "PROFILE [NAME...]",
    .arguments = {{.type = ARG_PROFILE}, {.type = ARG_MEMBER, .optional = true}},
    .repeats_up_to = COMMAND_ARGUMENTS_MAX,
    .options = {OPT_CERT_DIR},
    .precondition = cert_check_directory,
    .run = command_cert_observer,
    .help = "Writes node.crt, node.key and ca.crt to the subdirectory PROFILE of the CA directory, for use\n"
            "with etcfsd --observe URL --certificates DIR. The certificate only gives access to the files of\n"
            "the profile. All its observers share it, so you can put it in a machine image. A profile cannot\n"
            "have the same name as a node, relay or user.\n"
            "\n"
            "With names, each of these machines gets its own certificate in the subdirectory NAME instead.\n"
            "You can then revoke one machine without affecting the others.\n"
            "\n"
            "Examples\n"
            "  etcfs cert observer web\n"
            "  etcfs cert observer web web7 web8\n",
};

void cert_warn_of_former_profile(const struct cert_node *relay, struct arena *arena)
{
	struct issued_list list = {0};
	struct problem ignored;
	if (issued_read(relay->ca_directory, arena, &list, &ignored) != ERR_OK)
		return;
	for (size_t at = 1; at < list.count; at++) {
		const struct issued *item = &list.items[at];
		if (item->kind != ISSUED_RELAY || item->is_revoked || strcmp(item->name, relay->name) != 0 ||
		    strcmp(item->profile, relay->profile) == 0)
			continue;
		command_fail(EXIT_OK,
		             "warning: an earlier certificate for %s still grants access to the profile %s; to remove "
		             "that access, run 'etcfs cert revoke %s', then repeat this command",
		             relay->name, item->profile, relay->name);
		return;
	}
}

static enum cli_exit command_cert_relay(const struct invocation *invocation, struct arena *arena)
{
	struct problem problem;
	if (invocation->profile == NULL)
		return command_fail(
		    EXIT_USAGE,
		    "missing --profile; specify a profile that covers every path the relay's observers need");
	if (cert_check_profile(invocation->profile, &problem) != ERR_OK)
		return command_fail(EXIT_USAGE, "%s", problem.text);
	return command_cert_node(invocation, arena);
}

const struct command cmd_cert_relay = {
    .name = "cert relay",
    .group = "Setup",
    .summary = "issue a certificate for a relay",
    .usage = "NAME HOST...",
    .arguments = {{.type = ARG_MEMBER}, {.type = ARG_TEXT}},
    .repeats_up_to = COMMAND_ARGUMENTS_MAX,
    .options = {OPT_PROFILE, OPT_CERT_DIR},
    .precondition = cert_check_directory,
    .run = command_cert_relay,
    .help = "A relay is an observer that serves other observers. It receives the files of --profile, and can\n"
            "serve any profile whose paths are all in that one. Root on a relay can send arbitrary files to\n"
            "its observers. NAME and HOST are the same as for etcfs cert node.\n"
            "\n"
            "Example\n"
            "  etcfs cert relay r1 --profile rack 10.0.1.1\n",
};
