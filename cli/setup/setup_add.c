/* SPDX-License-Identifier: Apache-2.0 */
/* `etcfs setup` for machines that join an existing cluster, or replace one of its members. */
#include <string.h>

#include "base/proto.h"
#include "base/quantity.h"
#include "base/setting.h"
#include "cli/cert/cert.h"
#include "cli/setup/setup.h"
#include "cli/setup/setup_reader.h"
#include "client/node/client.h"

/* Without --join, the new machine asks the node of this one. */
static enum err add_find_member(struct setup *setup, struct setup_node *own, struct url *ret_url)
{
	const char *config = setup_path(&setup->machine, setup->machine.config_file, setup->arena);
	const char *join = setup->invocation->join;
	if (join == NULL) {
		TRY(setup_read_own(setup, "pass --join with the URL of a member", own));
		join = setup_node_url(own, setup->arena);
	}
	if (join == NULL)
		return problem_set(&setup->problem, "%s contains no peer URL; pass --join with the URL of a member",
		                   config);
	if (url_parse(join, "--join", setup->arena, ret_url, &setup->problem) != ERR_OK ||
	    cert_check_address(ret_url->host, &setup->problem) != ERR_OK)
		return setup_misused(setup, ERR_INVALID);
	if (!ret_url->tls)
		return problem_set(&setup->problem,
		                   "%s does not use TLS, which etcfs setup requires; to add a node to a cluster "
		                   "without TLS, see JOINING in etcfsd(8)",
		                   join);
	if (setup->machine.root[0] == '\0' && url_is_loopback(ret_url))
		return problem_set(&setup->problem,
		                   "other machines cannot reach this node at %s; change the node's peer address first, "
		                   "as described in docs/recovery.md",
		                   join);
	return ERR_OK;
}

/* The cluster's members, or NULL if there is no local member to ask. */
static const Etcfs__Control__StatusResponse *add_ask_members(const struct setup *setup, const struct setup_node *own)
{
	struct problem ignored;
	const struct invocation node = {.data_directory = setup_data_directory(setup, own), .problem = &ignored};
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *list;
	if (!setup_machine_is_set_up(&setup->machine) ||
	    client_ask(&node, "status", &request.base, setup->arena, &list) != EXIT_OK)
		return NULL;
	return list->n_members > 0 ? list : NULL;
}

/* A removed machine's setup file may still exist, but its certificate has ended. */
static void add_ask_ended(struct setup *setup, const struct setup_node *own)
{
	struct problem ignored;
	const struct invocation node = {.data_directory = setup_data_directory(setup, own), .problem = &ignored};
	const Etcfs__Control__CrlRequest request = ETCFS__CONTROL__CRL_REQUEST__INIT;
	const Etcfs__Control__CrlResponse *known;
	if (!setup_machine_is_set_up(&setup->machine) ||
	    client_ask(&node, "crl", &request.base, setup->arena, &known) != EXIT_OK)
		return;
	setup->ended = arena_dup_string(setup->arena, proto_bytes(known->lists));
	for (size_t at = 0; at < known->n_ended; at++)
		setup->ended = arena_format(setup->arena, "%s%s\n", setup->ended, known->ended[at]);
}

static const Etcfs__Control__Member *members_find(const Etcfs__Control__StatusResponse *list, const char *name)
{
	for (size_t at = 0; list != NULL && at < list->n_members; at++)
		if (strcmp(list->members[at]->name, name) == 0)
			return list->members[at];
	return NULL;
}

static bool member_has_url(const Etcfs__Control__Member *member, const struct url *wanted, struct arena *arena)
{
	struct problem ignored;
	struct url url;
	struct setting_list urls = setting_list(member->peer_urls, arena);
	for (size_t at = 0; at < urls.count; at++)
		if (url_parse(urls.words[at], "", arena, &url, &ignored) == ERR_OK && url_equal(&url, wanted))
			return true;
	return false;
}

static const Etcfs__Control__Member *members_find_replaced(const Etcfs__Control__StatusResponse *list, const char *word)
{
	for (size_t at = 0; list != NULL && at < list->n_members; at++)
		if (quantity_id(word) == quantity_id(list->members[at]->id))
			return list->members[at];
	return members_find(list, word);
}

