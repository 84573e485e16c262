/* SPDX-License-Identifier: Apache-2.0 */
/* `etcfs setup` on the first machine of a new cluster, which gets the CA. */
#include <unistd.h>

#include "base/interface.h"
#include "base/owner.h"
#include "cli/setup/setup.h"

enum { SETUP_MEMBERS_MAX = 9 /* of a new cluster: all of them vote */ };

enum err setup_check_self(struct setup *setup, const struct setup_node *node)
{
	const struct setup_member *self = setup->self;
	if (self->place == SETUP_PLACE_IN_USE)
		return problem_set(
		    &setup->problem,
		    "port %s on %s is in use by another program; stop it, or choose another port, such as %s=%s:2390",
		    self->url.port, self->url.host, self->name, self->url.host);
	return setup_machine_check(&setup->machine, node, setup->arena, &setup->problem);
}

static enum err begin_find_self(struct setup *setup)
{
	if (setup->count > SETUP_MEMBERS_MAX)
		return setup_misused(
		    setup, problem_set(&setup->problem,
		                       "cannot create a cluster with %zu machines, because that would be too many "
		                       "voters; start with 3 or 5, and add the rest with 'etcfs setup NAME=ADDRESS'",
		                       setup->count));
	if (setup->self != NULL)
		return ERR_OK;
	if (setup->invocation->name != NULL)
		return setup_misused(setup,
		                     problem_set(&setup->problem, "--name %s does not match any NAME=ADDRESS argument",
		                                 setup->invocation->name));
	if (setup->machine.root[0] != '\0')
		return setup_misused(
		    setup,
		    problem_set(&setup->problem, "--root requires --name to specify which node the image is for"));
	return problem_set(&setup->problem,
	                   "none of these addresses belongs to this machine (it has %s). To create a cluster, run this "
	                   "command on one of the listed machines. To add a machine, run it on a member that has the "
	                   "CA, or pass --join. If the address belongs to a VPN, start the VPN first. "
	                   "If this machine is behind NAT, pass --name to specify which node it is",
	                   interface_addresses(setup->arena));
}

static void begin_tell(const struct setup *setup, const struct setup_node *node)
{
	bool is_alone = setup->count == 1;
	setup_tell_machine(setup, node);
	setup_tell_file(setup, setup->ca_directory, "the CA, needed to add machines later; keep it secret");
	if (!is_alone)
		setup_tell_copies(setup);
	setup_tell_start(setup, is_alone ? "" : " on every machine", !is_alone);
	setup_tell_busy_port(setup, node);
	if (is_alone)
		setup_print(setup, "\nTo add a machine later, run this here: etcfs setup NAME=ADDRESS\n");
	else
		setup_print(setup,
		            "\nThe cluster is ready when %zu of the %zu machines are running. To check: etcfs status\n",
		            setup->count / 2 + 1, setup->count);
	if (setup->count == 2)
		setup_warn(setup,
		           "\nWarning: if either of these two machines fails, the cluster stops on both. To survive a "
		           "failure,\nadd a third machine by running this here: etcfs setup NAME=ADDRESS\n"
		           "\nWhile one of the two is down, the other keeps its synced files. You can still edit them, "
		           "with the\n"
		           "usual check and reload, and undo changes with 'etcfs restore --local'; both are published "
		           "when the\n"
		           "machine is back. Until then, the mount is read-only and the etcd API is down. If the "
		           "machine is\n"
		           "lost for good, run 'etcfs recover' on the other one. See docs/two-machines.md.\n");
}

/* The configuration file is written last, so the earlier run has written all setup files. They are not written again:
 * a machine that has lost its disk must not start as an initial member. */
static enum err begin_repeat(struct setup *setup, const struct setup_node *node)
{
	TRY(setup_check_repeated(setup, node, (struct bytes){0}));
	for (size_t at = 0; at < setup->count; at++) {
		const char *file = setup_file_name(setup->members[at].name, setup->arena);
		if (&setup->members[at] != setup->self && access(file, F_OK) == 0 && !owner_is_foreign_to_sudo(file))
			setup->members[at].file = file;
	}
	return ERR_OK;
}

enum err setup_begin(struct setup *setup)
{
	struct setup_file own;
	setup->creates_cluster = !setup_machine_is_set_up(&setup->machine);
	TRY(setup_check_root(setup));
	if (setup->count == 0)
		TRY(setup_members_guess(setup));
	TRY(begin_find_self(setup));
	const char *list = setup->count > 1 ? setup_members_list(setup) : NULL;
	struct setup_node node = setup_node_of(setup, setup->self);
	node.initial_cluster = list;
	node.initial_owners = setup->owners;
	if (setup_machine_is_set_up(&setup->machine))
		return begin_repeat(setup, &node);
	TRY(setup_check_self(setup, &node));
	setup->changed = true;
	if (setup->invocation->dry_run) {
		setup_tell_dry_machine(setup, &node);
		return ERR_OK;
	}
	TRY(setup_make_ca(setup));
	TRY(setup_preset_record(setup));
	for (size_t at = 0; at < setup->count; at++) {
		struct setup_node other = setup_node_of(setup, &setup->members[at]);
		other.initial_cluster = list;
		other.initial_owners = setup->owners;
		if (&setup->members[at] != setup->self)
			TRY(setup_write_file(setup, &setup->members[at], &other));
	}
	TRY(setup_make_file(setup, setup->self, &node, &own));
	TRY(setup_machine_install(&setup->machine, &own, setup->arena, &setup->problem));
	begin_tell(setup, &node);
	return ERR_OK;
}
