/* SPDX-License-Identifier: Apache-2.0 */
/* The machines that `etcfs setup` was given as NAME=ADDRESS, and the options that each of them gets. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/interface.h"
#include "base/name.h"
#include "base/setting.h"
#include "cli/cert/cert.h"
#include "cli/setup/setup.h"

const char *setup_member_url(const struct setup_member *member, struct arena *arena)
{
	return url_format(&member->url, "https", arena);
}

/* ---- NAME=ADDRESS ---- */

/* "10.0.0.1", "10.0.0.1:2390", "fd00::1", "[fd00::1]:2390", "n1.example.com" or a URL as in --initial-cluster. */
static const char *member_complete_url(const char *address, const char *port, struct arena *arena)
{
	const char *last = strrchr(address, ']') != NULL ? strrchr(address, ']') : address, *colon = strchr(last, ':');
	if (strstr(address, "://") != NULL)
		return address;
	if (address[0] != '[' && colon != NULL && strchr(colon + 1, ':') != NULL)
		return arena_format(arena, "https://[%s]:%s", address, port);
	return colon != NULL ? arena_format(arena, "https://%s", address)
	                     : arena_format(arena, "https://%s:%s", address, port);
}

enum err setup_read_address(struct setup *setup, const char *address, const char *port, const char *origin,
                            struct url *ret_url)
{
	TRY(cert_check_address(address, &setup->problem));
	TRY(url_parse(member_complete_url(address, port, setup->arena), origin, setup->arena, ret_url,
	              &setup->problem));
	TRY(cert_check_address(ret_url->host, &setup->problem));
	if (!ret_url->tls)
		return problem_set(&setup->problem,
		                   "%s: etcfs setup always uses TLS; specify the address without a scheme", origin);
	if (url_is_any(ret_url))
		return problem_set(&setup->problem,
		                   "%s: other machines cannot connect to %s; specify an address that they can reach",
		                   origin, ret_url->host);
	return ERR_OK;
}

static enum err member_parse(struct setup *setup, const char *word, struct setup_member *ret_member)
{
	struct setup_member member = {0};
	const char *equals = strchr(word, '=');
	if (equals == NULL)
		return problem_set(&setup->problem,
		                   "invalid argument '%s': expected NAME=ADDRESS, such as n1=10.0.0.1 (a setup file "
		                   "must be the only argument)",
		                   word);
	member.name = arena_dup_string(setup->arena, bytes_of(word, (size_t)(equals - word)));
	if (!name_is_plain(member.name))
		return problem_set(&setup->problem, "'%s' is not a valid node name: " NAME_PLAIN_RULE, member.name);
	if (equals[1] == '\0')
		return problem_set(
		    &setup->problem,
		    "missing address after '%s'; do not put a space after the '=' (for example, %s10.0.0.1)", word,
		    word);
	TRY(setup_read_address(setup, equals + 1, setup->profile != NULL ? SETUP_OBSERVER_PORT : SETUP_PORT, word,
	                       &member.url));
	for (size_t at = 0; at < setup->count; at++) {
		const struct setup_member *other = &setup->members[at];
		if (strcmp(other->name, member.name) == 0 || url_equal(&other->url, &member.url))
			return problem_set(&setup->problem,
			                   "%s=%s conflicts with %s: each machine needs its own name and address",
			                   other->name, other->url.host, word);
	}
	*ret_member = member;
	return ERR_OK;
}

/* In an image, this machine's addresses do not matter. */
static enum err members_locate(struct setup *setup)
{
	const char *name = setup->invocation->name;
	for (size_t at = 0; at < setup->count; at++) {
		struct setup_member *member = &setup->members[at];
		member->place = SETUP_PLACE_ELSEWHERE;
		if (setup->machine.root[0] == '\0')
			TRY(setup_address_find(&member->url, &member->place, &setup->problem));
		bool is_self = name != NULL ? strcmp(name, member->name) == 0 : member->place != SETUP_PLACE_ELSEWHERE;
		if (is_self && setup->self != NULL)
			return problem_set(&setup->problem,
			                   "the addresses of both %s and %s belong to this machine; use --name to "
			                   "specify which node to set up here",
			                   setup->self->name, member->name);
		if (is_self)
			setup->self = member;
	}
	return ERR_OK;
}