/* Refuses a name that is taken, and sets member->has_joined. */
static enum err add_check_name(struct setup *setup, const struct setup_node *own, struct setup_member *member)
{
	const Etcfs__Control__StatusResponse *list = add_ask_members(setup, own);
	const Etcfs__Control__Member *known = members_find(list, member->name);
	const char *name = member->name, *replace = setup->invocation->replace;
	bool is_same = known != NULL && member_has_url(known, &member->url, setup->arena);
	/* A member that was only announced with `etcfs member add` has none of these yet. One that is down may have
	 * only its vote: the files preset has no client URLs, and a node forgets the others' versions at a restart. */
	bool has_started =
	    known != NULL && (known->voter || known->client_urls[0] != '\0' || known->version[0] != '\0');
	/* A replacement under the same name is never complete, because the machine may have been lost again. */
	member->has_joined = is_same && has_started && (known->reads_only || !setup->invocation->read_only) &&
	                     (replace == NULL ||
	                      (quantity_id(replace) != quantity_id(known->id) && members_find(list, replace) == NULL));
	if (replace != NULL) {
		const Etcfs__Control__Member *lost = members_find_replaced(list, replace);
		member->lost_serial = lost != NULL && !lost->reachable ? lost->certificate_serial : NULL;
		return ERR_OK;
	}
	bool is_initial = strstr(arena_format(setup->arena, ",%s", own->initial_cluster ?: ""),
	                         arena_format(setup->arena, ",%s=", name)) != NULL;
	bool is_own = own->name != NULL && strcmp(own->name, name) == 0;
	bool is_taken = list == NULL ? is_initial : known != NULL && (is_initial || (has_started && !is_same));
	if (!is_own && !is_taken)
		return ERR_OK;
	const char *where = known != NULL ? arena_format(setup->arena, " at %s", known->peer_urls) : "";
	return problem_set(&setup->problem,
	                   "the cluster already has a node named %s%s. If that machine or its disk was "
	                   "lost, or its address was wrong, repeat this command with --replace %s",
	                   name, where, name);
}

static enum err add_check(struct setup *setup, const struct setup_node *own)
{
	if (setup->invocation->read_only && setup->self != NULL)
		return problem_set(&setup->problem,
		                   "cannot make this machine (%s) read-only: it stores the CA, so its root user could "
		                   "impersonate any member; move the CA to another machine and run this command there",
		                   setup->self->name);
	if (setup->invocation->replace != NULL && setup->count != 1)
		return setup_misused(
		    setup, problem_set(
		               &setup->problem,
		               "--replace requires exactly one NAME=ADDRESS argument, for the machine that replaces %s",
		               setup->invocation->replace));
	for (size_t at = 0; at < setup->count; at++)
		if (&setup->members[at] != setup->self || !setup_machine_is_set_up(&setup->machine))
			TRY(add_check_name(setup, own, &setup->members[at]));
	return ERR_OK;
}

static struct setup_node add_node(const struct setup *setup, const struct setup_member *member,
                                  const struct setup_node *own, const struct url *join)
{
	struct setup_node node = setup_node_of(setup, member);
	node.join = url_format(join, "https", setup->arena);
	node.replace = setup->invocation->replace;
	if (setup->invocation->mount == NULL && own->mount != NULL)
		node.mount = own->mount;
	if (setup->invocation->read_only)
		setup_reader_restrict(&node, setup_member_url(member, setup->arena), setup->arena);
	return node;
}

/* This machine needs no file: it has the CA, and is no node yet. */
static enum err add_self(struct setup *setup, const struct setup_node *node)
{
	struct setup_file file;
	TRY(setup_check_root(setup));
	if (setup_machine_is_set_up(&setup->machine))
		return setup_check_repeated(setup, node, (struct bytes){0});
	TRY(setup_check_ca(setup));
	TRY(setup_check_self(setup, node));
	setup->changed = true;
	if (setup->invocation->dry_run) {
		setup_tell_dry_machine(setup, node);
		return ERR_OK;
	}
	TRY(setup_make_file(setup, setup->self, node, &file));
	TRY(setup_machine_install(&setup->machine, &file, setup->arena, &setup->problem));
	setup_tell_machine(setup, node);
	setup_tell_start(setup, "", false);
	setup_tell_busy_port(setup, node);
	return ERR_OK;
}

/* With --join, this machine has no daemon to ask: add_tell_readers() leaves this step to the operator. */
static enum err add_reader(struct setup *setup, const struct setup_node *own, const struct setup_member *member)
{
	if (!setup->invocation->read_only || setup->invocation->join != NULL || setup->invocation->dry_run)
		return ERR_OK;
	setup->changed |= members_find(add_ask_members(setup, own), member->name) == NULL;
	return setup_reader_add(setup_data_directory(setup, own), member->name, setup_member_url(member, setup->arena),
	                        setup->arena, &setup->problem);
}

/* A machine that replaces another gets the rights of that one. */
static void add_warn_of_readers(const struct setup *setup, const struct setup_node *own)
{
	for (size_t at = 0; at < setup->count && setup->invocation->replace == NULL; at++) {
		const struct setup_member *member = &setup->members[at];
		if (setup_reader_is_forced(setup_data_directory(setup, own), member->name, setup->arena))
			setup_warn(setup,
			           "\nThe cluster has read-only members, so %s will join as read-only too. To let "
			           "it write, first run:\n"
			           "  etcfs member add %s %s\n",
			           member->name, member->name, setup_member_url(member, setup->arena));
	}
}

