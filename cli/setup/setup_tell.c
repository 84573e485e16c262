/* SPDX-License-Identifier: Apache-2.0 */
/* The output of `etcfs setup`. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/control/control.h"
#include "base/memory.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/setup/setup.h"
#include "cli/setup/setup.pb-c.h"
#include "client/terminal/terminal.h"

#define SETUP_CLIENT_PORT "2379"

void setup_print(const struct setup *setup, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	const char *text = arena_format_list(setup->arena, format, arguments);
	va_end(arguments);
	if (!setup->invocation->json)
		terminal_print("%s", text);
}

void setup_warn(const struct setup *setup, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	const char *text = arena_format_list(setup->arena, format, arguments);
	va_end(arguments);
	if (setup->invocation->json)
		visible_print_lines(bytes_of_string(text), stderr);
	else
		terminal_print("%s", text);
}

void setup_tell_json(const struct setup *setup)
{
	Setup__File files[COMMAND_ARGUMENTS_MAX], *list[COMMAND_ARGUMENTS_MAX];
	Setup__Result result = {.base = PROTO_BASE(setup__result),
	                        .changed = setup->changed,
	                        .files = list,
	                        .config_file = (char *)setup->machine.config_file};
	AUTO_FREE char *directory = getcwd(NULL, 0);
	for (size_t at = 0; at < setup->count; at++) {
		const struct setup_member *member = &setup->members[at];
		if (member->file == NULL)
			continue;
		files[at] = (Setup__File){.base = PROTO_BASE(setup__file),
		                          .name = (char *)member->name,
		                          .path = arena_format(setup->arena, "%s/%s", directory ?: ".", member->file)};
		list[result.n_files++] = &files[at];
	}
	control_print_json(stdout, &result.base, CONTROL_INDENTED);
}

static void tell_options(const struct setup *setup, const struct setup_node *node)
{
	struct bytes text = bytes_of_string(setup_node_text(node, setup->arena));
	while (text.size > 0) {
		size_t size = (size_t)((const uint8_t *)memchr(text.data, '\n', text.size) - text.data) + 1;
		setup_print(setup, "    %.*s", (int)size, (const char *)text.data);
		text = bytes_from(text, size);
	}
}

void setup_tell_dry_file(const struct setup *setup, const struct setup_member *member, const struct setup_node *node)
{
	setup_print(setup, "etcfs-%s.setup would contain a certificate and these options:\n", member->name);
	tell_options(setup, node);
}

void setup_tell_file(const struct setup *setup, const char *path, const char *purpose)
{
	setup_print(setup, "  %-27s %s\n", path, purpose);
}

void setup_tell_machine(const struct setup *setup, const struct setup_node *node)
{
	const char *root = setup->machine.root;
	const char *kind = node->observe == NULL ? "node" : node->listen_observer_url != NULL ? "relay" : "observer";
	const char *what =
	    node->name != NULL ? arena_format(setup->arena, "the %s %s", kind, node->name) : "an observer";
	setup_print(setup, "%s%s %s %s:\n", root[0] != '\0' ? "The image in " : "This machine", root,
	            setup->invocation->dry_run ? "would become" : "is now", what);
	setup_tell_file(setup, setup->machine.config_file, "its configuration file");
	setup_tell_file(setup, node->certificates, "its certificate");
	setup_tell_file(setup, node->mount, "the mount point");
}

void setup_tell_dry_machine(const struct setup *setup, const struct setup_node *node)
{
	setup_tell_machine(setup, node);
	setup_print(setup, "\nThe options:\n");
	tell_options(setup, node);
}

void setup_tell_unchanged(const struct setup *setup)
{
	const char *root = setup->machine.root;
	setup_print(setup, "%s%s is already set up this way, so it was not changed.\n",
	            root[0] != '\0' ? "The image in " : "This machine", root);
}

/* The commands for the other machines. sudo(8) may ask for a password, for which ssh(1) needs -t. */
void setup_tell_copies(const struct setup *setup)
{
	const char *options = getenv("SUDO_UID") != NULL ? "-t " : "", *sudo = options[0] != '\0' ? "sudo " : "";
	setup_print(setup,
	            "\nInstall etcfs on the other machines, then copy each file to its machine and run setup there:\n");
	for (size_t at = 0; at < setup->count; at++) {
		const struct setup_member *member = &setup->members[at];
		const char *host = member->url.host;
		if (member->file != NULL)
			setup_print(setup,
			            "  scp %s %s%s%s:\n"
			            "  ssh %s%s %setcfs setup %s\n",
			            member->file, strchr(host, ':') != NULL ? "[" : "", host,
			            strchr(host, ':') != NULL ? "]" : "", options, host, sudo, member->file);
	}
	setup_print(setup, "Or, to leave no setup file on those machines%s:\n",
	            sudo[0] != '\0' ? " (if sudo needs no password there)" : "");
	for (const struct setup_member *member = setup->members; member < setup->members + setup->count; member++)
		if (member->file != NULL)
			setup_print(setup, "  ssh %s %setcfs setup - < %s\n", member->url.host, sudo, member->file);
	setup_print(setup, "These files contain private keys, so delete them afterwards.\n");
}

void setup_tell_start(const struct setup *setup, const char *where, bool waits)
{
	if (access("/run/systemd/system", F_OK) == 0 || setup->machine.root[0] != '\0')
		setup_print(setup, "\nThen start the daemon%s:\n  systemctl enable --now %setcfsd\n", where,
		            waits ? "--no-block " : "");
	else
		setup_print(setup, "\nThen start the daemon%s:\n  %setcfsd --config-file %s\n", where,
		            setup->has_preset ? "mkdir -p " SETUP_RUNTIME_DIRECTORY " && " : "",
		            setup->machine.config_file);
}

static bool setup_is_in_use(const struct setup *setup, const char *text)
{
	struct url url;
	enum setup_place place;
	struct problem problem;
	return setup->machine.root[0] == '\0' && text != NULL &&
	       url_parse(text, "", setup->arena, &url, &problem) == ERR_OK &&
	       setup_address_find(&url, &place, &problem) == ERR_OK && place == SETUP_PLACE_IN_USE;
}

void setup_tell_busy_port(const struct setup *setup, const struct setup_node *node)
{
	if (setup_is_in_use(setup, node->listen_observer_url))
		setup_warn(setup, "\n%s is in use. Stop that program, or change listen-observer-urls in %s.\n",
		           node->listen_observer_url, setup->machine.config_file);
	if (node->listen_client_urls == NULL && setup_is_in_use(setup, "http://127.0.0.1:" SETUP_CLIENT_PORT))
		setup_warn(setup,
		           "\nPort " SETUP_CLIENT_PORT
		           " is in use, perhaps by etcd. Stop that program, or add a line to %s:\n"
		           "  listen-client-urls = http://127.0.0.1:2389\n",
		           setup->machine.config_file);
}