/* Commas may separate them, too, as in --initial-cluster. */
enum err setup_members_read(struct setup *setup)
{
	const char *list = "";
	for (size_t at = 0; at < setup->invocation->argument_count; at++)
		list = arena_format(setup->arena, "%s,%s", list, setup->invocation->arguments[at]);
	struct setting_list words = setting_list(list, setup->arena);
	if (words.count > COMMAND_ARGUMENTS_MAX || (words.count == 0 && list[0] != '\0'))
		return problem_set(&setup->problem,
		                   "invalid number of machines (%zu): expected 1 to %d NAME=ADDRESS arguments",
		                   words.count, COMMAND_ARGUMENTS_MAX);
	for (; setup->count < words.count; setup->count++)
		TRY(member_parse(setup, words.words[setup->count], &setup->members[setup->count]));
	return setup->profile == NULL ? members_locate(setup) : ERR_OK;
}

/* A cluster of one node has the name and the address of this machine. */
enum err setup_members_guess(struct setup *setup)
{
	char name[NAME_PLAIN_BYTES_MAX + 1] = "";
	const char *address = interface_address(AF_UNSPEC, setup->arena);
	gethostname(name, sizeof name - 1);
	name[strcspn(name, ".")] = '\0';
	if (setup->invocation->name != NULL)
		snprintf(name, sizeof name, "%s", setup->invocation->name);
	setup->members[0] = (struct setup_member){
	    .name = name_is_plain(name) ? arena_dup_string(setup->arena, bytes_of_string(name)) : "n1",
	    .url = {.tls = true, .host = address != NULL ? address : "127.0.0.1", .port = SETUP_PORT}};
	setup->self = &setup->members[0];
	setup->count = 1;
	if (setup->machine.root[0] != '\0')
		return ERR_OK;
	return setup_address_find(&setup->self->url, &setup->self->place, &setup->problem);
}

/* ---- options ---- */

const char *setup_members_list(const struct setup *setup)
{
	const char *list = "";
	for (size_t at = 0; at < setup->count; at++)
		list = arena_format(setup->arena, "%s%s%s=%s", list, at > 0 ? "," : "", setup->members[at].name,
		                    setup_member_url(&setup->members[at], setup->arena));
	return list;
}

/* At the same host as for peers, unless they have this port. */
static void node_listen_for_observers(struct setup_node *node, const struct url *peers, struct arena *arena)
{
	const struct url url = {.tls = true, .host = peers->host, .port = SETUP_OBSERVER_PORT};
	node->listen_observer_url = url_equal(&url, peers) ? NULL : url_format(&url, "https", arena);
}

/* Listens at all addresses, because the URL that others use is not one of them (NAT), may belong to loopback (host
 * names), or may change (a node that is alone). */
void setup_listen_everywhere(struct setup_node *node, const struct url *url, struct arena *arena)
{
	const struct url all = setup_address_any(url);
	node->advertise_peer_url = url_format(url, "https", arena);
	node->listen_peer_url = url_format(&all, "https", arena);
	if (node->listen_observer_url != NULL)
		node_listen_for_observers(node, &all, arena);
}

struct setup_node setup_node_of(const struct setup *setup, const struct setup_member *member)
{
	const char *mount = setup->invocation->mount;
	struct setup_node node = {.name = member->name,
	                          .data_directory = SETUP_DATA_DIRECTORY,
	                          .mount = mount != NULL ? mount : SETUP_MOUNT,
	                          .certificates = SETUP_CERTIFICATES,
	                          .listen_peer_url = setup_member_url(member, setup->arena),
	                          .zone = setup->invocation->zone};
	setup_preset_apply(setup, &node);
	if (!setup->invocation->read_only)
		node_listen_for_observers(&node, &member->url, setup->arena);
	bool is_missing = member == setup->self && member->place == SETUP_PLACE_ELSEWHERE &&
	                  setup->machine.root[0] == '\0' && setup->invocation->argument_count > 0;
	if (is_missing || !setup_address_is_number(member->url.host) || setup->invocation->argument_count == 0)
		setup_listen_everywhere(&node, &member->url, setup->arena);
	return node;
}