static void add_tell_readers(const struct setup *setup)
{
	if (setup->invocation->join != NULL)
		setup_warn(setup, "Before you copy a setup file, run this as root on a read-write member:\n");
	for (size_t at = 0; at < setup->count; at++) {
		const struct setup_member *member = &setup->members[at];
		if (member->file == NULL)
			continue;
		if (setup->invocation->join != NULL)
			setup_warn(setup, "  etcfs member add --read-only %s %s\n", member->name,
			           setup_member_url(member, setup->arena));
		else
			setup_print(setup, "%s was added as a read-only member.\n", member->name);
	}
	setup_print(setup, "\nMachines that join later will also be read-only. To add one that can write, first run:\n"
	                   "  etcfs member add NAME https://ADDRESS:" SETUP_PORT "\n");
}

/* Whether the CA has issued a certificate that only the old machine can have, and that is not revoked yet. */
static bool add_finds_old_certificate(const struct setup *setup, const char *name, bool keeps_name)
{
	struct issued_list list;
	struct problem ignored;
	if (issued_read(setup->ca_directory, setup->arena, &list, &ignored) != ERR_OK)
		return false;
	for (const struct issued *item = list.items + 1; item < list.items + list.count; item++)
		if (strcmp(item->name, name) == 0 && !item->is_revoked && !item->has_other_ca &&
		    !(keeps_name && item->is_current))
			return true;
	return false;
}

static void add_offer_sync_list(const struct setup *setup, const char *name)
{
	if (setup->invocation->sync_list == NULL)
		setup_print(setup,
		            "\nIf %s used etcfs sync, the cluster has its list. On the new machine, read it, and then "
		            "import it:\n"
		            "  etcfs sync export --from %s > sync.list\n"
		            "  etcfs sync import sync.list\n",
		            name, name);
}

static void add_tell_replacement(const struct setup *setup, const struct setup_node *own)
{
	const Etcfs__Control__Member *lost =
	    members_find_replaced(add_ask_members(setup, own), setup->invocation->replace);
	const char *name = lost != NULL ? lost->name : setup->invocation->replace;
	add_offer_sync_list(setup, name);
	bool keeps_name = strcmp(name, setup->members[0].name) == 0;
	if (!add_finds_old_certificate(setup, name, keeps_name))
		return;
	setup_print(setup,
	            "\nThe old machine's certificate is still valid, at least until the replacement is complete.\n"
	            "To revoke it without affecting the new machine, run this %s:\n"
	            "  etcfs cert revoke%s --publish%s %s\n",
	            lost != NULL && !lost->reachable ? "now" : "after the new machine has joined",
	            cert_option(setup->invocation, setup->arena), keeps_name ? " --former" : "", name);
	if (setup->self == NULL && !setup_machine_is_set_up(&setup->machine))
		setup_print(setup,
		            "This machine is not a member, so the command will first explain how to connect to one.\n");
}

/* Other machines get files. */
static enum err add_others(struct setup *setup, const struct setup_node *own, const struct url *join)
{
	size_t added = 0;
	for (size_t at = 0; at < setup->count; at++) {
		struct setup_node node = add_node(setup, &setup->members[at], own, join);
		if (&setup->members[at] == setup->self)
			continue;
		if (setup->members[at].has_joined) {
			const char *name = setup->members[at].name;
			setup_print(setup,
			            "%s is already a member, so it needs no setup file. If it has lost its disk, use "
			            "--replace %s.\n",
			            name, name);
			continue;
		}
		added++;
		TRY(setup_check_file(setup, &setup->members[at], &node));
		TRY(add_reader(setup, own, &setup->members[at]));
		TRY(setup_write_file(setup, &setup->members[at], &node));
	}
	if (setup->invocation->dry_run || added == 0)
		return ERR_OK;
	if (setup->invocation->read_only) {
		add_tell_readers(setup);
	} else {
		setup_print(setup, "%s%zu machine%s can join the cluster now.\n", setup->self != NULL ? "\n" : "",
		            added, added > 1 ? "s" : "");
		add_warn_of_readers(setup, own);
	}
	setup_tell_copies(setup);
	setup_tell_start(setup, " there", false);
	return ERR_OK;
}

enum err setup_add(struct setup *setup)
{
	struct setup_node own = {0};
	struct url member;
	if (setup->count == 0 && !setup_machine_is_set_up(&setup->machine))
		return setup_misused(setup, problem_set(&setup->problem,
		                                        "--join also requires the new machine's name and address; "
		                                        "usage: etcfs setup --join %s NAME=ADDRESS",
		                                        setup->invocation->join));
	if (setup->count == 0)
		return problem_set(
		    &setup->problem,
		    "this machine is already set up (%s exists). To add another machine, run: etcfs setup NAME=ADDRESS",
		    setup_path(&setup->machine, setup->machine.config_file, setup->arena));
	TRY(add_find_member(setup, &own, &member));
	TRY(add_check(setup, &own));
	add_ask_ended(setup, &own);
	if (setup->self != NULL) {
		struct setup_node node = add_node(setup, setup->self, &own, &member);
		TRY(add_self(setup, &node));
	}
	TRY(add_others(setup, &own, &member));
	if (setup->invocation->replace != NULL && !setup->invocation->dry_run && !setup->members[0].has_joined)
		add_tell_replacement(setup, &own);
	return ERR_OK;
}
