/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs setup for observers and relays. All observers of a profile get the same file, which names none of them. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/interface.h"
#include "base/name.h"
#include "base/setting.h"
#include "cli/cert/cert.h"
#include "cli/setup/setup.h"
#include "client/node/client.h"

/* ---- upstreams ---- */

static const char *upstreams_add(const char *list, const struct url *url, struct arena *arena)
{
	const char *text = url_format(url, "https", arena);
	if (list == NULL)
		return text;
	bool is_listed = strstr(arena_format(arena, ",%s,", list), arena_format(arena, ",%s,", text)) != NULL;
	return is_listed ? list : arena_format(arena, "%s,%s", list, text);
}

static enum err upstreams_read(struct setup *setup)
{
	struct setting_list words = setting_list(setup->invocation->observe, setup->arena);
	for (size_t at = 0; at < words.count; at++) {
		struct url url;
		TRY(setup_read_address(setup, words.words[at], SETUP_OBSERVER_PORT, "--observe", &url));
		setup->upstreams = upstreams_add(setup->upstreams, &url, setup->arena);
	}
	return words.count > 0 ? ERR_OK
	                       : problem_set(&setup->problem, "--observe requires the addresses of members or relays");
}

/* Asks the daemon of this machine, and prints no error. */
static bool observers_ask(const struct setup *setup, const struct setup_node *own, const char *method,
                          const ProtobufCMessage *request, void *ret_response)
{
	struct problem ignored;
	const struct invocation node = {
	    .data_directory = setup_data_directory(setup, own), .local = true, .problem = &ignored};
	enum cli_exit status = client_ask(&node, method, request, setup->arena, ret_response);
	return status == EXIT_OK;
}

/* The voters: they are few, and none of them only reads. */
static enum err upstreams_find(struct setup *setup, const struct setup_node *own)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *status = NULL;
	size_t count = observers_ask(setup, own, "status", &request.base, &status) ? status->n_members : 0;
	for (size_t at = 0; at < count; at++) {
		struct setting_list urls = setting_list(status->members[at]->peer_urls, setup->arena);
		struct url url;
		if (!status->members[at]->voter || urls.count == 0)
			continue;
		TRY(url_parse(urls.words[0], "etcfs member list", setup->arena, &url, &setup->problem));
		url.port = SETUP_OBSERVER_PORT;
		setup->upstreams = upstreams_add(setup->upstreams, &url, setup->arena);
	}
	if (setup->upstreams == NULL)
		return problem_set(
		    &setup->problem,
		    "cannot look up the cluster's addresses: no member is responding on this machine; start etcfsd, or "
		    "list members or relays with --observe (for example, --observe 10.0.0.1,10.0.0.2)");
	if (own->listen_observer_url == NULL)
		command_fail(EXIT_OK,
		             "warning: this node does not listen for observers, because %s does not set "
		             "listen-observer-urls. On each voter, add this line to the configuration file and reload "
		             "etcfsd: listen-observer-urls = https://ADDRESS:" SETUP_OBSERVER_PORT,
		             setup->machine.config_file);
	return ERR_OK;
}

/* A host that also has a member that may write is trusted anyway. */
static enum err upstream_check(struct setup *setup, const Etcfs__Control__StatusResponse *status, const char *text)
{
	const char *reader = NULL;
	bool has_writer = false;
	struct url upstream, peer;
	TRY(url_parse(text, "--observe", setup->arena, &upstream, &setup->problem));
	for (size_t at = 0; at < status->n_members; at++) {
		const char *name = status->members[at]->name;
		struct setting_list urls = setting_list(status->members[at]->peer_urls, setup->arena);
		for (size_t url = 0; url < urls.count; url++) {
			TRY(url_parse(urls.words[url], "etcfs member list", setup->arena, &peer, &setup->problem));
			if (url_equal(&peer, &upstream))
				return problem_set(
				    &setup->problem,
				    "--observe: %s is the peer port of %s, which does not serve observers; use the "
				    "port from that node's listen-observer-urls, usually " SETUP_OBSERVER_PORT,
				    text, name);
			if (strcasecmp(peer.host, upstream.host) != 0)
				continue;
			if (status->members[at]->reads_only)
				reader = name;
			else
				has_writer = true;
		}
	}
	if (reader == NULL || has_writer)
		return ERR_OK;
	return problem_set(&setup->problem,
	                   "--observe: %s is the read-only member %s, which is not trusted to serve observers; list "
	                   "voters or relays instead",
	                   upstream.host, reader);
}

