/* SPDX-License-Identifier: Apache-2.0 */
/* `etcfs setup FILE`, on the machine that a setup file was written for. */
#include <string.h>
#include <sys/stat.h>

#include "base/interface.h"
#include "cli/setup/setup.h"

static enum err use_adapt_member(struct setup *setup, struct setup_node *node)
{
	struct url url;
	enum setup_place place = SETUP_PLACE_HERE;
	const char *name = setup->invocation->name;
	if (setup->upstreams != NULL)
		return setup_misused(setup, problem_set(&setup->problem,
		                                        "--observe cannot be used with %s, which is a setup file for a "
		                                        "member, not for an observer or relay",
		                                        setup->origin));
	if (setup_machine_is_set_up(&setup->machine)) /* its own daemon may use the port */
		return ERR_OK;
	TRY(url_parse(node->listen_peer_url, "listen-peer-urls", setup->arena, &url, &setup->problem));
	if (setup->machine.root[0] == '\0')
		TRY(setup_address_find(&url, &place, &setup->problem));
	if (place == SETUP_PLACE_IN_USE)
		return problem_set(&setup->problem, "port %s is in use by another program; stop it and try again",
		                   url.port);
	if (place == SETUP_PLACE_ELSEWHERE && name == NULL)
		return problem_set(
		    &setup->problem,
		    "%s was created for the address %s, but this machine has %s. If the address was wrong, run 'etcfs "
		    "setup --replace %s %s=ADDRESS' on the machine that has the CA. If this machine is "
		    "behind NAT and the others reach it at %s, run this command again with --name %s",
		    setup->origin, url.host, interface_addresses(setup->arena), node->name, node->name, url.host,
		    node->name);
	if (place == SETUP_PLACE_ELSEWHERE)
		setup_listen_everywhere(node, &url, setup->arena);
	return ERR_OK;
}

static enum err use_check(struct setup *setup, struct setup_node *node)
{
	const char *name = setup->invocation->name;
	if (name != NULL && node->name != NULL && strcmp(name, node->name) != 0)
		return setup_misused(
		    setup,
		    problem_set(
		        &setup->problem,
		        "%s is the setup file for %s, but --name is %s; use the matching setup file, or correct --name",
		        setup->origin, node->name, name));
	if (setup->invocation->ephemeral && node->observe == NULL)
		return setup_misused(setup, problem_set(&setup->problem, "--ephemeral" SETUP_NEEDS_OBSERVER));
	TRY(node->observe != NULL ? setup_adapt_observer(setup, node) : use_adapt_member(setup, node));
	if (setup->invocation->zone != NULL)
		node->zone = setup->invocation->zone;
	if (setup->invocation->mount != NULL)
		node->mount = setup->invocation->mount;
	setup_preset_apply(setup, node);
	setup->has_preset = setup_preset_is_in_node(node);
	return ERR_OK;
}

enum err setup_use(struct setup *setup)
{
	struct setup_file file;
	struct stat status;
	const char *path = strcmp(setup->invocation->arguments[0], "-") != 0 ? setup->invocation->arguments[0] : NULL;
	setup->origin = path != NULL ? path : SETUP_INPUT;
	TRY(setup_check_root(setup));
	if (path != NULL && (stat(path, &status) != 0 || S_ISDIR(status.st_mode)))
		return problem_set(&setup->problem,
		                   "%s: no such file. Specify NAME=ADDRESS for each machine of a new cluster, or the "
		                   "setup file that 'etcfs setup' created for this machine",
		                   path);
	if (path != NULL && !S_ISREG(status.st_mode))
		return problem_set(&setup->problem,
		                   "%s is a pipe or a device; save its contents to a regular file first, or pipe them "
		                   "into 'etcfs setup -'",
		                   path);
	TRY(setup_file_read(path, setup->arena, &file, &setup->problem));
	TRY(use_check(setup, &file.node));
	TRY(setup_sync_read_part(setup, file.parts[SETUP_PART_SYNC]));
	if (setup_machine_is_set_up(&setup->machine))
		return setup_check_repeated(setup, &file.node, file.parts[SETUP_PART_CERT]);
	TRY(setup_machine_check(&setup->machine, &file.node, setup->arena, &setup->problem));
	setup->changed = true;
	file.parts[SETUP_PART_OPTIONS] = bytes_of_string(setup_node_text(&file.node, setup->arena));
	if (!setup->invocation->dry_run)
		TRY(setup_machine_install(&setup->machine, &file, setup->arena, &setup->problem));
	setup_tell_machine(setup, &file.node);
	if (setup->invocation->dry_run)
		return ERR_OK;
	if (path != NULL)
		setup_print(setup, "\n%s contains a private key and is no longer needed, so delete it: rm %s\n", path,
		            path);
	if (file.node.name == NULL)
		setup_print(setup, "Leave %s empty in a machine image: each observer needs its own ID.\n",
		            file.node.data_directory);
	setup_tell_start(setup, "", file.node.initial_cluster != NULL);
	setup_tell_busy_port(setup, &file.node);
	return ERR_OK;
}
