/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `etcfs setup --preset files`: etcd's clients get a Unix socket instead of a TCP port. That is an ordinary setting, so
 * the daemon knows nothing about the preset.
 *
 * Later machines inherit the preset from the machine that writes their setup files. That machine has the CA, but need
 * not be a node, so a new cluster's preset is recorded in the CA directory. A node that was converted by hand has no
 * such record, and is recognized by its configuration.
 */
#include <string.h>
#include <unistd.h>

#include "cli/setup/setup.h"

#define PRESET_NAME "files"
#define PRESET_RECORD "ca.preset"
#define PRESET_CLIENT_URL "unix://" SETUP_RUNTIME_DIRECTORY "/client.sock"

/* An https URL may have been added for remote clients. It requires a certificate, so it keeps local users out, too. */
bool setup_preset_is_in_node(const struct setup_node *node)
{
	const char *urls = node->listen_client_urls;
	return urls != NULL && strstr(urls, PRESET_CLIENT_URL) != NULL && strcasestr(urls, "http://") == NULL &&
	       strcasestr(urls, "tcp://") == NULL;
}

bool setup_preset_is_on_machine(struct setup *setup)
{
	struct setup_node own;
	return setup_machine_is_set_up(&setup->machine) && setup_read_own(setup, "", &own) == ERR_OK &&
	       setup_preset_is_in_node(&own);
}

enum err setup_preset_read(struct setup *setup)
{
	const char *name = setup->invocation->preset;
	setup->has_preset = name != NULL;
	if (name != NULL && strcasecmp(name, PRESET_NAME) != 0)
		return problem_set(&setup->problem, "--preset must be '" PRESET_NAME "', not '%.80s'", name);
	return ERR_OK;
}

static const char *preset_record_path(const struct setup *setup)
{
	return arena_format(setup->arena, "%s/" PRESET_RECORD, setup->ca_directory);
}

void setup_preset_inherit(struct setup *setup)
{
	if (!setup->has_preset)
		setup->has_preset = setup_preset_is_on_machine(setup) || access(preset_record_path(setup), F_OK) == 0;
}

enum err setup_preset_record(struct setup *setup)
{
	if (!setup->has_preset)
		return ERR_OK;
	return setup_write(preset_record_path(setup), BYTES_LITERAL(PRESET_NAME "\n"), 0644, &setup->problem);
}

void setup_preset_apply(const struct setup *setup, struct setup_node *node)
{
	if (setup->has_preset)
		node->listen_client_urls = PRESET_CLIENT_URL;
}