/* Without a member on this machine, nothing is known against them. */
static enum err upstreams_check(struct setup *setup, const struct setup_node *own)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *status;
	struct setting_list urls = setting_list(setup->upstreams, setup->arena);
	if (!observers_ask(setup, own, "status", &request.base, &status))
		return ERR_OK;
	for (size_t at = 0; at < urls.count; at++)
		TRY(upstream_check(setup, status, urls.words[at]));
	return ERR_OK;
}

/* ---- where the CA is ---- */

enum err setup_read_observer_options(struct setup *setup)
{
	const struct invocation *given = setup->invocation;
	setup->profile = given->observer != NULL ? given->observer : given->relay;
	if (given->zone != NULL && !name_is_plain(given->zone))
		return problem_set(&setup->problem, "--zone: '%.80s' is not a valid zone: " NAME_PLAIN_RULE,
		                   given->zone);
	if (given->observe != NULL)
		TRY(upstreams_read(setup));
	if (setup->profile == NULL)
		return ERR_OK;
	if (given->read_only || given->join != NULL || given->replace != NULL ||
	    (given->name != NULL && given->relay != NULL))
		return problem_set(&setup->problem,
		                   "--read-only, --join and --replace cannot be used when setting up an observer or "
		                   "relay, and --name cannot be used with --relay; "
		                   "use --observe to choose the nodes that an observer or relay connects to");
	if (given->name != NULL && !name_is_plain(given->name))
		return problem_set(&setup->problem, "'%.80s' is not a valid node name: " NAME_PLAIN_RULE, given->name);
	if (given->observer != NULL && (given->relay != NULL || given->argument_count > 0))
		return problem_set(&setup->problem,
		                   "--observer cannot be combined with NAME=ADDRESS, a setup file or --relay: it "
		                   "creates a single setup file for all observers that use the profile");
	if (given->relay != NULL && given->argument_count == 0)
		return problem_set(
		    &setup->problem,
		    "--relay requires a profile and a machine; usage: etcfs setup --relay PROFILE NAME=ADDRESS");
	return cert_check_profile(setup->profile, &setup->problem);
}

/* False if no member on this machine can tell. */
static bool observers_lack_profile(const struct setup *setup, const struct setup_node *own)
{
	Etcfs__Control__ProfilesRequest request = ETCFS__CONTROL__PROFILES_REQUEST__INIT;
	const Etcfs__Control__ProfilesResponse *page;
	do {
		if (!observers_ask(setup, own, "profiles", &request.base, &page))
			return false;
		for (size_t at = 0; at < page->n_profiles; at++) {
			request.after = page->profiles[at]->name;
			if (strcmp(request.after, setup->profile) == 0)
				return false;
		}
	} while (page->more && page->n_profiles > 0);
	return true;
}

/* Scripts may write the setup file first, and create the profile afterwards. */
static void observers_warn_of_profile(const struct setup *setup, const struct setup_node *own)
{
	if (observers_lack_profile(setup, own))
		command_fail(EXIT_OK,
		             "warning: profile %s does not exist; to create it, run: etcfs profile add %s PATH...",
		             setup->profile, setup->profile);
}

static enum err observers_write_file(struct setup *setup, const struct setup_node *own, struct setup_member *machine)
{
	struct setup_node node = {.data_directory = SETUP_DATA_DIRECTORY,
	                          .mount = setup->invocation->mount ?: own->mount ?: SETUP_MOUNT,
	                          .certificates = SETUP_CERTIFICATES,
	                          .name = setup->invocation->name,
	                          .observe = setup->upstreams,
	                          .zone = setup->invocation->zone,
	                          .ephemeral = setup->invocation->ephemeral ? "true" : NULL};
	setup_preset_apply(setup, &node);
	if (machine->url.host != NULL) {
		struct url url =
		    setup_address_is_number(machine->url.host) ? machine->url : setup_address_any(&machine->url);
		node.name = machine->name;
		node.listen_observer_url = url_format(&url, "https", setup->arena);
	}
	return setup_write_file(setup, machine, &node);
}

static void observers_tell(const struct setup *setup)
{
	const char *file = setup->members[0].file;
	if (setup->invocation->name != NULL) {
		setup_print(
		    setup,
		    "The observer %s gets its own certificate for the profile %s, and connects to one of:\n  %s\n",
		    setup->invocation->name, setup->profile, setup->upstreams);
		setup_print(setup,
		            "\nInstall etcfs on that machine, copy %s there, and run:\n  etcfs setup %s\n"
		            "Keep the file secret: anyone who has it can read the profile's files.\n",
		            file, file);
		return;
	}
	setup_print(setup,
	            "%s is the setup file for all observers with the profile %s. Each observer connects to one of:\n"
	            "  %s\n\n"
	            "Install etcfs on each machine, copy the file there and run setup, or use it in a machine image:\n"
	            "  etcfs setup %s\n"
	            "  etcfs setup --root IMAGE %s\n"
	            "Keep it secret: anyone who has it can read the profile's files.\n",
	            file, setup->profile, setup->upstreams, file, file);
}

static void relays_tell(const struct setup *setup)
{
	const char *relays = NULL;
	for (size_t at = 0; at < setup->count; at++)
		relays = upstreams_add(relays, &setup->members[at].url, setup->arena);
	setup_print(setup,
	            "Each new relay receives the profile %s, and connects to one of:\n"
	            "  %s\n"
	            "Root on a relay can send any file to its observers. To set up observers that use it:\n"
	            "  etcfs setup --observer PROFILE --observe %s\n",
	            setup->profile, setup->upstreams, relays);
	setup_tell_copies(setup);
}

enum err setup_add_observers(struct setup *setup)
{
	struct setup_node own = {0};
	if (setup->invocation->observer != NULL)
		setup->members[setup->count++].name = setup->invocation->name ?: setup->profile;
	if (access(setup_file_name(setup->members[0].name, setup->arena), F_OK) != 0)
		TRY(setup_check_ca(setup));
	if (setup_machine_is_set_up(&setup->machine))
		TRY(setup_read_own(setup, "run this command as root", &own));
	TRY(setup->upstreams == NULL ? upstreams_find(setup, &own) : upstreams_check(setup, &own));
	observers_warn_of_profile(setup, &own);
	for (size_t at = 0; at < setup->count; at++)
		TRY(observers_write_file(setup, &own, &setup->members[at]));
	if (setup->invocation->dry_run)
		return ERR_OK;
	if (setup->invocation->observer != NULL)
		observers_tell(setup);
	else
		relays_tell(setup);
	return ERR_OK;
}

/* ---- the machine that got a file ---- */

enum err setup_adapt_observer(struct setup *setup, struct setup_node *node)
{
	const char *name = setup->invocation->name;
	enum setup_place place;
	struct url url;
	if (name != NULL && !name_is_plain(name))
		return problem_set(&setup->problem, "'%.80s' is not a valid node name: " NAME_PLAIN_RULE, name);
	node->name = name ?: node->name;
	node->ephemeral = setup->invocation->ephemeral ? "true" : node->ephemeral;
	node->observe = setup->upstreams ?: node->observe;
	if (node->listen_observer_url == NULL || setup->machine.root[0] != '\0' ||
	    setup_machine_is_set_up(&setup->machine))
		return ERR_OK;
	TRY(url_parse(node->listen_observer_url, "listen-observer-urls", setup->arena, &url, &setup->problem));
	TRY(setup_address_find(&url, &place, &setup->problem));
	if (place != SETUP_PLACE_ELSEWHERE)
		return ERR_OK;
	if (name == NULL)
		return problem_set(&setup->problem,
		                   "%s was created for the address %s, but this machine has %s. If the address was "
		                   "wrong, create the file again. If this machine is behind NAT and observers reach it "
		                   "at that address, run this command again with --name %s",
		                   setup->origin, url.host, interface_addresses(setup->arena), node->name ?: "NAME");
	url = setup_address_any(&url);
	node->listen_observer_url = url_format(&url, "https", setup->arena);
	return ERR_OK;
}
